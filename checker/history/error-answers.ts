/**
 * Errors that are answers. As a rule, `fail` in a file of another tool says only that the operation
 * had no effect. But "the key does not exist" also says something about the data, as a read does.
 */

import { countEach } from "../base/lists.js";
import { formatCount, formatNumber } from "../base/text.js";
import { answerOf, MODEL_OPERATIONS } from "../model/signatures.js";
import type { History, Operation } from "./operation.js";
import { columnsOf, FAIL, OK, type OperationTable, withChanges } from "./operation-columns.js";
import type { Reading } from "./search-readings.js";
import { FALSE, NULL } from "./values.js";

/**
 * The name with which an error begins. Maelstrom writes `[:key-does-not-exist "its message"]`. A map
 * begins with the name of a member instead, so its text stands for it.
 */
function nameError(error: string): string {
  if (error.startsWith("{")) return error.length <= 60 ? error : `${error.slice(0, 57)}...`;
  return /[\w./-]+(?: [\w./-]+){0,3}/.exec(error)?.[0] ?? error;
}

/** Whether the operations are those of registers, so that a missing key is one of their states. */
const isOfRegisters = (names: readonly string[]): boolean =>
  names.every((name) => Object.hasOwn(MODEL_OPERATIONS.kv, name));

/** Whether the answer to an operation depends on the value of its key. */
const observesValue = (f: string): boolean => answerOf(f) === "value" || f === "cas";

/**
 * Rewrites the two errors whose meaning Maelstrom's protocol defines. `key-does-not-exist` becomes
 * a read of null, and `precondition-failed` the answer false. Returns notes for the user, which
 * also name the errors that were not interpreted.
 */
export function readErrorsAsAnswers(table: OperationTable): string[] {
  const { errors, type, f, value, result, names } = table;
  const hasRegisters = isOfRegisters(names.names);
  const answers: string[] = [];
  const others: string[] = [];

  for (const [row, error] of errors) {
    const operation = names.names[f[row]!]!;
    const name = nameError(error);
    if (type[row] !== FAIL || !hasRegisters || !observesValue(operation)) {
      if (type[row] === OK || MISSING_KEY.test(error)) others.push(name);
      continue;
    }

    if (name === "key-does-not-exist") {
      if (operation === "cas") f[row] = names.number("read");
      type[row] = OK;
      value[row] = NULL;
      result[row] = NULL;
    } else if (name === "precondition-failed" && operation === "cas") {
      result[row] = FALSE;
    } else {
      others.push(name);
      continue;
    }
    errors.delete(row);
    answers.push(name);
  }

  return [
    ...describeErrors(answers, "checked as what they say about the key"),
    ...describeErrors(others, "taken to say nothing about the key"),
  ];
}

/** The most errors that a note names. */
const ERRORS_SHOWN = 3;

function describeErrors(names: readonly string[], treatment: string): string[] {
  if (names.length === 0) return [];

  const counts = [...countEach(names)].sort(([, a], [, b]) => b - a);
  const shown = counts
    .slice(0, ERRORS_SHOWN)
    .map(([name, count]) => `${name} (${formatNumber(count)})`);
  if (counts.length > ERRORS_SHOWN) shown.push(formatCount(counts.length - ERRORS_SHOWN, "other"));
  return [`errors ${treatment}: ${shown.join(", ")}`];
}

/**
 * Words with which clients report a missing key. No protocol defines them, so they only raise a
 * question, and never decide a verdict.
 */
const MISSING_KEY =
  /^\W*(?:not.?found|not.?exists?|does.?not.?exist|no.?node)\b|key.{0,40}(?:not.?found|not.?exist)|no.?such.?key/i;

/**
 * The history in which the errors that may report a missing key are reads of null. Returns null if
 * it has no such errors. A pass must hold in this reading too, whatever outcome the client recorded.
 */
export function assumeMissingKeys(history: History): Reading | null {
  const { errors, f, names, lines, completed } = columnsOf(history);
  if (!isOfRegisters(names)) return null;

  const rows = new Set(
    [...errors.keys()].filter(
      (row) => observesValue(names[f[row]!]!) && MISSING_KEY.test(errors.get(row)!),
    ),
  );
  const [first] = rows;
  if (first === undefined) return null;

  const toRead = (op: Operation): Partial<Operation> => ({
    f: op.f === "cas" ? "read" : op.f,
    type: "ok",
    value: null,
    result: null,
  });
  return {
    history: withChanges(history, (op, row) => (rows.has(row) ? toRead(op) : {})),
    because: `the ${names[f[first]!]} of line ${lines[completed[first]!]} has the error ${nameError(errors.get(first)!)}, and the verdict depends on whether such errors say that the key had no value: with --map, make them successful reads of null if they do, or leave the error out if not`,
  };
}
