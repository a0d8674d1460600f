/**
 * A history of transactions in a few typed arrays instead of millions of objects.
 *
 * Transactions, keys and elements have consecutive numbers. A *micro-operation* (`mop`) is one read
 * or write of a transaction. An *element* is one value of one key (the 7 of key "x"), so that the
 * writer of a value is found by one array access.
 *
 * Almost all lists that reads returned are prefixes of the longest list of their key, so a read is
 * stored as (list, length). For a million transactions, this takes 0.2 GB instead of 10 GB.
 */

import { isArray } from "../base/json.js";
import { nameKey, type Predicate } from "../model/predicate.js";
import { isReadStep } from "../model/signatures.js";
import { canonical } from "./canonical.js";
import type { Json } from "./event.js";

export type TransactionWorkload = "list-append" | "rw-register";

/** Codes in `txnType`, and in `type` of `OperationColumns`. */
export const OK = 0;
export const FAIL = 1;
export const INFO = 2;
export const TYPE_NAMES = ["ok", "fail", "info"] as const;

/** Codes in `mopKind`. */
export const READ = 0;
export const WRITE = 1;

/** The `mopTarget` of a read that returned null. */
export const NOTHING = -1;
/** The `mopTarget` of a read that returned an empty list, which means the same as null. */
export const EMPTY_LIST = -2;

/**
 * The `mopLength` of a read that stands for a row that a predicate did not return (see
 * `../isolation/predicates.ts`).
 */
export const MISSED = -1;

/** The `txnInvoked` of a transaction without an invocation. It may have begun at any time. */
export const NOT_INVOKED = -1;
/** The `txnCompleted` of a transaction that did not complete. Its type is `info`. */
export const NEVER = -1;

/** A problem of the input. Such a history proves nothing. */
export interface Problem {
  /** Starts at 1. */
  readonly line: number;
  readonly kind: "malformed" | "duplicate-write" | "unexpected-operation";
  readonly message: string;
}

export interface TxnHistory {
  readonly workload: TransactionWorkload;
  readonly problems: readonly Problem[];
  /** Total number of problems. `problems` contains the first hundred. */
  readonly problemCount: number;
  /**
   * Whether a read may have several possible writers: a value is written to a key again, or null to
   * a register.
   */
  readonly hasRepeats: boolean;

  /**
   * Number of transactions, in the order in which they first occur. All `txn...` arrays have this
   * length.
   */
  readonly txns: number;
  readonly txnProcess: Int32Array;
  /** For display only; see `clientOf`. */
  readonly txnClient: Int32Array;
  readonly txnType: Uint8Array;
  /** Indexes of events, which define the real-time order. */
  readonly txnInvoked: Int32Array;
  readonly txnCompleted: Int32Array;
  /**
   * All events before this index precede the transaction. It is the invocation or, if that is
   * missing, the event after the previous completion of the same process.
   */
  readonly txnBegun: Int32Array;
  /** Nanoseconds, if the event is known. For display only. */
  readonly txnInvokedTime: Float64Array;
  readonly txnCompletedTime: Float64Array;
  /** Set if the file had times without a unit. They are left out, but confirm its order. */
  readonly wasTimed?: boolean;
  /** The micro-operations of transaction t are mopStart[t] .. mopStart[t] + mopCount[t] - 1. */
  readonly mopStart: Int32Array;
  readonly mopCount: Int32Array;

  readonly mopKind: Uint8Array;
  readonly mopKey: Int32Array;
  /**
   * For a write: the element. For a read of a register: the element or NOTHING. For a read of a
   * list: the list, NOTHING or EMPTY_LIST.
   */
  readonly mopTarget: Int32Array;
  /**
   * For reads of lists: the number of elements that the read returned. For a predicate: the number
   * of its rows.
   */
  readonly mopLength: Int32Array;

  /**
   * The predicates, by the numbers of their keys. A read by predicate is stored as a read of an
   * artificial key, [name, argument], which nobody writes. One read for each returned row follows
   * that read. If the predicate has `returned`, that is a third member of the key.
   */
  readonly predicates: ReadonlyMap<number, Predicate>;

  /** The number of keys. */
  readonly keys: number;
  keyName(key: number): Json;
  /** The number of elements. */
  readonly elements: number;
  /** The key of each element. */
  readonly elementKey: Int32Array;
  elementValue(element: number): Json;
  /** What a read of NOTHING returned. Default: null. */
  initialValue?(key: number): Json;
  /** The elements of list l, the oldest first. */
  readonly lists: readonly (readonly number[])[];
  /** The key of each list. */
  readonly listKey: readonly number[];
  /** Transactions in order of their completions. Those that never completed are missing. */
  byCompletion(): Int32Array;
}

/**
 * Whether the transactions have neither invocations nor distinct times. The order of such a file
 * says nothing about real time, because it may list one session after another.
 */
export const isUntimed = ({ txns, txnInvoked, txnCompletedTime, wasTimed }: TxnHistory): boolean =>
  txns > 0 &&
  wasTimed !== true &&
  txnInvoked.every(
    (event, txn) => event === NOT_INVOKED && txnCompletedTime[txn] === txnCompletedTime[0],
  );

/** The elements that a read of a list returned. */
export const listRead = (history: TxnHistory, mop: number): readonly number[] => {
  const list = history.mopTarget[mop] ?? NOTHING;
  return list < 0 ? [] : (history.lists[list] ?? []).slice(0, history.mopLength[mop]);
};

/**
 * The event by which texts refer to a transaction: its completion, or its invocation if it never
 * completed.
 */
export const eventOf = (history: TxnHistory, txn: number): number => {
  const completed = history.txnCompleted[txn] ?? NEVER;
  return completed === NEVER ? (history.txnInvoked[txn] ?? NOT_INVOKED) : completed;
};

/** Events of the given transactions: invocations, if recorded, and completions. */
export const eventsOf = (history: TxnHistory, txns: readonly number[]): readonly number[] => {
  const events = txns.flatMap((txn) => [
    history.txnInvoked[txn]!,
    history.txnCompleted[txn] ?? NEVER,
    eventOf(history, txn),
  ]);
  return [...new Set(events)].filter((event) => event >= 0).sort((a, b) => a - b);
};

/** Formats a transaction like Jepsen: [["append", "x", 1], ["r", "y", [2, 3]]]. */
export const txnValue = (
  history: TxnHistory,
  txn: number,
): readonly (readonly [string, Json, Json])[] =>
  listSteps(history, txn).map((mop) => mopValue(history, mop));

/** The micro-operations of a transaction, without the reads of the rows of its predicates. */
function listSteps(
  { mopStart, mopCount, mopKey, mopLength, predicates }: TxnHistory,
  txn: number,
): number[] {
  const steps: number[] = [];
  for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
    steps.push(mop);
    if (predicates.has(mopKey[mop]!)) mop += mopLength[mop]!;
  }
  return steps;
}

/** The position in `txnValue` of the step that a micro-operation belongs to. */
export const findStep = (history: TxnHistory, txn: number, mop: number): number =>
  listSteps(history, txn).findLastIndex((step) => step <= mop);

/** Formats a micro-operation like Jepsen, as [f, key, value]. */
export const mopValue = (history: TxnHistory, mop: number): readonly [string, Json, Json] => {
  // A read by predicate has the key [name, argument], and the reads of its rows follow it.
  const key = history.keyName(history.mopKey[mop]!);
  if (history.predicates.has(history.mopKey[mop]!) && isArray(key)) {
    const rows = Array.from({ length: history.mopLength[mop]! }, (_, i) => mop + 1 + i)
      .filter((row) => history.mopLength[row] !== MISSED)
      .map((row) => mopValue(history, row))
      .map(([, name, value]): [string, Json] => [nameKey(name), value]);
    // A map would hide that a row was returned twice.
    const hasDuplicates = new Map(rows).size < rows.length;
    return [nameKey(key[0]!), key[1]!, hasDuplicates ? rows : Object.fromEntries(rows)];
  }

  const target = history.mopTarget[mop] ?? NOTHING;
  const isList = history.workload === "list-append";
  if (history.mopKind[mop] === WRITE) {
    return [isList ? "append" : "w", key, history.elementValue(target)];
  }
  if (target === NOTHING) return ["r", key, history.initialValue?.(history.mopKey[mop]!) ?? null];
  if (!isList) return ["r", key, history.elementValue(target)];
  return ["r", key, listRead(history, mop).map((element) => history.elementValue(element))];
};

/**
 * Whether the answer of a transaction repeats its steps. The request may be empty, or leave out
 * values.
 */
export function repeatsSteps(request: Json, answer: Json): boolean {
  if (!isArray(request) || request.length === 0 || !isArray(answer)) return true;
  if (request.length !== answer.length) return false;

  return request.every((step, i) => {
    const done = answer[i]!;
    if (!isArray(done)) return false;

    const [f = null, key = null, value = null] = isArray(step) ? step : [];
    const isValueOpen = value === null || isReadStep(f);
    const expected = isValueOpen ? [f, key] : [f, key, value];
    return expected.every(
      (member, at) =>
        member === done[at] || (at < done.length && canonical(member) === canonical(done[at]!)),
    );
  });
}

export const describeOtherSteps = (request: string): string =>
  `the answer of this transaction has other steps than its request (${request}): record every step in both, in the same order`;
