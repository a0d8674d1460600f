/**
 * Determines the lost writes of a history, from whichever checker can measure them. The scorecard,
 * the table of trials, limits, stories and the check "durable" all report what is chosen here.
 */

import { formatCount } from "../base/text.js";
import { findDetails } from "../checks.js";
import { formatValue } from "../history/canonical.js";
import type { CheckResult, LostWrites, Row } from "../verdict.js";

/**
 * Chooses the single verdict whose `lostWrites` count. The checker of the workload is preferred,
 * because it knows each write individually, and a run ends with reads of every key. If the workload
 * has no such checker, as for registers and counters, the comparison of the replicas gives the
 * count. Returns null if neither has measured it.
 */
export function findLossVerdict(
  verdicts: readonly CheckResult[],
  hasFinalReads: boolean,
): CheckResult | null {
  const measured = verdicts.filter(({ lostWrites }) => lostWrites !== undefined);
  // Without the final reads, the checker of the workload may have seen too little to find a loss.
  const ofWorkload = measured.find(
    ({ checker, lostWrites }) =>
      checker !== "converges" && (hasFinalReads || lostWrites!.count > 0),
  );
  return ofWorkload ?? measured.find(({ checker }) => checker === "converges") ?? null;
}

export const countLostWrites = (
  verdicts: readonly CheckResult[],
  hasFinalReads: boolean,
): LostWrites | null => findLossVerdict(verdicts, hasFinalReads)?.lostWrites ?? null;

/**
 * `invalid` if an acknowledged write is gone although it was not overwritten.
 *
 * @param counted a verdict that has looked for such writes, such as that of `checkConvergence`
 */
export function checkDurability(counted: CheckResult | null): CheckResult<null> {
  const verdict = { checker: "durable", witness: [], details: null } as const;
  const { count = null, possibly = 0, invoked = [] } = counted?.lostWrites ?? {};
  if (count === null || (count === 0 && possibly > 0)) {
    const because = "The final state of the keys is not known at every node.";
    return { ...verdict, status: "unknown", because };
  }
  if (count === 0) {
    return { ...verdict, status: "valid", because: "No acknowledged write is missing at the end." };
  }

  const { lost = [], replicas = [] } = findDetails([counted], "converges") ?? {};
  const [first] = lost;
  const writes = formatCount(count, "acknowledged write");
  const because =
    first === undefined
      ? `The last reads lack ${writes}.`
      : `${writes} ${count === 1 ? "is" : "are"} lost: ${formatValue(first.value)}, written to ${formatValue(first.key)} (#${first.invoked}), was not read back, nor was a later write.`;

  // The checker of a workload has its own proof, unless it allows the loss.
  const ofReplicas = [...lost.map((write) => write.invoked), ...replicas.map(({ dump }) => dump)];
  const witness = [ofReplicas, counted!.witness].find(({ length }) => length > 0) ?? invoked;
  return { ...verdict, status: "invalid", because, witness: witness.toSorted((a, b) => a - b) };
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
