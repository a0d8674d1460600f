/**
 * Finds reads of lists that contradict operations of their own transaction: earlier ones (internal)
 * or later ones (future-read).
 */

import {
  EMPTY_LIST,
  listRead,
  NOTHING,
  OK,
  READ,
  type TxnHistory,
} from "../history/transaction-columns.js";
import type { InferredAnomalies, InferredAnomaly } from "./inferred-anomaly.js";
import type { VersionLists } from "./version-lists.js";
import type { MopIndex, Writers } from "./writers.js";

/** Adds at most one finding of each type per transaction. Null and [] count as the same. */
export const checkListInternal = (
  history: TxnHistory,
  { mops }: Writers,
  versions: VersionLists,
  findings: InferredAnomalies,
): void => {
  const { txnType, mopKind, mopKey, mopTarget } = history;
  const { revisits, txnOf, before } = mops;
  let reportedInternal = -1;
  let reportedFuture = -1;
  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    const txn = txnOf[mop]!;
    if (txnType[txn] !== OK) continue;

    if (mopKind[mop] === READ) {
      if (txn === reportedInternal || isExpected(history, mops, mop)) continue;
      reportedInternal = txn;
      findings.add("internal", describeInternal(history, mops, mop));
      continue;
    }

    // This is an append. No earlier read of the key in this transaction may contain its element.
    const element = mopTarget[mop]!;
    for (let read = before[mop]!; read >= 0 && txn !== reportedFuture; read = before[read]!) {
      if (mopKind[read] !== READ || !contains(history, versions, mopKey[mop]!, read, element)) {
        continue;
      }
      reportedFuture = txn;
      findings.add("future-read", { kind: "odd-element", txn, mop: read, element });
    }
  }
};

/**
 * Whether a read returned the transaction's previous read of the key, if any, followed by its
 * appends since then.
 */
const isExpected = (history: TxnHistory, { before }: MopIndex, mop: number): boolean => {
  const { mopKind, mopTarget, mopLength, lists } = history;
  const list = mopTarget[mop]!;

  // Walk back through the transaction's appends to the key, and match them with the list's end.
  let length = mopLength[mop]!;
  let other = before[mop]!;
  for (; other >= 0 && mopKind[other] !== READ; other = before[other]!) {
    if (length === 0 || lists[list]![--length] !== mopTarget[other]) return false;
  }

  // The rest of the list must equal the previous read, if there is one.
  if (other < 0) return true;
  if (length !== mopLength[other]) return false;
  if (list === mopTarget[other]) return true;
  for (let i = 0; i < length; i++) {
    if (lists[list]![i] !== lists[mopTarget[other]!]![i]) return false;
  }
  return true;
};

const describeInternal = (
  history: TxnHistory,
  { before, txnOf }: MopIndex,
  mop: number,
): InferredAnomaly => {
  const { mopKind, mopTarget } = history;
  const appended: number[] = [];
  let read = before[mop]!;
  for (; read >= 0 && mopKind[read] !== READ; read = before[read]!) appended.push(mopTarget[read]!);
  const expected = [...(read < 0 ? [] : listRead(history, read)), ...appended.reverse()];
  return { kind: "internal", txn: txnOf[mop]!, mop, expected, prefix: read < 0 };
};

/** Whether the list that the micro-operation `read` returned contains the element. */
const contains = (
  history: TxnHistory,
  versions: VersionLists,
  key: number,
  read: number,
  element: number,
): boolean => {
  const list = history.mopTarget[read] ?? NOTHING;
  if (list === NOTHING || list === EMPTY_LIST) return false;
  const length = history.mopLength[read]!;
  const elements = history.lists[list] ?? [];
  // If this list is the version order, in which elements are distinct, the position is known.
  if (elements === versions.order[key]) {
    return versions.position[element]! >= 0 && versions.position[element]! < length;
  }
  const at = elements.indexOf(element);
  return at >= 0 && at < length;
};
