/** Indexes the micro-operations of a history, and finds the writer of each element. */

import { FAIL, OK, READ, type TxnHistory, WRITE } from "../history/transaction-columns.js";

/** Each array is indexed by element. An element is one value that was written or appended. */
export interface Writers {
  /**
   * The transaction that wrote the element and did not fail, preferably an ok one; -1 if there is
   * none.
   */
  readonly writer: Int32Array;
  /** The transaction that wrote the element and failed, or -1. */
  readonly failed: Int32Array;
  /** The transaction that wrote the element and then wrote the same key again, or -1. */
  readonly overwriter: Int32Array;
  /** The element that the same transaction wrote to the same key before, or -1. */
  readonly preceding: Int32Array;
  readonly mops: MopIndex;
}

/**
 * Lists of micro-operations in the order of their transactions. A loop over such a list is several
 * times faster than one that tests every micro-operation of every transaction, because the
 * processor cannot predict those tests.
 */
export interface MopIndex {
  readonly reads: Int32Array;
  readonly writes: Int32Array;
  /**
   * The micro-operations on a key that their transaction has used before. Only these can contradict
   * or overwrite an earlier operation of the same transaction.
   */
  readonly revisits: Int32Array;
  /** For each micro-operation, its transaction. */
  readonly txnOf: Int32Array;
  /** For each micro-operation, the previous one of its transaction on the same key, or -1. */
  readonly before: Int32Array;
}

export const writersOf = (history: TxnHistory): Writers => {
  const column = (): Int32Array => new Int32Array(history.elements).fill(-1);
  const writers = {
    writer: column(),
    failed: column(),
    overwriter: column(),
    preceding: column(),
    mops: indexMops(history),
  };
  findWriters(history, writers);
  findOverwriters(history, writers);
  return writers;
};

const indexMops = ({ txns, mopStart, mopCount, mopKind, mopKey, keys }: TxnHistory): MopIndex => {
  // The unused ends of these arrays take no memory.
  const reads = new Int32Array(mopKind.length);
  const writes = new Int32Array(mopKind.length);
  const revisits = new Int32Array(mopKind.length);
  const txnOf = new Int32Array(mopKind.length);
  const before = new Int32Array(mopKind.length);
  const latest = new Int32Array(keys).fill(-1);
  let readCount = 0;
  let writeCount = 0;
  let revisitCount = 0;

  for (let txn = 0; txn < txns; txn++) {
    const start = mopStart[txn]!;
    const end = start + mopCount[txn]!;
    for (let mop = start; mop < end; mop++) {
      // To avoid a branch, the micro-operation is stored in both lists, but only the count of its
      // own list advances. This relies on READ being 0 and WRITE being 1.
      reads[readCount] = mop;
      writes[writeCount] = mop;
      readCount += WRITE - mopKind[mop]!;
      writeCount += mopKind[mop]!;

      txnOf[mop] = txn;
      const previous = latest[mopKey[mop]!]!;
      latest[mopKey[mop]!] = mop;
      before[mop] = -1;
      const isOfSameTxn = previous >= start && previous <= mop;
      if (!isOfSameTxn) continue;
      before[mop] = previous;
      revisits[revisitCount++] = mop;
    }
  }

  return {
    reads: reads.subarray(0, readCount),
    writes: writes.subarray(0, writeCount),
    revisits: revisits.subarray(0, revisitCount),
    txnOf,
    before,
  };
};

const findWriters = (
  { txnType, mopTarget }: TxnHistory,
  { writer, failed, mops }: Writers,
): void => {
  const { writes, txnOf } = mops;
  for (let i = 0; i < writes.length; i++) {
    const txn = txnOf[writes[i]!]!;
    const element = mopTarget[writes[i]!]!;
    if (txnType[txn] === FAIL) failed[element] = txn;
    else if (txnType[txn] === OK || writer[element]! < 0) writer[element] = txn;
  }
};

const findOverwriters = (
  { mopKind, mopTarget }: TxnHistory,
  { overwriter, preceding, mops }: Writers,
): void => {
  const { revisits, txnOf, before } = mops;
  for (let i = 0; i < revisits.length; i++) {
    const mop = revisits[i]!;
    if (mopKind[mop] === READ) continue;
    let write = before[mop]!;
    while (write >= 0 && mopKind[write] === READ) write = before[write]!;
    if (write < 0) continue;
    overwriter[mopTarget[write]!] = txnOf[mop]!;
    preceding[mopTarget[mop]!] = mopTarget[write]!;
  }
};
