/**
 * Checks that transactions read their own writes, and removes these reads, which say nothing about
 * other transactions.
 */

import { OK, READ, type TxnHistory } from "../history/transaction-columns.js";
import { InferredAnomalies } from "./inferred-anomaly.js";
import type { Writers } from "./writers.js";

export interface WithoutOwnWrites {
  /** The same history. Reads of lists do not contain what the reader appended itself before. */
  readonly history: TxnHistory;
  /**
   * Reads that did not return the transaction's own latest write of the key. At most one per
   * transaction.
   */
  readonly missed: InferredAnomalies;
}

export const withoutOwnWrites = (history: TxnHistory, { mops }: Writers): WithoutOwnWrites => {
  const { txnType, mopKind, mopKey, mopTarget, keys, elements, lists } = history;
  const { revisits, txnOf, before } = mops;
  const isList = history.workload === "list-append";
  const mopLength = isList ? history.mopLength.slice() : history.mopLength;
  const missed = new InferredAnomalies();
  let reported = -1;

  // For the current transaction: its latest write of each key and, for lists, the previous own
  // element of each element.
  const latest = new Int32Array(keys);
  const appendedBefore = new Int32Array(isList ? elements : 0).fill(-1);

  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    const txn = txnOf[mop]!;
    const previous = before[mop]!;
    const key = mopKey[mop]!;
    if (mopKind[previous] !== READ) latest[key] = mopTarget[previous]!;
    else if (before[previous]! < 0) latest[key] = -1;
    let own = latest[key]!;
    if (own < 0 || txnType[txn] !== OK) continue;

    const target = mopTarget[mop]!;
    if (mopKind[mop] !== READ) {
      if (isList) appendedBefore[target] = own;
      continue;
    }

    if (isList) {
      let others = mopLength[mop]!;
      // An own element that the list contains twice stays, so that it is reported.
      let isRepeated = false;
      for (; own >= 0 && others > 0 && lists[target]![others - 1] === own; others--) {
        isRepeated ||= lists[target]!.indexOf(own) < others - 1;
        own = appendedBefore[own]!;
      }
      if (own < 0 && !isRepeated) mopLength[mop] = others;
    }

    const isSeen = isList ? own < 0 : own === target;
    if (isSeen || txn === reported) continue;
    reported = txn;
    const expected: number[] = [];
    for (own = latest[key]!; own >= 0; own = isList ? appendedBefore[own]! : -1) {
      expected.unshift(own);
    }
    missed.add("internal", { kind: "internal", txn, mop, expected, prefix: isList });
  }
  return { history: { ...history, mopLength }, missed };
};
