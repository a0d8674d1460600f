/**
 * A run is a series of trials. Each trial injects some faults, and is then judged by itself. A plan
 * says which trials there are.
 */

import type { Baseline, Failover, Remark } from "../../checker/run/run-record.js";
import { type FaultKind, listClients, type TimedFault } from "../../nemesis/fault.js";
import { CLIENTS } from "../../nemesis/system.js";

/** One experiment of a run, as plain data. */
export interface Trial {
  /** In the user's words, such as "leader isolated". */
  readonly name: string;
  /**
   * The name of all trials that differ from this trial only in the node that they hit, such as "one
   * node isolated". The default is `name`.
   */
  readonly family?: string;
  /**
   * Each step begins when the faults of the previous step are reverted, without waiting for the
   * database to recover.
   */
  readonly steps: readonly Step[];
  /**
   * Set if the faults name roles (see `listRoles`) instead of nodes. The roles get their nodes when
   * the trial starts.
   */
  readonly hasRoles?: true;
  /** The role or the node that the trial is about, if it is about a single node. */
  readonly subject?: string;
  /**
   * The first step begins when so many writes have been acknowledged. The default is one write, so
   * that there is something to lose.
   */
  readonly warmUpWrites?: number;
  /**
   * With "max", the clients do not wait between operations. With "fill", the warm-up writes new
   * objects at full speed. Absent: the clients keep the rate of the test.
   */
  readonly load?: "max" | "fill";
  /**
   * Where several clusters share the trials, every cluster runs this trial after its other trials.
   * By default only one cluster runs a trial.
   */
  readonly isOnEveryCluster?: true;
  /**
   * The family of other trials that have the outage of this trial too. If `kvtest ci` runs that
   * family, it skips this trial.
   */
  readonly repeatedIn?: string;
  /**
   * Set if the trial finds out whether the cluster fails over. The rest of the plan depends on its
   * result.
   */
  readonly measuresFailover?: true;
  /**
   * The ids of the situations that the trial is to bring about; see `checker/run/situations.ts`.
   */
  readonly aims?: readonly string[];
}

/** A period of a trial with its own faults. */
export interface Step {
  /** The times of these faults count from the beginning of the step. */
  readonly faults: readonly TimedFault[];
  readonly forMs: number;
  /**
   * The event that ends the step, once all its faults are in effect. `forMs` is then only a limit.
   * - a number: so many writes are acknowledged by the nodes that the faults have left alone.
   * - "failover": one such write is acknowledged.
   * - "election": those nodes begin to talk to each other, or acknowledge a write.
   * - absent: the step lasts for its time.
   */
  readonly until?: number | "failover" | "election";
  /** How long the step goes on after the event of `until`. By default it ends at once. */
  readonly thenMs?: number;
  /**
   * How long the faults of the previous step stay after the first fault of this step. By default
   * they are reverted before this step.
   */
  readonly overlapMs?: number;
  /**
   * Set if the step begins only when writes succeed again, and the roles then get their nodes anew.
   */
  readonly isAfterRecovery?: true;
  /**
   * How long clients wait for a reply, from just before the first fault until the end of the step.
   * If the last fault hits the links to one node, only the clients of that node use this timeout.
   * The default is the timeout of the test.
   */
  readonly timeoutMs?: number;
  /**
   * From this time until `forMs`, the clients send nothing, even if the next step has begun.
   * By default they never pause.
   */
  readonly quietFromMs?: number;
  /**
   * The client threads that wait for a reply until the step is over, or for `thenMs` if it ends
   * with an event, and then as long as in the test. Absent: none.
   */
  readonly waitingClients?: readonly number[];
}

export const NO_FAULT = "no fault";

/**
 * The roles in a cluster of this size, one for each node. A smaller cluster has some of the roles
 * of a larger one.
 */
export const listRoles = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => {
    if (i === 0) return "leader";
    return i === count - 1 ? "follower" : `follower-${i + 1}`;
  });

export const listFaults = (trials: readonly Trial[]): readonly TimedFault[] =>
  trials.flatMap(({ steps }) => steps.flatMap(({ faults }) => faults));

/** The total time of the steps of these trials, without the warm-ups, recoveries and read-backs. */
export const sumDurations = (trials: readonly Trial[]): number =>
  trials.flatMap(({ steps }) => steps).reduce((ms, { forMs }) => ms + forMs, 0);

/** The time for which a step usually waits for its event: about as long as an election. */
const EVENT_MS = 2000;

/** Like `sumDurations`, if the events that steps wait for come as soon as they usually do. */
export function estimateDuration(trials: readonly Trial[]): number {
  const estimateStep = ({ forMs, until, thenMs = 0 }: Step): number => {
    if (until === undefined) return forMs;
    const waitMs = until === 0 ? 0 : EVENT_MS;
    return Math.min(forMs, waitMs + thenMs);
  };
  return trials.flatMap(({ steps }) => steps).reduce((ms, step) => ms + estimateStep(step), 0);
}

/** The same trial with other faults. `change` returns null to leave a fault out. */
export const changeFaults = (
  trial: Trial,
  change: (fault: TimedFault) => TimedFault | null,
): Trial => ({
  ...trial,
  steps: trial.steps.map((step) => ({
    ...step,
    faults: step.faults.flatMap((fault) => change(fault) ?? []),
  })),
});

/** What a plan learns from a trial. */
export interface TrialResult {
  /** A result for each step that began. */
  readonly steps: readonly StepResult[];
  /** How many of the trial's `warmUpWrites` were not acknowledged in time. Default: none. */
  readonly missingWrites?: number;
  /** Whether the trial left out steps because the writes did not go on. Default: no. */
  readonly hasStalled?: boolean;
  /** What a trial with `measuresFailover` has found. */
  readonly failover?: Failover;
  /** The time since the first trial of the run began. */
  readonly elapsedMs: number;
}

export interface StepResult {
  /**
   * The time from the fault until the cluster went on. It is null if the step did not wait for a
   * failover, or if none came.
   */
  readonly failoverMs: number | null;
  /**
   * If the step waited for writes, how many of them were not acknowledged in time. Default: none.
   */
  readonly missingWrites?: number;
  /**
   * Whether nodes were away, and the writes that the step waited for did not all come. Default: no.
   */
  readonly isOverdue?: boolean;
  /** The name of each fault that took effect. */
  readonly effective: readonly string[];
}

/** What a plan needs to know about its cluster. */
export type Measured = Pick<Baseline, "leader" | "failover">;

/** Standard, written and random plans all have this type. */
export interface Plan {
  /**
   * The trials that can be named before the run. The baseline may still change them, and a random
   * plan has none.
   */
  readonly known: readonly Trial[];
  readonly needs: FaultNeeds;
  /**
   * All trials for a cluster with these measurements, without ids for their faults. Only a plan
   * that has this function can be shared among clusters.
   */
  readonly arrange?: (measured: Measured) => {
    readonly trials: readonly Trial[];
    readonly untested: readonly Remark[];
  };
  /**
   * Yields each trial after receiving the result of the previous trial. Returns what the plan has
   * left out.
   */
  trials(baseline: Measured): Generator<Trial, readonly Remark[], TrialResult>;
}

/** A plan whose next trial another process chooses. */
export interface SharedPlan extends Omit<Plan, "trials"> {
  trials(baseline: Measured): AsyncGenerator<Trial, readonly Remark[], TrialResult>;
}

/** Leaves out each trial whose outage another of these trials has too. */
export const dropRepeated = (trials: readonly Trial[]): readonly Trial[] =>
  trials.filter(
    ({ repeatedIn }) => !trials.some(({ name, family = name }) => family === repeatedIn),
  );

/** The trials that clusters divide among themselves. */
export function listSharedTrials(trials: readonly Trial[]): readonly Trial[] {
  const shared = trials.filter(({ isOnEveryCluster }) => !isOnEveryCluster);
  return shared.length > 0 ? shared : trials;
}

/**
 * Gets the shared trials of a plan whenever a cluster is free. Resolves with the index of that
 * cluster's next trial, or with null if no trial is left.
 */
export type PickTrial = (trials: readonly Trial[]) => Promise<number | null>;

/** What the cluster must be set up for before it starts. */
export interface FaultNeeds {
  readonly kinds: readonly FaultKind[];
  /** The single clients that faults may hit. Only they need links of their own. */
  readonly clients: readonly string[];
  /** The distributions of delays. */
  readonly distributions: readonly string[];
  /**
   * Whether the links that all clients share are slowed down too. Default: only those between
   * nodes, and of single clients.
   */
  readonly slowsClients?: boolean;
}

export const NO_NEEDS: FaultNeeds = { kinds: [], clients: [], distributions: [] };

/** What these trials need, in addition to `more`. */
export function findNeeds(trials: readonly Trial[], more = NO_NEEDS): FaultNeeds {
  const faults = listFaults(trials).map(({ fault }) => fault);
  const distributions = faults.flatMap((fault) =>
    fault.f === "delay" ? (fault.distribution ?? "uniform") : [],
  );
  const links = faults.flatMap((fault) => ("links" in fault ? fault.links : []));
  return mergeNeeds(more, {
    kinds: faults.map(({ f }) => f),
    clients: faults.flatMap(listClients),
    distributions,
    slowsClients: links.some(({ from, to }) => from === CLIENTS || to === CLIENTS),
  });
}

export const mergeNeeds = (a: FaultNeeds, b: FaultNeeds): FaultNeeds => ({
  kinds: [...new Set([...a.kinds, ...b.kinds])],
  clients: [...new Set([...a.clients, ...b.clients])],
  distributions: [...new Set([...a.distributions, ...b.distributions])],
  ...((a.slowsClients === true || b.slowsClients === true) && { slowsClients: true }),
});
