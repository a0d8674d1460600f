/** Suggests the model of a history from the names of its operations and, if several fit, from their results. */

import { KV_OPERATIONS } from "../model/kv.js";
import type { History } from "./operation.js";
import { columnsOf, OK, type OperationColumns } from "./operation-columns.js";
import { transactionsOf } from "./transactions.js";
import { FALSE, TRUE } from "./values.js";

/** Operation names of each model, the most specific model first. */
export const OPERATIONS_BY_MODEL: readonly (readonly [model: string, names: readonly string[]])[] = [
  ["register", ["read", "write"]],
  ["cas-register", ["read", "write", "cas"]],
  ["kv", ["get", "put", "set", "delete", "append", "cas", "versioned-put", "versioned-get"]],
  ["lock", ["acquire", "release"]],
  ["queue", ["enqueue", "dequeue", "peek"]],
  ["stack", ["push", "pop", "peek"]],
  ["set", ["add", "remove", "contains", "read"]],
  ["counter", ["increment", "decrement", "read"]],
  ["priority-queue", ["insert", "poll", "peek"]],
  ["list", ["append", "read"]],
  ["multi-register", ["txn"]],
];

/** Reads the state of replicas instead of the object. */
const NOT_THE_STORE = "dump";

/** The first model that supports all operations; null if there is none. "register" for an empty history. */
export function suggestModel(history: History): string | null {
  const columns = columnsOf(history);
  const names = columns.names.filter((name) => name !== NOT_THE_STORE);
  if (names.includes("txn") && transactionsOf(history)?.workload === "list-append") return null;
  const fits = (known: readonly string[]): boolean => names.every((name) => known.includes(name));
  // Grow-only sets and counters may use the same names. The results of reads distinguish them.
  if (
    names.includes("add") &&
    fits(["add", "read"]) &&
    someAnswer(columns, "read", (code) => isNumber(columns, code))
  ) {
    return "counter";
  }
  // Reads that list written values belong to a table or a log.
  if (fits(["read", "write"]) && listsWritten(columns)) return null;
  // A decrement that reports whether the value was positive belongs to a semaphore.
  if (fits(["increment", "decrement"]) && someAnswer(columns, "decrement", (code) => code === TRUE || code === FALSE)) {
    return "semaphore";
  }
  return OPERATIONS_BY_MODEL.find(([, known]) => fits(known))?.[0] ?? (fits(KV_OPERATIONS) ? "kv" : null);
}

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

const isNumber = ({ values }: OperationColumns, code: number): boolean => typeof values.value(code) === "number";

function someAnswer(
  { names, f, type, result }: OperationColumns,
  name: string,
  kind: (code: number) => boolean,
): boolean {
  const number = names.indexOf(name);
  return result.some((code, row) => f[row] === number && type[row] === OK && kind(code));
}
