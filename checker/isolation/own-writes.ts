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
  let reportedTxn = -1;

  // `latest` has the current transaction's latest write of each key, or -1. For lists,
  // `appendedBefore` links each element to the one that its transaction appended to the key before.
  const latest = new Int32Array(keys);
  const appendedBefore = new Int32Array(isList ? elements : 0).fill(-1);

  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    const txn = txnOf[mop]!;
    const previous = before[mop]!;
    const key = mopKey[mop]!;

    // `previous` is the transaction's previous access to the key. If it is the first access and a
    // read, `latest[key]` still belongs to an earlier transaction and must be cleared.
    if (mopKind[previous] !== READ) latest[key] = mopTarget[previous]!;
    else if (before[previous]! < 0) latest[key] = -1;
    let ownElement = latest[key]!;
    if (ownElement < 0 || txnType[txn] !== OK) continue;

    const target = mopTarget[mop]!;
    if (mopKind[mop] !== READ) {
      if (isList) appendedBefore[target] = ownElement;
      continue;
    }

    if (isList) {
      let foreignLength = mopLength[mop]!;
      // Match the end of the list with the transaction's appends, the latest first. If all of them
      // match, cut them off. A list that has one of them twice stays whole, so that it is reported.
      let isRepeated = false;
      for (
        ;
        ownElement >= 0 && foreignLength > 0 && lists[target]![foreignLength - 1] === ownElement;
        foreignLength--
      ) {
        isRepeated ||= lists[target]!.indexOf(ownElement) < foreignLength - 1;
        ownElement = appendedBefore[ownElement]!;
      }
      if (ownElement < 0 && !isRepeated) mopLength[mop] = foreignLength;
    }

    const isSeen = isList ? ownElement < 0 : ownElement === target;
    if (isSeen || txn === reportedTxn) continue;
    reportedTxn = txn;
    const expected: number[] = [];
    for (
      ownElement = latest[key]!;
      ownElement >= 0;
      ownElement = isList ? appendedBefore[ownElement]! : -1
    ) {
      expected.unshift(ownElement);
    }
    missed.add("internal", { kind: "internal", txn, mop, expected, prefix: isList });
  }
  return { history: { ...history, mopLength }, missed };
};
