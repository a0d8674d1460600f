/**
 * The catalogue of situations. A fault is what kvtest does, and a situation is what the database
 * goes through. Defects need situations, so a pass counts them, whichever trial brought them about.
 * They are like the "sometimes" assertions of Antithesis, but seen from the outside.
 *
 * Each situation is a predicate over a scene (`absences.ts`): an absence of some nodes, and the
 * requests around it. An *obstacle* is a reason why a database cannot get into a situation.
 */

import { addTo, countEach } from "../base/lists.js";
import { majorityOf } from "../base/quorum.js";
import { formatCount, formatNumber } from "../base/text.js";
import type { History } from "../history/operation.js";
import { createTimeline, isAt, type Request, type Scene, type Timeline } from "./absences.js";
import { listLeaderships } from "./leaders.js";
import { readRunRecord } from "./run-record.js";

/** Leases and timers of several seconds expire within this time. */
export const LONG_MS = 10_000;

/** Returns why the database cannot get into a situation, or false if nothing is in the way. */
type Obstacle = (timeline: Timeline) => string | false;

interface Situation {
  readonly name: string;
  readonly obstacles: readonly Obstacle[];
  /** Whether the situation came about during this absence of nodes, or just after it. */
  readonly occursIn: (scene: Scene, timeline: Timeline) => boolean;
}

const needsPeers: Obstacle = ({ record }) => record.nodes.length < 2 && "there is only one node";

const needsElections: Obstacle = ({ record: { baseline, failover, trials }, scenes }) => {
  const hasLeader = Boolean(baseline?.leader) || trials.some(({ cast }) => cast !== undefined);
  if (!hasLeader) return "no leader was found";
  // `failover.ms` is null only if the leader is known not to be replaced.
  if (failover?.ms !== null || scenes.some(hasFailedOver)) return false;
  return failover.waitedMs === undefined
    ? "the database states that its leader is never replaced"
    : `no node took over from the leader within ${Math.round(failover.waitedMs / 1000)} s`;
};

const needsKeys: Obstacle = ({ record }) =>
  !record.hasRegisters && "only the register workloads arrange it";

const needsClientsEverywhere: Obstacle = ({ record: { serving, nodes } }) =>
  serving.length < nodes.length && "the clients do not stay with each node";

const needsWritesWithoutNode: Obstacle = ({ scenes }) => {
  const ofFollowers = scenes.filter(({ isLeader, nodes }) => !isLeader && nodes.length === 1);
  const hasStopped = ofFollowers.length > 0 && scenes.every(({ missed }) => missed.length === 0);
  return hasStopped && "no write succeeds while a node is away";
};

const needsWritesOnBothSides: Obstacle = ({ scenes }) => {
  const cuts = scenes.filter(({ how }) => how === "cut off");
  const isOneSided = cuts.every(({ own, missed }) => own.length === 0 || missed.length === 0);
  return cuts.length > 0 && isOneSided && "only one side of a partition accepts writes";
};

const needsDeletes: Obstacle = ({ record }) =>
  record.baseline?.services.some(({ kind }) => kind === "delete") !== true &&
  "the test has no deletes";

/** The obstacles that all situations about elections share. */
const OF_ELECTIONS = [needsPeers, needsElections, needsWritesWithoutNode];
/** The obstacles that all situations about the reads of single keys share. */
const OF_READS = [needsPeers, needsKeys, needsClientsEverywhere];

const shareKey = (a: Request, b: Request): boolean => a.key !== null && a.key === b.key;

const hasFailedOver = ({ isLeader, missed }: Scene): boolean => isLeader && missed.length > 0;

/** The event at which the other nodes first acknowledged a write; infinity if they did not. */
const findFirstWrite = ({ missed }: Scene): number =>
  missed.reduce((first, { ended }) => Math.min(first, ended), Infinity);

/**
 * Whether one of the requests is a read that an absent node could only answer with an old value.
 */
const asksForMissed = (scene: Scene, requests: readonly Request[]): boolean =>
  requests.some(
    (read) =>
      !read.isWrite &&
      isAt(scene, read) &&
      scene.missed.some((write) => write.ended < read.sent && shareKey(write, read)),
  );

const isAskedWhileCutOff = (scene: Scene): boolean =>
  scene.how === "cut off" && asksForMissed(scene, scene.during);

/** Whether `scene` takes other nodes away than `earlier`, and begins after it and before `end`. */
const follows = (scene: Scene, earlier: Scene, end: number): boolean =>
  earlier.from <= scene.from &&
  scene.from <= end &&
  !scene.nodes.some((node) => earlier.nodes.includes(node));

const isReadAfter = (index: number, { key }: Request, { lastReads }: Timeline): boolean =>
  key !== null && (lastReads.get(key) ?? -1) > index;

const SITUATIONS = {
  failover: {
    name: "another node acknowledged a write while the leader was away",
    obstacles: OF_ELECTIONS,
    occursIn: hasFailedOver,
  },
  "deposed-read": {
    name: "a deposed leader, still cut off, was asked for a key that its successor had written",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn: (scene) => scene.isLeader && isAskedWhileCutOff(scene),
  },
  "resumed-read": {
    name: "a deposed leader, just resumed, was asked for a key that its successor had written",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn: (scene) =>
      scene.isLeader && scene.how === "paused" && asksForMissed(scene, scene.atReturn),
  },
  "open-write": {
    name: "a write was open at a leader when it lost office, and its key was read afterwards",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn: (scene, timeline) =>
      hasFailedOver(scene) &&
      scene.during.some(
        (one) =>
          one.isWrite &&
          one.type !== "fail" &&
          isAt(scene, one) &&
          one.sent < findFirstWrite(scene) &&
          isReadAfter(scene.to, one, timeline),
      ),
  },
  "early-read": {
    name: "a read was answered that had arrived before a new leader's first acknowledged write",
    obstacles: [...OF_ELECTIONS, ...OF_READS],
    occursIn(scene) {
      const firstWrite = findFirstWrite(scene);
      const isEarly = ({ sent, type }: Request) =>
        scene.from <= sent && sent < firstWrite && type === "ok";
      return (
        hasFailedOver(scene) &&
        scene.during.some((one) => !one.isWrite && !isAt(scene, one) && isEarly(one))
      );
    },
  },
  "behind-votes": {
    name: "a node that had missed writes was back for the next election",
    obstacles: OF_ELECTIONS,
    occursIn: (scene, { scenes }) =>
      hasFailedOver(scene) &&
      scenes.some(
        (behind) =>
          behind.missed.length > 0 &&
          follows(scene, behind, behind.to) &&
          behind.to < findFirstWrite(scene),
      ),
  },
  "second-loss": {
    name: "a second node was lost before the leader had been replaced",
    obstacles: OF_ELECTIONS,
    occursIn: (scene, { scenes }) =>
      scene.isLeader &&
      scenes.some((second) => follows(second, scene, Math.min(scene.to, findFirstWrite(scene)))),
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
    obstacles: [needsPeers],
    occursIn: (scene) =>
      scene.how === "cut off" &&
      scene.during.some((one) => one.isWrite && one.sent >= scene.from && isAt(scene, one)),
  },
  "isolated-read": {
    name: "a node that was cut off was asked for a key that the others had written",
    obstacles: [...OF_READS, needsWritesWithoutNode],
    occursIn: isAskedWhileCutOff,
  },
  "long-isolated-read": {
    name: `a node was asked for a write that it had missed, in a partition of ${LONG_MS / 1000} s or more`,
    obstacles: [...OF_READS, needsWritesWithoutNode],
    occursIn: (scene) => Math.round(scene.ms / 1000) >= LONG_MS / 1000 && isAskedWhileCutOff(scene),
  },
  "returning-read": {
    name: "a node that had missed writes was asked for them as it came back",
    obstacles: [...OF_READS, needsWritesWithoutNode],
    occursIn: (scene) => asksForMissed(scene, scene.atReturn),
  },
  "far-behind": {
    name: "a node missed many writes (campaign.writesUntilSnapshot)",
    obstacles: [needsPeers, needsWritesWithoutNode],
    occursIn: ({ missed }, { record }) => missed.length >= record.writesUntilSnapshot,
  },
  "no-majority": {
    name: "a write was sent while most nodes, but not all, were down",
    obstacles: [needsPeers],
    occursIn: (scene, { record: { nodes: all, serving } }) =>
      scene.how === "down" &&
      scene.nodes.length >= majorityOf(all.length) &&
      scene.nodes.length < all.length &&
      // Clients that look for a node themselves try the remaining ones.
      scene.during.some((one) => one.isWrite && (!isAt(scene, one) || serving.length < all.length)),
  },
  "all-down": {
    name: "all nodes died just after an acknowledgement, and the data was read afterwards",
    obstacles: [],
    occursIn: ({ how, nodes, isAfterWrite }, { record }) =>
      how === "down" &&
      nodes.length === record.nodes.length &&
      isAfterWrite &&
      record.hasFinalReads,
  },
} satisfies { readonly [id: string]: Situation };

export type SituationId = keyof typeof SITUATIONS;

/** How often a situation happened in one or more runs. */
export interface SituationCount {
  readonly id: string;
  readonly name: string;
  readonly count: number;
  /** Why the database cannot get into the situation; null if it can, as far as the runs show. */
  readonly obstacle: string | null;
  /** The names of the trials that ran in order to bring the situation about. */
  readonly trials: readonly string[];
}

/** What the database went through. */
export interface Reached {
  readonly situations: readonly SituationCount[];
  /**
   * How often the leader changed; null if no leader is known. A leader that came and went unseen is
   * not counted.
   */
  readonly leaderChanges: number | null;
}

/**
 * Counts how often each situation happened. Returns null if kvtest did not record the history, or
 * injected no fault.
 */
export function countSituations(history: History): Reached | null {
  const record = readRunRecord(history);
  if (record === null || record.nodes.length === 0 || history.faults.length === 0) return null;
  const timeline = createTimeline(history, record);

  const situations = Object.entries<Situation>(SITUATIONS).map(
    ([id, { name, obstacles, occursIn }]) => {
      const found = timeline.scenes.filter((scene) => occursIn(scene, timeline));
      const trials = record.trials.flatMap((trial) => (trial.aims.includes(id) ? trial.name : []));

      // The database may have been too slow for a trial. The plan then records it as untested.
      const remark = record.untested?.find(({ what }) => trials.includes(what));
      const obstacle =
        obstacles.map((find) => find(timeline)).find((why) => why !== false) ?? remark?.why ?? null;
      return {
        id,
        name,
        count: dropOverlaps(found).length,
        obstacle,
        trials: [...new Set(trials)],
      };
    },
  );
  return { situations, leaderChanges: countLeaderChanges(history, timeline) };
}

/** A node that two faults keep away at the same time counts once. */
const dropOverlaps = (scenes: readonly Scene[]): readonly Scene[] =>
  scenes.filter(
    ({ from, nodes }, i) =>
      !scenes
        .slice(0, i)
        .some((earlier) => from <= earlier.to && earlier.nodes.join() === nodes.join()),
  );

function countLeaderChanges(history: History, { scenes, record }: Timeline): number | null {
  const seen = listLeaderships(history).map(({ node, from }) => ({ at: from, nodes: [node] }));
  if (seen.length === 0) return null;

  // While writes succeeded without some nodes, one of the others must have led.
  const implied = scenes
    .filter(({ missed, own }) => missed.length > 0 && own.length === 0)
    .map((scene) => ({
      at: scene.to,
      nodes: record.nodes.filter((node) => !scene.nodes.includes(node)),
    }));

  // Count the fewest changes that explain these observations. `possible` holds the nodes that may
  // have led since the last change. A change is needed when an observation rules out all of them.
  let changes = 0;
  let possible = record.nodes;
  for (const { nodes } of [...seen, ...implied].sort((a, b) => a.at - b.at)) {
    const same = possible.filter((node) => nodes.includes(node));
    if (same.length === 0) changes++;
    possible = same.length === 0 ? nodes : same;
  }
  return changes;
}

/** Adds up the counts of several runs of the same database. Null if none of the runs has counts. */
export function sumReached(runs: readonly (Reached | null)[]): Reached | null {
  const all = runs.filter((run) => run !== null);
  if (all.length === 0) return null;

  const situations = all[0]!.situations.map(({ id, name }) => {
    const counts = all.flatMap((run) => run.situations.filter((one) => one.id === id));

    // A run that has tried to reach the situation knows best whether that is possible.
    const tried = counts.filter(({ trials }) => trials.length > 0);
    const witnesses = tried.length > 0 ? tried : counts;
    const decisive = witnesses.find((one) => one.obstacle === null) ?? witnesses[0];
    return {
      id,
      name,
      count: counts.reduce((sum, { count }) => sum + count, 0),
      obstacle: decisive?.obstacle ?? null,
      trials: [...new Set(tried.flatMap(({ trials }) => trials))],
    };
  });

  const changes = all.flatMap(({ leaderChanges }) => leaderChanges ?? []);
  return {
    situations,
    leaderChanges: changes.length === 0 ? null : changes.reduce((a, b) => a + b),
  };
}

/**
 * The situations that trials were meant to bring about, that are possible, and that did not happen.
 */
export const listMissed = (reached: Reached | null): readonly SituationCount[] =>
  reached?.situations.filter(
    ({ count, obstacle, trials }) => count === 0 && obstacle === null && trials.length > 0,
  ) ?? [];

/** A sentence for each situation that was missed. */
export const describeMissed = (missed: readonly SituationCount[]): string =>
  missed
    .map(({ name, trials }) => `It never happened that ${name} (tried by: ${trials.join(", ")}).`)
    .join(" ");

/** Why a situation did not happen. Empty if it did happen. */
export function explainZero({ count, obstacle, trials }: SituationCount): string {
  if (count > 0) return "";
  if (obstacle !== null) return obstacle;
  return trials.length === 0
    ? "no trial of this test waits for it"
    : `it did not come about in ${trials.map((name) => `"${name}"`).join(", ")}`;
}

const isPossible = ({ count, obstacle }: SituationCount): boolean => count > 0 || obstacle === null;

/** Such as `12 of 13 possible situations reached, 26 changes of leader seen`. */
function describeReached({ situations, leaderChanges }: Reached): string {
  const possible = situations.filter(isPossible);
  const reached = possible.filter(({ count }) => count > 0);
  const changes = leaderChanges ? `, ${formatCount(leaderChanges, "change")} of leader seen` : "";
  return `${reached.length} of ${formatCount(possible.length, "possible situation")} reached${changes}`;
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
    const verdict = situations.every(isPossible) ? "not reached" : "not possible";
    const title = why === "" ? describeReached(reached) : `${verdict}, because ${why}:`;
    return { title, situations };
  });
}

/** The total, and then every situation with its count. */
export const listSituationLines = (reached: Reached | null): readonly string[] =>
  groupSituations(reached).flatMap(({ title, situations }) => [
    title,
    ...situations.map(({ count, name }) => `${formatNumber(count).padStart(4)}  ${name}`),
  ]);

/**
 * Like `listSituationLines`, but the situations that cannot happen get one line for each reason.
 */
export function summarizeSituations(reached: Reached | null): readonly string[] {
  if (reached === null) return [];

  const possible = reached.situations.filter(isPossible);
  const impossible = reached.situations.filter((one) => !isPossible(one));
  const countByObstacle = countEach(impossible.map(({ obstacle }) => obstacle!));
  return [
    ...listSituationLines({ ...reached, situations: possible }),
    ...[...countByObstacle].map(([why, count]) => `${count} cannot happen, because ${why}`),
  ];
}
