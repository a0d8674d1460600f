/**
 * Counts acknowledged appends that are missing at the end.
 *
 * Elements are never removed from a list, so the last reads of a key show what is left. The last
 * reads are those that no other read of the key follows. An append is judged if one of them began
 * after it was acknowledged, and is missing if none of them contains it. A last read from a stale
 * replica looks the same, so the loss is proven only if one of them rules that out.
 */

import { addTo } from "../base/lists.js";
import { endOf, findOperation, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { listRead, OK, type TxnHistory } from "../history/transaction-columns.js";
import { readRunRecord } from "../run/run-record.js";
import type { LostAppends } from "./details.js";
import type { Writers } from "./writers.js";

/**
 * Whether a last read that misses a write shows more than a node that lags. The node that
 * acknowledged the write needs no time to catch up. The others have had it before a final read, and
 * once a run has seen the replicas come to rest.
 */
export function rulesOutLag(history: History, write: Operation, read: Operation): boolean {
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

export function countLostAppends(
  history: TxnHistory,
  { writer, mops }: Writers,
  source?: History,
): LostAppends {
  const { txnType, txnBegun, txnCompleted, mopKey, elementKey } = history;
  const lastBegun = new Int32Array(history.keys).fill(-1);
  const { reads, txnOf } = mops;
  for (const mop of reads) {
    const txn = txnOf[mop]!;
    const key = mopKey[mop]!;
    if (txnType[txn] === OK) lastBegun[key] = Math.max(lastBegun[key]!, txnBegun[txn]!);
  }

  const lastReaders = new Map<number, number[]>();
  const isLeft = new Uint8Array(history.elements);
  for (const mop of reads) {
    const txn = txnOf[mop]!;
    if (txnType[txn] !== OK || txnCompleted[txn]! < lastBegun[mopKey[mop]!]!) continue;
    addTo(lastReaders, mopKey[mop]!, txn);
    for (const element of listRead(history, mop)) isLeft[element] = 1;
  }

  const provesLoss = (appender: number, reader: number): boolean => {
    if (source === undefined || txnBegun[reader]! <= txnCompleted[appender]!) return false;
    const write = findOperation(source, history.txnInvoked[appender]!);
    const read = findOperation(source, history.txnInvoked[reader]!);
    return write !== null && read !== null && rulesOutLag(source, write, read);
  };

  const counts = { judged: 0, lost: 0, proven: 0 };
  for (let element = 0; element < history.elements; element++) {
    const txn = writer[element]!;
    const key = elementKey[element]!;
    if (txn < 0 || txnType[txn] !== OK || txnCompleted[txn]! >= lastBegun[key]!) continue;
    counts.judged++;
    if (isLeft[element] === 1) continue;
    counts.lost++;
    if (lastReaders.get(key)!.some((reader) => provesLoss(txn, reader))) counts.proven++;
  }
  return counts;
}
