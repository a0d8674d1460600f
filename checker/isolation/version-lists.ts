/**
 * Determines the version order of list-append keys: the longest list that was read is the order of
 * the appends.
 *
 * Sound, because a read returns the whole list and appends only add to its end. Appends that no
 * read shows follow in an unknown order (Kingsbury and Alvaro, "Elle", VLDB 2020, section 4.2.3).
 */

import { FAIL, type TxnHistory } from "../history/transaction-columns.js";
import { INITIAL } from "./inferred-anomaly.js";
import type { Writers } from "./writers.js";

export interface VersionLists {
  /**
   * For each key, the distinct appended elements in order. May be shared with the history, so it
   * must not be changed.
   */
  readonly order: readonly (readonly number[])[];
  /** The position of each element in the order of its key; -1 if no read shows it. */
  readonly position: Int32Array;
  /**
   * For each list, how many of its elements were read. Further ones may come from aborted reads.
   */
  readonly observed: Int32Array;
  /**
   * For each list, how many of its elements agree with the order. A longer read of it contradicts
   * the order.
   */
  readonly agreed: Int32Array;
  /** For each key whose reads contradict each other, the transaction whose read gives the order. */
  readonly decidingReaders: ReadonlyMap<number, number>;
}

const NO_ELEMENTS: readonly number[] = [];

/** In the result of `findOnlyAppends`: the key has no append, or more than one. */
const NO_APPEND = -1;
const SEVERAL_APPENDS = -2;

/**
 * Of several equally long reads that contradict each other, the first counts. So every part of the
 * history that has this read has the same order.
 */
export const versionLists = (history: TxnHistory, writers: Writers): VersionLists => {
  const { keys, lists, listKey } = history;
  const { observed, longestRead } = findLongestReads(history, writers);
  const onlyAppend = findOnlyAppends(history, writers);

  const longest = new Int32Array(keys).fill(-1);
  for (let list = 0; list < lists.length; list++) {
    const key = listKey[list]!;
    const best = longest[key]!;
    const bestLength = best < 0 ? 0 : observed[best]!;
    const winsTie =
      best >= 0 && observed[list] === bestLength && longestRead[list]! < longestRead[best]!;
    if (observed[list]! > bestLength || winsTie) longest[key] = list;
  }

  // If no read shows an element of a key, its order is still known if it has only one append.
  const position = new Int32Array(history.elements).fill(-1);
  const order: (readonly number[])[] = [];
  for (let key = 0; key < keys; key++) {
    const list = longest[key]!;
    const single = onlyAppend[key]!;
    if (list >= 0) order.push(distinct(lists[list] ?? NO_ELEMENTS, observed[list]!, position));
    else if (single >= 0) order.push(distinct([single], 1, position));
    else order.push(NO_ELEMENTS);
  }

  const agreed = observed.map((length, list) => {
    const best = longest[listKey[list]!]!;
    return length === 0 || best === list ? length : agreedLength(lists[list]!, lists[best]!);
  });

  const decidingReaders = new Map<number, number>();
  for (let list = 0; list < lists.length; list++) {
    if (agreed[list]! >= observed[list]!) continue;
    const key = listKey[list]!;
    decidingReaders.set(key, writers.mops.txnOf[longestRead[longest[key]!]!]!);
  }
  return { order, position, observed, agreed, decidingReaders };
};

/** The length of the longest common prefix. */
export const agreedLength = (a: readonly number[], b: readonly number[]): number => {
  let i = 0;
  while (i < a.length && i < b.length && a[i] === b[i]) i++;
  return i;
};

/** For each list, the length of its longest read, and the first micro-operation that read as much. */
const findLongestReads = (
  { txnType, mopTarget, mopLength, lists }: TxnHistory,
  { mops }: Writers,
): { readonly observed: Int32Array; readonly longestRead: Int32Array } => {
  const { reads, txnOf } = mops;
  const observed = new Int32Array(lists.length);
  const longestRead = new Int32Array(lists.length);
  for (let i = 0; i < reads.length; i++) {
    const mop = reads[i]!;
    const list = mopTarget[mop]!;
    if (list >= 0 && txnType[txnOf[mop]!] !== FAIL && mopLength[mop]! > observed[list]!) {
      observed[list] = mopLength[mop]!;
      longestRead[list] = mop;
    }
  }
  return { observed, longestRead };
};

/**
 * For each key, the element of its only append that did not fail, or else `NO_APPEND` or
 * `SEVERAL_APPENDS`.
 */
const findOnlyAppends = (
  { txnType, mopTarget, mopKey, keys }: TxnHistory,
  { mops }: Writers,
): Int32Array => {
  const { writes, txnOf } = mops;
  const only = new Int32Array(keys).fill(NO_APPEND);
  for (let i = 0; i < writes.length; i++) {
    const mop = writes[i]!;
    if (txnType[txnOf[mop]!] === FAIL) continue;
    const key = mopKey[mop]!;
    only[key] = only[key] === NO_APPEND ? mopTarget[mop]! : SEVERAL_APPENDS;
  }
  return only;
};

/**
 * Returns the first `count` elements of a list without repetitions, and stores the index of each
 * returned element in `position`. The list is copied only if the result differs from it.
 */
const distinct = (
  list: readonly number[],
  count: number,
  position: Int32Array,
): readonly number[] => {
  let next = 0;
  for (let i = 0; i < count; i++) {
    const element = list[i]!;
    if (position[element]! < 0) position[element] = next++;
  }
  if (next === list.length) return list;
  if (next === count) return list.slice(0, count);
  return list.slice(0, count).filter((element, i) => list.indexOf(element) === i);
};

/** The last element that a read of a list returned; INITIAL if the list was empty. */
export const lastRead = (history: TxnHistory, mop: number): number => {
  const length = history.mopLength[mop]!;
  return length === 0 ? INITIAL : history.lists[history.mopTarget[mop]!]![length - 1]!;
};

/** Whether the last element that a read of a list returned is also among its earlier ones. */
export const endsWithRepetition = (history: TxnHistory, mop: number): boolean =>
  history.lists[history.mopTarget[mop]!]!.indexOf(lastRead(history, mop)) <
  history.mopLength[mop]! - 1;
