/**
 * Finds anomalies of single transactions over registers: aborted, intermediate, unwritten, future
 * and contradictory reads.
 */

import {
  MISSED,
  NOTHING,
  OK,
  READ,
  type TxnHistory,
  WRITE,
} from "../history/transaction-columns.js";
import type { InferredAnomalies } from "./inferred-anomaly.js";
import type { Writers } from "./writers.js";

export const checkRegisterReads = (
  history: TxnHistory,
  writers: Writers,
  findings: InferredAnomalies,
): void => {
  const { txnType, mopTarget } = history;
  const { writer, failed, overwriter } = writers;
  const { reads, txnOf } = writers.mops;
  const ofOwnWrites: number[] = [];
  for (let i = 0; i < reads.length; i++) {
    const mop = reads[i]!;
    const txn = txnOf[mop]!;
    const element = mopTarget[mop]!;
    if (txnType[txn] !== OK || element === NOTHING) continue;

    const abortedWriter = failed[element]!;
    const overwritingTxn = overwriter[element]!;
    if (abortedWriter >= 0) {
      findings.add("G1a", { kind: "bad-read", txn, mop, writer: abortedWriter, element });
    } else if (writer[element]! < 0) {
      findings.add("garbage-read", { kind: "odd-element", txn, mop, element });
    }
    if (overwritingTxn !== txn && overwritingTxn >= 0) {
      findings.add("G1b", { kind: "bad-read", txn, mop, writer: overwritingTxn, element });
    }
    if (writer[element] === txn) ofOwnWrites.push(mop);
  }

  checkInternal(history, writers, findings);
  checkFuture(history, writers, ofOwnWrites, findings);
};

/**
 * Finds reads that differ from what their transaction last read from the key or wrote to it. Adds
 * at most one finding per transaction.
 */
const checkInternal = (
  { txnType, mopKind, mopTarget, mopLength }: TxnHistory,
  { mops }: Writers,
  findings: InferredAnomalies,
): void => {
  const { revisits, txnOf, before } = mops;
  let reportedTxn = -1;
  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    const txn = txnOf[mop]!;
    const previousElement = mopTarget[before[mop]!]!;
    if (txnType[txn] !== OK || txn === reportedTxn) continue;
    if (mopKind[mop] !== READ || previousElement === mopTarget[mop]) continue;
    // The version of a missed row is only a guess.
    if (mopLength[mop] === MISSED || mopLength[before[mop]!] === MISSED) continue;

    reportedTxn = txn;
    findings.add("internal", {
      kind: "internal",
      txn,
      mop,
      expected: previousElement === NOTHING ? [] : [previousElement],
      prefix: false,
    });
  }
};

/** Reads of a value that the transaction writes later. At most one finding per transaction. */
const checkFuture = (
  history: TxnHistory,
  { mops }: Writers,
  reads: readonly number[],
  findings: InferredAnomalies,
): void => {
  const { mopStart, mopCount, mopKind, mopTarget } = history;
  let reportedTxn = -1;
  for (const mop of reads) {
    const txn = mops.txnOf[mop]!;
    const element = mopTarget[mop]!;
    const end = mopStart[txn]! + mopCount[txn]!;
    for (let later = mop + 1; txn !== reportedTxn && later < end; later++) {
      if (mopKind[later] !== WRITE || mopTarget[later] !== element) continue;
      reportedTxn = txn;
      findings.add("future-read", { kind: "odd-element", txn, mop, element });
    }
  }
};
