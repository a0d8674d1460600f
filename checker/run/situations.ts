/**
 * The catalogue of situations. A fault is what kvtest does, and a situation is what the database
 * goes through. Defects need situations, so a pass counts them, whichever trial brought them about.
 * They are like the "sometimes" assertions of Antithesis, but seen from the outside.
 *
 * Each situation is a predicate over an outage and the requests around it (`outages.ts`).
 * An *obstacle* is a reason why a situation was not tested.
 */

import { sumBy } from "es-toolkit";
import { isArray } from "../base/json.js";
import { addTo, countEach } from "../base/lists.js";
import { majorityOf } from "../base/quorum.js";
import { formatCount, formatDuration, formatList, formatNumber } from "../base/text.js";
import type { FaultEvent } from "../history/event.js";
import type { History } from "../history/operation.js";
import { countInterruptedCatchUps, countSilences } from "./interruptions.js";
import {
  findFailoverMs,
  findTakeover,
  hasFailedOver,
  isAt,
  isPartlyServed,
  type ObservedOutage,
  type ObservedRun,
  observeOutages,
  type Request,
} from "./outages.js";
import { fieldsOf, ifKnown, mayFailOver, readRunRecord } from "./run-record.js";
import type { Reached, SituationCount } from "./situation-count.js";

/** Leases and timers of several seconds expire within this time. */
export const LONG_MS = 10_000;

/** Returns why a situation was not tested and what to do, or false if nothing is in the way. */
type Obstacle = (observed: ObservedRun) => string | false;

interface Situation {
  readonly name: string;
  readonly obstacles: readonly Obstacle[];
  /** Whether the situation came about during this outage, or just after it. */
  readonly occursIn: (outage: ObservedOutage, observed: ObservedRun) => boolean;
}

const needsPeers: Obstacle = ({ record }) =>
  record.nodes.length < 2 && "a run had only one node; if the store replicates, raise --nodes";

const needsFailover: Obstacle = ({ record: { baseline, failover }, outages }) => {
  if (!baseline?.canProbeKeys) {
    return "kvtest cannot send writes of its own to single nodes; try --workload register";
  }
  if (failover?.state !== "never" || outages.some(hasFailedOver)) {
    return false;
  }
  return failover.isImplied
    ? "these settings let no other node take over"
    : "the database states that it has no failover";
};

const needsServedKeys: Obstacle = ({ record, outages }) =>
  !outages.some(hasFailedOver) && record.failover?.state === "blocked" && record.failover.blocked;

const needsKeys: Obstacle = ({ record }) =>
  !record.hasRegisters && "a run had no registers; try --workload register";

const needsClientsEverywhere: Obstacle = ({ record: { serving, nodes } }) =>
  serving.length < nodes.length &&
  "the clients do not stay with each node; see clientNodes and --concurrency";

const needsClientsBehindCut: Obstacle = (observed) => {
  const cutOff = observed.outages
    .filter(({ how }) => how === "cut off")
    .flatMap(({ nodes }) => nodes);
  const hasClients = cutOff.some((node) => observed.record.serving.includes(node));
  return cutOff.length > 0 && !hasClients && needsClientsEverywhere(observed);
};

const needsWritesWithoutNode: Obstacle = ({ record, outages }) =>
  !mayFailOver(record.failover) &&
  outages.some(({ nodes }) => nodes.length === 1) &&
  outages.every(({ missed }) => missed.length === 0) &&
  "no write succeeded while a node was down or cut off; try a longer outage with --faults";

const needsWritesOnBothSides: Obstacle = ({ outages }) => {
  const cuts = outages.filter(({ how }) => how === "cut off");
  const isOneSided = cuts.every(({ own, missed }) => own.length === 0 || missed.length === 0);
  return cuts.length > 0 && isOneSided && "only one side of each partition accepted writes";
};

const needsDeletes: Obstacle = ({ record }) =>
  record.baseline?.services.some(({ kind }) => kind === "delete") !== true &&
  "the test has no deletes; add a request for them";

/** What the definition or the test says. The other obstacles are only what some run has seen. */
const DECLARED = [
  needsPeers,
  needsFailover,
  needsKeys,
  needsClientsEverywhere,
  needsClientsBehindCut,
  needsDeletes,
];

/** The obstacles that all situations about elections share. */
const OF_ELECTIONS = [needsPeers, needsFailover, needsServedKeys];
/** The obstacles that all situations about the reads of single keys share. */
const OF_READS = [needsPeers, needsKeys, needsClientsEverywhere];

const shareKey = (a: Request, b: Request): boolean => a.key !== null && a.key === b.key;

/**
 * Whether one of the requests is a read that an absent node could only answer with an old value.
 */
const asksForMissed = (outage: ObservedOutage, requests: readonly Request[]): boolean =>
  requests.some(
    (read) =>
      !read.isWrite &&
      isAt(outage, read) &&
      outage.missed.some((write) => write.ended < read.sent && shareKey(write, read)),
  );

const isAskedWhileCutOff = (outage: ObservedOutage): boolean =>
  outage.how === "cut off" && asksForMissed(outage, outage.during);

/** Whether `outage` takes other nodes away than `earlier`, and begins after it and before `end`. */
const follows = (outage: ObservedOutage, earlier: ObservedOutage, end: number): boolean =>
  earlier.from <= outage.from &&
  outage.from < end &&
  !outage.nodes.some((node) => earlier.nodes.includes(node));

const isReadAfter = (index: number, { key }: Request, { lastReads }: ObservedRun): boolean =>
  key !== null && (lastReads.get(key) ?? -1) > index;

/** The reads that reached the other nodes before their first write of a key that they took over. */
function listEarlyReads(outage: ObservedOutage): readonly Request[] {
  if (!hasFailedOver(outage)) return [];

  // Unless some keys were served all along, every write of the clients needed the new leader too.
  const writes = isPartlyServed(outage.keys) ? [] : outage.missed;
  const firstWrite = writes.reduce(
    (first, { ended }) => Math.min(first, ended),
    findTakeover(outage),
  );
  return outage.during.filter(
    (one) => !one.isWrite && !isAt(outage, one) && outage.from <= one.sent && one.sent < firstWrite,
  );
}

/** A correct database may refuse every read until it has a leader again. */
const needsEarlyAnswers: Obstacle = ({ outages }) => {
  const reads = outages.flatMap(listEarlyReads);
  return (
    reads.length > 0 &&
    reads.every(({ type }) => type !== "ok") &&
    "every such read failed; if they timed out, raise --timeout"
  );
};

const SITUATIONS = {
  "all-served": {
    name: "the other nodes served every key that kvtest tried while a node was down or cut off",
    obstacles: [needsPeers, needsFailover, needsServedKeys],
    occursIn: ({ keys }) => findFailoverMs(keys) !== null,
  },
  failover: {
    name: "other nodes took over the keys of a node that was down or cut off",
    obstacles: OF_ELECTIONS,
    occursIn: hasFailedOver,
  },
  "deposed-read": {
    name: "a deposed leader, still cut off, was asked for a key that its successor had written",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn: (outage) => hasFailedOver(outage) && isAskedWhileCutOff(outage),
  },
  "resumed-read": {
    name: "a deposed leader, just resumed, was asked for a key that its successor had written",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn: (outage) =>
      hasFailedOver(outage) && outage.how === "paused" && asksForMissed(outage, outage.atReturn),
  },
  "open-write": {
    name: "a write was open at a leader when it lost office, and its key was read afterwards",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn: (outage, observed) =>
      hasFailedOver(outage) &&
      outage.during.some(
        (one) =>
          one.isWrite &&
          one.type !== "fail" &&
          isAt(outage, one) &&
          one.sent < findTakeover(outage) &&
          isReadAfter(outage.to, one, observed),
      ),
  },
  "early-read": {
    name: "a read was answered that had arrived before a new leader's first acknowledged write",
    obstacles: [...OF_ELECTIONS, ...OF_READS, needsEarlyAnswers],
    occursIn: (outage) => listEarlyReads(outage).some(({ type }) => type === "ok"),
  },
  "behind-votes": {
    name: "a node that had missed writes was back for the next election",
    obstacles: OF_ELECTIONS,
    occursIn: (outage, { outages }) =>
      hasFailedOver(outage) &&
      outages.some(
        (behind) =>
          behind.missed.length > 0 &&
          follows(outage, behind, behind.to) &&
          behind.to < findTakeover(outage),
      ),
  },
  "second-loss": {
    name: "a second node was lost before the leader had been replaced",
    obstacles: OF_ELECTIONS,
    occursIn: (outage, { outages }) =>
      hasFailedOver(outage) &&
      outages.some((second) => follows(second, outage, Math.min(outage.to, findTakeover(outage)))),
  },
  conflict: {
    name: "both sides of a partition acknowledged a write of the same key",
    obstacles: [...OF_READS, needsWritesOnBothSides],
    occursIn: ({ own, missed }) => own.some((a) => missed.some((b) => shareKey(a, b))),
  },
  "delete-conflict": {
    name: "one side of a partition deleted a key that the other side wrote",
    obstacles: [...OF_READS, needsWritesOnBothSides, needsDeletes],
    occursIn: ({ own, missed }) =>
      own.some((a) => missed.some((b) => a.isDelete !== b.isDelete && shareKey(a, b))),
  },
  "isolated-write": {
    name: "a write was sent to a node that was cut off from the majority",
    obstacles: [needsPeers, needsClientsBehindCut],
    occursIn: (outage) =>
      outage.how === "cut off" &&
      outage.during.some((one) => one.isWrite && one.sent >= outage.from && isAt(outage, one)),
  },
  "isolated-read": {
    name: "a node that was cut off was asked for a key that the others had written",
    obstacles: [...OF_READS, needsWritesWithoutNode],
    occursIn: isAskedWhileCutOff,
  },
  "long-isolated-read": {
    name: `a node was asked for a write that it had missed, in a partition of ${LONG_MS / 1000} s or more`,
    obstacles: [...OF_READS, needsWritesWithoutNode],
    occursIn: (outage) =>
      Math.round((outage.toMs - outage.fromMs) / 1000) >= LONG_MS / 1000 &&
      isAskedWhileCutOff(outage),
  },
  "returning-read": {
    name: "a node that had missed writes was asked for them as it came back",
    obstacles: [...OF_READS, needsWritesWithoutNode],
    occursIn: (outage) => asksForMissed(outage, outage.atReturn),
  },
  "far-behind": {
    name: "a node missed many writes (writesUntilSnapshot)",
    obstacles: [needsPeers, needsWritesWithoutNode],
    occursIn: ({ missed }, { record }) => missed.length >= record.writesUntilSnapshot,
  },
  "no-majority": {
    name: "a write was sent while most nodes, but not all, were down",
    obstacles: [needsPeers],
    occursIn: (outage, { record: { nodes: all, serving } }) =>
      outage.how === "down" &&
      outage.nodes.length >= majorityOf(all.length) &&
      outage.nodes.length < all.length &&
      // Clients that look for a node themselves try the remaining ones.
      outage.during.some(
        (one) =>
          one.isWrite &&
          one.sent >= outage.from &&
          (!isAt(outage, one) || serving.length < all.length),
      ),
  },
  "all-down": {
    name: "all nodes died just after an acknowledgement",
    obstacles: [],
    occursIn: ({ how, nodes, isAfterWrite }, { record }) =>
      how === "down" && nodes.length === record.nodes.length && isAfterWrite,
  },
} satisfies { readonly [id: string]: Situation };

export type SituationId = keyof typeof SITUATIONS;

// The object above has no other keys.
export const SITUATION_IDS = Object.keys(SITUATIONS) as readonly SituationId[];

/** The words for a situation, or undefined if there is none with this id. */
export const nameSituation = (id: string): string | undefined =>
  Object.entries(SITUATIONS).find(([own]) => own === id)?.[1].name;

/**
 * Counts how often each situation happened. Returns null if kvtest did not record the history, or
 * injected no fault.
 */
export function countSituations(history: History): Reached | null {
  const record = readRunRecord(history);
  if (record === null || record.nodes.length === 0 || history.faults.length === 0) return null;
  const observed = observeOutages(history, record);

  const situations = Object.entries<Situation>(SITUATIONS).map(
    ([id, { name, obstacles, occursIn }]) => {
      const found = observed.outages.filter((outage) => occursIn(outage, observed));
      const trials = record.trials.flatMap((trial) => (trial.aims.includes(id) ? trial.name : []));

      // The database may have been too slow for a trial. The plan then records it as untested.
      const remark = record.untested?.find(({ what }) => trials.includes(what));
      const isUnseen =
        found.length === 0 && assumeTakeovers(id, observed).some((one) => occursIn(one, observed));
      const obstacle =
        obstacles.map((find) => find(observed)).find((why) => why !== false) ??
        remark?.why ??
        (isUnseen
          ? "the other nodes served every key without failing it first, and reported no new leader"
          : null);
      return {
        id,
        name,
        count: dropOverlaps(found).length,
        obstacle,
        isRuledOut:
          obstacles.some((find) => DECLARED.includes(find) && find(observed)) || undefined,
        trials: [...new Set(trials)],
      };
    },
  );

  const killed = observed.outages.filter(({ how }) => how === "down").flatMap(({ nodes }) => nodes);
  const totals = {
    outages: dropOverlaps(observed.outages).length,
    restarts: killed.length + countQuickRestarts(history),
    holds: history.run!.filter(({ f }) => f === "held").length,
    silences: countSilences(history),
    interruptions: countInterruptedCatchUps(history, observed.outages),
  };
  const takeovers = dropOverlaps(observed.outages).filter(hasFailedOver);
  return {
    situations,
    totals,
    faults: [...countEach(listEffective(history).map(({ f }) => f))].map(([name, count]) => ({
      name,
      count,
    })),
    takeoversMs: takeovers.flatMap(({ keys }) => findFailoverMs(keys) ?? []),
    restartsMs: measureRestarts(history, observed),
    ...ifAny(record.slowRecoveriesMs),
  };
}

/** The events that end the faults which took effect. */
const listEffective = ({ faults }: History): readonly FaultEvent[] =>
  faults.filter(({ phase, value }) => phase === "end" && fieldsOf(value)["effective"] === true);

/** A kill ends when its nodes are ready again, or when that has failed. Only the first is a restart. */
function measureRestarts(history: History, { outages, record }: ObservedRun): readonly number[] {
  const ends = new Map(listEffective(history).map((end) => [end.fault, end]));
  return dropOverlaps(outages)
    .filter(({ fault }) => ends.get(fault)!.f === "kill")
    .flatMap(({ fault, nodes, to, toMs }) => {
      const end = ends.get(fault)!;
      const hasExited = record.exits.some(
        ({ node, index }) => nodes.includes(node) && to < index && index < end.index,
      );
      const hasFailed = hasExited || fieldsOf(end.value)["stuck"] === true;
      return hasFailed ? [] : Math.round(end.time / 1e6 - toMs);
    });
}

const ifAny = (slowRecoveriesMs: readonly number[]): Pick<Reached, "slowRecoveriesMs"> =>
  slowRecoveriesMs.length === 0 ? {} : { slowRecoveriesMs };

/**
 * A database may hold requests during a takeover, which then looks like a slow write. So where kvtest
 * has looked for one, this returns the outages as if the nodes that served had taken over.
 */
function assumeTakeovers(id: string, { record, outages }: ObservedRun): readonly ObservedOutage[] {
  const isMeasured = ifKnown(record.failover)?.nodes !== undefined || outages.some(hasFailedOver);
  const aimed = record.trials.filter(({ aims }) => aims.includes(id));
  return outages
    .filter(({ from }) => isMeasured || aimed.some((trial) => trial.from < from && from < trial.to))
    .map((one) => ({ ...one, keys: { ...one.keys, successor: one.keys.served[0]?.node } }));
}

/** These faults start each of their nodes again at once, so they make no outage. */
const RESTARTING = ["damage", "wipe", "upgrade"];

function countQuickRestarts(history: History): number {
  const ids = new Set(listEffective(history).map(({ fault }) => fault));
  return sumBy(history.faults, ({ f, phase, fault, value }) => {
    const { nodes = null } = fieldsOf(value);
    const isCounted = phase === "begin" && RESTARTING.includes(f) && ids.has(fault);
    return isCounted && isArray(nodes) ? nodes.length : 0;
  });
}

/** A node that two faults keep away at the same time counts once. */
const dropOverlaps = (outages: readonly ObservedOutage[]): readonly ObservedOutage[] =>
  outages.filter(
    ({ from, nodes }, i) =>
      !outages
        .slice(0, i)
        .some((earlier) => from <= earlier.to && earlier.nodes.join() === nodes.join()),
  );

/** Adds up the counts of several runs of the same database. Null if none of the runs has counts. */
export function sumReached(runs: readonly (Reached | null)[]): Reached | null {
  const all = runs.filter((run) => run !== null);
  if (all.length === 0) return null;

  const situations = all[0]!.situations.map(({ id, name }) => {
    const counts = all.flatMap((run) => run.situations.filter((one) => one.id === id));

    // A run that has tried to reach the situation knows best whether that is possible.
    const tried = counts.filter(({ trials }) => trials.length > 0);
    const witnesses = tried.length > 0 ? tried : counts;
    const decisive = witnesses.find((one) => one.obstacle === null) ?? witnesses[0]!;
    return {
      id,
      name,
      count: sumBy(counts, ({ count }) => count),
      obstacle: decisive.obstacle,
      isRuledOut: decisive.isRuledOut,
      trials: [...new Set(tried.flatMap(({ trials }) => trials))],
    };
  });

  const sum = (name: keyof NonNullable<Reached["totals"]>): number =>
    sumBy(all, ({ totals }) => totals?.[name] ?? 0);
  const faults = new Map<string, number>();
  for (const { name, count } of all.flatMap((run) => run.faults ?? [])) {
    faults.set(name, (faults.get(name) ?? 0) + count);
  }
  return {
    situations,
    totals: {
      outages: sum("outages"),
      restarts: sum("restarts"),
      holds: sum("holds"),
      silences: sum("silences"),
      interruptions: sum("interruptions"),
    },
    faults: [...faults].map(([name, count]) => ({ name, count })),
    takeoversMs: all.flatMap(({ takeoversMs = [] }) => takeoversMs),
    restartsMs: all.flatMap(({ restartsMs = [] }) => restartsMs),
    ...ifAny(all.flatMap(({ slowRecoveriesMs = [] }) => slowRecoveriesMs)),
  };
}

/**
 * The situations that trials were meant to bring about, that are possible, and that did not happen.
 */
export const listMissed = (reached: Reached | null): readonly SituationCount[] =>
  reached?.situations.filter(
    ({ count, obstacle, trials }) => count === 0 && obstacle === null && trials.length > 0,
  ) ?? [];

const quoteTrials = (names: readonly string[]): string =>
  formatList(names.map((name) => `"${name}"`));

/** A sentence for each situation that was missed. */
export const describeMissed = (missed: readonly SituationCount[]): string =>
  missed
    .map(({ name, trials }) => `In ${quoteTrials(trials)}, it never happened that ${name}.`)
    .join(" ");

/** Why a situation did not happen. Empty if it did happen. */
export function explainZero({ count, obstacle, trials }: SituationCount): string {
  if (count > 0) return "";
  if (obstacle !== null) return obstacle;
  return trials.length === 0
    ? "no trial of this test waits for it"
    : `it did not come about in ${quoteTrials(trials)}; try a higher --rate or another --seed`;
}

/** Such as `212 outages, 40 restarts, 61 cuts between two messages`. */
export function describeReached({ totals, slowRecoveriesMs: slow }: Reached): string {
  if (totals === undefined) return "outages were not counted";

  const hasOnlyRestarts = totals.outages === 0 && totals.restarts > 0;
  const parts = hasOnlyRestarts ? [] : [formatCount(totals.outages, "outage")];
  if (totals.restarts > 0) parts.push(formatCount(totals.restarts, "restart"));
  if (totals.silences) parts.push(formatCount(totals.silences, "silent failure"));
  if (totals.interruptions) parts.push(formatCount(totals.interruptions, "interrupted catch-up"));
  if (totals.holds > 0) parts.push(`${formatCount(totals.holds, "cut")} between two messages`);
  if (slow !== undefined) {
    const longest = formatDuration(Math.max(...slow));
    const which =
      slow.length === 1 ? "a slow recovery of" : `${slow.length} slow recoveries of up to`;
    parts.push(`${which} ${longest}`);
  }
  return parts.join(", ");
}

/** The situations that happened, or those that did not for the same reason. */
export interface SituationGroup {
  readonly title: string;
  readonly situations: readonly Pick<SituationCount, "name" | "count">[];
}

/** The situations that happened come first, under the total. The others follow by their reason. */
export function groupSituations(reached: Reached | null): readonly SituationGroup[] {
  if (reached === null) return [];

  const byReason = new Map<string, SituationCount[]>([["", []]]);
  for (const one of reached.situations) addTo(byReason, explainZero(one), one);

  return [...byReason].map(([why, situations]) => {
    const title = why === "" ? describeReached(reached) : `not tested, because ${why}`;
    return { title, situations };
  });
}

/** The total, and then every situation with its count. */
export const listSituationLines = (reached: Reached | null): readonly string[] =>
  groupSituations(reached).flatMap(({ title, situations }) => [
    `${title}:`,
    ...situations.map(({ count, name }) => `${formatNumber(count).padStart(4)}  ${name}`),
  ]);

/** Says so if something ruled out takeovers. They matter most, and the page has the other situations. */
export function listUnreached(reached: Reached | null): { what: string[]; why: string }[] {
  const { count, obstacle } = reached?.situations.find(({ id }) => id === "failover") ?? {};
  return count === 0 && obstacle ? [{ what: ["failovers"], why: obstacle }] : [];
}

/** The situations that happened in each trial of a run. */
export function listSituationsByTrial(history: History): readonly (readonly SituationId[])[] {
  const record = readRunRecord(history)!;
  const observed = observeOutages(history, record);
  return record.trials.map(({ from, to }) => {
    const outages = observed.outages.filter((outage) => from < outage.from && outage.from < to);
    return SITUATION_IDS.filter((id) =>
      outages.some((one) => SITUATIONS[id].occursIn(one, observed)),
    );
  });
}

/** The ids of the partitions in which both sides themselves acknowledged writes of one key. */
export function listSplits(history: History): readonly string[] {
  const record = readRunRecord(history);
  if (!record?.baseline?.canProbeKeys) return [];

  return observeOutages(history, record)
    .outages.filter((outage) => outage.how === "cut off" && SITUATIONS.conflict.occursIn(outage))
    .map(({ fault }) => fault);
}
