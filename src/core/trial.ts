/**
 * A run is a series of trials. Each arranges one situation, and is then judged by itself. A plan
 * says which trials there are.
 */

import type { Baseline, Remark } from "../../checker/run/run-record.js";
import { type FaultKind, listClients, type TimedFault } from "../../nemesis/fault.js";
import { CLIENTS } from "../../nemesis/system.js";

/** One situation of a run, as plain data. */
export interface Trial {
  /** In the user's words, such as "leader isolated". */
  readonly name: string;
  /**
   * The name of all trials that differ from it only in the node that they hit, such as "one node
   * isolated". Absent: its own.
   */
  readonly family?: string;
  /**
   * Each step begins when the faults of the one before are reverted, without waiting for the
   * database to recover.
   */
  readonly steps: readonly Step[];
  /**
   * Its faults name roles (see `listRoles`), which get their nodes when the trial starts. Absent:
   * they name nodes.
   */
  readonly hasRoles?: true;
  /** The role or the node that it is about. Absent: it is not about a single one. */
  readonly subject?: string;
  /**
   * The first step begins when so many writes have been acknowledged. Absent: one, so that there is
   * something to lose.
   */
  readonly warmUpWrites?: number;
  /**
   * With "max", the clients do not wait between operations. With "fill", the warm-up writes new
   * objects at full speed. Absent: the clients keep the rate of the test.
   */
  readonly load?: "max" | "fill";
  /**
   * Where several clusters share the trials, each runs this one, before or after its other faults.
   * Absent: one of them does.
   */
  readonly onEveryCluster?: "first" | "last";
}

export interface Step {
  /** Their times count from the beginning of the step. */
  readonly faults: readonly TimedFault[];
  readonly forMs: number;
  /**
   * The step ends before its time when so many writes have been acknowledged during its faults, or
   * when the cluster goes on in spite of them: with "service" when clients can write again, and
   * with "failover" already when it names another leader. Absent: it lasts for its time.
   */
  readonly until?: number | "service" | "failover";
  /**
   * How long clients wait for a reply, from just before the first fault until the end of the step.
   * Absent: as in the test.
   */
  readonly timeoutMs?: number;
  /** From this time until the end of the step, the clients send nothing. Absent: they go on. */
  readonly quietFromMs?: number;
  /**
   * The client threads that wait for a reply until the step is over, and then as long as in the
   * test. Absent: none.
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

/** The time of their steps, without the warm-ups, recoveries and read-backs. */
export const sumDurations = (trials: readonly Trial[]): number =>
  trials.flatMap(({ steps }) => steps).reduce((ms, { forMs }) => ms + forMs, 0);

/** The same trial with other faults. `change` returns null to leave one out. */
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
  /** One for each step that began. */
  readonly steps: readonly StepResult[];
  /** How many of its `warmUpWrites` were not acknowledged in time. Default: none. */
  readonly missingWrites?: number;
  /** The time since the first trial of the run began. */
  readonly elapsedMs: number;
}

export interface StepResult {
  /** The time that the step was given, or less if its `until` ended it. */
  readonly forMs: number;
  /**
   * If the step waited for that, the time from the fault until the cluster went on. Null: it did
   * not.
   */
  readonly failoverMs: number | null;
  /**
   * If the step waited for writes, how many of them were not acknowledged in time. Default: none.
   */
  readonly missingWrites?: number;
  /** The name of each fault that took effect. */
  readonly effective: readonly string[];
}

/** Standard, written and random plans all have this type. */
export interface Plan {
  /**
   * The trials that can be named before the run. The baseline may still change them, and a random
   * plan has none.
   */
  readonly known: readonly Trial[];
  readonly needs: FaultNeeds;
  /**
   * Yields each trial when it has the result of the one before, and returns what it has left out.
   */
  trials(baseline: Pick<Baseline, "leader">): Generator<Trial, readonly Remark[], TrialResult>;
}

/** A plan whose next trial another process chooses. */
export interface SharedPlan extends Omit<Plan, "trials"> {
  trials(baseline: Pick<Baseline, "leader">): AsyncGenerator<Trial, readonly Remark[], TrialResult>;
}

/** The trials that clusters divide among themselves. */
export function listSharedTrials(trials: readonly Trial[]): readonly Trial[] {
  const shared = trials.filter(({ onEveryCluster }) => onEveryCluster === undefined);
  return shared.length > 0 ? shared : trials;
}

/**
 * Gets the shared trials of a plan whenever a cluster is free for one. Resolves with the index of
 * its next one; null: none is left.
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
