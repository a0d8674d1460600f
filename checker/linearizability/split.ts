/**
 * Splits a history into independent parts that can be checked separately. Linearizability is local
 * (Herlihy and Wing, 1990, theorem 1): a history is linearizable exactly if every part is.
 */

import { addTo } from "../base/lists.js";
import type { Json } from "../history/event.js";
import { NO_REAL_TIME } from "../history/no-invocations.js";
import { copyOperation, type History, type Operation } from "../history/operation.js";
import { columnsOf, copyWithLazyResult } from "../history/operation-columns.js";
import { suggestModel } from "../history/suggest-model.js";
import { NOT_INVOKED } from "../history/transaction-columns.js";
import { isRefused } from "../model/answer.js";
import { builtInName, declares, type Model } from "../model/model.js";
import { createModel, MODEL_NAMES, type ModelName } from "../model/models.js";

export interface ModelChoice {
  /**
   * A name, a user-defined model (`defineModel`), or `auto` (default): detected from the names of
   * the operations.
   */
  readonly model?: "auto" | ModelName | Model<unknown>;
  /** The initial state. Default: that of the model; null for a register. */
  readonly initial?: Json;
}

export type Chosen =
  | { readonly kind: "model"; readonly model: Model<unknown> }
  /** No model supports this history. */
  | { readonly kind: "none"; readonly name: string; readonly because: string };

/** Chooses the model of a history. It must support all operations that did not fail. */
export function choose(history: History, choice: ModelChoice): Chosen {
  const asked = choice.model ?? "auto";
  const name = asked === "auto" ? suggestModel(history) : asked;
  const { names } = columnsOf(history);
  if (name === null) {
    const fs = names.toSorted();
    return {
      kind: "none",
      name: "none",
      because: `no model supports all of these operations: ${fs.join(", ")}; specify a model`,
    };
  }

  const nonNumber = [...columnsOf(history).initial.values()].find(
    (value) => typeof value !== "number",
  );
  if ((name === "counter" || name === "semaphore") && nonNumber !== undefined) {
    return {
      kind: "none",
      name,
      because: `the initial value ${JSON.stringify(nonNumber)} is not a number`,
    };
  }

  const rows = [...columnsOf(history).initial].filter(([key]) => key !== null);
  const { initial = name === "multi-register" ? Object.fromEntries(rows) : undefined } = choice;
  const model = typeof name === "string" ? createModel(nameOf(name), initial) : name;
  const problem = problemOf(history, model);
  return problem === null
    ? { kind: "model", model }
    : { kind: "none", name: model.name, because: problem };
}

/** Why the model cannot check this history, or null if it can. */
function problemOf(history: History, model: Model<unknown>): string | null {
  const { names, f: fs, values, value, count, transactions, lacksInvocations } = columnsOf(history);
  if (lacksInvocations === true) return NO_REAL_TIME;
  if (transactions?.txnInvoked.includes(NOT_INVOKED) === true) {
    return "a model needs the invocation of each transaction (leave out --model to check their isolation)";
  }

  // For registers it is enough that every cas has two arguments, which the columns show quickly.
  if (isRegisterModel(model) && names.every((f) => declares(model, f))) {
    const cas = names.indexOf("cas");
    if (cas === -1) return null;

    // Look for the first cas whose argument is not a pair.
    let row = 0;
    while (row < count && (fs[row] !== cas || values.lengthOf(value[row]!) === 2)) row++;
    if (row === count) return null;
  }

  const hasScans = builtInName(model) === "kv" && names.includes("scan");
  for (const op of history.operations) {
    if (op.type === "fail" && !answeredFalse(op)) continue;
    if (model.operations !== null && !declares(model, op.f)) {
      return `the model ${model.name} does not support ${op.f} (#${op.invoked})`;
    }
    if (hasScans && op.f !== "scan" && (op.key === null || op.f.startsWith("versioned-"))) {
      return `scans cannot be checked together with ${op.key === null ? "operations without a key" : "versions"} (#${op.invoked})`;
    }
    const problem = model.problem(op);
    if (problem !== null) return problem;
  }
  return null;
}

export const isRegisterModel = (model: Model<unknown>): boolean =>
  builtInName(model) === "register" || builtInName(model) === "cas-register";

/**
 * The history reader records an operation that answered false as failed, because it had no effect.
 * But false is an answer all the same, which the model must be able to explain.
 */
const answeredFalse = (op: Operation): boolean =>
  op.type === "fail" && op.result === false && op.error === null;

/**
 * Removes failed operations and reads with an unknown outcome. An operation that answered false is
 * restored as a success; for a built-in model, only if false means that it was refused. Returns
 * plain objects, because models may copy them.
 */
export function effective(history: History, model: Model<unknown>): readonly Operation[] {
  // The monitor of lists needs no decoded reads, and they are most of such a history.
  const copy = builtInName(model) === "list" ? copyWithLazyResult : copyOperation;
  const kept: Operation[] = [];
  for (const stored of history.operations) {
    const isRestored = answeredFalse(stored);
    const op = isRestored ? copyOperation(stored, { type: "ok" }) : copy(stored);
    if (op.type === "fail") continue;
    if (isRestored && builtInName(model) !== null && !isRefused(op)) continue;

    if (op.type === "ok" || model.effect(op) !== "read") kept.push(op);
  }
  return kept;
}

function nameOf(name: string): ModelName {
  const known = MODEL_NAMES.find((one) => one === name);
  if (known === undefined) {
    throw new TypeError(`unknown model: ${name} (expected one of ${MODEL_NAMES.join(", ")})`);
  }
  return known;
}

export interface Part {
  readonly key: string | null;
  readonly operations: readonly Operation[];
}

/** The parts, in order of their first operations. */
export function splitIntoParts(model: Model<unknown>, operations: readonly Operation[]): Part[] {
  const partOf = model.partition?.(operations) ?? ((op: Operation): string | null => op.key);
  const parts = new Map<string | null, Operation[]>();
  for (const op of operations) addTo(parts, partOf(op), op);
  return [...parts].map(([key, part]) => ({ key, operations: part }));
}
