/**
 * Registers that are read or written together are linearizable exactly if their operations are
 * strictly serializable as transactions. This file puts that question to the isolation checker,
 * which then takes turns with the search of the model.
 */

import { prepareStrictCheck, STEPS_MAX } from "./check-isolation.js";
import { shownOperation } from "./counterexample/counterexample.js";
import { nameAnomaly } from "./counterexample/describe-anomaly.js";
import { readingNothing } from "./history/initial.js";
import type { Operation } from "./history/operation.js";
import { fromRegisterSteps } from "./history/transactions.js";
import type { ExplainedAnomaly } from "./isolation/details.js";
import type { Counterexample } from "./linearizability/details.js";
import type { SecondCheck } from "./linearizability/object-key.js";
import type { Model } from "./model/model.js";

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
  if (transactions === null) return null;

  const values = Object.fromEntries(registers.initial);
  const check = prepareStrictCheck(readingNothing(transactions, { kind: "by key", values }));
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
