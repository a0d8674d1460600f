/**
 * Finds anomalies that single reads of lists prove: aborted, intermediate, repeated and unwritten
 * elements, and reads that contradict each other.
 */

import { countBelow } from "../base/lists.js";
import { FAIL, OK, type TxnHistory } from "../history/transaction-columns.js";
import { INITIAL, type InferredAnomalies, type InferredAnomaly } from "./inferred-anomaly.js";
import { agreedLength, lastRead, type VersionLists } from "./version-lists.js";
import type { Writers } from "./writers.js";

/** The positions of invalid elements in a list, ascending. */
interface InvalidElements {
  readonly aborted: number[];
  readonly unwritten: number[];
  readonly repeated: number[];
  /** Elements that appear without what their transaction had appended before them. */
  readonly skipping: number[];
}

export const checkListReads = (
  history: TxnHistory,
  writers: Writers,
  versions: VersionLists,
  findings: InferredAnomalies,
): void => {
  const { lists, txnType, mopTarget, mopLength } = history;
  const { writer, failed, overwriter } = writers;
  const { reads, txnOf } = writers.mops;
  const invalid = findInvalidElements(history, writers);

  // Reports the invalid elements that one read returned. A read returns the first `length` elements
  // of its list, so only the positions below `length` count.
  const report = (
    txn: number,
    mop: number,
    { aborted, unwritten, repeated, skipping }: InvalidElements,
  ): void => {
    const length = mopLength[mop]!;
    const first = (positions: readonly number[]): number => lists[mopTarget[mop]!]![positions[0]!]!;
    const odd = (positions: readonly number[]): InferredAnomaly => ({
      kind: "odd-element",
      txn,
      mop,
      element: first(positions),
    });

    if (countBelow(repeated, length) > 0) findings.add("duplicate-elements", odd(repeated));
    findings.addMany("garbage-read", countBelow(unwritten, length), () => odd(unwritten));
    if (txnType[txn] !== OK) return;

    if (countBelow(skipping, length) > 0) {
      const element = first(skipping);
      findings.add("skipped-append", {
        kind: "bad-read",
        txn,
        mop,
        writer: writer[element]!,
        element,
      });
    }
    findings.addMany("G1a", countBelow(aborted, length), () => {
      const element = first(aborted);
      return { kind: "bad-read", txn, mop, writer: failed[element]!, element };
    });
  };

  for (let i = 0; i < reads.length; i++) {
    const mop = reads[i]!;
    const txn = txnOf[mop]!;
    const last = lastRead(history, mop);
    if (last === INITIAL || txnType[txn] === FAIL) continue;
    const found = invalid[mopTarget[mop]!]!;
    if (found !== null) report(txn, mop, found);

    const overwritingTxn = overwriter[last]!;
    if (overwritingTxn >= 0 && overwritingTxn !== txn && txnType[txn] === OK) {
      findings.add("G1b", { kind: "bad-read", txn, mop, writer: overwritingTxn, element: last });
    }
  }
  checkAgreement(history, writers, versions, findings);
};

/** Finds the invalid elements of each list. A list without any gets null. */
const findInvalidElements = (
  history: TxnHistory,
  { writer, failed, preceding }: Writers,
): readonly (InvalidElements | null)[] => {
  // For each element, the latest list that contained it. This saves a set for each list.
  const seenIn = new Int32Array(history.elements).fill(-1);
  return history.lists.map((elements, list) => {
    let found: InvalidElements | null = null;
    for (let i = 0; i < elements.length; i++) {
      const element = elements[i]!;
      const isRepeated = seenIn[element] === list;
      seenIn[element] = list;
      const isSkipping = preceding[element]! >= 0 && seenIn[preceding[element]!] !== list;
      const isAbortedOrUnwritten = failed[element]! >= 0 || writer[element]! < 0;
      if (!isRepeated && !isSkipping && !isAbortedOrUnwritten) continue;

      found ??= { aborted: [], unwritten: [], repeated: [], skipping: [] };
      if (isRepeated) found.repeated.push(i);
      if (failed[element]! >= 0) found.aborted.push(i);
      else if (writer[element]! < 0) found.unwritten.push(i);
      else if (isSkipping) found.skipping.push(i);
    }
    return found;
  });
};

/**
 * Lists of one key must be prefixes of each other. Reports one finding per key where they are not.
 */
const checkAgreement = (
  history: TxnHistory,
  writers: Writers,
  versions: VersionLists,
  findings: InferredAnomalies,
): void => {
  const { lists, listKey } = history;

  // Collect the lists of each key that has several. Most keys have one, and get no entry.
  const listsOfKey = new Map<number, number[]>();
  const first = new Int32Array(history.keys).fill(-1);
  for (let list = 0; list < lists.length; list++) {
    if (versions.observed[list] === 0) continue;
    const key = listKey[list]!;
    const other = first[key]!;
    if (other < 0) first[key] = list;
    else listsOfKey.set(key, [...(listsOfKey.get(key) ?? [other]), list]);
  }

  for (const [key, branches] of listsOfKey) {
    const odd = disagreement(branches, lists, versions.observed);
    if (odd === null) continue;
    // Finding the reads takes a pass over all of them, so it is done only for findings that are
    // kept.
    findings.addMany("incompatible-order", 1, () => {
      const mops = odd.map((list) => shortestReadBeyond(history, writers, list, odd));
      return { kind: "disagreement", key, txns: mops.map((mop) => writers.mops.txnOf[mop]!), mops };
    });
  }
};

/** The first two lists, the shortest first, of which neither is a prefix of the other. */
const disagreement = (
  branches: readonly number[],
  lists: TxnHistory["lists"],
  observed: Int32Array,
): readonly [number, number] | null => {
  const byLength = [...branches].sort((a, b) => observed[a]! - observed[b]!);
  for (let i = 1; i < byLength.length; i++) {
    const short = byLength[i - 1]!;
    const long = byLength[i]!;
    if (agreedLength(lists[short]!, lists[long]!) < observed[short]!) return [short, long];
  }
  return null;
};

/** The shortest read of `list` that includes the first difference between the two lists `both`. */
const shortestReadBeyond = (
  { lists, txnType, mopTarget, mopLength }: TxnHistory,
  { mops }: Writers,
  list: number,
  both: readonly [number, number],
): number => {
  const agreed = agreedLength(lists[both[0]]!, lists[both[1]]!);
  let best = -1;
  for (const mop of mops.reads) {
    if (mopTarget[mop] !== list || txnType[mops.txnOf[mop]!] === FAIL) continue;
    if (mopLength[mop]! > agreed && (best < 0 || mopLength[mop]! < mopLength[best]!)) best = mop;
  }
  return best;
};
