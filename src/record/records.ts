/**
 * The records of a search: one for each trial, and one for each cluster. They are plain data, and the
 * lines of `results.jsonl`. What runs next and the verdict both follow from them alone.
 */

import type { ByKind, LatencyValue } from "../../checker/run/performance-details.js";
import type { Outcomes } from "../../checker/run/tested.js";
import type { Validity } from "../../checker/verdict.js";
import type { TrialReport } from "../core/trial.js";
import type { Failure } from "../diagnosis/defects.js";
import type { Outline } from "../diagnosis/outline.js";
import type { LogForms } from "../directory/log-contrast.js";
import type { TrialRequest } from "../plan/shares.js";

export const RESULTS_FILE = "results.jsonl";

/** Names a job: a trial that a cluster is to run, or a whole test. */
export interface JobLabel extends TrialRequest {
  /** The name of its share, which is unique in the search. */
  readonly share: string;
  /** Set if it ends with the time of the search, even though its share lacks something. */
  readonly endsInTime?: boolean;
}

export interface TrialRecord extends JobLabel, Omit<TrialReport, "isLast"> {
  readonly kind: "trial";
  /** The number of its cluster. */
  readonly cluster: number;
  /** As in `Job`. */
  readonly group?: number;
  /** How long it took, with its read-back. */
  readonly tookMs: number;
  /** For how long the search had run when it ended. */
  readonly endedMs?: number;
  /** The name of the folder of its cluster. */
  readonly folder?: string;
  /** As in `TrialReport`. */
  readonly isLast?: boolean;
  /** Whether it only waited for the database when it ended. */
  readonly wasParked?: boolean;
  /** The number of clusters that shared the machine then. */
  readonly clusters?: number;
}

export interface ClusterRecord {
  readonly kind: "cluster";
  readonly cluster: number;
  /** As in `Job`. */
  readonly group?: number;
  /** The verdict of its history. It is unknown if the cluster failed without one. */
  readonly status: Validity;
  readonly because: string;
  /** Whether it failed because of a mistake of the user, such as a wrong definition. */
  readonly isMistake?: boolean;
  /**
   * Whether it has no verdict, but has shown what no pass on another cluster takes back: a crash or
   * contradicting answers before its first trial, a slip in the client, or a wait that was in vain.
   */
  readonly isSuspect?: boolean;
  /** Whether the command was interrupted before this cluster had a verdict. */
  readonly wasInterrupted?: boolean;
  /** Whether it only waited for the database when it ended. */
  readonly wasParked?: boolean;
  /** The most clusters that ran beside it. */
  readonly neighbours: number;
  /** For how long the search had run when it ended. */
  readonly endedMs?: number;
  /** How long it took, from its start to its verdict. */
  readonly tookMs?: number;
  /** The job for which it started. */
  readonly first?: JobLabel;
  /** The job of a cluster that ran a whole test, with that test's own trials. */
  readonly whole?: JobLabel;
  /** Absent if the cluster failed. */
  readonly summary?: RunSummary;
}

/** One run, as plain data. */
export interface RunSummary {
  /** Its folder, or null if that was not kept. */
  readonly dir: string | null;
  /** The command that repeats it. */
  readonly command: string;
  readonly workload: string;
  /** The verdict without the limits, which a busy machine can miss. */
  readonly proven: Validity;
  readonly outline: Outline;
  readonly findings: readonly Failure[];
  /** The number of its trials. */
  readonly trials: number;
  /** What its nodes have logged. It is set when its folder is removed. */
  readonly logForms?: LogForms;
  readonly outcomes?: Outcomes;
  /** The failure that a node has logged, if one has. */
  readonly logged: string | null;
  /** Whether the database did not serve again after the faults. */
  readonly hasStalled: boolean;
  /** In a sweep: the crash or the lack of evidence that the run has, whatever its checks say. */
  readonly problem?: {
    readonly status: Validity;
    readonly because: string;
    /** That of its defect, if it is one. */
    readonly signature?: string;
  };
  /** In a sweep: its latencies, its requests, and whether the machine was too busy to run kvtest on time. */
  readonly figures?: ByKind<Speed> & { readonly wasBusy: boolean; readonly requests: RequestCount };
}

/** How many requests were sent, and how many of them were refused, failed or got no answer. */
export interface RequestCount {
  readonly failed: number;
  readonly total: number;
}

/** How fast the reads or the writes were. */
export interface Speed {
  readonly p50: LatencyValue;
  readonly p99: LatencyValue;
  /** Successful operations per second. */
  readonly throughput: number;
  /** The median of each of many short periods, which shows how certain `p50` is. */
  readonly mediansMs: readonly number[];
}

export type SearchRecord = TrialRecord | ClusterRecord;

export const listTrialRecords = (records: readonly SearchRecord[]): readonly TrialRecord[] =>
  records.filter((record) => record.kind === "trial");

/** A later record of a cluster replaces an earlier one, as when a failed start proves to be a defect. */
export function listClusterRecords(records: readonly SearchRecord[]): readonly ClusterRecord[] {
  const all = records.filter((record) => record.kind === "cluster");
  return [...new Map(all.map((record) => [record.cluster, record])).values()];
}

/** The jobs that have ended. A whole test may be listed once more for each of its trials. */
export const listJobs = (records: readonly SearchRecord[]): readonly JobLabel[] =>
  records.flatMap((record) => (record.kind === "trial" ? record : (record.whole ?? [])));

/** Leaves out the clusters that an earlier process did not finish, with their trials. */
export function keepSettled(records: readonly SearchRecord[]): readonly SearchRecord[] {
  const settled = listClusterRecords(records).filter(({ wasInterrupted }) => !wasInterrupted);
  const numbers = new Set(settled.map(({ cluster }) => cluster));
  return records.filter(({ cluster }) => numbers.has(cluster));
}

/**
 * Joins the records of several searches, such as the parts of one on several machines, so that they can
 * be judged as one. Each search has numbered its clusters and jobs from 0, and so gets numbers of its own.
 */
export function joinSearches(
  searches: readonly (readonly SearchRecord[])[],
): readonly SearchRecord[] {
  return searches.flatMap((records, index) => {
    const renumber = (number: number): number => number * searches.length + index;
    return records.map((record): SearchRecord => {
      const cluster = renumber(record.cluster);
      if (record.kind === "trial") return { ...record, cluster, number: renumber(record.number) };

      const whole = record.whole && { ...record.whole, number: renumber(record.whole.number) };
      return { ...record, cluster, whole };
    });
  });
}
