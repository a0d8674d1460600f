/**
 * Prepares a history in which a value is written to a key more than once, or a register is deleted
 * (a write of null).
 *
 * In the input, all writes of one value to one key share an element, their *original*. Each further
 * write gets an element of its own here, as if all values were distinct. A read that several writes
 * can explain is assigned the likeliest write, and `choices.ts` searches the other writes.
 */

import { addTo, countBelow, countWhile } from "../base/lists.js";
import { canonical } from "../history/canonical.js";
import {
  FAIL,
  INFO,
  MISSED,
  NOTHING,
  OK,
  READ,
  type TxnHistory,
} from "../history/transaction-columns.js";
import { selectsVersion } from "./predicates.js";

export interface Separated {
  readonly history: TxnHistory;
  /**
   * For each ambiguous read (a micro-operation), the elements that it may have returned. `NOTHING`
   * stands for the initial state.
   */
  readonly sources: ReadonlyMap<number, readonly number[]>;
}

interface Write {
  readonly txn: number;
  readonly element: number;
  /**
   * Whether other transactions may read it: it is the last write of the key, in a transaction that
   * did not fail.
   */
  isVisible: boolean;
}

/** The likeliest write is among this many before and after the read. */
const NEAR = 8;

export function separateWrites(history: TxnHistory): Separated {
  if (!history.hasRepeats) return { history, sources: new Map() };
  const { txns, txnType, mopStart, mopCount, mopKind, mopKey, elements } = history;
  const mopTarget = history.mopTarget.slice();
  /** The original of each new element. */
  const originals: number[] = [];
  /** The writes of each original. */
  const writes = new Map<number, Write[]>();

  // The first write of an original keeps it. Reads of lists are not reassigned, so they refer to
  // that write. Transactions that did not fail come first, or such a read would look aborted.
  const all = Array.from({ length: txns }, (_, txn) => txn);
  const notFailed = all.filter((txn) => txnType[txn] !== FAIL);
  const failed = all.filter((txn) => txnType[txn] === FAIL);
  for (const txn of [...notFailed, ...failed]) {
    const latest = new Map<number, Write>();
    for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
      if (mopKind[mop] === READ) continue;
      const original = mopTarget[mop]!;
      if (writes.has(original)) {
        mopTarget[mop] = elements + originals.length;
        originals.push(original);
      }
      const write = { txn, element: mopTarget[mop]!, isVisible: txnType[txn] !== FAIL };
      const overwritten = latest.get(mopKey[mop]!);
      if (overwritten !== undefined) overwritten.isVisible = false;
      latest.set(mopKey[mop]!, write);
      addTo(writes, original, write);
    }
  }

  const separated = { ...withCopiedElements(history, originals), hasRepeats: false, mopTarget };
  const sources =
    history.workload === "list-append" ? new Map() : assignReads(history, mopTarget, writes);
  return { history: separated, sources };
}

/** The same history with further elements, which have the keys and values of `originals`. */
export function withCopiedElements(history: TxnHistory, originals: readonly number[]): TxnHistory {
  const { elements } = history;
  const originalOf = (element: number): number =>
    element < elements ? element : originals[element - elements]!;
  const count = elements + originals.length;
  return {
    ...history,
    elements: count,
    elementKey: Int32Array.from(
      { length: count },
      (_, element) => history.elementKey[originalOf(element)]!,
    ),
    elementValue: (element) => history.elementValue(originalOf(element)),
  };
}

/** Sets the elements of the reads in `mopTarget`, where the writes already have theirs. */
function assignReads(
  history: TxnHistory,
  mopTarget: Int32Array,
  writes: ReadonlyMap<number, readonly Write[]>,
): Separated["sources"] {
  const { txns, txnType, txnBegun, mopStart, mopCount, mopKind, mopKey, elementKey } = history;
  const originalOf = history.mopTarget;

  // For each key that was deleted, the original of its writes of null.
  const deletes = new Map<number, number>();
  for (const element of writes.keys()) {
    if (history.elementValue(element) === null) deletes.set(elementKey[element]!, element);
  }

  const timeOf = (txn: number): number => guessTime(history, txn);
  const { findVisible, findUnselected } = indexCandidates(history, writes);
  const findLastOverwrite = indexOverwrites(history);
  const sources = new Map<number, readonly number[]>();
  for (let txn = 0; txn < txns; txn++) {
    if (txnType[txn] !== OK) continue;
    const ownWrites = new Map<number, number>();
    let predicate = -1;
    for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
      const key = mopKey[mop]!;
      if (mopKind[mop] !== READ) ownWrites.set(key, mop);
      // A predicate has a key of its own. The reads after it stand for the rows that it returned,
      // and for those that it missed.
      if (history.predicates.has(key)) predicate = key;
      const isMissed = history.mopLength[mop] === MISSED;
      // A read of nothing may have seen a deletion. If the key has none, the read stays as it is.
      const returned = originalOf[mop];
      const original = returned === NOTHING && !isMissed ? deletes.get(key) : returned;
      if (mopKind[mop] !== READ || original === undefined) continue;

      const ownMop = ownWrites.get(key);
      if (ownMop !== undefined && originalOf[ownMop] === original) {
        mopTarget[mop] = mopTarget[ownMop]!;
        continue;
      }

      const { visible, elements } = isMissed
        ? findUnselected(predicate, key)
        : findVisible(original);

      // The likeliest write is near the reader's completion, is allowed by real time, and has a
      // known outcome if possible.
      const writesBefore = countWhile(visible.length, (i) => timeOf(visible[i]!.txn) < timeOf(txn));
      const near = [
        ...visible.slice(Math.max(0, writesBefore - NEAR), writesBefore).reverse(),
        ...visible.slice(writesBefore, writesBefore + NEAR),
      ].filter((write) => write.txn !== txn);
      const overwritten = findLastOverwrite(key, txnBegun[txn]!);
      const possible = near.filter((write) => {
        const beganInTime = (txnBegun[write.txn] ?? -1) < timeOf(txn);
        const mayBeCurrent = txnType[write.txn] === INFO || timeOf(write.txn) >= overwritten;
        return beganInTime && mayBeCurrent;
      });
      const likeliest =
        possible.find((write) => txnType[write.txn] !== INFO) ?? possible[0] ?? near[0];
      // Without a visible write it is an aborted, intermediate, future or garbage read.
      mopTarget[mop] = likeliest?.element ?? original;

      // A read is ambiguous if at least two writes of other transactions can explain it. At most
      // one of the visible writes is the reader's own.
      const isAmbiguous =
        visible.length > 2 || (visible.length === 2 && visible.every((write) => write.txn !== txn));
      if (isAmbiguous) sources.set(mop, elements);
    }
  }
  return sources;
}

/** When a transaction probably took effect. The initial state counts as transaction -1. */
function guessTime({ txnType, txnBegun, txnCompleted }: TxnHistory, txn: number): number {
  if (txn < 0) return -1;
  return txnType[txn] === OK ? txnCompleted[txn]! : txnBegun[txn]!;
}

/** Returns functions that list the writes that can explain a read, the earliest first. */
function indexCandidates(history: TxnHistory, writes: ReadonlyMap<number, readonly Write[]>) {
  const { elementKey } = history;
  const byKey = new Map<number, number[]>();
  for (const original of writes.keys()) addTo(byKey, elementKey[original]!, original);

  // The candidates are collected once for each original, or for each predicate and key.
  const known = new Map<
    number | string,
    { readonly visible: readonly Write[]; readonly elements: readonly number[] }
  >();
  const collect = (name: number | string, originals: readonly number[], withInitial: boolean) => {
    const visible = originals
      .flatMap((original) => writes.get(original) ?? [])
      .filter(({ isVisible }) => isVisible);
    if (withInitial) visible.push({ txn: -1, element: NOTHING, isVisible: true });
    visible.sort((a, b) => guessTime(history, a.txn) - guessTime(history, b.txn));
    const found = { visible, elements: visible.map(({ element }) => element) };
    known.set(name, found);
    return found;
  };

  const isInitial = (original: number): boolean =>
    canonical(history.initialValue?.(elementKey[original]!) ?? null) ===
    canonical(history.elementValue(original));
  const findVisible = (original: number) =>
    known.get(original) ?? collect(original, [original], isInitial(original));

  /** A row that a predicate did not return had any version that does not match. */
  const findUnselected = (predicate: number, key: number) => {
    const isUnselected = (element: number): boolean =>
      !selectsVersion(history, predicate, key, element);
    const name = `${predicate} ${key}`;
    return (
      known.get(name) ??
      collect(name, (byKey.get(key) ?? []).filter(isUnselected), isUnselected(NOTHING))
    );
  };

  return { findVisible, findUnselected };
}

/**
 * Returns a function that looks at the writes of a key that completed before an event, and returns
 * the latest of their invocations, or -1 if there is no such write. Any write that completed before
 * that invocation was overwritten by the time of the event.
 */
function indexOverwrites(history: TxnHistory): (key: number, event: number) => number {
  const { txnType, txnBegun, txnCompleted, mopStart, mopCount, mopKind, mopKey } = history;
  const ends = new Map<number, number[]>();
  const begins = new Map<number, number[]>();
  for (const txn of history.byCompletion()) {
    if (txnType[txn] !== OK) continue;
    for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
      if (mopKind[mop] === READ) continue;
      addTo(ends, mopKey[mop]!, txnCompleted[txn]!);
      addTo(begins, mopKey[mop]!, Math.max(txnBegun[txn]!, begins.get(mopKey[mop]!)?.at(-1) ?? -1));
    }
  }
  return (key, event) => begins.get(key)?.[countBelow(ends.get(key)!, event) - 1] ?? -1;
}
