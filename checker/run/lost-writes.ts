/** Determines the number of lost writes of a run, from whichever checker can measure it. */

import { formatCount, formatNumber } from "../base/text.js";
import type { LostWrites, Verdict } from "../verdict.js";

/**
 * Takes the count from a single checker. The checker of the workload is preferred, because it knows
 * each write individually, and a run ends with reads of every key. If the workload has no such
 * checker, as for registers and counters, the comparison of the replicas gives the count. Returns
 * null if neither has measured it.
 */
export function countLostWrites(
  verdicts: readonly Verdict<unknown>[],
  hasFinalReads: boolean,
): LostWrites | null {
  const isComparison = ({ checker }: Verdict<unknown>): boolean => checker === "converges";
  const ofWorkload = verdicts.find((one) => !isComparison(one) && one.lostWrites)?.lostWrites;
  const ofReplicas = verdicts.find(isComparison)?.lostWrites;

  // Without the final reads, the checker of the workload may have seen too little to find a loss.
  const isMeasured = ofWorkload !== undefined && (hasFinalReads || ofWorkload.count > 0);
  return isMeasured ? ofWorkload : (ofReplicas ?? null);
}

/** Such as `3 acknowledged writes, and perhaps 2 more`, `none` or `not measured`. */
export function describeLostWrites(lost: LostWrites | null): string {
  if (lost === null) return "not measured";

  const { count, possibly } = lost;
  if (count > 0) {
    return (
      formatCount(count, "acknowledged write") +
      (possibly === 0 ? "" : `, and perhaps ${formatNumber(possibly)} more`)
    );
  }
  return possibly === 0
    ? "none"
    : `none proven, but reads missed ${formatCount(possibly, "write")} that may have been lost`;
}
