/**
 * Registers that are read or written together are linearizable exactly if their operations are
 * strictly serializable as transactions. This file puts that question to the isolation checker,
 * which then takes turns with the search of the model.
 */

import type { Json } from "./base/json.js";
import { addTo } from "./base/lists.js";
import { prepareStrictCheck, STEPS_MAX } from "./check-isolation.js";
import { shownOperation } from "./counterexample/counterexample.js";
import { nameAnomaly } from "./counterexample/describe-anomaly.js";
import { readingNothing } from "./history/initial.js";
import { copyOperation, endOf, type Operation } from "./history/operation.js";
import { fromOperations } from "./history/transactions.js";
import type { ExplainedAnomaly } from "./isolation/details.js";
import type { Counterexample } from "./linearizability/details.js";
import type { SecondCheck } from "./linearizability/object-key.js";
import { isSameValue } from "./model/answer.js";
import type { Model, RegisterStep } from "./model/model.js";

interface Access extends RegisterStep {
  readonly op: Operation;
}

/** A step of such a model takes about as long as this many steps of the isolation checker. */
const MODEL_STEP_COST = 100;

/** Returns null if the operations do more than read and write registers. */
export function checkAsTransactions(
  { registers }: Model<unknown>,
  operations: readonly Operation[],
): SecondCheck | null {
  if (registers === undefined) return null;
  const accesses: Access[] = [];
  for (const op of operations) {
    const steps = registers.listSteps(op);
    if (steps === null) return null;
    for (const { write, key, value } of steps) accesses.push({ write, key, value, op });
  }

  const { initial, earlyReads } = guessInitial(accesses, registers.initial);
  const prepare = (kept: readonly Access[]) => {
    const values = Object.fromEntries(initial);
    return prepareStrictCheck(readingNothing(toTransactions(kept), { kind: "by key", values }));
  };
  const checkAll = prepare(accesses);
  let checkCertain: typeof checkAll | undefined;
  let stepsMax = 0;

  return (modelSteps) => {
    if (stepsMax === STEPS_MAX) return "unknown";
    stepsMax = Math.min(MODEL_STEP_COST * modelSteps, STEPS_MAX);

    let verdict = (checkCertain ?? checkAll)(stepsMax);
    if (verdict.status === "valid" && checkCertain === undefined) return "valid";

    // An order from guessed initial values is a proof, but a violation must not depend on them.
    if (verdict.status === "invalid" && checkCertain === undefined && earlyReads.size > 0) {
      checkCertain = prepare(accesses.filter((access) => !earlyReads.has(access)));
      verdict = checkCertain(stepsMax);
    }
    const [anomaly] = verdict.details.anomalies;
    return anomaly === undefined ? "unknown" : toCounterexample(anomaly, operations);
  };
}

/** Adds the initial values that are not given. `earlyReads` are those that depend on a guess. */
function guessInitial(accesses: readonly Access[], given: ReadonlyMap<string, Json>) {
  const byKey = new Map<string, Access[]>();
  for (const access of accesses) if (!given.has(access.key)) addTo(byKey, access.key, access);

  const initial = new Map(given);
  const earlyReads = new Set<Access>();
  for (const [key, ofKey] of byKey) {
    const writes = ofKey.filter(({ write }) => write);
    const overwrittenAt = writes.reduce((first, { op }) => Math.min(first, endOf(op)), Infinity);
    const early = ofKey.filter(({ write, op }) => !write && op.invoked < overwrittenAt);
    const hasWriter = (read: Access): boolean =>
      writes.some(({ op, value }) => op.invoked < endOf(read.op) && isSameValue(value, read.value));

    const certain = early.find((read) => !hasWriter(read));
    initial.set(key, (certain ?? early[0])?.value ?? null);
    if (certain === undefined) for (const read of early) earlyReads.add(read);
  }
  return { initial, earlyReads };
}

function toTransactions(accesses: readonly Access[]) {
  const steps = new Map<Operation, Json[]>();
  for (const { op, write, key, value } of accesses) {
    addTo(steps, op, [write ? "w" : "r", key, value]);
  }
  const transactions = Array.from(steps, ([op, value]) =>
    copyOperation(op, { f: "txn", key: null, value: null, result: value }),
  );
  return fromOperations(transactions, "rw-register");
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
