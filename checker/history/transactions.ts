/** The transactions of a history. */

import { isArray } from "../base/json.js";
import { memoize } from "../base/memoize.js";
import type { RegisterStep } from "../model/model.js";
import { ISOLATION_STEPS } from "../model/signatures.js";
import type { Json } from "./event.js";
import { MicroOperations } from "./micro-operations.js";
import { copyOperation, type History, type Operation } from "./operation.js";
import { columnsFrom, columnsOf } from "./operation-columns.js";
import { TransactionBuilder } from "./transaction-builder.js";
import {
  describeOtherSteps,
  repeatsSteps,
  type TransactionWorkload,
  type TxnHistory,
} from "./transaction-columns.js";
import { Values } from "./values.js";

/** The transactions of a history, as read or found among its operations; null if there are none. */
export const transactionsOf = memoize((history: History): TxnHistory | null => {
  const { transactions, names } = columnsOf(history);
  if (transactions !== null || !names.includes("txn")) return transactions;
  const workload = workloadOf(history.operations);
  return workload === null ? null : fromOperations(history.operations, workload);
});

/** The transactions of a history, interpreted as this workload. */
export function transactionsAs(history: History, workload: TransactionWorkload): TxnHistory {
  const found = transactionsOf(history);
  return found?.workload === workload ? found : fromOperations(history.operations, workload);
}

/**
 * Determines the workload from the micro-operations; null if they are not transactions on registers
 * or lists.
 */
function workloadOf(operations: readonly Operation[]): TransactionWorkload | null {
  const names = new Set<Json>();
  for (const { f, value } of operations) {
    if (f !== "txn" || !isArray(value)) continue;
    for (const mop of value) names.add(isArray(mop) ? (mop[0] ?? null) : null);
  }

  const hasOtherSteps = [...names].some((name) => !ISOLATION_STEPS.some((step) => step === name));
  if (names.size === 0 || hasOtherSteps) return null;
  return names.has("append") ? "list-append" : "rw-register";
}

/**
 * Collects the operations named `txn` as a history of transactions.
 *
 * @param workload Whether the transactions work on lists or on registers.
 * @returns A history that lists malformed transactions in `problems`, where event n is line n + 1.
 */
export function fromOperations(
  operations: readonly Operation[],
  workload: TransactionWorkload,
): TxnHistory {
  const values = new Values();
  const builder = new TransactionBuilder(values, workload);
  const micro = new MicroOperations(builder);
  const transactions = operations.filter(({ f }) => f === "txn");

  for (const { type, value, result, invoked } of transactions) {
    builder.begin();
    const line = invoked + 1;
    const isAnswer = result !== null && repeatsSteps(value, result);
    let problem: string | null;
    if (type !== "ok" || isAnswer) {
      problem = micro.readValue(isAnswer ? result : value, values.code(type));
    } else if (result === null) {
      problem = "a transaction that ended ok has no result";
    } else {
      problem = describeOtherSteps(`event ${invoked}`);
    }

    if (problem !== null) {
      builder.problem(line, "malformed", `${JSON.stringify(value)}: ${problem}`);
    } else if (micro.problem !== null) {
      builder.problem(line, "unexpected-operation", micro.problem);
    }
    builder.add(line);
  }
  return builder.finish(columnsFrom(transactions));
}

/** Each operation as a transaction on registers; null if one does more than read and write them. */
export function fromRegisterSteps(
  operations: readonly Operation[],
  listSteps: (op: Operation) => readonly RegisterStep[] | null,
): TxnHistory | null {
  const transactions: Operation[] = [];
  for (const op of operations) {
    const result = listSteps(op)?.map(({ write, key, value }) => [write ? "w" : "r", key, value]);
    if (result === undefined) return null;
    if (result.length > 0) {
      transactions.push(copyOperation(op, { f: "txn", key: null, value: null, result }));
    }
  }
  return fromOperations(transactions, "rw-register");
}
