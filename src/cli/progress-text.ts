/** Texts about the progress of many runs. */

import { relative, resolve } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { abbreviateList } from "../diagnosis/outline.js";
import type { RerunProgress } from "../rerun/reruns.js";
import type { SearchProgress } from "../search/policy.js";

/** So much is left of a line of progress after its time and its counts. */
const MISSING_COLUMNS = 34;

/** Such as `31 trials done, 9 clusters, 40 s left`. After the time, it says what is still missing. */
export function describeSearch(progress: SearchProgress): string {
  const { trials, clusters, parked, leftMs, missing } = progress;
  const counts = `${formatCount(trials, "trial")} done, ${formatCount(clusters, "cluster")}`;
  if (leftMs === Infinity) return counts;
  if (leftMs > 0) return `${counts}, ${formatRoughly(leftMs)} left`;
  if (missing.length > 0) return `${counts}; missing: ${abbreviateList(missing, MISSING_COLUMNS)}`;
  return `${counts}, ${parked > 0 ? `waiting for ${parked} to recover` : "reading back"}`;
}

/** Such as `confirming: no "lost write" so far, after 7 of 12 reruns`. */
export function describeReruns({ removed, tally, begun, confirming }: RerunProgress): string {
  if (removed !== undefined) {
    return `shrinking: ${Math.round(100 * removed)} % shorter after ${formatCount(tally.all, "rerun")}`;
  }
  if (tally.counted === 0) {
    const stage = confirming ? "confirming" : "measuring";
    return `${stage}: waiting for the results of ${formatCount(begun, "rerun")}`;
  }
  const often = `in ${tally.failed} of ${formatCount(tally.counted, "rerun")}`;
  if (!confirming) return `measuring: a violation ${often}`;

  const { symptom, needed } = confirming;
  return tally.failed > 0
    ? `confirming: no "${symptom}", but other violations ${often}`
    : `confirming: no "${symptom}" so far, after ${tally.counted} of ${Math.max(needed, tally.counted)} reruns`;
}

export const relativePath = (path: string): string => relative(process.cwd(), resolve(path)) || ".";

/** Formats a duration in seconds up to 90 s, in minutes up to 90 min, and in hours beyond that. */
const formatRoughly = (ms: number): string => {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 90) return `${seconds} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
};
