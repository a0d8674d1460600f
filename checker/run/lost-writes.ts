/** The one count of lost writes, from whichever checker can measure it for the workload. */

import { formatCount, formatNumber } from "../base/text.js";
import type { LostWrites, Verdict } from "../verdict.js";

/**
 * Takes the count of one checker. That of the workload is preferred, because it knows each write by
 * name, and a run ends with reads of every key. The comparison of the replicas counts where the
 * workload has no such checker, as for registers and counters. Null: neither has measured it.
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
