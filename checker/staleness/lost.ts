/** Finds acknowledged writes that are missing in later reads. */

import { endOf, type Operation } from "../history/operation.js";
import { INITIAL_ID, type Register } from "../history/registers.js";
import { countBelow } from "../base/lists.js";

/** An event index before all events. */
const BEFORE_HISTORY = -1;

/**
 * Finds acknowledged writes that disappeared, in order of invocation. Here the write of 2 has
 * disappeared:
 *
 *     0: |-w1-| |-w2-|        |-w3-|
 *     1:               |-r1-|        |-r3-|
 *
 * A write has disappeared if, after it was acknowledged and last read, a read returned a value that
 * was written only before that write began. Either the write was undone, or the read was stale. The
 * write of 3 hides which of the two it was. So the result is an upper bound for the lost writes,
 * while the final states of the replicas give a lower one.
 *
 * Sound: a linearizable history has no such writes. A value that is written again can hide a loss.
 * O(n log n).
 */
export function findDisappearedWrites({
  writes,
  written,
  reads,
  returned,
  siblings,
}: Register): Operation[] {
  // For each value: the last event at which one of its writes may have taken effect.
  const lastWritten = new Map<number, number>([[INITIAL_ID, BEFORE_HISTORY]]);
  for (const [i, op] of writes.entries()) {
    const previous = lastWritten.get(written[i]!) ?? BEFORE_HISTORY;
    lastWritten.set(written[i]!, Math.max(previous, endOf(op)));
  }

  // Going backwards, find for each read the oldest value that it or a later read returned.
  // `oldestSince` holds the event at which that value was last written.
  const lastRead = new Map<number, number>();
  const oldestSince = new Float64Array(reads.length + 1).fill(Number.POSITIVE_INFINITY);
  for (let i = reads.length - 1; i >= 0; i--) {
    const values = [returned[i]!, ...(siblings.get(i) ?? [])];
    for (const value of values) {
      lastRead.set(value, Math.max(lastRead.get(value) ?? BEFORE_HISTORY, endOf(reads[i]!)));
    }

    // A phantom value gives no evidence about overwritten writes.
    const writtenAt = Math.max(
      ...values.map((value) => lastWritten.get(value) ?? Number.POSITIVE_INFINITY),
    );
    oldestSince[i] = Math.min(oldestSince[i + 1]!, writtenAt);
  }

  const invocations = reads.map(({ invoked }) => invoked);
  return writes.filter((op, i) => {
    if (op.type !== "ok") return false;

    // Did a read that began after the write was last seen return a value from before the write?
    const lastSeen = Math.max(endOf(op), lastRead.get(written[i]!) ?? BEFORE_HISTORY);
    const firstLaterRead = countBelow(invocations, lastSeen);
    return oldestSince[firstLaterRead]! < op.invoked;
  });
}
