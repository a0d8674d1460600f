/**
 * Registers that are read or written together are linearizable exactly if their operations are
 * strictly serializable as transactions. This file puts that question to the isolation checker,
 * which takes turns with the search of the model, or replaces it on a long history.
 */

import { sumBy } from "es-toolkit";
import { prepareStrictCheck, STEPS_MAX } from "./check-isolation.js";
import { shownOperation } from "./counterexample/counterexample.js";
import { nameAnomaly } from "./counterexample/describe-anomaly.js";
import type { Json } from "./history/event.js";
import { nameKeys, readingNothing } from "./history/initial.js";
import type { History, Operation } from "./history/operation.js";
import { columnsOf } from "./history/operation-columns.js";
import type { TxnHistory } from "./history/transaction-columns.js";
import { fromRegisterSteps } from "./history/transactions.js";
import type { ExplainedAnomaly } from "./isolation/details.js";
import type { Counterexample } from "./linearizability/details.js";
import type { KeyResult } from "./linearizability/key-check.js";
import type { SecondCheck } from "./linearizability/object-key.js";
import { isSameValue } from "./model/answer.js";
import { builtInName, type Model } from "./model/model.js";

/** One step of the model's search takes about as long as this many of the isolation checker. */
const MODEL_STEP_COST = 100;

/**
 * Returns a check that can be called repeatedly. Each call gets a budget that takes about as long
 * as `modelSteps` steps of the model's search. Returns null if the operations do more than read and
 * write registers.
 */
export function checkAsTransactions(
  { registers }: Model<unknown>,
  operations: readonly Operation[],
): SecondCheck | null {
  if (registers === undefined) return null;
  const transactions = fromRegisterSteps(operations, (op) => registers.listSteps(op));
  const translated = transactions && applyInitial(transactions, registers.initial);
  return translated && createCheck(translated, operations);
}

/**
 * Puts the same question to a whole history of `multi-register`, whose transactions the reader has
 * stored already. Unlike the search, this needs no object for each operation, and a million of those
 * take gigabytes. Returns null if it gives no answer in about one step for each operation.
 */
export function decideAsTransactions(
  model: Model<unknown>,
  history: History,
  stepsMax: number,
): KeyResult | null {
  const { transactions, count } = columnsOf(history);
  if (builtInName(model) !== "multi-register") return null;
  if (transactions?.workload !== "rw-register" || transactions.problemCount > 0) return null;

  const translated = applyInitial(transactions, model.registers!.initial);
  if (translated === null) return null;

  const check = createCheck(translated, history.operations);
  const found = check(Math.min(count, stepsMax));
  if (found === "unknown") return null;

  const isRelevant = (op: Operation): boolean =>
    op.type === "ok" || (op.type === "info" && model.effect(op) !== "read");
  return {
    key: null,
    operations: sumBy(history.operations, (op) => Number(isRelevant(op))),
    answer: found === "valid" ? "valid" : "invalid",
    steps: 0,
    reached: 0,
    isOutOfMemory: false,
    counterexample: found === "valid" ? null : found,
  };
}

/**
 * Makes each read of an initial value return nothing. `withInitial` may have done that already. If
 * it has used other values, the result is null.
 */
function applyInitial(history: TxnHistory, initial: ReadonlyMap<string, Json>): TxnHistory | null {
  if (history.initialValue === undefined) {
    return readingNothing(history, { kind: "by key", values: Object.fromEntries(initial) });
  }

  const isSame = (name: string, key: number): boolean =>
    isSameValue(history.initialValue!(key), initial.get(name) ?? null);
  return nameKeys(history).every(isSame) ? history : null;
}

function createCheck(transactions: TxnHistory, operations: readonly Operation[]): SecondCheck {
  const check = prepareStrictCheck(transactions);
  let stepsMax = 0;

  return (modelSteps) => {
    const hasTriedLargestBudget = stepsMax === STEPS_MAX;
    if (hasTriedLargestBudget) return "unknown";
    stepsMax = Math.min(MODEL_STEP_COST * modelSteps, STEPS_MAX);

    const verdict = check(stepsMax);
    if (verdict.status === "valid") return "valid";

    const [anomaly] = verdict.details.anomalies;
    return anomaly === undefined ? "unknown" : toCounterexample(anomaly, operations);
  };
}

function toCounterexample(anomaly: ExplainedAnomaly, all: readonly Operation[]): Counterexample {
  const { transactions, because } = anomaly;
  const invocations = new Set(transactions.map(({ invoked }) => invoked));
  const names = transactions.map(({ name, invoked }) => `${name} is #${invoked}`);
  return {
    key: null,
    because: `${because} (${names.join(", ")})`,
    operations: all.filter(({ invoked }) => invocations.has(invoked)).map(shownOperation),
    pattern: nameAnomaly(anomaly),
  };
}
