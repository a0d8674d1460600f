/**
 * The measure of service: the times in which keys waited. Limits, the table of trials, the page and
 * sweeps all read these waits. A wait ends when its own key is served, and not when another one is.
 *
 * A failed request alone does not show that its key is blocked, since another node might have served
 * it. A wait is *confirmed* if no node served any key (`gaps.ts`), if one node failed the key again and
 * again while it served others, or if the probes of the key failed at every node that is not away.
 */

import { countAtMost, countBelow, countWhile } from "../base/lists.js";
import { findAnsweringNode, type History } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { findGaps, findStandstills, groupRows } from "./gaps.js";
import { ABORTED, REJECTED, SERVED } from "./latency.js";
import { listLeaderships } from "./leaders.js";
import {
  findFailoverMs,
  hasFailedOver,
  isPartlyServed,
  listOutages,
  type Outage,
} from "./outages.js";
import type { OperationKind, TimeRange } from "./performance-details.js";
import { type RecordedTrial, readRunRecord } from "./run-record.js";
import { classifyOperations } from "./samples.js";

/** The time from the first request that was not served until the end of the last one. */
export interface Wait extends TimeRange {
  /** Set if the wait is that of single keys. Otherwise no key was served. */
  readonly isPartial?: true;
  readonly isConfirmed: boolean;
  /**
   * Whether single keys stayed blocked until the end of their fault. Null if they were not tried often
   * enough to decide that.
   */
  readonly hasStopped?: boolean | null;
  /** The workload retires its keys, so the wait may have gone on unseen until this time. */
  readonly latestMs: number;
}

interface Requests {
  readonly kind: OperationKind;
  /** The operations of that kind, in order of invocation. */
  readonly rows: readonly number[];
  /** A request that is held for this long has waited like one that fails. */
  readonly stallMs: number;
}

/** The waits in one trial. `hasProbes` says whether the probes can stand for these requests. */
export function findWaits(
  history: History,
  trial: RecordedTrial,
  { hasProbes, ...requests }: Requests & { readonly hasProbes: boolean },
): readonly Wait[] {
  const samples = classifyOperations(history);
  const { baseline, nodes } = readRunRecord(history) ?? {};
  const options = {
    hasFixedNodes: baseline?.leader === null && listLeaderships(history).length === 0,
    blackouts: listOutages(history).filter((one) => one.nodes.length === nodes?.length),
    node: columnsOf(history).node,
    stallMs: requests.stallMs,
  };
  const phases = trial.isWalk ? [] : listPhases(history, trial);

  const ofClients = splitAtQuiet(history, requests.rows).flatMap((rows): readonly Wait[] => [
    ...findStandstills(samples, rows, options).map(({ fromMs, toMs }) => ({
      fromMs,
      toMs,
      isConfirmed: true,
      latestMs: toMs,
    })),
    ...phases.flatMap((phase) => findKeyWaits(history, phase, { ...requests, rows })),
  ]);
  const ofProbes = phases.flatMap(({ outage }) =>
    hasProbes && outage ? findProbeWaits(outage, requests.kind) : [],
  );
  return [...ofClients, ...ofProbes];
}

/** A time in which keys were unavailable. It is partial unless no key was served in all of it. */
export type Unavailable = Pick<Wait, "fromMs" | "toMs" | "isPartial">;

/** Joins the waits that overlap. Those that only touch stay apart, since a success lies between them. */
export function joinWaits(waits: readonly Unavailable[]): readonly Unavailable[] {
  const inOrder = waits.toSorted((a, b) => a.fromMs - b.fromMs || b.toMs - a.toMs);
  const joined: Unavailable[] = [];
  for (const wait of inOrder) {
    const last = joined.at(-1);
    if (last === undefined || wait.fromMs >= last.toMs) {
      joined.push(wait);
    } else if (wait.toMs > last.toMs) {
      joined[joined.length - 1] = { fromMs: last.fromMs, toMs: wait.toMs, isPartial: true };
    }
  }
  return joined;
}

/** Splits the rows where kvtest sent nothing on purpose, so that no wait includes such a time. */
export function splitAtQuiet(
  history: History,
  rows: readonly number[],
): readonly (readonly number[])[] {
  const { invoked } = columnsOf(history);
  const quietAt = history.run?.filter(({ f }) => f === "quiet").map(({ index }) => index) ?? [];
  const cuts = quietAt.map((index) => countWhile(rows.length, (i) => invoked[rows[i]!]! <= index));
  return [0, ...cuts].map((from, i) => rows.slice(from, cuts[i])).filter((part) => part.length > 0);
}

/** An outage of nodes or, while no node is away, the time between two changes of the faults. */
interface Phase {
  /** The events between which its requests were sent. Those of an outage include its aftermath. */
  readonly from: number;
  readonly to: number;
  readonly toMs: number;
  readonly outage?: Outage;
}

function listPhases(history: History, trial: RecordedTrial): readonly Phase[] {
  const isInTrial = (index: number): boolean => trial.from < index && index < trial.to;
  const outages = listOutages(history).filter(({ from }) => isInTrial(from));
  const changes = history.faults.filter(({ index }) => isInTrial(index));
  const endMs = Math.min(trial.toMs, classifyOperations(history).span?.toMs ?? 0);

  const between = [...changes, undefined].map((next, i) => ({
    from: changes[i - 1]?.index ?? trial.from,
    to: next?.index ?? trial.to,
    toMs: next === undefined ? endMs : next.time / 1e6,
  }));
  return [
    ...between.filter(({ from, to }) => !outages.some((one) => one.from < to && from < one.to)),
    ...outages.map((outage) => ({
      from: outage.from,
      to: outages.find(({ from }) => from > outage.to)?.from ?? trial.to,
      toMs: outage.toMs,
      outage,
    })),
  ];
}

interface Request extends TimeRange {
  readonly row: number;
  readonly key: string;
  /** This is the same for the requests that one node got under the same faults. */
  readonly place: string;
  readonly isServed: boolean;
  /** When it was served, had failed, or had been held for too long. */
  readonly decidedMs: number;
}

/** The waits of single keys that the requests of the clients show. */
function findKeyWaits(history: History, phase: Phase, given: Requests): readonly Wait[] {
  const { outage } = phase;
  const requests = listRequests(history, phase, given);

  // A request that was answered only after the phase does not show that its node served before.
  const served = requests.filter(
    ({ isServed, fromMs, toMs }) => isServed && (toMs <= phase.toMs || fromMs > phase.toMs),
  );
  const servedAt = groupRows(served, ({ place }) => place);

  // Without its reported leader, a database fails all keys alike until it serves the first.
  const firstServedMs = served.reduce((ms, { toMs }) => Math.min(ms, toMs), Infinity);
  const mayBeBlocked = ({ fromMs, decidedMs }: Request): boolean =>
    firstServedMs < (outage?.hasLeader ? fromMs : phase.toMs) && decidedMs <= phase.toMs;

  // If the node has served other requests since that time and afterwards, it is not the cause.
  const isPassedOver = ({ place, fromMs }: Request, sinceMs: number): boolean => {
    const others = servedAt.get(place) ?? [];
    const earlier = others[countWhile(others.length, (i) => others[i]!.fromMs < sinceMs)];
    return earlier !== undefined && earlier.toMs <= fromMs && fromMs < others.at(-1)!.fromMs;
  };

  const waits = listUnserved(history, requests)
    .filter(({ waiting }) => waiting.some(mayBeBlocked))
    .map(({ waiting, servedMs }) => {
      const { fromMs, decidedMs } = waiting[0]!;
      const byPlace = groupRows(waiting, ({ place }) => place);
      const passedOver = waiting.filter((one) => mayBeBlocked(one) && isPassedOver(one, fromMs));
      const endMs = waiting
        .filter((one) => one.fromMs <= phase.toMs || isPassedOver(one, fromMs))
        .reduce((ms, { toMs }) => Math.max(ms, toMs), 0);
      return {
        fromMs,
        toMs: Math.min(servedMs, endMs),
        isConfirmed: passedOver.some((one) => one.fromMs >= decidedMs),
        isRepeated: passedOver.some((one) => byPlace.get(one.place)![0]!.toMs < one.fromMs),
        lastSentMs: waiting.at(-1)!.fromMs,
        servedMs,
      };
    });

  // A key that was left is taken to have waited until another one that had waited was served.
  const resumptions = waits.map(({ servedMs }) => servedMs);
  if (outage && hasFailedOver(outage)) {
    resumptions.push(outage.fromMs + findFailoverMs(outage.keys)!);
  }
  resumptions.sort((a, b) => a - b);
  const servesProbes = outage?.lastKeys.some(
    ({ kind, blocked }) => kind === given.kind && blocked.length === 0,
  );

  // A node that is away may take keys with it. Otherwise a single failure is no reason for doubt.
  return waits
    .filter(({ isConfirmed }) => isConfirmed || outage !== undefined)
    .map(({ fromMs, toMs, isConfirmed, isRepeated, lastSentMs }) => {
      const resumedMs = resumptions[countAtMost(resumptions, lastSentMs)] ?? Infinity;
      let hasStopped: boolean | null = null;
      if (resumedMs < phase.toMs) hasStopped = false;
      else if (isRepeated) hasStopped = true;
      else if (servesProbes) hasStopped = false;

      const latestMs = Math.max(toMs, Math.min(resumedMs, phase.toMs));
      return { fromMs, toMs, isPartial: true, isConfirmed, hasStopped, latestMs };
    });
}

/** Each series of requests that waited in vain for one key, and when that key was served again. */
function listUnserved(history: History, requests: readonly Request[]) {
  const samples = classifyOperations(history);

  return [...groupRows(requests, ({ key }) => key).values()].flatMap((ofKey) => {
    const unserved = ofKey.filter(({ isServed }) => !isServed);
    if (unserved.length === 0) return [];

    const rows = ofKey.map(({ row }) => row);
    const sentMs = unserved.map(({ fromMs }) => fromMs);
    return findGaps(samples, rows, () => true).map(({ fromMs, toMs, isOpen }) => ({
      waiting: unserved
        .slice(countBelow(sentMs, fromMs), countBelow(sentMs, toMs))
        .filter(({ decidedMs }) => decidedMs <= toMs),
      servedMs: isOpen ? Infinity : toMs,
    }));
  });
}

/** The waits that the probes show. */
function findProbeWaits(outage: Outage, kind: OperationKind): readonly Wait[] {
  const atEnd = outage.lastKeys
    .filter((one) => one.kind === kind && one.blocked.length > 0)
    .map(
      ({ ms, toMs }): Wait => ({
        fromMs: toMs - ms,
        toMs,
        isPartial: true,
        isConfirmed: true,
        hasStopped: true,
        latestMs: outage.toMs,
      }),
    );
  return kind === "write" ? [...findTakeoverWaits(outage), ...atEnd] : atEnd;
}

/** The wait of the probe keys that stayed blocked after another one had been served. */
function findTakeoverWaits({ keys, fromMs, toMs, probedMs }: Outage): readonly Wait[] {
  if (!isPartlyServed(keys)) return [];

  const { served, blocked } = keys;
  const isOpen = blocked.length > 0;
  const firstServedMs = fromMs + Math.min(...served.map(({ ms }) => ms));
  const lastRefusedMs = fromMs + Math.max(...served.map(({ refusedMs = 0 }) => refusedMs));
  return [
    {
      fromMs: firstServedMs,
      toMs: Math.max(firstServedMs, isOpen ? probedMs : lastRefusedMs),
      isPartial: true,
      isConfirmed: true,
      hasStopped: isOpen,
      latestMs: isOpen ? toMs : fromMs + findFailoverMs(keys)!,
    },
  ];
}

/**
 * The requests of a phase for single keys, at nodes that were not away. To save time, the list is
 * empty if all were served.
 */
function listRequests(
  history: History,
  { from, to }: Phase,
  { rows, stallMs }: Requests,
): readonly Request[] {
  const { startMs, endMs, outcome, isWrite } = classifyOperations(history);
  const columns = columnsOf(history);
  const countBefore = (index: number) =>
    countWhile(rows.length, (i) => columns.invoked[rows[i]!]! < index);
  const isServed = (row: number): boolean =>
    outcome[row] === SERVED && endMs[row]! - startMs[row]! < stallMs;

  // A rejection or a lost conflict is an answer of a working database.
  const asked = rows
    .slice(countBefore(from), countBefore(to))
    .filter((row) => outcome[row] !== REJECTED && outcome[row] !== ABORTED);
  if (asked.every(isServed)) return [];

  const outages = listOutages(history).filter((one) => one.to > from);
  const changes = history.faults.map(({ index }) => index);
  const failAbsent = readRunRecord(history)?.baseline?.failAbsent ?? [];
  return asked.flatMap((row) => {
    const op = columns.operation(row);
    // A node that redirects a client answers for what comes of it, like one that forwards the request.
    const node = op.node ?? "";
    const fromMs = startMs[row]!;
    const toMs = endMs[row]!;
    const isAway = outages.some(
      (one) => one.fromMs <= toMs && fromMs <= one.toMs && one.nodes.includes(node),
    );
    const mayBeAbsent =
      isWrite[row] === 0 && op.type !== "ok" && failAbsent.includes(findAnsweringNode(op) ?? "");
    if (op.key === null || isAway || mayBeAbsent) return [];

    return {
      row,
      key: op.key,
      place: `${countAtMost(changes, op.invoked)} ${node}`,
      fromMs,
      toMs,
      isServed: isServed(row),
      decidedMs: Math.min(toMs, fromMs + stallMs),
    };
  });
}
