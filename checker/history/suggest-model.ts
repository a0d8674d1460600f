/**
 * Suggests the model of a history from the names of its operations and, if several fit, from their
 * results.
 */

import { MODEL_NAMES, type ModelName } from "../model/models.js";
import { MODEL_OPERATIONS } from "../model/signatures.js";
import type { History } from "./operation.js";
import { columnsOf, OK, type OperationColumns } from "./operation-columns.js";
import { transactionsOf } from "./transactions.js";
import { FALSE, TRUE } from "./values.js";

/**
 * Returns the smallest model that supports all operations of the history; null if there is none.
 */
export function suggestModel(history: History): ModelName | null {
  const columns = columnsOf(history);
  const { names } = columns;
  if (names.length === 0) return "register";
  if (names.includes("txn") && transactionsOf(history)?.workload === "list-append") return null;

  const size = (model: ModelName): number => Object.keys(MODEL_OPERATIONS[model]).length;
  const fitting = MODEL_NAMES.filter((model) =>
    names.every((name) => Object.hasOwn(MODEL_OPERATIONS[model], name)),
  );

  // Reads that list written values belong to a table or a log.
  if (fitting.includes("register")) return listsWritten(columns) ? null : "register";
  // Sets and semaphores share names with counters. Their answers distinguish them.
  if (fitting.includes("counter")) {
    if (fitting.includes("set")) return isCounter(columns) ? "counter" : "set";
    return fitting.includes("semaphore") && someAnswer(columns, "decrement", isFlag)
      ? "semaphore"
      : "counter";
  }

  return fitting.toSorted((a, b) => size(a) - size(b))[0] ?? null;
}

const isFlag = (code: number): boolean => code === TRUE || code === FALSE;

/**
 * Distinguishes a counter from a set. If a read succeeded or an add returned a flag, the history is
 * of a counter only if some read returned a number. Otherwise the arguments decide: a number that
 * is added twice is an amount, not an element.
 */
function isCounter(columns: OperationColumns): boolean {
  if (someAnswer(columns, "read", () => true) || someAnswer(columns, "add", isFlag)) {
    return someAnswer(columns, "read", (code) => isNumber(columns, code));
  }
  const numbers = columns.value.filter((code) => isNumber(columns, code));
  return new Set(numbers).size < numbers.length;
}

/** Whether some read returned a list that nobody wrote, but whose first member was written. */
function listsWritten(columns: OperationColumns): boolean {
  const { values, value } = columns;
  const isList = (code: number): boolean => values.lengthOf(code) > 0;
  if (!someAnswer(columns, "read", isList)) return false;
  const written = new Set(value);
  return someAnswer(
    columns,
    "read",
    (code) => isList(code) && !written.has(code) && written.has(values.member(code, 0)),
  );
}

const isNumber = ({ values }: OperationColumns, code: number): boolean =>
  typeof values.value(code) === "number";

/** Whether a successful operation with this name has a result whose code `kind` accepts. */
function someAnswer(
  { names, f, type, result }: OperationColumns,
  name: string,
  kind: (code: number) => boolean,
): boolean {
  const number = names.indexOf(name);
  return result.some((code, row) => f[row] === number && type[row] === OK && kind(code));
}
