/** Initial values of registers other than null. */

import { isObject, type JsonObject } from "../base/json.js";
import { isPut } from "../model/kv.js";
import { parseMicroOperations } from "../model/multi-register.js";
import { nameKey } from "../model/predicate.js";
import type { Json } from "./event.js";
import { endOf, type History } from "./operation.js";
import { canonical } from "./canonical.js";
import type { Doubt } from "./doubts.js";
import {
  columnsOf,
  FAIL,
  historyOf,
  NEVER,
  NO_KEY,
  OK,
  type OperationColumns,
  withUnknownOutcome,
} from "./operation-columns.js";
import { answerOf } from "../model/signatures.js";
import { fromRegisterSteps, transactionsOf } from "./transactions.js";
import { NULL } from "./values.js";
import { NOTHING, READ, type TxnHistory, WRITE } from "./transaction-columns.js";

/**
 * One value for all keys, values by key, or "observed": for each key, the value that its first
 * reads returned.
 */
export type Initial =
  | { readonly kind: "value"; readonly value: Json }
  | { readonly kind: "by key"; readonly values: { readonly [key: string]: Json } }
  | { readonly kind: "observed" };

/** "observed", or a value as JSON. Anything else is a string. */
export function parseInitial(text: string): Initial {
  if (text === "observed") return { kind: "observed" };
  try {
    // JSON.parse returns nothing else.
    return { kind: "value", value: JSON.parse(text) as Json };
  } catch {
    return { kind: "value", value: text };
  }
}

/**
 * The rows of a first operation `init`, as in Elle's predicate tests: it has the values by key, and
 * succeeded before any other operation began. All other keys are missing at first. null if there is
 * no such operation.
 */
export function findInitialRows(columns: OperationColumns): JsonObject | null {
  const { count, names, f, key, type, value, result, values, invoked, completed } = columns;
  if (count === 0 || names[f[0]!] !== "init" || key[0] !== NO_KEY || type[0] !== OK) return null;
  if (count > 1 && invoked[1]! < completed[0]!) return null;
  const rows = values.value(value[0] === NULL ? result[0]! : value[0]!);
  return isObject(rows) ? rows : null;
}

/** The same history with other initial values. */
export function withInitial(history: History, initial: Initial): History {
  const columns = columnsOf(history);
  const found = findTransactions(history);
  if (found?.workload !== "rw-register") {
    const values = initialValues(initial, columns.keys, () => observedInitial(history));
    return historyOf({ ...columns, initial: values }, history);
  }

  // The multi-register takes the values by key, and the isolation checker changed transactions.
  const values = initialValues(initial, nameKeys(found), () => findUnwritten(found));
  const transactions = transactionsOf(history) && readingNothing(found, initial);
  return historyOf({ ...columns, initial: values, transactions }, history);
}

/** Also those with the steps `read` and `write`, which only the multi-register accepts. */
function findTransactions(history: History): TxnHistory | null {
  if (!columnsOf(history).names.includes("txn")) return null;
  return transactionsOf(history) ?? fromRegisterSteps(history.operations, parseMicroOperations);
}

const nameKeys = (history: TxnHistory): string[] =>
  Array.from({ length: history.keys }, (_, key) => nameKey(history.keyName(key)));

/** By key. Keys without an initial value are left out. */
function initialValues(
  initial: Initial,
  keys: readonly string[],
  observe: () => ReadonlyMap<string | null, Json>,
): ReadonlyMap<string | null, Json> {
  if (initial.kind === "observed") return observe();
  if (initial.kind === "value") return new Map([null, ...keys].map((key) => [key, initial.value]));
  return new Map(Object.entries(initial.values));
}

/** The same transactions, in which a read of the initial value returns nothing. */
export function readingNothing(history: TxnHistory, initial: Initial): TxnHistory {
  const { txnType, mopKind, mopKey, mopTarget, elements, elementKey, keys } = history;
  const isWritten = findWritten(history);
  const names = nameKeys(history);
  const values = initialValues(initial, names, () => findUnwritten(history));
  // A read by predicate must also return the rows that no transaction names.
  const named = new Set(names);
  for (const name of values.keys()) if (name !== null && !named.has(name)) names.push(name);
  const isInitial = Array.from(elementKey, (key, element) => {
    const value = values.get(names[key]!);
    return value !== undefined && canonical(value) === canonical(history.elementValue(element));
  });
  // Where the initial value is written again or the key is deleted, `isolation/repeats.ts` finds
  // the source of a read.
  const ambiguous = new Set(
    elementKey.filter(
      (_, element) =>
        isWritten[element] === 1 && (isInitial[element]! || history.elementValue(element) === null),
    ),
  );
  const isNothing = (element: number): boolean =>
    isInitial[element] === true && !ambiguous.has(elementKey[element]!);
  // Where a key has an initial value and is never deleted, a read that found nothing returned what
  // nobody wrote.
  const deleted = new Set(
    elementKey.filter(
      (_, element) => isWritten[element] === 1 && history.elementValue(element) === null,
    ),
  );
  const missing: number[] = [];
  const translateRead = (target: number, key: number): number => {
    if (target !== NOTHING) return isNothing(target) ? NOTHING : target;
    const mayBeMissing =
      (values.get(names[key]!) ?? null) === null || deleted.has(key) || history.predicates.has(key);
    return mayBeMissing ? NOTHING : elements + missing.push(key) - 1;
  };
  const targets = mopTarget.slice();
  for (const [txn, start] of history.mopStart.entries()) {
    for (let mop = start; txnType[txn] === OK && mop < start + history.mopCount[txn]!; mop++) {
      if (mopKind[mop] === READ) targets[mop] = translateRead(mopTarget[mop]!, mopKey[mop]!);
    }
  }
  return {
    ...history,
    elements: elements + missing.length,
    elementKey: Int32Array.from([...elementKey, ...missing]),
    elementValue: (element) => (element < elements ? history.elementValue(element) : null),
    keys: names.length,
    keyName: (key) => (key < keys ? history.keyName(key) : names[key]!),
    mopTarget: targets,
    initialValue: (key) => values.get(names[key]!) ?? null,
    hasRepeats: history.hasRepeats || ambiguous.size > 0,
  };
}

function findWritten({ mopKind, mopTarget, elements }: TxnHistory): Uint8Array {
  const isWritten = new Uint8Array(elements);
  for (const [mop, element] of mopTarget.entries()) {
    if (mopKind[mop] === WRITE) isWritten[element] = 1;
  }
  return isWritten;
}

/**
 * For each key, the first value that was read but never written, or a zero that was read before its
 * first write began. Keys without such a value are left out.
 */
function findUnwritten(history: TxnHistory): ReadonlyMap<string, Json> {
  const { elements, mopKind, mopTarget, txnType, txnBegun, txnCompleted } = history;
  const firstWrite = new Float64Array(elements).fill(Infinity);
  const firstRead = firstWrite.slice();
  for (const [txn, start] of history.mopStart.entries()) {
    for (let mop = start; mop < start + history.mopCount[txn]!; mop++) {
      const element = mopTarget[mop]!;
      if (mopKind[mop] === WRITE) {
        firstWrite[element] = Math.min(firstWrite[element]!, txnBegun[txn]!);
      } else if (mopKind[mop] === READ && txnType[txn] === OK && element !== NOTHING) {
        firstRead[element] = Math.min(firstRead[element]!, txnCompleted[txn]!);
      }
    }
  }

  const found = new Map<string, Json>();
  for (const [element, writtenAt] of firstWrite.entries()) {
    const isEarlyZero =
      firstRead[element]! < writtenAt && ZEROS.has(canonical(history.elementValue(element)));
    if (writtenAt !== Infinity && !isEarlyZero) continue;
    const key = nameKey(history.keyName(history.elementKey[element]!));
    if (!found.has(key)) found.set(key, history.elementValue(element));
  }
  return found;
}

/** A read, or a cas that succeeded, which may have seen the initial value of its key. */
interface Observation {
  readonly key: string | null;
  readonly value: Json;
  /** Whether it began before any write of the key had ended, even one that failed. */
  readonly isEarly: boolean;
}

/**
 * For each key, the operation that shows its initial value best. Only those can show it that began
 * before any operation on the key had succeeded. One whose value nobody had begun to write must
 * have seen it.
 */
function findObservations(history: History): readonly Observation[] {
  const { count, names, f, type, key, keys, value, result, values, invoked, completed } =
    columnsOf(history);
  const isRead = names.map((name) => answerOf(name) === "value" && name !== "versioned-get");
  const isCas = (row: number): boolean =>
    names[f[row]!] === "cas" && values.lengthOf(value[row]!) === 2;
  const seenBy = (row: number): number =>
    isCas(row) ? values.member(value[row]!, 0) : result[row]!;
  /**
   * By key: the operations that began before the last of these reads ended, and when the first
   * operation succeeded.
   */
  const starts = new Map<
    number,
    { readonly rows: number[]; readonly reads: number[]; first: number; last: number }
  >();
  for (let row = 0; row < count; row++) {
    let start = starts.get(key[row]!);
    if (start === undefined) {
      starts.set(
        key[row]!,
        (start = { rows: [], reads: [], first: Number.POSITIVE_INFINITY, last: -1 }),
      );
    }
    if (invoked[row]! > start.first && invoked[row]! > start.last) continue;
    if (isRead[f[row]!] === false) start.rows.push(row);
    if (type[row] !== OK || invoked[row]! > start.first) continue;
    start.first = Math.min(start.first, completed[row]!);
    if (isRead[f[row]!] === false && !isCas(row)) continue;
    start.reads.push(row);
    start.last = Math.max(start.last, completed[row]!);
  }
  return [...starts].flatMap(([number, { rows, reads }]): Observation[] => {
    const before = (read: number): number[] =>
      rows.filter((row) => row !== read && type[row] !== FAIL && invoked[row]! < completed[read]!);
    const writtenBy = (row: number): number =>
      isCas(row) ? values.member(value[row]!, 1) : value[row]!;
    // After an append or an increment, a read does not show what was there before.
    const replaces = (row: number): boolean =>
      isCas(row) ||
      names[f[row]!] === "delete" ||
      (answerOf(names[f[row]!]!) === "none" && names[f[row]!] !== "append");
    const possible = reads.filter((read) => before(read).every(replaces));
    const read =
      possible.find((one) => before(one).every((row) => writtenBy(row) !== seenBy(one))) ??
      possible.find((one) => seenBy(one) !== NULL);
    if (read === undefined) return [];
    const isEarly = rows.every(
      (row) => completed[row] === NEVER || completed[row]! > invoked[read]!,
    );
    return [
      { key: number === NO_KEY ? null : keys[number]!, value: values.value(seenBy(read)), isEarly },
    ];
  });
}

/**
 * For each key, the value that its first reads returned. Keys without such a value are left out.
 */
export const observedInitial = (history: History): ReadonlyMap<string | null, Json> =>
  new Map(
    findObservations(history).flatMap(({ key, value }) =>
      value === null ? [] : [[key, value] as const],
    ),
  );

/**
 * The rows whose answers may depend on an initial value: they began before a write had replaced it.
 */
function listEarlyAnswers({ operations }: History): readonly number[] {
  const replaced = new Map<string | null, number>();
  const findReplacement = (key: string | null): number =>
    replaced.get(key) ?? Number.POSITIVE_INFINITY;
  for (const op of operations) {
    if (op.type === "ok" && isPut(op)) {
      replaced.set(op.key, Math.min(findReplacement(op.key), endOf(op)));
    }
  }
  // An operation that was refused counts as failed, but has an answer too.
  return operations.flatMap((op, row) =>
    answerOf(op.f) !== "none" &&
    (op.type === "ok" || op.result === false) &&
    op.invoked < findReplacement(op.key)
      ? row
      : [],
  );
}

/** What stores return for a key that exists and was never written. */
const ZEROS: ReadonlySet<string> = new Set(["0", '""', '"0"', "false", "[]", "{}"]);

/**
 * The keys of a history from elsewhere may have had values before it began. `proof`: the events of
 * the violation.
 *
 * That excuses too much if the value is one that was written to another key, or if it is first read
 * after a write that failed or timed out. There it counts only if it is a zero, or if other keys
 * begin with it too.
 */
export const doubtInitial = (proof: readonly number[]): Doubt => ({
  refuses: false,
  lenient(history, judge) {
    const transactions = findTransactions(history);
    if (transactions?.workload === "list-append") return null;
    const observations: readonly Observation[] =
      transactions === null
        ? findObservations(history)
        : Array.from(findUnwritten(transactions), ([key, value]) => ({
            key,
            value,
            isEarly: true,
          }));
    const shown = observations.filter(({ value }) => value !== null);
    const { count, invoked, key, keys } = columnsOf(history);
    const events = new Set(proof);
    const accused = new Set<string | null>();
    for (let row = 0; row < count; row++) {
      if (events.has(invoked[row]!)) accused.add(keys[key[row]!] ?? null);
    }
    const first = shown.find((one) => transactions !== null || accused.has(one.key));
    if (first === undefined) return null;
    // Keys with an initial value have slower checks, which a violation that needs no early answer
    // can do without.
    const early = transactions === null ? listEarlyAnswers(history) : null;
    if (early?.every((row) => !events.has(invoked[row]!)) === true) {
      const verdicts = judge(withUnknownOutcome(history, early));
      if (
        verdicts.some(
          ({ checker, witness }) =>
            checker === "linearizable" && witness.some((event) => events.has(event)),
        )
      ) {
        return null;
      }
    }
    const text = canonical(first.value);
    const isCommon = observations.every(({ value }) => canonical(value) === text);
    const shellWord = /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", "\\u0027")}'`;
    const option = !isCommon ? "observed" : shellWord;
    const what = first.key === null ? "the object" : `key ${first.key}`;
    const writers = history.operations.filter(
      ({ f, value }) => answerOf(f) === "none" && canonical(value) === text,
    );
    const isOfOtherKey = writers.length > 0 && writers.every((writer) => writer.key !== first.key);
    const wasEarly = shown.some(({ value, isEarly }) => isEarly && canonical(value) === text);
    return {
      history: withInitial(history, { kind: "observed" }),
      because: `${what} may have held ${text} before the history began: add --initial ${option} if so, or --initial null if not`,
      isRemote:
        !ZEROS.has(text) && (!wasEarly || (isOfOtherKey && !(isCommon && shown.length > 1))),
    };
  },
});
