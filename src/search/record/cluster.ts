/** The record of a cluster of a search: how it has ended, and what its run has shown. */

import type { ByKind, LatencyValue } from "../../../checker/run/performance-details.js";
import type { Outcomes } from "../../../checker/run/tested.js";
import type { Validity } from "../../../checker/verdict.js";
import type { RerunCommand } from "../../core/test-spec.js";
import type { Failure } from "../../result/diagnosis/defects.js";
import type { Outline } from "../../result/diagnosis/outline.js";
import type { LogForms } from "../../result/directory/log-contrast.js";
import type { RunLatency } from "../../result/report/test-history.js";
import type { JobLabel } from "./trial.js";

/**
 * What a cluster without a verdict has shown, and no pass on another cluster takes back.
 *
 * - crash: a node has exited, and it is not known that the machine or the definition is to blame.
 * - contradiction: reads have missed a write before the first trial, the code of the client has slipped,
 *   or an assertion of a node could not be read.
 * - wait-in-vain: it did not serve or agree within its limit, on a machine that may be to blame.
 * - wait-abandoned: it did not serve or agree, and was stopped before its limit was over.
 */
export const SIGNS = ["crash", "contradiction", "wait-in-vain", "wait-abandoned"] as const;
export type Sign = (typeof SIGNS)[number];

/** Why a cluster has left no history: a mistake of the user, such as a wrong definition, or any other error. */
export const CAUSES = ["definition", "unclear"] as const;
type Cause = (typeof CAUSES)[number];

/** Who has stopped a cluster: a signal, the pool that had too many, or the policy that no longer needed it. */
export const STOPPERS = ["user", "surplus", "obsolete"] as const;

export type ClusterEnd =
  /** Its history has a verdict, which may be unknown. `sign` is what it has shown beside a violation. */
  | { readonly kind: "judged"; readonly sign?: Sign }
  /** An error has ended it, and it has no history. */
  | { readonly kind: "not-started"; readonly cause: Cause }
  /** `cause` is set if it has no history. */
  | { readonly kind: "suspect"; readonly sign: Sign; readonly cause?: Cause }
  /** It was stopped while it worked, and had shown nothing against the store. */
  | { readonly kind: "stopped"; readonly by: (typeof STOPPERS)[number] };

export interface ClusterRecord {
  readonly kind: "cluster";
  readonly cluster: number;
  /** As in `Job`. */
  readonly group?: number;
  readonly end: ClusterEnd;
  /** The verdict of its history. It is unknown unless the cluster has ended as "judged". */
  readonly status: Validity;
  readonly because: string;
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
  /** Absent if it has no history. */
  readonly summary?: ClusterSummary;
}

export const isStopped = ({ end }: ClusterRecord): boolean => end.kind === "stopped";

export const isAbandonedWait = ({ end }: ClusterRecord): boolean =>
  end.kind === "suspect" && end.sign === "wait-abandoned";

export const blamesDefinition = ({ end }: ClusterRecord): boolean =>
  "cause" in end && end.cause === "definition";

/** One run, as plain data. */
export interface ClusterSummary {
  /** Its folder, or null if that was not kept. */
  readonly dir: string | null;
  /** The command that repeats it. */
  readonly command: string;
  /** How its trials are rerun, if they can be. */
  readonly rerun?: RerunCommand;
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
  /** For the history of its test. */
  readonly latencies?: readonly RunLatency[];
  /** The failure that a node has logged, if one has. */
  readonly logged: string | null;
  /** Whether the database was seen to serve again after the faults. */
  readonly hasRecovered: boolean;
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
