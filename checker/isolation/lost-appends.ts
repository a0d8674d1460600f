/**
 * Counts acknowledged appends that are missing at the end.
 *
 * Elements are never removed from a list, so the last reads of a key show what is left. A *last
 * read* is one that no other read of the key follows. An append is *judged* if a last read began
 * after the append was acknowledged, and *lost* if no last read contains its element. A last read
 * from a stale replica looks the same as a loss, so a loss is *proven* only if some last read
 * cannot have been stale.
 */

import { addTo } from "../base/lists.js";
import { endOf, findOperation, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { listRead, OK, type TxnHistory } from "../history/transaction-columns.js";
import { readRunRecord } from "../run/run-record.js";
import type { LostAppends } from "./details.js";
import type { Writers } from "./writers.js";

/**
 * Whether replication lag cannot explain that `read` missed `write`. The node that acknowledged the
 * write needs no time to catch up. The other nodes have had that time if the read is a final read,
 * or if the run saw the replicas come to rest between the write and the read.
 */
function rulesOutLag(history: History, write: Operation, read: Operation): boolean {
  if (read.node !== null && read.node === write.node) return true;

  const record = readRunRecord(history);
  if (record === null) return columnsOf(history).finalReads.has(read.invoked);
  if (record.hasFinalReads && read.invoked > (record.finalFrom ?? Infinity)) return true;
  return record.waits.some(
    ({ index, outcome }) =>
      endOf(write) < index &&
      index < read.invoked &&
      (outcome === "agreed" || outcome === "stalled"),
  );
}

/** `source` is the history of operations behind `history`. Without it, no loss is proven. */
export function countLostAppends(
  history: TxnHistory,
  { writer, mops }: Writers,
  source?: History,
): LostAppends {
  const { txnType, txnBegun, txnCompleted, mopKey, elementKey } = history;

  // Find when the latest read of each key began.
  const lastReadBegun = new Int32Array(history.keys).fill(-1);
  const { reads, txnOf } = mops;
  for (const mop of reads) {
    const txn = txnOf[mop]!;
    const key = mopKey[mop]!;
    if (txnType[txn] === OK) lastReadBegun[key] = Math.max(lastReadBegun[key]!, txnBegun[txn]!);
  }

  // The last reads are those that had not completed by then. Mark the elements that they contain.
  const lastReaders = new Map<number, number[]>();
  const isInLastRead = new Uint8Array(history.elements);
  for (const mop of reads) {
    const txn = txnOf[mop]!;
    if (txnType[txn] !== OK || txnCompleted[txn]! < lastReadBegun[mopKey[mop]!]!) continue;
    addTo(lastReaders, mopKey[mop]!, txn);
    for (const element of listRead(history, mop)) isInLastRead[element] = 1;
  }

  const provesLoss = (appender: number, reader: number): boolean => {
    if (source === undefined || txnBegun[reader]! <= txnCompleted[appender]!) return false;
    const write = findOperation(source, history.txnInvoked[appender]!);
    const read = findOperation(source, history.txnInvoked[reader]!);
    return write !== null && read !== null && rulesOutLag(source, write, read);
  };

  const counts = { judged: 0, lost: 0 };
  const proven: number[] = [];
  for (let element = 0; element < history.elements; element++) {
    const txn = writer[element]!;
    const key = elementKey[element]!;
    if (txn < 0 || txnType[txn] !== OK || txnCompleted[txn]! >= lastReadBegun[key]!) continue;
    counts.judged++;
    if (isInLastRead[element] === 1) continue;
    counts.lost++;
    if (lastReaders.get(key)!.some((reader) => provesLoss(txn, reader))) {
      proven.push(history.txnInvoked[txn]!);
    }
  }
  return { ...counts, proven };
}
