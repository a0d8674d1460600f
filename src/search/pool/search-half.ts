/**
 * Divides the machine between the search and all else. Pure.
 *
 * The search finds the more the longer it runs, whereas what a pass needs has a fixed cost. If that went
 * first, a slow machine would hardly search at all.
 */

import { partition, sumBy } from "es-toolkit";
import { isNeeded, type JobLabel } from "../record/trial.js";
import type { SearchShare } from "./evidence.js";

/** A job, and what it has used so far. */
export interface JobUse {
  readonly job: JobLabel;
  readonly tookMs: number;
  /** The processor time of its nodes. Absent if they do not run on this machine. */
  readonly processorMs?: number;
}

/** Whether the job is a drawn walk of a share for which the half is kept. */
export const isSearching = (job: JobLabel, shares: readonly SearchShare[]): boolean =>
  !isNeeded(job) && shares.some(({ name, isSearch }) => isSearch && name === job.share);

/**
 * Whether the search must get the next job in order to keep its half.
 *
 * Either the clusters or the processors may be what is scarce, so it keeps half of both. A walk that
 * only waits uses no processor, for which the pool starts a further cluster. One with a thousand writes
 * uses much, and the search then catches up.
 */
export function isSearchBehind(uses: readonly JobUse[], shares: readonly SearchShare[]): boolean {
  const [own, others] = partition(uses, ({ job }) => isSearching(job, shares));
  const findLead = (measure: (use: JobUse) => number): number =>
    sumBy(own, measure) - sumBy(others, measure);
  return findLead(({ tookMs }) => tookMs) <= 0 || findLead((use) => use.processorMs ?? 0) < 0;
}
