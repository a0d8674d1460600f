/**
 * What a command wants from the search. The search runs jobs and keeps records. The gate, a sweep and
 * the reruns each have a policy, which says what runs next.
 */

import type { ResolvedTest } from "../../core/resolved-test.js";
import type { PickedTrial } from "../../core/trial.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { blamesDefinition } from "../record/cluster.js";
import { listClusterRecords, listTrialRecords, type SearchRecord } from "../record/records.js";
import type { JobLabel } from "../record/trial.js";

/** Both functions are pure. */
export interface Policy {
  /**
   * The job for the cluster that asks, or for a new one. A cluster ends if it gets null, or a job
   * with another subject. The search ends when no cluster runs and a new one would get null.
   * The search also asks without taking the job.
   */
  next(state: SearchState): Job | null;
  /** Whether a cluster is to be stopped at once. It then proves nothing, unless it has found a violation. */
  isObsolete(cluster: ClusterState, state: SearchState): boolean;
}

/** A piece of work for one cluster. Its parts are drawn only if the job is taken. */
export interface Job {
  /** What the records say about it. */
  readonly label: JobLabel;
  /** Names its test. A cluster can go on with any job of the same subject. */
  readonly subject: string;
  /** What the clusters of one group show says nothing about another. Default: there is only one. */
  readonly group?: number;
  /** The test of a cluster that starts for this job, and has this number. */
  readonly drawTest: (cluster: number) => ClusterTest;
  /** The trial, with its time limit. Without it, the cluster runs the trials of its test, and ends. */
  readonly drawTrial?: () => PickedTrial;
}

/** A test, and how its cluster is run. */
export interface ClusterTest {
  readonly resolved: ResolvedTest;
  readonly controls?: Pick<
    RunControls,
    "command" | "failFast" | "sought" | "measured" | "messages"
  >;
}

/** A cluster that starts, works or ends. */
export interface ClusterState {
  readonly number: number;
  readonly subject: string;
  readonly group?: number;
  /** The job that it runs, or starts for. Null if it is about to end. */
  readonly job: JobLabel | null;
  /** For how long it has had that job. */
  readonly tookMs: number;
  /** The processor time of its nodes in that time. Absent if they do not run on this machine. */
  readonly processorMs?: number;
  /** Whether it has not begun any job yet. */
  readonly isStarting: boolean;
  /** Whether it only waits for the database. */
  readonly isParked: boolean;
  /** If it is parked: the signature of the defect that its wait proves if it is in vain. */
  readonly suspected?: string;
  /** If it is parked: the time until that wait is in vain, or 0 if this is not known. */
  readonly waitLeftMs?: number;
  /** Set if it has ever seemed to hang or to diverge. */
  readonly wasSuspected?: boolean;
  /** Whether it still has its place in the pool, or has given that to another cluster while it waits. */
  readonly place: "held" | "given up";
}

export interface SearchState {
  readonly records: readonly SearchRecord[];
  /** The cluster that asks for a job, or null if the job is for a new one. */
  readonly asking: ClusterState | null;
  /** All other clusters. */
  readonly others: readonly ClusterState[];
  /** For how long the search has run, in all its processes. */
  readonly elapsedMs: number;
  /** How long the latest cluster took until its first trial. */
  readonly startMs: number;
  /** Whether a violation is proven. Its cluster may not have ended yet. */
  readonly hasViolation: boolean;
}

/** How far a search has got. */
export interface SearchProgress {
  readonly trials: number;
  readonly clusters: number;
  /** How many of those only wait for the database. */
  readonly parked: number;
  /** The number of defects that are known. */
  readonly defects: number;
  /** For how much longer the clusters draw trials. */
  readonly leftMs: number;
  /** What a pass still lacks. */
  readonly missing: readonly string[];
  /** Set if the search goes on for that after `leftMs`, and no time is known for it. */
  readonly mayOutlast?: boolean;
  /** For how long the search goes on for that, if this is longer than `leftMs`. */
  readonly overtime?: Overtime;
}

export interface Overtime {
  readonly ms: number;
  /** Whether this is the time in which all waits would be in vain, and not what they usually take. */
  readonly isLimit: boolean;
  /** What needs this time, such as the names of shares. */
  readonly reasons: readonly string[];
}

/** The part of the progress that is the same for all policies. The search is to end after `forMs`. */
export const countProgress = (
  state: SearchState,
  forMs: number,
): Omit<SearchProgress, "missing"> => ({
  trials: listTrialRecords(state.records).length,
  clusters: state.others.length,
  parked: state.others.filter(({ isParked }) => isParked).length,
  defects: listFoundSignatures(state.records).length,
  leftMs: findTimeLeft(state, forMs),
});

/** The signatures of the defects that the records prove, each once. */
const listFoundSignatures = (records: readonly SearchRecord[]): readonly string[] => [
  ...new Set(
    listClusterRecords(records)
      .flatMap(({ summary }) => summary?.findings ?? [])
      .map(({ violation }) => violation.signature),
  ),
];

/** The time until the search has run for `forMs`. It is 0 from then on. */
export const findTimeLeft = ({ elapsedMs }: SearchState, forMs: number): number =>
  Math.max(0, Math.floor(forMs - elapsedMs));

/**
 * For how long a trial could run that is given out now. A new cluster must have time to start, and as
 * much again to be worth that.
 */
export const findTrialTime = (state: SearchState, forMs: number): number =>
  findTimeLeft(state, forMs) - (state.asking === null ? 2 * state.startMs : 0);

/**
 * How many clusters may run at once. One that ends before its first trial may have been disturbed by
 * its neighbours, or the store may be unable to run twice, so half as many go on. None does if it was
 * alone, or if the definition is wrong, which a single trial anywhere disproves.
 */
export function countRoom(records: readonly SearchRecord[]): number {
  const trials = listTrialRecords(records);
  const limits = listClusterRecords(records)
    .filter(
      ({ status, cluster }) =>
        status === "unknown" && !trials.some((one) => one.cluster === cluster),
    )
    // Once other clusters have worked, a drawn test has failed for its own settings.
    .filter(({ whole }) => whole === undefined || trials.length === 0)
    .map((one) =>
      blamesDefinition(one) && trials.length === 0 ? 0 : Math.ceil(one.neighbours / 2),
    );
  return Math.min(...limits);
}
