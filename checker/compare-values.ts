/**
 * Finds violations that may come from how a file writes its values, and not from the database.
 * If writes carry `[80]` and a compare-and-set names `80`, no comparison could ever match.
 */

import { isArray, type Json } from "./base/json.js";
import { isExactNumber } from "./base/numbers.js";
import { formatShort } from "./counterexample/counterexample.js";
import { canonical } from "./history/canonical.js";
import type { History, Operation } from "./history/operation.js";
import {
  columnsOf,
  OK,
  type OperationColumns,
  withChanges,
  withUnknownOutcome,
} from "./history/operation-columns.js";
import type { FindReading } from "./history/search-readings.js";
import { NULL } from "./history/values.js";
import { parseRows } from "./model/predicate.js";
import { casPair } from "./model/register.js";
import {
  answerOf,
  isPredicateStep,
  isReadStep,
  returnsValue,
  signatureOf,
} from "./model/signatures.js";
import { parseMicroOps } from "./workload/written-once.js";

interface ShapeOptions {
  /** Whether a read returns a list of the elements that were stored, instead of one value. */
  readonly hasElements: boolean;
  /** Whether the file states outcomes. If not, even a single odd result may be an error message. */
  readonly hasTypes: boolean;
  /** The values that the user gave for the start. */
  readonly initial: readonly Json[];
}

/**
 * Finds a kind of operation that only ever sees values of a shape that nobody stores. The reading
 * leaves these operations out, so that a violation among the others still counts.
 */
export const assumeOtherShape =
  ({ hasElements, hasTypes, initial }: ShapeOptions): FindReading =>
  (history) => {
    const columns = columnsOf(history);
    const [example] = listStored(columns);
    if (example === undefined) return null;

    // The usual shape is stored early, so the history is read only as far as needed.
    const unread = listStored(columns);
    const shapes = new Set<string>();
    const isStored = (value: Json): boolean => {
      while (!shapes.has(describeShape(value))) {
        const next = unread.next();
        if (next.done === true) return false;
        shapes.add(describeShape(next.value));
      }
      return true;
    };

    // Seeing an initial value says nothing about the shape in which written values come back.
    const initialTexts = new Set(initial.map((value) => canonical(value)));
    const needsWrite = (value: Json): boolean => !initialTexts.has(canonical(value));

    for (const [f, name] of columns.names.entries()) {
      if (name !== "cas" && name !== "txn" && !returnsValue(name)) continue;

      const odd = new Map<number, Json>();
      for (let row = 0; row < columns.count; row++) {
        if (columns.f[row] !== f) continue;
        const seen = listSeen(columns.operation(row), hasElements).filter(hasShape);
        if (!seen.some(isStored)) {
          const unexplained = seen.find(needsWrite);
          if (unexplained !== undefined) odd.set(row, unexplained);
        } else if (hasTypes) {
          odd.clear();
          break;
        }
      }

      const [first] = odd;
      if (first === undefined) continue;
      const [row, value] = first;
      return {
        history: withUnknownOutcome(history, [...odd.keys()]),
        because: `the ${name} of line ${columns.lines[columns.invoked[row]!]} has ${formatShort(value)}, but written values look like ${formatShort(example)}, so they could never match: give both the same form with --map`,
        // What such an operation wrote may have the wrong shape too.
        isOpen: signatureOf(name)!.writes,
      };
    }
    return null;
  };

/** Null and empty values stand for a missing key, whatever is stored otherwise. */
const hasShape = (value: Json): boolean =>
  value !== null && value !== "" && (typeof value !== "object" || Object.keys(value).length > 0);

/** Such as `number` or `list(string)`. */
function describeShape(value: Json): string {
  if (isExactNumber(value)) return "number";
  if (value === null || typeof value !== "object") return typeof value;
  const members = new Set(Object.values<Json>(value).filter(hasShape).map(describeShape));
  return `${isArray(value) ? "list" : "map"}(${[...members].sort().join()})`;
}

/** The values that operations store without a condition. */
function* listStored(columns: OperationColumns): Generator<Json, void> {
  for (let row = 0; row < columns.count; row++) {
    const { f, value } = columns.operation(row);
    if (signatureOf(f)?.argument === "value" && hasShape(value)) yield value;
    if (f !== "txn") continue;
    for (const [step, , stored] of parseMicroOps(value) ?? []) {
      if (!isReadStep(step) && hasShape(stored)) yield stored;
    }
  }
}

/** The values of an operation that are compared with stored ones. */
function listSeen(op: Operation, hasElements: boolean): readonly Json[] {
  if (op.f === "cas") return [casPair(op)?.[0] ?? null];
  if (op.type !== "ok" || op.f === "versioned-get") return [];
  if (answerOf(op.f) === "element") return [op.result];

  const results =
    op.f === "txn"
      ? (parseMicroOps(op.result) ?? [])
          .filter(([step]) => isReadStep(step) && !isPredicateStep(step))
          .map(([, , value]) => value)
      : [op.result];
  return hasElements ? results.flatMap((result) => (isArray(result) ? result : [result])) : results;
}

/**
 * A queue may say with a word or a negative number that it is empty. If one such answer is all that
 * came out without having been added, the reading takes it for null. That excuses nothing if the
 * answer looks like the elements, or if the queue has also answered with null.
 */
export const assumeEmptyAnswer: FindReading = (history) => {
  const { names, f, type, value, result, values } = columnsOf(history);
  const isTaking = names.map((name) => answerOf(name) === "element");
  if (!isTaking.includes(true)) return null;

  // Whole numbers from 0 upwards are their own codes, and all other values are below null.
  const added = new Set(value.filter((_, row) => !isTaking[f[row]!]));
  const [answer, other] = new Set(
    result.filter(
      (code, row) => isTaking[f[row]!]! && type[row] === OK && code < NULL && !added.has(code),
    ),
  );
  if (answer === undefined || other !== undefined || !values.isScalar(answer)) return null;

  const describeKind = (code: number): string => {
    const element = values.value(code);
    if (!hasShape(element)) return "empty";
    return Number(element) < 0 ? "negative" : describeShape(element);
  };
  const isLikeElements = [...added].some(
    (code) => code !== NULL && describeKind(code) === describeKind(answer),
  );
  const hasAnsweredNull = result.some(
    (code, row) => isTaking[f[row]!]! && type[row] === OK && code === NULL,
  );

  return {
    isRemote: isLikeElements || hasAnsweredNull,
    history: withChanges(history, (_, row) => (result[row] === answer ? { result: null } : {})),
    because: `${formatShort(values.value(answer))} came out, but nobody added it: if it means that nothing was there, replace it by null with --map`,
  };
};

/**
 * The values of acquire and release count as the owners of one lock, but may name several locks.
 */
export const assumeNamedLocks: FindReading = (history) => {
  const { names, keys, values, value, process } = columnsOf(history);
  if (keys.length > 0 || !names.every((name) => name === "acquire" || name === "release")) {
    return null;
  }
  if (value.includes(NULL) || value.every((code, row) => code === process[row])) return null;

  return {
    history: withChanges(history, (_, row) => ({ key: values.text(value[row]!) })),
    because:
      "the values of acquire and release are either the names of several locks (make them keys with --map) or the owners of one lock (add --model lock)",
  };
};

/**
 * The model `kv` lets a missing key read as "". If reads also return null, then null is how this
 * store reports a missing key. Returns the history with an ordinary value in the place of "", or
 * null if the question does not arise.
 */
export function separateEmptyText(
  history: History,
  initial: OperationColumns["initial"],
): History | null {
  const { names, f, type, result, values } = columnsOf(history);
  const isRead = names.map(returnsValue);
  const wasRead = (wanted: number): boolean =>
    result.some((code, row) => code === wanted && type[row] === OK && isRead[f[row]!]!);
  if (!wasRead(values.code("")) || !wasRead(NULL)) return null;

  // No other value can stand for an empty text that is there from the start, or is appended to.
  const listKeys = (isWanted: (op: Operation) => boolean) =>
    new Set(history.operations.filter(isWanted).map(({ key }) => key));
  const extended = listKeys((op) => op.f === "append");
  const emptied = listKeys((op) => !returnsValue(op.f) && [op.value].flat().includes(""));
  const replace = (key: string | null, value: Json): Json => {
    if (initial.get(key) === "" || (extended.has(key) && emptied.has(key))) return value;
    return value === "" ? "\0empty" : value;
  };

  return withChanges(history, (op) => {
    if (op.f === "scan") {
      return {
        result: parseRows(op.result)?.map(([key, value]) => [key, replace(key, value)]) ?? null,
      };
    }
    const isPair = op.f === "cas" || op.f.startsWith("versioned-");
    const replaceIn = (value: Json): Json =>
      isPair && isArray(value)
        ? value.map((member) => replace(op.key, member))
        : replace(op.key, value);
    return { value: replaceIn(op.value), result: replaceIn(op.result) };
  });
}
