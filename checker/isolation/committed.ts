/**
 * The committed transactions of a history, reduced to what isolation levels depend on: the versions
 * of keys that each one read from others, and those that it wrote.
 *
 * A *version* is what one transaction left under one key. An *element* is one value that was
 * written or appended, and a *mop* is a micro-operation of a transaction. Transactions, keys and
 * versions are numbered, and everything is in typed arrays, because a history may have millions of
 * each.
 *
 * Transactions with an unknown outcome count as committed if another one read what they wrote, and
 * as aborted otherwise.
 */

import { memoize } from "../base/memoize.js";
import { accumulate, groupRows, pickRows } from "../history/int-columns.js";
import { INFO, MISSED, NEVER, OK, type TxnHistory } from "../history/transaction-columns.js";
import type { Separated } from "./repeats.js";
import { endsWithRepetition, lastRead, type VersionLists } from "./version-lists.js";
import type { Writers } from "./writers.js";

/** The version of a key before the first write. */
export const INITIAL_VERSION = -1;
/** The `ended` of a transaction that may take effect at any later time. */
export const OPEN_END = 0x7fffffff;

export interface Committed {
  readonly txns: number;
  /** The number of each transaction in the history, ascending. */
  readonly id: Int32Array;
  /** The process of each transaction. Transactions of one process are in program order. */
  readonly process: Int32Array;
  /** All events before this index precede the transaction. */
  readonly begun: Int32Array;
  /** Index of its completion; OPEN_END if the outcome is unknown. */
  readonly ended: Int32Array;

  readonly keys: number;
  /** The number of each key in the history. */
  readonly keyId: Int32Array;
  /** The versions of key k are versionStart[k] .. versionStart[k + 1] - 1. */
  readonly versionStart: Int32Array;
  readonly versionKey: Int32Array;
  readonly versionWriter: Int32Array;
  /** For each key, the number of versions whose order is known. These are the first ones. */
  readonly ordered: Int32Array;
  /** Whether a read of a version also shows the previous ones, as for lists. */
  readonly cumulative: boolean;

  /**
   * The versions that transaction t read from others, in program order: readVersion[readStart[t]]
   * .. readVersion[readStart[t + 1] - 1].
   */
  readonly readStart: Int32Array;
  readonly readKey: Int32Array;
  readonly readVersion: Int32Array;
  /** The writer of each version that was read; -1 for the initial one. */
  readonly readWriter: Int32Array;
  /**
   * For each read that several versions can explain, all these versions. The reader's own version
   * does not count as an explanation. Null if there is no such read.
   */
  readonly alternatives: ReadonlyMap<number, readonly number[]> | null;
  /**
   * For each read, `2 * mop + missed`. All rows of one predicate share the mop of that predicate.
   * `missed` is 1 for a row that the predicate did not return, and otherwise 0. Null if the history
   * has no predicates.
   */
  readonly readStep: Int32Array | null;

  /** The versions that each transaction wrote, ascending, in the same format as the reads. */
  readonly writeStart: Int32Array;
  readonly writeKey: Int32Array;
  readonly writeVersion: Int32Array;
}

/**
 * `history` must not contain reads of a transaction's own writes. `versions` is the order of the
 * elements for lists, and null for registers.
 */
export const committedTransactions = (
  history: TxnHistory,
  writers: Writers,
  versions: VersionLists | null,
  sources: Separated["sources"] = new Map(),
): Committed => {
  const isObserved = findObservedWriters(history, writers, versions);
  // A transaction of unknown outcome that no read chooses does no harm, because it can come last.
  for (const element of [...new Set(sources.values())].flat()) {
    if (element >= 0) isObserved[writers.writer[element]!] = 1;
  }

  const { id, indexOf, ended } = numberCommitted(history, isObserved);
  const elementWriter = pickRows(indexOf, writers.writer);
  const { ofElement, ...table } = versionTable(history, writers, versions, elementWriter);
  return {
    txns: id.length,
    id,
    process: pickRows(history.txnProcess, id),
    begun: pickRows(history.txnBegun, id),
    ended,
    keys: history.keys,
    keyId: new Int32Array(history.keys).map((_, key) => key),
    cumulative: versions !== null,
    ...table,
    ...externalReads(history, writers, versions, {
      txns: id.length,
      indexOf,
      elementWriter,
      ofElement,
      sources,
    }),
    ...versionsByWriter(table, id.length),
  };
};

/** For each transaction with an unknown outcome, 1 if something that it wrote was read. */
const findObservedWriters = (
  history: TxnHistory,
  writers: Writers,
  versions: VersionLists | null,
): Uint8Array => {
  const { txns, txnType, mopTarget, lists } = history;
  const { reads, txnOf } = writers.mops;
  const isObserved = new Uint8Array(txns);
  if (!txnType.includes(INFO)) return isObserved;

  const mark = (element: number): void => {
    if (element >= 0 && writers.writer[element]! >= 0) isObserved[writers.writer[element]!] = 1;
  };
  versions?.observed.forEach((length, list) => {
    for (let i = 0; i < length; i++) mark(lists[list]![i]!);
  });
  for (let i = 0; versions === null && i < reads.length; i++) {
    if (txnType[txnOf[reads[i]!]!] === OK) mark(mopTarget[reads[i]!]!);
  }
  return isObserved;
};

/** `indexOf` is the inverse of `id`, with -1 for transactions that did not commit. */
const numberCommitted = (
  { txns, txnType, txnCompleted }: TxnHistory,
  isObserved: Uint8Array,
): Pick<Committed, "id" | "ended"> & { readonly indexOf: Int32Array } => {
  const id = new Int32Array(txns);
  const ended = new Int32Array(txns);
  const indexOf = new Int32Array(txns).fill(-1);
  let count = 0;
  for (let txn = 0; txn < txns; txn++) {
    const isOk = txnType[txn] === OK;
    if (!isOk && isObserved[txn] === 0) continue;
    indexOf[txn] = count;
    ended[count] = isOk && txnCompleted[txn] !== NEVER ? txnCompleted[txn]! : OPEN_END;
    id[count++] = txn;
  }
  return { id: id.subarray(0, count), ended: ended.subarray(0, count), indexOf };
};

interface VersionTable
  extends Pick<Committed, "versionStart" | "versionKey" | "versionWriter" | "ordered"> {
  /** The version that each element belongs to; -1 if no committed transaction wrote it. */
  readonly ofElement: Int32Array;
}

/** `elementWriter` has the committed transaction that wrote each element, or -1. */
const versionTable = (
  { keys, elements, elementKey, mopTarget }: TxnHistory,
  { mops: { writes } }: Writers,
  versions: VersionLists | null,
  elementWriter: Int32Array,
): VersionTable => {
  // Versions are first numbered within their keys. Until `accumulate` turns the counts into starts,
  // `versionStart[key + 1]` counts the versions of the key.
  const ofElement = new Int32Array(elements).fill(-1);
  const versionStart = new Int32Array(keys + 1);
  const lastWriter = new Int32Array(keys).fill(-1);
  const add = (element: number): void => {
    const writer = elementWriter[element]!;
    const key = elementKey[element]!;
    if (writer < 0 || ofElement[element]! >= 0) return;
    // Elements that a transaction writes in succession are one version.
    if (lastWriter[key] !== writer) versionStart[key + 1]!++;
    lastWriter[key] = writer;
    ofElement[element] = versionStart[key + 1]! - 1;
  };

  // The versions whose order the reads show come first, and then all others.
  versions?.order.forEach((order) => order.forEach(add));
  const ordered = versionStart.slice(1);
  lastWriter.fill(-1);
  for (let i = 0; i < writes.length; i++) add(mopTarget[writes[i]!]!);
  accumulate(versionStart);

  const versionKey = new Int32Array(versionStart[keys]!);
  const table = {
    versionStart,
    versionKey,
    versionWriter: new Int32Array(versionKey.length),
    ordered,
    ofElement,
  };
  placeVersions(table, elementKey, elementWriter);
  return table;
};

/** Replaces the numbers of versions within their keys by those in the whole table. */
const placeVersions = (
  table: VersionTable,
  elementKey: Int32Array,
  elementWriter: Int32Array,
): void => {
  const { versionStart, versionKey, versionWriter, ofElement } = table;
  for (let element = 0; element < ofElement.length; element++) {
    if (ofElement[element]! < 0) continue;
    ofElement[element]! += versionStart[elementKey[element]!]!;
    const version = ofElement[element]!;
    versionKey[version] = elementKey[element]!;
    versionWriter[version] = elementWriter[element]!;
  }
};

const versionsByWriter = (
  { versionKey, versionWriter }: Pick<Committed, "versionKey" | "versionWriter">,
  txns: number,
): Pick<Committed, "writeStart" | "writeKey" | "writeVersion"> => {
  const { start, rows } = groupRows(versionWriter, txns);
  return { writeStart: start, writeKey: pickRows(versionKey, rows), writeVersion: rows };
};

interface Numbering {
  /** The number of committed transactions. */
  readonly txns: number;
  /** For each transaction of the history, its number among the committed ones, or -1. */
  readonly indexOf: Int32Array;
  /** For each element, the committed transaction that wrote it, or -1. */
  readonly elementWriter: Int32Array;
  /** For each element, its version, or -1. */
  readonly ofElement: Int32Array;
  readonly sources: Separated["sources"];
}

/**
 * Collects what each transaction read from others. Reads of uncommitted values are left out, and so
 * are lists that contradict the order of versions, because no version stands for what they
 * returned. Other checks report these two kinds of reads.
 */
const externalReads = (
  history: TxnHistory,
  { mops: { reads, txnOf } }: Writers,
  versions: VersionLists | null,
  { txns, indexOf, elementWriter, ofElement, sources }: Numbering,
): Pick<
  Committed,
  "readStart" | "readKey" | "readVersion" | "readWriter" | "alternatives" | "readStep"
> => {
  const { txnType, mopKey, mopTarget, mopLength } = history;
  const isList = versions !== null;
  const readStart = new Int32Array(txns + 1);
  const readKey = new Int32Array(reads.length);
  const readVersion = new Int32Array(reads.length);
  const readWriter = new Int32Array(reads.length);
  const alternatives = sources.size === 0 ? null : new Map<number, readonly number[]>();
  const versionsOf = memoize((elements: readonly number[]) =>
    elements.map((one) => (one < 0 ? INITIAL_VERSION : ofElement[one]!)),
  );
  const readStep = history.predicates.size === 0 ? null : new Int32Array(reads.length);

  let count = 0;
  let predicate = -1;
  for (let i = 0; i < reads.length; i++) {
    const mop = reads[i]!;
    if (readStep !== null) {
      // The read of a predicate is followed by one read for each of its `mopLength` rows.
      if (history.predicates.has(mopKey[mop]!)) predicate = mop;
      const isRow = predicate >= 0 && mop <= predicate + mopLength[predicate]!;
      readStep[count] = 2 * (isRow ? predicate : mop) + Number(mopLength[mop] === MISSED);
    }

    if (txnType[txnOf[mop]!] !== OK) continue;
    const reader = indexOf[txnOf[mop]!]!;
    const element = isList ? lastRead(history, mop) : mopTarget[mop]!;
    const writer = element < 0 ? -1 : elementWriter[element]!;
    const isOwnOrUncommitted = element >= 0 && (writer < 0 || writer === reader);
    if (isOwnOrUncommitted) continue;
    const contradictsOrder =
      isList && element >= 0 && mopLength[mop]! > versions.agreed[mopTarget[mop]!]!;
    if (contradictsOrder) continue;
    // A list that ends with a repetition has later elements before it, so it is no version of its key.
    const mayRepeat = isList && element >= 0 && versions.position[element] !== mopLength[mop]! - 1;
    if (mayRepeat && endsWithRepetition(history, mop)) continue;

    readStart[reader + 1]!++;
    if (alternatives !== null && sources.has(mop)) {
      alternatives.set(count, versionsOf(sources.get(mop)!));
    }
    readKey[count] = mopKey[mop]!;
    readWriter[count] = writer;
    readVersion[count++] = element < 0 ? INITIAL_VERSION : ofElement[element]!;
  }

  accumulate(readStart);
  return {
    readStart,
    readKey: readKey.subarray(0, count),
    readVersion: readVersion.subarray(0, count),
    readWriter: readWriter.subarray(0, count),
    alternatives,
    readStep: readStep?.subarray(0, count) ?? null,
  };
};

/** Whether a read stands for a row that a predicate did not return. */
export const isMissedRow = ({ readStep }: Committed, read: number): boolean =>
  ((readStep?.[read] ?? 0) & 1) === 1;

/** The part of a history that repeatable read must serialize. */
export const withoutMissedRows = (whole: Committed): Committed =>
  restrict(whole, [...whole.id.keys()], false);

/**
 * The history restricted to some transactions. It has every level that the whole history has,
 * because an order that explains the whole also explains the part. Reads of a register that a
 * removed writer can explain are dropped, and lists lose the elements of removed writers.
 * `members` must be ascending. If `hasMissedRows` is false, the reads of rows that predicates did
 * not return are dropped too.
 */
export const restrict = (
  whole: Committed,
  members: readonly number[],
  hasMissedRows = true,
): Committed => {
  const indexInPart = new Map(members.map((txn, index) => [txn, index]));

  // Number the keys of the part, and collect their versions.
  const keyInPart = new Map<number, number>();
  const versionsOfKey: number[][] = [];
  const localKey = (key: number): number => {
    const known = keyInPart.get(key);
    if (known !== undefined) return known;
    keyInPart.set(key, versionsOfKey.length);
    versionsOfKey.push([]);
    return versionsOfKey.length - 1;
  };
  for (const txn of members) {
    for (let i = whole.writeStart[txn]!; i < whole.writeStart[txn + 1]!; i++) {
      const version = whole.writeVersion[i]!;
      versionsOfKey[localKey(whole.versionKey[version]!)]!.push(version);
    }
  }

  // Collect the reads, which may add keys that have no versions.
  const reads = members.map((txn) => {
    const rows: (readonly [
      key: number,
      version: number,
      step: number,
      possible?: readonly number[],
    ])[] = [];
    for (let i = whole.readStart[txn]!; i < whole.readStart[txn + 1]!; i++) {
      if (!hasMissedRows && isMissedRow(whole, i)) continue;
      rows.push([
        localKey(whole.readKey[i]!),
        whole.readVersion[i]!,
        whole.readStep?.[i] ?? 0,
        whole.alternatives?.get(i),
      ]);
    }
    return rows;
  });

  // Number the versions of the part.
  const versionInPart = new Map<number, number>();
  const versionStart = [0];
  const versionKey: number[] = [];
  const versionWriter: number[] = [];
  const wholeKey = [...keyInPart.keys()];
  const ordered = versionsOfKey.map((versions, key) => {
    versions.sort((a, b) => a - b);
    for (const version of versions) {
      versionInPart.set(version, versionKey.length);
      versionKey.push(key);
      versionWriter.push(indexInPart.get(whole.versionWriter[version]!)!);
    }
    versionStart.push(versionKey.length);
    const end = whole.versionStart[wholeKey[key]!]! + whole.ordered[wholeKey[key]!]!;
    return versions.filter((version) => version < end).length;
  });

  // Translate the reads to these numbers.
  const readStart = [0];
  const readKey: number[] = [];
  const readVersion: number[] = [];
  const readStep: number[] = [];
  const alternatives = new Map<number, readonly number[]>();
  // The list is empty if one of the possible writers was removed. The read is then dropped.
  const versionsInPart = memoize((versions: readonly number[]) =>
    versions.every((one) => one < 0 || versionInPart.has(one))
      ? versions.map((one) => versionInPart.get(one) ?? INITIAL_VERSION)
      : [],
  );
  for (const [reader, rows] of reads.entries()) {
    for (const [key, version, step, possible] of rows) {
      if (possible !== undefined) {
        if (versionsInPart(possible).length === 0) continue;
        alternatives.set(readKey.length, versionsInPart(possible));
      }
      let place = version === INITIAL_VERSION ? INITIAL_VERSION : versionInPart.get(version);
      if (place === undefined && whole.cumulative) {
        // The last element of the list was removed, so the read ends at the latest version that is
        // left. Elements that the reader appended itself do not count.
        const isLeft = (other: number): boolean =>
          other < version && whole.versionWriter[other] !== members[reader];
        const before = versionsOfKey[key]!.findLast(isLeft);
        place = before === undefined ? INITIAL_VERSION : versionInPart.get(before)!;
      }
      if (place === undefined) continue;
      readKey.push(key);
      readVersion.push(place);
      readStep.push(step);
    }
    readStart.push(readKey.length);
  }

  const table = {
    versionKey: Int32Array.from(versionKey),
    versionWriter: Int32Array.from(versionWriter),
  };
  const pick = (column: Int32Array): Int32Array => Int32Array.from(members, (txn) => column[txn]!);
  return {
    txns: members.length,
    id: pick(whole.id),
    process: pick(whole.process),
    begun: pick(whole.begun),
    ended: pick(whole.ended),
    keys: versionsOfKey.length,
    keyId: Int32Array.from(wholeKey, (key) => whole.keyId[key]!),
    cumulative: whole.cumulative,
    versionStart: Int32Array.from(versionStart),
    ...table,
    ordered: Int32Array.from(ordered),
    readStart: Int32Array.from(readStart),
    readKey: Int32Array.from(readKey),
    readVersion: Int32Array.from(readVersion),
    readWriter: Int32Array.from(readVersion, (version) =>
      version < 0 ? -1 : versionWriter[version]!,
    ),
    readStep: whole.readStep && Int32Array.from(readStep),
    alternatives: alternatives.size === 0 ? null : alternatives,
    ...versionsByWriter(table, members.length),
  };
};
