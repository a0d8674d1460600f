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

    const aborted = failed[element]!;
    const over = overwriter[element]!;
    if (aborted >= 0) {
      findings.add("G1a", { kind: "bad-read", txn, mop, writer: aborted, element });
    } else if (writer[element]! < 0) {
      findings.add("garbage-read", { kind: "odd-element", txn, mop, element });
    }
    if (over !== txn && over >= 0) {
      findings.add("G1b", { kind: "bad-read", txn, mop, writer: over, element });
    }
    if (writer[element] === txn) ofOwnWrites.push(mop);
  }

  checkInternal(history, writers, findings);
  checkFuture(history, writers, ofOwnWrites, findings);
};

/**
 * Reads of another value than the transaction last read or wrote. At most one finding per
 * transaction.
 */
const checkInternal = (
  { txnType, mopKind, mopTarget, mopLength }: TxnHistory,
  { mops }: Writers,
  findings: InferredAnomalies,
): void => {
  const { revisits, txnOf, before } = mops;
  let reported = -1;
  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    const txn = txnOf[mop]!;
    const known = mopTarget[before[mop]!]!;
    if (txnType[txn] !== OK || txn === reported) continue;
    if (mopKind[mop] !== READ || known === mopTarget[mop]) continue;
    // The version of a missed row is only a guess.
    if (mopLength[mop] === MISSED || mopLength[before[mop]!] === MISSED) continue;

    reported = txn;
    findings.add("internal", {
      kind: "internal",
      txn,
      mop,
      expected: known === NOTHING ? [] : [known],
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
  let reported = -1;
  for (const mop of reads) {
    const txn = mops.txnOf[mop]!;
    const element = mopTarget[mop]!;
    const end = mopStart[txn]! + mopCount[txn]!;
    for (let later = mop + 1; txn !== reported && later < end; later++) {
      if (mopKind[later] !== WRITE || mopTarget[later] !== element) continue;
      reported = txn;
      findings.add("future-read", { kind: "odd-element", txn, mop, element });
    }
  }
};
