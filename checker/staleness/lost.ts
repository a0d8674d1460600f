/** Finds acknowledged writes that are missing in later reads. */

import { endOf, type Operation } from "../history/operation.js";
import { INITIAL_ID, type Register } from "../history/registers.js";
import { countBelow } from "../base/lists.js";

/**
 * Finds acknowledged writes that disappeared, in order of invocation:
 *
 *     0: |-w1-| |-w2-|        |-w3-|
 *     1:               |-r1-|        |-r3-|
 *
 * After the write was acknowledged and last read, a read returned a value whose writes had all
 * completed before it began. Either the write was undone, or that read was stale. Later writes
 * cover both, so this is an upper bound for the writes that were lost on the way, while the final
 * states of the replicas give a lower one.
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
  const lastWritten = new Map<number, number>([[INITIAL_ID, -1]]);
  for (const [i, op] of writes.entries()) {
    lastWritten.set(written[i]!, Math.max(lastWritten.get(written[i]!) ?? -1, endOf(op)));
  }

  // Going backwards, find for each read the oldest value that it or a later read returned. The age
  // of a value is its entry in `lastWritten`.
  const lastRead = new Map<number, number>();
  const oldestSince = new Float64Array(reads.length + 1).fill(Number.POSITIVE_INFINITY);
  for (let i = reads.length - 1; i >= 0; i--) {
    const values = [returned[i]!, ...(siblings.get(i) ?? [])];
    for (const value of values) {
      lastRead.set(value, Math.max(lastRead.get(value) ?? -1, endOf(reads[i]!)));
    }

    // A phantom value gives no evidence about overwritten writes.
    const explained = Math.max(
      ...values.map((value) => lastWritten.get(value) ?? Number.POSITIVE_INFINITY),
    );
    oldestSince[i] = Math.min(oldestSince[i + 1]!, explained);
  }

  const invocations = reads.map(({ invoked }) => invoked);
  return writes.filter((op, i) => {
    if (op.type !== "ok") return false;
    const lastSeen = Math.max(endOf(op), lastRead.get(written[i]!) ?? -1);
    return oldestSince[countBelow(invocations, lastSeen)]! < op.invoked;
  });
}
