/** The one count of lost writes, from whichever checker can measure it for the workload. */

import { formatCount, formatNumber } from "../base/text.js";
import type { LostWrites, Verdict } from "../verdict.js";

/**
 * Null: not measured. At most two checkers count: that of the workload, and the comparison of the
 * replicas. They look for the same writes and cannot always name them: a counter shows only how many
 * additions it lacks. So the larger count is all that is proven, and a sum would count writes twice.
 */
export function countLostWrites(
  verdicts: readonly Verdict<unknown>[],
  hasFinalReads: boolean,
): LostWrites | null {
  // Without the final reads, to find no loss measures nothing. A comparison of the replicas needs
  // no such reads.
  const measured = verdicts.flatMap(({ checker, lostWrites }) =>
    lostWrites !== undefined && (lostWrites.count > 0 || hasFinalReads || checker === "converges")
      ? lostWrites
      : [],
  );
  if (measured.length === 0) return null;
  return {
    count: Math.max(...measured.map(({ count }) => count)),
    possibly: Math.max(...measured.map(({ possibly }) => possibly)),
  };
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
