/** Texts about the progress of many runs. */

import { relative, resolve } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import type { RerunProgress } from "../batch/shrink/reruns.js";
import type { SearchProgress } from "../search/search.js";

/** Such as `31 trials done, 9 clusters, 40 s left`. After the time, it says what is still missing. */
export function describeSearch({ trials, clusters, leftMs, missing }: SearchProgress): string {
  const counts = `${formatCount(trials, "trial")} done, ${formatCount(clusters, "cluster")}`;
  if (leftMs === Infinity) return counts;
  if (leftMs > 0) return `${counts}, ${formatRoughly(leftMs)} left`;
  return missing.length === 0
    ? `${counts}, reading back`
    : `${counts}; missing: ${missing.join(", ")}`;
}

/** Such as `confirming: 7 of 12 reruns without the violation, 5 running`. */
export function describeReruns({ phase, tally, needed, running }: RerunProgress): string {
  const done = formatCount(tally.all, "rerun");
  const texts = {
    shrinking: `looking for fewer steps: ${done} done`,
    measuring: `measuring: the violation in ${tally.same} of ${done} (at least ${needed} reruns are needed)`,
    confirming: `confirming: ${tally.passed} of ${needed} reruns without the violation`,
  };
  return `${texts[phase]}, ${running} running`;
}

export const relativePath = (path: string): string => relative(process.cwd(), resolve(path)) || ".";

/** Formats a duration in seconds up to 90 s, in minutes up to 90 min, and in hours beyond that. */
const formatRoughly = (ms: number): string => {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 90) return `${seconds} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
};
