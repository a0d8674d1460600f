/**
 * The end of a gate whose `--for` is a limit. Pure.
 *
 * ```text
 *                          --for
 * drawn walks                |  read back
 * the turns of the mixes     |     |  read back
 *                                  steps end      all clusters are stopped, unless they seem to hang
 * ```
 */

import { sumBy, uniq } from "es-toolkit";
import { formatDuration, formatList } from "../../../checker/base/text.js";
import { ifKnown } from "../../../checker/run/run-record.js";
import { findParkingMs } from "../../run/serving.js";
import { type Lack, nameLack, type SearchShare, type SearchVerdict } from "../pool/evidence.js";
import { USUAL_TRIAL_MS } from "../pool/next-job.js";
import { listTrialRecords, type SearchRecord } from "../record/records.js";
import { isNeeded } from "../record/trial.js";

/** So long after the limit, the clusters are stopped. Their checks and the page then take a few seconds. */
export const STOP_MS = 11_000;
/** What a cluster that serves again takes for its read-back. */
const READ_BACK_MS = 2000;

/**
 * The time at which the last walk must end its steps. Before it is stopped, its cluster has then either
 * served again and been read back, or it seems to hang.
 */
export function findEndOfSteps(limitMs: number, records: readonly SearchRecord[]): number {
  const failover = listTrialRecords(records).findLast((one) => ifKnown(one.failover))?.failover;
  return limitMs + STOP_MS - READ_BACK_MS - findParkingMs(ifKnown(failover)?.ms ?? 0);
}

/** The limit has come before any cluster had begun its history. */
export class ShortTimeError extends Error {}

/** Says why a gate has exceeded its limit, if it has. */
export function explainLateEnd(
  limitMs: number | undefined,
  records: readonly SearchRecord[],
): readonly string[] {
  const waits = listTrialRecords(records).filter(({ end }) => end === "late" || end === "waiting");
  const endedMs = Math.max(...waits.map((one) => one.endedMs ?? 0));
  if (limitMs === undefined || endedMs <= limitMs + STOP_MS) return [];
  return [
    `The gate went on for ${formatDuration(endedMs - limitMs)} after --for, because a cluster seemed to hang or to diverge.`,
  ];
}

/** Says what the time has not been enough for, and proposes a longer one. */
export function explainShortTime(
  limitMs: number,
  lacks: readonly Lack[],
  shares: readonly SearchShare[],
  records: readonly SearchRecord[],
): NonNullable<SearchVerdict["missing"]> {
  const lacking = shares.filter(({ name }) => lacks.some(({ share }) => share === name));
  const walksMs = sumBy(lacking, (share) => estimateWalk(share, records));
  // The search keeps half of any time.
  const seconds = 10 * Math.ceil((2 * (limitMs + walksMs)) / 10_000);
  const time = seconds <= 90 ? `${seconds}s` : `${Math.ceil(seconds / 60)}m`;
  const missing = formatList(uniq(lacks.map(nameLack))) || "a whole walk";
  return {
    because: `The ${formatDuration(limitMs)} of --for were over without ${missing}. A pass needs about --for ${time} here.`,
    nextStep: "the-time-was-too-short",
  };
}

/** A walk that was cut short would have taken longer than it has had. */
function estimateWalk(
  { name, usualMs = 0 }: SearchShare,
  records: readonly SearchRecord[],
): number {
  const tries = listTrialRecords(records).filter((one) => one.share === name && isNeeded(one));
  return Math.max(usualMs || USUAL_TRIAL_MS, ...tries.map(({ tookMs }) => tookMs));
}
