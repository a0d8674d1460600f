/** For how long a search goes on until it has what a pass lacks. Pure. */

import { sumBy } from "es-toolkit";
import { estimateDuration, type Trial } from "../core/trial.js";
import { drawTrial } from "../plan/shares.js";
import type { Overtime, SearchState } from "../search/policy.js";
import { listTrialRecords } from "../search/records.js";
import { isNeeded } from "./next-job.js";
import type { SubjectShare } from "./shares.js";

/**
 * Estimates the time that one needed trial of each of these shares still takes. Once they are all
 * overdue, only the limits of their waits are known. Returns undefined if not even those are left.
 */
export function estimateOvertime(
  lacking: readonly SubjectShare[],
  { records, others }: SearchState,
): Overtime | undefined {
  const { failover } =
    listTrialRecords(records).findLast((one) => one.failover?.state === "known") ?? {};
  const jobs = lacking.flatMap((share) => {
    // The waits of a simulation take no real time.
    if ("draw" in share || share.resolved.test.simulated) return [];

    const running = others.find(({ job }) => job?.share === share.name && isNeeded(job));
    const request = { ...(running?.job ?? { number: 0, isAimed: true }), failover };
    return { trial: drawTrial(share.resolved, share.own, request), tookMs: running?.tookMs ?? 0 };
  });

  const findTimeLeft = (measure: (trial: Trial) => number): number => {
    const times = jobs.map(({ trial, tookMs }) => Math.max(0, measure(trial) - tookMs));
    return Math.max(...times, sumBy(times, (ms) => ms) / Math.max(1, others.length));
  };
  const shares = lacking.map(({ name }) => name);
  const usualMs = findTimeLeft((trial) => estimateDuration([trial]));
  if (usualMs > 0) return { ms: usualMs, isLimit: false, shares };

  const limitMs = findTimeLeft(sumLimits);
  return limitMs > 0 ? { ms: limitMs, isLimit: true, shares } : undefined;
}

const sumLimits = ({ actions }: Trial): number =>
  sumBy(actions, (one) => (one.kind === "sleep" ? one.ms : ("limitMs" in one && one.limitMs) || 0));
