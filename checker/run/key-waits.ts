/**
 * Finds the keys that were not served while a node was away, although others were. The gaps of
 * `gaps.ts` are taken key by key here, so that the success of one key does not end the wait of another.
 *
 * Only requests at nodes that are not away count. A node *passes over* a request if it leaves that
 * request unserved between two that it serves, under the same faults. So the cause is not the node.
 */

import { countAtMost, countWhile } from "../base/lists.js";
import { findAnsweringNode, type History } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { findGaps, groupRows, lengthOf } from "./gaps.js";
import { ABORTED, REJECTED, SERVED } from "./latency.js";
import {
  findFailoverMs,
  hasFailedOver,
  isPartlyServed,
  listOutages,
  type Outage,
} from "./outages.js";
import type { OperationKind, TimeRange } from "./performance-details.js";
import { readRunRecord } from "./run-record.js";
import { classifyOperations } from "./samples.js";

/** The time from the first request for a key that was not served until the end of the last one. */
export interface KeyWait extends TimeRange {
  /** Whether the key was tried again in vain. A single failure may be an accident. */
  readonly isConfirmed: boolean;
  /**
   * Whether the key stayed blocked until the nodes came back: a node failed it again and again, and no
   * key that had waited was served afterwards. Null if it was not tried often enough to tell.
   */
  readonly hasStopped: boolean | null;
  /** The workload retires its keys, so the wait may have gone on unseen until this time. */
  readonly latestMs: number;
}

interface Request extends TimeRange {
  readonly row: number;
  readonly key: string | null;
  readonly node: string | null;
  /** The number of times that the faults had changed when it was sent. */
  readonly epoch: number;
  readonly isServed: boolean;
}

/**
 * The waits that the requests of the clients show. `rows` are of one kind, in order of invocation.
 * As in `findOutages`, a request that is held for `stallMs` has waited like one that fails.
 */
export function findKeyWaits(
  history: History,
  outage: Outage,
  {
    kind,
    rows,
    stallMs,
  }: { readonly kind: OperationKind; readonly rows: readonly number[]; readonly stallMs: number },
): readonly KeyWait[] {
  const samples = classifyOperations(history);
  const requests = listRequests(history, outage, { rows, stallMs });
  const group = (keyOf: (one: Request) => string | undefined) =>
    groupRows([...requests.keys()], (i) => keyOf(requests[i]!));
  const placeOf = ({ epoch, node }: Request): string => `${epoch} ${node}`;
  const servedAt = group((one) => (one.isServed ? placeOf(one) : undefined));

  const isPassedOver = (request: Request, sinceMs: number): boolean => {
    const served = servedAt.get(placeOf(request)) ?? [];
    const earlier =
      served[countWhile(served.length, (i) => requests[served[i]!]!.fromMs < sinceMs)];
    return (
      earlier !== undefined &&
      requests[earlier]!.toMs <= request.fromMs &&
      request.fromMs < requests[served.at(-1)!]!.fromMs &&
      mayBeBlocked(request)
    );
  };

  // Only where the reported leader is away is a failure known to have been that of all keys, as long
  // as none has been served.
  const firstServedMs = requests.find(({ isServed }) => isServed)?.toMs ?? Infinity;
  const mayBeBlocked = ({ fromMs, toMs }: Request): boolean =>
    firstServedMs < (outage.hasLeader ? fromMs : outage.toMs) &&
    Math.min(toMs, fromMs + stallMs) <= outage.toMs;

  const waits = [...group(({ key }) => key ?? undefined).values()].flatMap((places) => {
    const ofKey = places.map((i) => requests[i]!);
    const unserved = ofKey.filter(({ isServed }) => !isServed);
    const gaps =
      unserved.length === 0
        ? []
        : findGaps(
            samples,
            ofKey.map(({ row }) => row),
            () => true,
          );

    return gaps
      .filter((gap) => gap.hasFailure || lengthOf(gap) >= stallMs)
      .flatMap((gap) => {
        const waiting = unserved.filter(({ fromMs }) => gap.fromMs <= fromMs && fromMs < gap.toMs);
        if (!waiting.some(mayBeBlocked)) return [];

        const findFirst = ({ epoch }: Request) => waiting.find((one) => one.epoch === epoch)!;
        const endMs = waiting.reduce((ms, { toMs }) => Math.max(ms, toMs), 0);
        return {
          fromMs: waiting[0]!.fromMs,
          toMs: Math.min(gap.toMs, endMs),
          isConfirmed: waiting.some((one) => isPassedOver(one, findFirst(one).fromMs)),
          isRepeated: waiting.some(
            (one) =>
              waiting.some((first) => placeOf(first) === placeOf(one) && first.toMs < one.fromMs) &&
              isPassedOver(one, 0),
          ),
          lastSentMs: waiting.at(-1)!.fromMs,
          servedMs: gap.isOpen ? Infinity : gap.toMs,
        };
      });
  });

  const resumptions = waits.map(({ servedMs }) => servedMs);
  if (hasFailedOver(outage)) resumptions.push(outage.fromMs + findFailoverMs(outage.keys)!);
  const servesProbes = outage.lastKeys.some((one) => one.kind === kind && one.blocked.length === 0);
  return waits.map(({ fromMs, toMs, isConfirmed, isRepeated, lastSentMs }) => {
    const resumedMs = resumptions
      .filter((ms) => ms > lastSentMs)
      .reduce((a, b) => Math.min(a, b), outage.toMs);
    let hasStopped: boolean | null = null;
    if (resumedMs < outage.toMs) hasStopped = false;
    else if (isConfirmed && isRepeated) hasStopped = true;
    else if (servesProbes) hasStopped = false;
    return {
      fromMs,
      toMs,
      isConfirmed,
      hasStopped,
      latestMs: isConfirmed ? Math.max(toMs, resumedMs) : resumedMs,
    };
  });
}

/** The waits that the probes show. */
export function findProbeWaits(outage: Outage, kind: OperationKind): readonly KeyWait[] {
  const atEnd = outage.lastKeys
    .filter((one) => one.kind === kind && one.blocked.length > 0)
    .map(({ ms, toMs }) => ({
      fromMs: toMs - ms,
      toMs,
      isConfirmed: true,
      hasStopped: true,
      latestMs: outage.toMs,
    }));
  return kind === "write" ? [...findTakeoverWaits(outage), ...atEnd] : atEnd;
}

/** The wait of the probe keys that stayed blocked after another one had been served. */
function findTakeoverWaits({ keys, fromMs, toMs, probedMs }: Outage): readonly KeyWait[] {
  if (!isPartlyServed(keys)) return [];

  const { served, blocked } = keys;
  const isOpen = blocked.length > 0;
  const firstServedMs = fromMs + Math.min(...served.map(({ ms }) => ms));
  const lastRefusedMs = fromMs + Math.max(...served.map(({ refusedMs = 0 }) => refusedMs));
  return [
    {
      fromMs: firstServedMs,
      toMs: Math.max(firstServedMs, isOpen ? probedMs : lastRefusedMs),
      isConfirmed: true,
      hasStopped: isOpen,
      latestMs: isOpen ? toMs : fromMs + findFailoverMs(keys)!,
    },
  ];
}

/** The requests at nodes that were not away, from the beginning of this outage until the next one. */
function listRequests(
  history: History,
  outage: Outage,
  { rows, stallMs }: { readonly rows: readonly number[]; readonly stallMs: number },
): readonly Request[] {
  const { startMs, endMs, outcome, isWrite } = classifyOperations(history);
  const columns = columnsOf(history);
  const outages = listOutages(history);
  const next = outages.find(({ from }) => from > outage.to)?.from ?? Infinity;
  const changes = history.faults.map(({ index }) => index);
  const failAbsent = readRunRecord(history)?.baseline?.failAbsent ?? [];
  const countBefore = (index: number) =>
    countWhile(rows.length, (i) => columns.invoked[rows[i]!]! < index);

  return rows.slice(countBefore(outage.from), countBefore(next)).flatMap((row) => {
    const op = columns.operation(row);
    const node = findAnsweringNode(op);
    const fromMs = startMs[row]!;
    const toMs = endMs[row]!;
    const isAway = outages.some(
      (one) => one.fromMs <= toMs && fromMs <= one.toMs && one.nodes.includes(node ?? ""),
    );
    // These errors are answers of a working database.
    const mayBeAbsent = isWrite[row] === 0 && op.type !== "ok" && failAbsent.includes(node ?? "");
    if (isAway || mayBeAbsent || outcome[row] === REJECTED || outcome[row] === ABORTED) return [];

    const isServed = outcome[row] === SERVED && toMs - fromMs < stallMs;
    return {
      row,
      key: op.key,
      node,
      fromMs,
      toMs,
      isServed,
      epoch: countAtMost(changes, op.invoked),
    };
  });
}
