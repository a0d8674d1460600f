/**
 * Finds a serial order for a correct history of lists in linear time.
 *
 * Reads of lists show the order of their versions, so everything that must precede a transaction is
 * known: the writers of the versions that it read and, for each version that it wrote, the writer
 * and the readers of the previous version. Transactions are placed in the order in which they
 * completed, except that their missing predecessors are placed first.
 */

import { type Committed, INITIAL_VERSION } from "./committed.js";
import { sortedBy } from "./given-order.js";
import { readersOf } from "./readers.js";

/**
 * All transactions, in an order that explains what they read; null if there is none or it was not
 * found. Program order and real time are not checked, but hold in a strictly serializable history.
 */
export const listOrder = (committed: Committed): Int32Array | null => {
  const { txns, ended, versionKey, versionStart, ordered } = committed;
  const { readStart, readWriter, writeStart, writeVersion, versionWriter } = committed;
  const readers = readersOf(committed);
  const isPlaced = new Uint8Array(txns);
  const isWaiting = new Uint8Array(txns);

  /** For each version, the first of its readers that is not placed. */
  const firstUnplaced = readers.start.slice();
  /**
   * A reader of the version in `slot` that is not placed and is not `txn`. Returns -1 if there is
   * no such reader.
   */
  const missingReader = (slot: number, txn: number): number => {
    let last = readers.start[slot + 1]! - 1;
    while (firstUnplaced[slot]! <= last) {
      const at = firstUnplaced[slot]!;
      const reader = readers.txn[at]!;
      if (isPlaced[reader] === 1) {
        firstUnplaced[slot]!++;
      } else if (reader !== txn) {
        return reader;
      } else {
        // The transaction itself moves to the end, so that the others are visited only once.
        readers.txn[at] = readers.txn[last]!;
        readers.txn[last--] = txn;
      }
    }
    return -1;
  };

  /** A transaction that must be placed before this one; -1 if there is none. */
  const missingBefore = (txn: number): number => {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const writer = readWriter[read]!;
      if (writer >= 0 && isPlaced[writer] === 0) return writer;
    }
    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      const version = writeVersion[i]!;
      const key = versionKey[version]!;
      const first = versionStart[key]!;
      // Versions that no read shows follow the others, in any order.
      const predecessor = Math.min(version, first + ordered[key]!) - 1;
      if (predecessor >= first && isPlaced[versionWriter[predecessor]!] === 0) {
        return versionWriter[predecessor]!;
      }
      const reader = missingReader(
        readers.slot(key, predecessor < first ? INITIAL_VERSION : predecessor),
        txn,
      );
      if (reader >= 0) return reader;
    }
    return -1;
  };

  const order = new Int32Array(txns);
  let count = 0;
  // A depth-first search: each transaction on this stack waits for the one above it.
  const waiting: number[] = [];
  const byEnd = sortedBy(ended);
  for (let i = 0; i < txns; i++) {
    const next = byEnd[i]!;
    if (isPlaced[next] === 0) waiting.push(next);
    while (waiting.length > 0) {
      const txn = waiting[waiting.length - 1]!;
      const predecessor = missingBefore(txn);
      if (predecessor >= 0) {
        // Two transactions must each precede the other, which is a cycle.
        if (isWaiting[predecessor] === 1) return null;
        isWaiting[txn] = 1;
        waiting.push(predecessor);
        continue;
      }
      isPlaced[txn] = 1;
      order[count++] = txn;
      waiting.pop();
    }
  }
  return order;
};
