/**
 * Counts acknowledged appends that are missing at the end.
 *
 * Elements are never removed from a list, so the last reads of a key show what is left. The last
 * reads are those that no other read of the key follows. An append is judged if one of them began
 * after it was acknowledged, and is lost if none of them contains it. A last read from a stale
 * replica looks the same.
 */

import { OK, type TxnHistory } from "../history/transaction-columns.js";
import type { LostAppends } from "./details.js";
import type { Writers } from "./writers.js";

export const countLostAppends = (history: TxnHistory, { writer, mops }: Writers): LostAppends => {
  const { txnType, txnBegun, txnCompleted, mopKey, mopTarget, mopLength, lists, elementKey } =
    history;
  const lastBegun = new Int32Array(history.keys).fill(-1);
  const { reads, txnOf } = mops;
  for (let i = 0; i < reads.length; i++) {
    const txn = txnOf[reads[i]!]!;
    const key = mopKey[reads[i]!]!;
    if (txnType[txn] === OK) lastBegun[key] = Math.max(lastBegun[key]!, txnBegun[txn]!);
  }
  // For each list, how much of it the last reads show.
  const shown = new Int32Array(lists.length);
  for (let i = 0; i < reads.length; i++) {
    const mop = reads[i]!;
    const list = mopTarget[mop]!;
    if (
      txnCompleted[txnOf[mop]!]! < lastBegun[mopKey[mop]!]! ||
      txnType[txnOf[mop]!] !== OK ||
      list < 0
    ) {
      continue;
    }
    shown[list] = Math.max(shown[list]!, mopLength[mop]!);
  }
  const isLeft = new Uint8Array(history.elements);
  lists.forEach((elements, list) => {
    for (let i = 0; i < shown[list]!; i++) isLeft[elements[i]!] = 1;
  });
  let judged = 0;
  let lost = 0;
  for (let element = 0; element < history.elements; element++) {
    const txn = writer[element]!;
    if (txn < 0 || txnType[txn] !== OK || txnCompleted[txn]! >= lastBegun[elementKey[element]!]!) {
      continue;
    }
    judged++;
    if (isLeft[element] === 0) lost++;
  }
  return { judged, lost };
};
