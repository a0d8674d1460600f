/**
 * Other ways to understand a history from another tool. A violation counts only if none of them is valid. The command
 * line, the matchers and the viewer all follow this rule.
 */

import type { Json } from "./event.js";
import { copyOperation, type History } from "./operation.js";
import { columnsFrom, columnsOf, historyOf } from "./operation-columns.js";
import { NULL } from "./values.js";
import type { Validity } from "../verdict.js";
import { isArray } from "../base/json.js";

/** Texts that a number has in only one way. */
const NUMBER_TEXT = /^(?:0|-?[1-9]\d{0,14})$/;

export interface Reading {
  readonly history: History;
  /** What it assumes, or the candidates if it is ambiguous. */
  readonly note: string;
  /** The literal reading is just as likely, so the user must choose. */
  readonly isAmbiguous: boolean;
}

/** `hasModel`: the user has said what the operations mean. */
export function* otherReadings(history: History, hasModel: boolean): Iterable<Reading> {
  const numbers = withNumbers(history);
  if (numbers !== null)
    yield { history: numbers, note: 'texts of numbers count as numbers: "1" equals 1', isAmbiguous: false };
  const locks = hasModel ? null : withNamedLocks(history);
  const note =
    'the values of acquire and release are either the names of several locks (call them "key", or add --columns key=value) ' +
    "or the owners of one lock (remove them, or add --model lock)";
  if (locks !== null) yield { history: locks, note, isAmbiguous: true };
}

/** Judges a history, and its other readings if it is invalid. @throws RangeError if the history is ambiguous */
export function judgeReadings<Result extends { readonly valid: Validity }>(
  history: History,
  judge: (history: History) => Result,
  hasModel = false,
): { readonly history: History; readonly verdict: Result; readonly notes: readonly string[] } {
  const verdict = judge(history);
  for (const reading of verdict.valid === "invalid" ? otherReadings(history, hasModel) : []) {
    const other = judge(reading.history);
    if (other.valid !== "valid") continue;
    if (reading.isAmbiguous) throw new RangeError(reading.note);
    return { history: reading.history, verdict: other, notes: [reading.note] };
  }
  return { history, verdict, notes: [] };
}

/** The same history, with one lock for each value. null if it is not one of locks, or the values cannot be their names. */
function withNamedLocks(history: History): History | null {
  const { names, keys, values, value, process } = columnsOf(history);
  if (keys.length > 0 || !names.every((name) => name === "acquire" || name === "release")) return null;
  if (value.includes(NULL) || value.every((code, row) => code === process[row])) return null;
  const changed = history.operations.map((operation, row) =>
    copyOperation(operation, { key: values.text(value[row]!) }),
  );
  return historyOf(columnsFrom(changed), history.faults, history.events);
}

/**
 * The same history, with numbers instead of texts such as "15", for clients that write numbers and read their texts. null
 * if it has none, or if they are other values.
 */
function withNumbers(history: History): History | null {
  const { values, value } = columnsOf(history);
  const written = new Set(value);
  let hasTexts = false;
  for (let code = -values.count; code < 0; code++) {
    const text = values.lengthOf(code) === -1 ? values.value(code) : null;
    if (typeof text !== "string" || !NUMBER_TEXT.test(text)) continue;
    if (written.has(code) && written.has(values.code(Number(text)))) return null;
    hasTexts = true;
  }
  if (!hasTexts) return null;
  const { operations, faults, events } = history;
  const changed = operations.map((operation) =>
    copyOperation(operation, { value: numbersIn(operation.value), result: numbersIn(operation.result) }),
  );
  return historyOf(columnsFrom(changed), faults, events);
}

function numbersIn(value: Json): Json {
  if (typeof value === "string") return NUMBER_TEXT.test(value) ? Number(value) : value;
  if (value === null || typeof value !== "object") return value;
  if (isArray(value)) return value.map(numbersIn);
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, numbersIn(member)]));
}
