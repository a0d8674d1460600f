/** Texts about the progress of many runs. */

import { relative, resolve } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import type { SharedProgress } from "../batch/ci/share-trials.js";
import type { RerunProgress } from "../batch/shrink/reruns.js";

/** Such as `12 of 16 trials done, 31 walks, 9 clusters, about 40 s left; running: majority lost`. */
export function describeTrials(progress: SharedProgress): string {
  const { done, all, leftMs, running, clusters, walks, walkingMs } = progress;
  const trialsMs = leftMs === null || done === all ? 0 : leftMs / Math.min(clusters, all - done);

  const parts = [`${done} of ${formatCount(all, "trial")} done`];
  if (walks > 0) parts.push(formatCount(walks, "walk"));
  if (clusters > 1) parts.push(formatCount(clusters, "cluster"));
  if (trialsMs + walkingMs > 0) {
    parts.push(`about ${formatRoughly(Math.max(trialsMs, walkingMs))} left`);
  }

  const names = running.length === 0 ? "" : `; running: ${[...new Set(running)].join(", ")}`;
  return parts.join(", ") + names;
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
export const formatRoughly = (ms: number): string => {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 90) return `${seconds} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
};
