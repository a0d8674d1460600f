/**
 * Initial values of registers other than null. This file applies the values that the user gives,
 * infers them from the first reads, and doubts violations that an initial value would explain.
 *
 * The first half handles transactions on registers, and the second half single operations. An
 * initial value is *evident* if nothing else explains a read, and *remote* if it is possible but
 * unlikely. `../check-history.ts` explains readings.
 */

import { isObject, type JsonObject } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { parseExactJson } from "../base/numbers.js";
import { formatCount } from "../base/text.js";
import { prepareStrictCheck, STEPS_MAX } from "../check-isolation.js";
import { amountOf } from "../model/counter.js";
import { isPut } from "../model/kv.js";
import { parseMicroOperations } from "../model/multi-register.js";
import { nameKey } from "../model/predicate.js";
import { answerOf } from "../model/signatures.js";
import type { CheckResult } from "../verdict.js";
import { canonical } from "./canonical.js";
import type { Json } from "./event.js";
import { endOf, type History } from "./operation.js";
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
import { type FindReading, type Reading, searchReadings } from "./search-readings.js";
import { suggestModel } from "./suggest-model.js";
import {
  eventsOf,
  isUntimed,
  NOTHING,
  READ,
  type TxnHistory,
  WRITE,
} from "./transaction-columns.js";
import { fromRegisterSteps, transactionsOf } from "./transactions.js";
import { NULL } from "./values.js";

/**
 * One value for all keys, values by key, or "observed": for each key, the value that its first
 * reads returned.
 */
export type Initial =
  | { readonly kind: "value"; readonly value: Json }
  | { readonly kind: "by key"; readonly values: { readonly [key: string]: Json } }
  | { readonly kind: "observed" };

/** Parses "observed", or a value as JSON. Any other text stands for itself, as a string. */
export function parseInitial(text: string): Initial {
  if (text === "observed") return { kind: "observed" };
  try {
    // The parser returns nothing else.
    return { kind: "value", value: parseExactJson(text) as Json };
  } catch {
    return { kind: "value", value: text };
  }
}

/**
 * Returns the values by key that a first operation `init` stored, as in Elle's predicate tests.
 * That operation must have succeeded before any other began, and the keys that it does not name are
 * missing at first. Returns null if there is no such operation.
 */
export function findInitialRows(columns: OperationColumns): JsonObject | null {
  const { count, names, f, key, type, value, result, values, invoked, completed } = columns;
  if (count === 0 || names[f[0]!] !== "init" || key[0] !== NO_KEY || type[0] !== OK) return null;
  if (count > 1 && invoked[1]! < completed[0]!) return null;
  const rows = values.value(value[0] === NULL ? result[0]! : value[0]!);
  return isObject(rows) ? rows : null;
}

/**
 * Returns the same history with other initial values of its registers. The given history does not
 * change.
 *
 * @param initial One value for all keys, values by key, or `observed`. `observed` has no effect if
 *   the history already has initial values.
 */
export function withInitial(history: History, initial: Initial): History {
  const columns = columnsOf(history);
  // Values that the history already has need not be guessed.
  if (initial.kind === "observed" && columns.initial.size > 0) return history;

  const found = findTransactions(history);
  if (found?.workload !== "rw-register") {
    const values = initialValues(initial, columns.keys, () => observedInitial(history));
    return historyOf({ ...columns, initial: values }, history);
  }

  // The multi-register model takes the initial values by key. The isolation checker instead needs
  // transactions in which a read of the initial value returns nothing.
  const values = initialValues(initial, nameKeys(found), () => findEvident(listFirstValues(found)));
  const transactions = transactionsOf(history) && readingNothing(found, initial);
  return historyOf({ ...columns, initial: values, transactions }, history);
}

/**
 * The transactions of a history, including those with the steps `read` and `write`, which only the
 * multi-register accepts.
 */
function findTransactions(history: History): TxnHistory | null {
  if (!columnsOf(history).names.includes("txn")) return null;
  return transactionsOf(history) ?? fromRegisterSteps(history.operations, parseMicroOperations);
}

/** The name of each key, by its number. */
export const nameKeys = (history: TxnHistory): string[] =>
  Array.from({ length: history.keys }, (_, key) => nameKey(history.keyName(key)));

/** The initial values by key. Keys without one are left out. */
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
  const values = initialValues(initial, names, () => findEvident(listFirstValues(history)));

  // A read by predicate must also return the rows that no transaction names.
  const named = new Set(names);
  for (const name of values.keys()) if (name !== null && !named.has(name)) names.push(name);

  const isInitial = Array.from(elementKey, (key, element) => {
    const value = values.get(names[key]!);
    return value !== undefined && canonical(value) === canonical(history.elementValue(element));
  });
  const findKeys = (isWanted: (element: number) => boolean): ReadonlySet<number> =>
    new Set(elementKey.filter((_, element) => isWritten[element] === 1 && isWanted(element)));
  const deleted = findKeys((element) => history.elementValue(element) === null);
  // Where the initial value is written again or the key is deleted, `isolation/repeats.ts` finds
  // the source of a read.
  const ambiguous = new Set([...deleted, ...findKeys((element) => isInitial[element]!)]);
  const isNothing = (element: number): boolean =>
    isInitial[element] === true && !ambiguous.has(elementKey[element]!);

  // If a key has an initial value and is never deleted, a read cannot find it missing. Such a read
  // gets a new element that nobody wrote. `missing` lists the keys of these new elements.
  const missing: number[] = [];
  const translateRead = (target: number, key: number): number => {
    if (target !== NOTHING) return isNothing(target) ? NOTHING : target;
    const mayBeMissing =
      (values.get(names[key]!) ?? null) === null || deleted.has(key) || history.predicates.has(key);
    if (mayBeMissing) return NOTHING;

    missing.push(key);
    return elements + missing.length - 1;
  };

  const targets = mopTarget.slice();
  for (const [txn, start] of history.mopStart.entries()) {
    if (txnType[txn] !== OK) continue;
    for (let mop = start; mop < start + history.mopCount[txn]!; mop++) {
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

/** For each element, 1 if some transaction writes it. */
function findWritten({ mopKind, mopTarget, elements }: TxnHistory): Uint8Array {
  const isWritten = new Uint8Array(elements);
  for (const [mop, element] of mopTarget.entries()) {
    if (mopKind[mop] === WRITE) isWritten[element] = 1;
  }
  return isWritten;
}

/** A value that transactions may have read from the initial state of a key. */
interface FirstValue {
  readonly key: string;
  readonly value: Json;
  /** The events of the transactions that read the value. */
  readonly events: readonly number[];
  /** Whether a read of the value began before any write of the key had succeeded. */
  readonly isEarly: boolean;
  /** Whether a read of the value completed before any write of the value began. */
  readonly isUnexplained: boolean;
  /**
   * Whether the value is unlikely to be initial. A test writes each value only once in order to
   * identify the writer of each read, so it will hardly write a value that is also initial. The
   * exceptions are zeros, and values that resemble the old data found at other keys.
   */
  readonly isRemote: boolean;
}

/**
 * The values that were read before a write of their key had succeeded, or before a write of the
 * value began. Values that nobody ever wrote come first.
 */
function listFirstValues(history: TxnHistory): readonly FirstValue[] {
  const { elements, elementKey, mopKind, mopKey, mopTarget, txnType, txnBegun, txnCompleted } =
    history;
  // Null has no element. In this function, the number `elements + key` stands for null at that key.
  const valueOf = (element: number): Json =>
    element === NOTHING || element >= elements ? null : history.elementValue(element);
  const visit = (
    kind: number,
    onStep: (txn: number, key: number, element: number) => void,
  ): void => {
    for (const [txn, start] of history.mopStart.entries()) {
      for (let mop = start; mop < start + history.mopCount[txn]!; mop++) {
        const key = mopKey[mop]!;
        if (mopKind[mop] !== kind || history.predicates.has(key)) continue;
        onStep(txn, key, valueOf(mopTarget[mop]!) === null ? elements + key : mopTarget[mop]!);
      }
    }
  };

  // `writtenAt` holds for each element the event at which its first write began. `replacedAt` holds
  // for each key the event at which a write first succeeded, which ended the initial state.
  const hasTimes = !isUntimed(history);
  const writtenAt = new Float64Array(elements + history.keys).fill(Infinity);
  const replacedAt = new Float64Array(history.keys).fill(Infinity);
  let hasRepeats = false;
  visit(WRITE, (txn, key, element) => {
    hasRepeats ||= element < elements && writtenAt[element] !== Infinity;
    writtenAt[element] = Math.min(writtenAt[element]!, hasTimes ? txnBegun[txn]! : 0);
    if (hasTimes && txnType[txn] === OK) {
      replacedAt[key] = Math.min(replacedAt[key]!, txnCompleted[txn]!);
    }
  });

  // For each element, the transactions that may have read it from the initial state.
  const readers = new Map<number, number[]>();
  visit(READ, (txn, key, element) => {
    const maySeeInitial =
      txnBegun[txn]! <= replacedAt[key]! || txnCompleted[txn]! < writtenAt[element]!;
    if (maySeeInitial && txnType[txn] === OK) addTo(readers, element, txn);
  });

  const unwritten = [...readers.keys()].filter((element) => writtenAt[element] === Infinity);
  const usual = new Set([...ZEROS, "null", ...unwritten.map(valueOf).map(canonical)]);
  const found = Array.from(new Set([...unwritten, ...readers.keys()]), (element) => {
    const key = elementKey[element] ?? element - elements;
    const txns = readers.get(element)!;
    return {
      key: nameKey(history.keyName(key)),
      value: valueOf(element),
      events: eventsOf(history, txns),
      isEarly: txns.some((txn) => txnBegun[txn]! <= replacedAt[key]!),
      isUnexplained: txns.some((txn) => txnCompleted[txn]! < writtenAt[element]!),
    };
  });

  const oldData = found.filter(isOldData);
  // Where keys begin with different values, a further key may begin with any.
  const isMixed =
    new Set(oldData.map(({ value }) => canonical(value))).size > 1 &&
    new Set(oldData.map(({ key }) => key)).size > 1;
  return found.map((one) => {
    const isLikeOthers =
      isMixed || (one.isUnexplained && oldData.some(({ key }) => key !== one.key));
    return { ...one, isRemote: !hasRepeats && !usual.has(canonical(one.value)) && !isLikeOthers };
  });
}

/** Whether the value appears to be left over from before the test. */
const isOldData = ({ value, isEarly, isUnexplained }: Omit<FirstValue, "isRemote">): boolean =>
  value !== null && isEarly && isUnexplained;

/** For each key, the first value that only the initial state explains, if there is one. */
function findEvident(candidates: readonly FirstValue[]): ReadonlyMap<string, Json> {
  const found = new Map<string, Json>();
  for (const { key, value, isUnexplained, isRemote } of candidates) {
    if (isUnexplained && !isRemote && !found.has(key)) found.set(key, value);
  }
  return found;
}

/**
 * Searches for initial values that explain a violation of transactions. `isObserved` says that the
 * user has already accepted the evident values.
 *
 * The evident values are always assumed. The search adds plausible candidates to them. Remote
 * candidates are tried only if that fails and no new evident value suggests old data. An assumption
 * is a position in `candidates`.
 */
function searchInitial(
  history: History,
  judge: (reading: History) => readonly CheckResult[],
  isObserved: boolean,
): Reading | null {
  const transactions = findTransactions(history)!;
  const candidates = listFirstValues(transactions);
  const evident = findEvident(candidates);
  const hasNewEvident = !isObserved && [...evident.values()].some((value) => value !== null);
  const observed = hasNewEvident ? withInitial(history, { kind: "observed" }) : history;
  const toValues = (assumed: readonly number[]): ReadonlyMap<string, Json> =>
    new Map([
      ...assumed.map((i) => [candidates[i]!.key, candidates[i]!.value] as const),
      ...evident,
    ]);

  // The counterexample of a multi-register leaves out transactions that only force an order, so the
  // isolation checker gives the proofs.
  const prove = memoize((reading: History): readonly CheckResult[] => {
    const isMultiRegister = !judge(history).some(({ checker }) => checker === "isolation");
    if (!isMultiRegister || transactions.problemCount > 0) return judge(reading);
    const values = Object.fromEntries([...evident, ...columnsOf(reading).initial]);
    return [
      prepareStrictCheck(readingNothing(transactions, { kind: "by key", values }))(STEPS_MAX),
    ];
  });

  const search = (allowsRemote: boolean): Reading | null => {
    const isAllowed = ({ key, value, isRemote }: FirstValue): boolean =>
      value !== null && !evident.has(key) && (allowsRemote || !isRemote);
    if (!candidates.some(isAllowed)) return null;

    const found = searchReadings<number>({
      read(assumed) {
        if (assumed.length === 0) return observed;
        return withInitial(history, {
          kind: "by key",
          values: Object.fromEntries(toValues(assumed)),
        });
      },
      judge: prove,
      listSuspects(proof, assumed) {
        const chosen = toValues(assumed);
        return candidates.flatMap((one, i) => {
          const isFree = isAllowed(one) && !chosen.has(one.key);
          return isFree && one.events.some((event) => proof.has(event)) ? i : [];
        });
      },
    });
    if (found === null || found.assumed.length === 0) return null;
    const because = askForInitial([...toValues(found.assumed)], "FILE with the values by key");
    return { ...found, because, isRemote: allowsRemote, isOpen: found.isOpen && !allowsRemote };
  };

  const plausible = search(false);
  if (plausible !== null) return plausible;
  if (!hasNewEvident) return search(true);

  // Only the evident values are left to propose. If such a value appears only after a write,
  // calling it initial may merely turn the violation into another one.
  const violationRemains = (): boolean =>
    prove(observed).some(({ checker, status }) => checker === "isolation" && status === "invalid");
  const isLikely = candidates.some((one) => isOldData(one) || ZEROS.has(canonical(one.value)));
  if (!isLikely && violationRemains()) return null;
  return { history: observed, because: askForInitial([...evident], "observed") };
}

/**
 * Asks the user about initial values, and lists the values that were found. `ifMixed` is the value
 * of `--initial` to propose if the keys begin differently.
 */
function askForInitial(
  values: readonly (readonly [string | null, Json])[],
  ifMixed: string,
): string {
  const [key, first] = values.find(([, value]) => value !== null)!;
  const text = canonical(first);
  const shellWord = /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", "\\u0027")}'`;
  const option = values.every(([, value]) => canonical(value) === text) ? shellWord : ifMixed;

  const what = key === null ? "the object" : `key ${key}`;
  const byKey = new Map(values.filter(([, value]) => value !== null));
  const isMixed = option === ifMixed;
  const all = isMixed ? ` (found by key: ${JSON.stringify(Object.fromEntries(byKey))})` : "";
  const more =
    !isMixed && byKey.size > 1 ? `, like ${formatCount(byKey.size - 1, "other key")}` : "";
  return `${what} may have held ${text} before the history began${more}: add --initial ${option} if so, or --initial null if not${all}`;
}

/** A read, or a cas that succeeded, which may have seen the initial value of its key. */
interface Observation {
  readonly key: string | null;
  readonly value: Json;
  /** Whether the operation began before any write of the key had ended, even a failed write. */
  readonly isEarly: boolean;
}

/** The first operations on a key. */
interface KeyStart {
  /** The operations other than reads that began before the last of `reads` ended. */
  readonly updates: number[];
  /** The successful reads and cas that began before any operation on the key had succeeded. */
  readonly reads: number[];
  /** The event at which an operation on the key first succeeded. */
  firstSuccess: number;
  /** The event at which the last of `reads` ended. */
  readsEnd: number;
}

/**
 * Finds for each key the operation that best shows its initial value.
 *
 * Only a read or cas that began before any operation on the key had succeeded qualifies. The best
 * one saw a value that nobody had begun to write, because that value must be initial. The second
 * choice is one that saw anything but null.
 */
function findObservations(history: History): readonly Observation[] {
  const { count, names, f, type, key, keys, value, result, values, invoked, completed } =
    columnsOf(history);
  const isRead = names.map((name) => answerOf(name) === "value" && name !== "versioned-get");
  const isCas = (row: number): boolean =>
    names[f[row]!] === "cas" && values.lengthOf(value[row]!) === 2;
  const seenBy = (row: number): number =>
    isCas(row) ? values.member(value[row]!, 0) : result[row]!;

  const starts = new Map<number, KeyStart>();
  for (let row = 0; row < count; row++) {
    let start = starts.get(key[row]!);
    if (start === undefined) {
      start = { updates: [], reads: [], firstSuccess: Number.POSITIVE_INFINITY, readsEnd: -1 };
      starts.set(key[row]!, start);
    }

    const beganAfterSuccess = invoked[row]! > start.firstSuccess;
    if (beganAfterSuccess && invoked[row]! > start.readsEnd) continue;
    if (isRead[f[row]!] === false) start.updates.push(row);

    if (type[row] !== OK || beganAfterSuccess) continue;
    start.firstSuccess = Math.min(start.firstSuccess, completed[row]!);

    if (isRead[f[row]!] === false && !isCas(row)) continue;
    start.reads.push(row);
    start.readsEnd = Math.max(start.readsEnd, completed[row]!);
  }

  return [...starts].flatMap(([number, { updates, reads }]): Observation[] => {
    // The updates that may have taken effect before a read.
    const before = (read: number): number[] =>
      updates.filter(
        (row) => row !== read && type[row] !== FAIL && invoked[row]! < completed[read]!,
      );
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

    const isEarly = updates.every(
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
 * The rows whose answers may depend on an initial value, because they began before a write of their
 * key had succeeded.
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
  return operations.flatMap((op, row) => {
    const hasAnswer = answerOf(op.f) !== "none" && (op.type === "ok" || op.result === false);
    return hasAnswer && op.invoked < findReplacement(op.key) ? row : [];
  });
}

/** What stores return for a key that exists and was never written. */
const ZEROS: ReadonlySet<string> = new Set(["0", '""', '"0"', "false", "[]", "{}"]);

/**
 * Doubts that the keys were empty at first: in a history from another tool, they may have had
 * values before it began. `proof` lists the events of the violation.
 *
 * This doubt would excuse real violations in two cases: if the value was written only to other
 * keys, or if it is first read after a write that failed or timed out. In these cases the reading
 * is remote, unless the value is a zero or the history repeats values. A value of other keys also
 * counts if all observed keys begin with it.
 */
export const assumeInitial =
  (proof: readonly number[], isObserved: boolean): FindReading =>
  (history, judge) => {
    const transactions = findTransactions(history);
    if (transactions?.workload === "rw-register") return searchInitial(history, judge, isObserved);
    if (transactions !== null || isObserved) return null;

    const observations = findObservations(history);
    const shown = observations.filter(({ value }) => value !== null);
    const { count, invoked, key, keys } = columnsOf(history);
    const events = new Set(proof);
    const accused = new Set<string | null>();
    for (let row = 0; row < count; row++) {
      if (events.has(invoked[row]!)) accused.add(keys[key[row]!] ?? null);
    }

    const first = shown.find((one) => accused.has(one.key));
    if (first === undefined) return assumeInitialCount(history, judge);

    // Keys with an initial value are checked more slowly. That check is unnecessary if the
    // violation remains when all answers that may depend on an initial value are ignored.
    const early = listEarlyAnswers(history);
    if (early.every((row) => !events.has(invoked[row]!))) {
      const verdicts = judge(withUnknownOutcome(history, early));
      const remains = verdicts.some(
        ({ checker, witness }) =>
          checker === "linearizable" && witness.some((event) => events.has(event)),
      );
      if (remains) return null;
    }

    // Judge how plausible it is that the accused key began with this value.
    const text = canonical(first.value);
    const isCommon = observations.every(({ value }) => canonical(value) === text);
    const writers = history.operations.filter(
      ({ f, value }) => answerOf(f) === "none" && canonical(value) === text,
    );
    const isOfOtherKey = writers.length > 0 && writers.every((writer) => writer.key !== first.key);
    const wasEarly = shown.some(({ value, isEarly }) => isEarly && canonical(value) === text);
    const isSuspect = !wasEarly || (isOfOtherKey && !(isCommon && shown.length > 1));

    return {
      history: withInitial(history, { kind: "observed" }),
      because: askForInitial(
        [first, ...observations].map((one) => [one.key, one.value]),
        "observed",
      ),
      isRemote: isSuspect && !ZEROS.has(text) && !repeatsValues(history),
    };
  };

/**
 * A counter may show where it began in the answer to its first update, which is the new or the old
 * count.
 */
const assumeInitialCount: FindReading = (history, judge) => {
  if (suggestModel(history) !== "counter") return null;

  const firstEnd = history.operations.find(({ type }) => type === "ok")?.completed ?? -1;
  for (const op of history.operations.filter(({ invoked }) => invoked < firstEnd)) {
    if (op.f === "read" || typeof op.result !== "number" || op.result === op.value) continue;
    for (const value of [op.result - amountOf(op), op.result]) {
      const reading = withInitial(history, { kind: "value", value });
      if (judge(reading).some(({ status }) => status === "invalid")) continue;
      return { history: reading, because: askForInitial([[op.key, value]], "observed") };
    }
  }
  return null;
};

function repeatsValues({ operations }: History): boolean {
  const writes = operations.filter(isPut).map(({ key, value }) => canonical([key, value]));
  return new Set(writes).size < writes.length;
}
