/**
 * A cluster of a search while it runs, and the way in which it has ended.
 *
 * ```text
 * starting -> working <-> parked
 *     |          |          |
 *     v          v          v
 * not-started  judged    suspect, if it is stopped now
 *              stopped
 * ```
 *
 * A parked cluster that has given up its place ends after its trial, even if it serves again.
 */

import { findDetails } from "../../../checker/checks.js";
import type { TrialEnd } from "../../core/trial.js";
import { readSuspicion, UsageError } from "../../core/usage-error.js";
import type { FinishedRun } from "../../run/result.js";
import type { ClusterEnd, ClusterRecord, Sign } from "../record/cluster.js";
import type { TrialRecord } from "../record/trial.js";
import type { ClusterState, Job } from "./policy.js";
import type { Slot } from "./pool.js";

/**
 * A cluster is replaced at this age. No trial deletes its data, so an older one could fill its disk,
 * and the database would be blamed for the outage.
 */
export const AGE_MAX_MS = 5 * 60_000;

/** Why the search stops a cluster: the pool has too many, no policy needs it, or a starved one needs the processors. */
export type StopReason = "surplus" | "obsolete" | "room";

export interface Cluster {
  readonly number: number;
  /** The job that it has started for. Its later jobs have the same subject and group. */
  readonly first: Job;
  /** As in its record: that job, if it is a whole test with trials of its own. */
  readonly whole: ClusterRecord["whole"];
  /** A simulated cluster gets its only job before it starts. */
  readonly isSimulated: boolean;
  readonly startedMs: number;
  /** It is aborted with a `StopReason`. */
  readonly stop: AbortController;
  readonly slot: Slot;
  /** The job that it runs, or starts for. Null if it is about to end. */
  job: Job | null;
  /** The job with another subject for which it ends. It keeps that claim until the next cluster has started for it. */
  successor?: Job;
  /** When that job began. Null while the cluster starts. */
  jobBeganMs: number | null;
  /** The processor time of its nodes so far, and when that job began. Absent until they have reported any. */
  processor?: { readonly ms: number; readonly atJobMs: number };
  neighbours: number;
  /** Its successful operations, when their number last grew, and how long after that it was last seen. */
  served: { readonly count: number; readonly atMs: number; readonly silentMs: number };
  /** Set while its trial only waits for the database: the defect that this may prove, and when its limit is over. */
  wait: { readonly suspected?: string; readonly endsMs?: number } | null;
  /** Whether it has ever had such a wait for a hang or a divergence. */
  wasSuspected?: boolean;
  place: ClusterState["place"];
  /** Its run directory, once it has one. */
  dir?: string;
  /** The trial in which it was stopped as one too many. Unless it has shown something, another cluster gets that job. */
  withheld?: TrialRecord;
}

/** Only the first reason counts. */
export const stopCluster = ({ stop }: Cluster, reason: StopReason): void => stop.abort(reason);

/** Undefined unless the search has stopped the cluster. The cast is safe, because only `stopCluster` does. */
export const readStopReason = ({ stop }: Cluster): StopReason | undefined =>
  stop.signal.reason as StopReason | undefined;

export const describeCluster = (cluster: Cluster, nowMs: number): ClusterState => ({
  number: cluster.number,
  subject: cluster.first.subject,
  group: cluster.first.group,
  job: cluster.job?.label ?? null,
  tookMs: nowMs - (cluster.jobBeganMs ?? cluster.startedMs),
  processorMs: measureJob(cluster),
  isStarting: cluster.jobBeganMs === null,
  isParked: cluster.wait !== null,
  suspected: cluster.wait?.suspected,
  waitLeftMs: cluster.wait ? Math.max(0, (cluster.wait.endsMs ?? 0) - nowMs) : undefined,
  wasSuspected: cluster.wasSuspected,
  place: cluster.place,
});

/** The processor time that the nodes have used for the present job. */
export const measureJob = ({ processor }: Cluster): number | undefined =>
  processor && Math.round(processor.ms - processor.atJobMs);

/** A run does not know whether its search has parked it. */
export function nameTrialEnd(reported: TrialEnd, { wait }: Cluster): TrialEnd {
  if (wait === null) return reported;
  if (reported === "whole") return "late";
  return reported === "cut" ? "waiting" : reported;
}

export type RunOutcome = FinishedRun | { readonly error: unknown };

/**
 * Names the end of a cluster. `stopper` is who has stopped it, if anyone has. What it had shown until then
 * is not taken back by that.
 */
export function nameClusterEnd(
  outcome: RunOutcome,
  stopper: StopReason | "user" | undefined,
): ClusterEnd {
  const by = stopper === "room" ? "obsolete" : stopper;
  if ("error" in outcome) {
    const cause = outcome.error instanceof UsageError ? "definition" : "unclear";
    const suspicion = readSuspicion(outcome.error);
    if (suspicion !== undefined) {
      return { kind: "suspect", sign: suspicion.exit ? "crash" : "contradiction", cause };
    }
    if (stopper === "room") return { kind: "suspect", sign: "wait-abandoned", cause };
    return by === undefined ? { kind: "not-started", cause } : { kind: "stopped", by };
  }

  const { status } = outcome.verdict;
  const sign = status === "unknown" ? findSign(outcome) : null;
  if (sign !== null) return { kind: "suspect", sign };
  if (status === "unknown" && stopper === "room") {
    return { kind: "suspect", sign: "wait-abandoned" };
  }

  // The defect may be a known one, which must not hide a wait that has no verdict.
  const beside = status === "invalid" ? findSign(outcome) : null;
  if (beside !== null) return { kind: "judged", sign: beside };

  const isDecided = status === "invalid" || (status === "valid" && stopper === "user");
  return by === undefined || isDecided ? { kind: "judged" } : { kind: "stopped", by };
}

/** What a run has shown against the store without proving it, if anything. */
export function findSign({ verdict }: Pick<FinishedRun, "verdict">): Sign | null {
  const { verdicts, excuses = [] } = verdict;
  const hasHung = verdicts.some(
    ({ checker, status }) => checker === "recovered" && status !== "invalid",
  );
  if (hasHung || findDetails(verdicts, "converges")?.isExcused === true) return "wait-in-vain";
  if (findDetails(verdicts, "completed")?.abandonedWait !== undefined) return "wait-abandoned";
  if (findDetails(verdicts, "assertions")?.isIncomplete === true) return "contradiction";

  // That a node could not write is its own word, and so does not make up for its crash.
  return excuses.some(({ reason }) => reason === "read-only") ? "crash" : null;
}
