/**
 * Checks linearizability key by key, so that keys can be checked on other threads: split, check each key, merge.
 *
 *     const split = splitHistory(history, { model: "auto" });
 *     const results = split.tasks.map((task) => checkKey(task)); // anywhere, in any order
 *     mergeKeys(split.model, results); // the verdict on the whole history
 *
 * `checkLinearizable` does the same on one thread with one step budget for all keys. Here each key has its own budget,
 * so more keys may be decided. Decided keys always get the same answer.
 */

import type { Json } from "./history/event.js";
import { copyOperation, type History, type Operation } from "./history/operation.js";
import { columnsFrom, columnsOf } from "./history/operation-columns.js";
import { createModel, type ModelName } from "./model/models.js";
import { FALSE } from "./history/values.js";
import { isGet, isPut, valueOf } from "./model/kv.js";
import { builtInName, type Model } from "./model/model.js";
import { casPair } from "./model/register.js";
import { isRefused } from "./model/answer.js";
import type { Verdict } from "./verdict.js";
import type { LinearizabilityDetails } from "./linearizability/details.js";
import type { KeyCheck, KeyResult } from "./linearizability/key-check.js";
import { EXPLAIN_STEPS_MAX, ROUND_STEPS, STEPS_MAX, mergeResults } from "./linearizability/merge.js";
import { ObjectKey } from "./linearizability/object-key.js";
import { registersIn } from "./linearizability/register-history.js";
import { RegisterKey } from "./linearizability/register-key.js";
import { choose, effective, isRegisterModel, type ModelChoice, splitIntoParts } from "./linearizability/split.js";

/** Everything that the check of one key needs, as JSON. */
export interface KeyTask {
  readonly model: ModelName;
  readonly initial: Json | undefined;
  readonly key: string | null;
  readonly operations: readonly Operation[];
}

export type HistorySplit =
  | { readonly kind: "tasks"; readonly model: string; readonly tasks: readonly KeyTask[] }
  /** No model fits the history, so the verdict is already known. */
  | { readonly kind: "verdict"; readonly verdict: Verdict<LinearizabilityDetails> };

/** Accepts only named models, because a user-defined model is not plain data. */
export function splitHistory(
  history: History,
  choice: ModelChoice & { readonly model?: "auto" | ModelName },
): HistorySplit {
  const chosen = choose(history, choice);
  if (chosen.kind === "none") {
    return { kind: "verdict", verdict: mergeResults({ model: chosen.name, results: [], problem: chosen.because }) };
  }
  const { model } = chosen;
  // `splitHistory` accepts only named models.
  const name = model.name as ModelName;
  // Failed operations are kept: what one would have written explains a read of it.
  const all = isRegisterModel(model)
    ? history.operations.filter(({ f }) => model.fs.includes(f))
    : effective(history.operations, model);
  const tasks = splitIntoParts(model, all).map(({ key, operations }) => ({
    model: name,
    initial: choice.initial ?? columnsOf(history).initial.get(key),
    key,
    operations: operations.map((operation) => copyOperation(operation)),
  }));
  return { kind: "tasks", model: name, tasks };
}

export interface KeyOptions {
  /** Search steps for this key. Default: 40 million. */
  readonly stepsMax?: number;
  /** Whether to produce a counterexample for an invalid key. Default: true. */
  readonly explain?: boolean;
  /** Whether to find the order of a valid key. Default: false. */
  readonly order?: boolean;
}

/** Decides linearizability for one task of `splitHistory`. The result is plain data for `mergeKeys`. */
export function checkKey(task: KeyTask, options: KeyOptions = {}): KeyResult {
  const stepsMax = options.stepsMax ?? STEPS_MAX;
  const history = { operations: task.operations, faults: [], events: 0 };
  const check = createKeyChecks(createModel(task.model, task.initial), history, task.initial)[0]!;
  for (let round = ROUND_STEPS; check.isOpen && check.steps < stepsMax; round *= 10) {
    check.search(Math.min(round, stepsMax - check.steps));
  }
  return { ...summarizeKeyCheck(check, { ...options, stepsMax }), key: task.key };
}

/** Combines the results of all keys into the verdict of the history. */
export function mergeKeys(
  model: string,
  results: readonly KeyResult[],
  stepsMax: number = STEPS_MAX,
): Verdict<LinearizabilityDetails> {
  return mergeResults({ model, results, stepsMax, problem: null });
}

/** The checks of all parts. Those that need no search are already decided. */
export function createKeyChecks(model: Model<unknown>, history: History, initial?: Json): KeyCheck[] {
  const name = WITH_INITIAL.find((one) => one === builtInName(model));
  // A built-in model with an initial value has a state that is JSON.
  const given =
    initial ?? (name === undefined || model.init === createModel(name).init ? undefined : (model.init as Json));
  const modelOf = (key: string | null): Model<unknown> => {
    const held = name === undefined ? undefined : (given ?? columnsOf(history).initial.get(key));
    return name === undefined || held === undefined ? model : createModel(name, held);
  };
  const splitObject = () => splitIntoParts(model, effective(history.operations, model));
  if (!isRegisterModel(model)) {
    return splitObject().map(({ key, operations }) => {
      const own = modelOf(key);
      return (name === "kv" ? checkAsRegister(own, operations) : null) ?? new ObjectKey(own, key, operations);
    });
  }
  const columns = columnsOf(history);
  const cas = columns.names.indexOf("cas");
  const hasRefusals = cas !== -1 && columns.result.some((code, row) => code === FALSE && columns.f[row] === cas);
  const parts = new Map((hasRefusals ? splitObject() : []).map(({ key, operations }) => [key, operations]));
  return registersIn(columns, given).map((register) => {
    const operations = parts.get(register.key) ?? [];
    const check = new RegisterKey(register);
    // The algorithms for registers ignore that a cas was refused.
    if (check.answer === "invalid" || !operations.some(isRefused)) return check;
    return new ObjectKey(modelOf(register.key), register.key, operations);
  });
}

/** Objects that may begin with another value for each key. */
const WITH_INITIAL = ["register", "cas-register", "kv", "counter", "semaphore"] as const;

/** A key of a key-value store that is only read and replaced is a register, which has faster algorithms. Otherwise null. */
function checkAsRegister(model: Model<unknown>, operations: readonly Operation[]): KeyCheck | null {
  // The state of the key-value model is JSON.
  const initial = model.init as Json;
  const isAccess = (op: Operation): boolean =>
    isGet(op) || (isPut(op) ? valueOf(op) !== "" : op.f === "cas" && !isRefused(op) && !casPair(op)!.includes(""));
  if (initial === "" || !operations.every(isAccess)) return null;
  const accesses = operations.map((op) => {
    if (isGet(op)) return copyOperation(op, { f: "read", result: op.result === "" ? null : op.result });
    return isPut(op) ? copyOperation(op, { f: "write", value: valueOf(op), result: valueOf(op) }) : op;
  });
  return new RegisterKey(registersIn(columnsFrom(accesses), initial)[0]!);
}

export const summarizeKeyCheck = (check: KeyCheck, options: KeyOptions): KeyResult => ({
  key: check.key,
  operations: check.operations,
  answer: check.answer,
  steps: check.steps,
  reached: check.reached,
  isOutOfMemory: check.answer === "unknown" && !check.isOpen,
  ...(options.order === true && check.answer === "valid"
    ? { order: check.findOrder(options.stepsMax ?? STEPS_MAX) }
    : {}),
  counterexample: options.explain !== false && check.answer === "invalid" ? check.explain(EXPLAIN_STEPS_MAX) : null,
});
