/** Texts about the progress of many runs. */

import { relative, resolve } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { SHORT_CONFIRMATION_MS } from "../result/diagnosis/defects.js";
import { abbreviateList } from "../result/diagnosis/outline.js";
import type { SearchProgress } from "../search/pool/policy.js";
import type { RerunProgress } from "../search/rerun/rerun-defect.js";

/** So much is left of a line of progress after its time and its counts. */
const MISSING_COLUMNS = 34;

/** Such as `31 trials done, 9 clusters, 40 s left`. If a pass needs more time, it says how much, and for what. */
export function describeSearch(progress: SearchProgress): string {
  const { trials, defects, clusters, parked, leftMs, missing, mayOutlast, overtime } = progress;
  const found = defects === 0 ? "" : `, ${formatCount(defects, "defect")}`;
  const counts = `${formatCount(trials, "trial")} done${found}, ${formatCount(clusters, "cluster")}`;
  if (leftMs === Infinity) return counts;
  if (overtime !== undefined) {
    const time = `${overtime.isLimit ? "up to" : "about"} ${formatRoughly(overtime.ms)} left`;
    return `${counts}, ${time} for ${abbreviateList(overtime.reasons, MISSING_COLUMNS - found.length - time.length)}`;
  }
  if (leftMs > 0) return `${counts}, ${mayOutlast ? "at least " : ""}${formatRoughly(leftMs)} left`;
  if (missing.length > 0) {
    return `${counts}; missing: ${abbreviateList(missing, MISSING_COLUMNS - found.length)}`;
  }
  return `${counts}, ${parked > 0 ? `waiting for ${parked} to recover` : "reading back"}`;
}

/** Such as `confirming: 7 reruns passed, 12 to go in about 9 s; 40 s left`. */
export function describeReruns(progress: RerunProgress): string {
  const { leftMs } = progress;
  return `${describeStage(progress)}; ${leftMs > 0 ? `${formatRoughly(leftMs)} left` : "stopping"}`;
}

function describeStage({ verdict, tally, foundParts, lacking }: RerunProgress): string {
  const { stage, smallest, baseline } = verdict;
  if (lacking !== null) {
    const isGuess = lacking.ms > SHORT_CONFIRMATION_MS && baseline?.isComplete !== true;
    const rest = isGuess ? "" : `, ${lacking.passes} to go in about ${formatRoughly(lacking.ms)}`;
    return `confirming: ${formatCount(tally.passed, "rerun")} passed${rest}`;
  }
  if (stage === "measuring") {
    const often =
      baseline && `it shows in ${baseline.hits} of ${formatCount(baseline.reruns, "rerun")}`;
    return `measuring: ${often ?? `${formatCount(tally.all, "rerun")} so far`}`;
  }

  const size = smallest ? `${smallest.length} of ${formatCount(foundParts, "part")}` : "no failure";
  return `shortening: ${size} after ${formatCount(tally.all, "rerun")}`;
}

export const relativePath = (path: string): string => relative(process.cwd(), resolve(path)) || ".";

/** Formats a duration in seconds up to 90 s, in minutes up to 90 min, and in hours beyond that. */
export const formatRoughly = (ms: number): string => {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 90) return `${seconds} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
};
