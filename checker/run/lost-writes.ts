/** Determines the number of lost writes of a run, from whichever checker can measure it. */

import { formatCount } from "../base/text.js";
import type { CheckResult, LostWrites, Row } from "../verdict.js";

/**
 * Takes the count from a single checker. The checker of the workload is preferred, because it knows
 * each write individually, and a run ends with reads of every key. If the workload has no such
 * checker, as for registers and counters, the comparison of the replicas gives the count. Returns
 * null if neither has measured it.
 */
export function countLostWrites(
  verdicts: readonly CheckResult[],
  hasFinalReads: boolean,
): LostWrites | null {
  const isComparison = ({ checker }: CheckResult): boolean => checker === "converges";
  const ofWorkload = verdicts.find((one) => !isComparison(one) && one.lostWrites)?.lostWrites;
  const ofReplicas = verdicts.find(isComparison)?.lostWrites;

  // Without the final reads, the checker of the workload may have seen too little to find a loss.
  const isMeasured = ofWorkload !== undefined && (hasFinalReads || ofWorkload.count > 0);
  return isMeasured ? ofWorkload : (ofReplicas ?? null);
}

/** The row of the scorecard. An overwritten write cannot be read back, so it is not counted. */
export function scoreLostWrites(lost: LostWrites | null): Row & Pick<CheckResult, "status"> {
  if (lost === null) return { status: "unknown", detail: "the final state is not known" };

  const { count, possibly, total, invoked } = lost;
  const open = `the last reads lack ${formatCount(possibly, count === 0 ? "write" : "more write")}, but may have been stale`;
  if (count === 0 && possibly > 0) return { status: "unknown", detail: open };
  if (total === 0) return { status: "unknown", detail: "no acknowledged write was read back" };

  let checked = "of the acknowledged writes";
  if (total !== undefined) {
    checked = `of ${formatCount(total, "write")} that had to survive`;
  } else if (invoked !== undefined && invoked.length < count) {
    checked = "or more; the final values do not show each write";
  }
  const detail = possibly === 0 ? checked : `${checked}; ${open}`;
  return { status: count === 0 ? "valid" : "invalid", detail, count, among: count, total };
}
