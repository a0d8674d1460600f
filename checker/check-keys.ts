/** Chooses the check of each key of a history. */

import { checkAsTransactions } from "./check-as-transactions.js";
import type { Json } from "./history/event.js";
import { copyOperation, type History, type Operation } from "./history/operation.js";
import { columnsFrom, columnsOf } from "./history/operation-columns.js";
import type { KeyCheck } from "./linearizability/key-check.js";
import { ObjectKey } from "./linearizability/object-key.js";
import { findRefusals, RefusingKey } from "./linearizability/refusals.js";
import { listRegisterLoaders } from "./linearizability/register-history.js";
import { RegisterKey } from "./linearizability/register-key.js";
import { ScannedKeys } from "./linearizability/scanned-keys.js";
import { effective, isRegisterModel, type Part, splitIntoParts } from "./linearizability/split.js";
import { isRefused } from "./model/answer.js";
import { isGet, isPut, valueOf } from "./model/kv.js";
import { builtInName, type Model } from "./model/model.js";
import { createModel } from "./model/models.js";
import { casPair } from "./model/register.js";
import { createScannedKv, isScan, projectToKeys } from "./model/scan.js";

/**
 * Splits the history into independent parts, and returns a check for each part. A check that needs
 * no search is already decided when it is returned. `initial` is the value that all keys begin
 * with.
 */
export function createKeyChecks(
  model: Model<unknown>,
  history: History,
  initial?: Json,
): KeyCheck[] {
  // Undefined unless the model is a built-in one that can begin with a given value.
  const name = WITH_INITIAL.find((one) => one === builtInName(model));

  // A value that all keys begin with takes precedence over the history's value for a single key.
  // The cast is safe because the state of these built-in models is JSON.
  const hasCustomInit = name !== undefined && model.init !== createModel(name).init;
  const commonInitial = initial ?? (hasCustomInit ? (model.init as Json) : undefined);
  const modelOf = (key: string | null): Model<unknown> => {
    if (name === undefined) return model;
    const keyInitial = commonInitial ?? columnsOf(history).initial.get(key);
    return keyInitial === undefined ? model : createModel(name, keyInitial);
  };
  const initialKeys = [...columnsOf(history).initial.keys()].filter((key) => key !== null);

  const checkObjects = (parts: readonly Part[]): KeyCheck[] => {
    const registers = name === "kv" ? checkAsRegisters(parts, modelOf) : null;
    return parts.map(
      ({ key, operations }) =>
        registers?.get(key) ?? new ObjectKey(modelOf(key), key, operations, checkAsTransactions),
    );
  };

  // A scan ties the keys together, but each key is also checked by itself. The state of the
  // key-value model is JSON.
  const checkScanned = (operations: readonly Operation[]): KeyCheck =>
    new ScannedKeys(
      createScannedKv(operations, modelOf as (key: string) => Model, initialKeys),
      operations,
      () => checkObjects(projectToKeys(operations, initialKeys)),
      checkAsTransactions,
    );

  if (!isRegisterModel(model)) {
    const parts = splitIntoParts(model, effective(history, model));
    const scanned = name === "kv" ? parts.findIndex((part) => part.operations.some(isScan)) : -1;
    if (scanned === -1) return checkObjects(parts);

    const others = checkObjects(parts.toSpliced(scanned, 1));
    return others.toSpliced(scanned, 0, checkScanned(parts[scanned]!.operations));
  }

  const refusals = findRefusals(history);
  return listRegisterLoaders(columnsOf(history), commonInitial).map((load) => {
    const check = new RegisterKey(load);
    const refused = refusals.get(check.key);
    if (refused === undefined) return check;
    return new RefusingKey(modelOf(check.key), { register: load(), check }, refused);
  });
}

/** The built-in models whose keys can each begin with a value of their own. */
const WITH_INITIAL = ["register", "cas-register", "kv", "counter", "semaphore"] as const;

/**
 * A key of a key-value store that is only read and replaced is a register, which has faster
 * algorithms. Returns the checks of those keys.
 */
function checkAsRegisters(
  parts: readonly Part[],
  modelOf: (key: string | null) => Model<unknown>,
): ReadonlyMap<string | null, KeyCheck> {
  const initial = new Map<string | null, Json>();
  const accesses: Operation[] = [];
  for (const { key, operations } of parts) {
    // The state of the key-value model is JSON.
    const value = modelOf(key).init as Json;
    if (value === "" || !operations.every(isAccess)) continue;

    if (value !== null) initial.set(key, value);
    for (const op of operations) accesses.push(toAccess(op));
  }

  // All keys share one set of columns, because setting those up takes longer than checking a short key.
  const loaders = listRegisterLoaders({ ...columnsFrom(accesses), initial });
  const checks = loaders.map((load) => new RegisterKey(load));
  return new Map(checks.map((check) => [check.key, check]));
}

/** The empty string stands for a missing key, so a key that is given that value is no register. */
function isAccess(op: Operation): boolean {
  if (isGet(op)) return true;
  if (isPut(op)) return valueOf(op) !== "";
  return op.f === "cas" && !isRefused(op) && !casPair(op)!.includes("");
}

function toAccess(op: Operation): Operation {
  if (isGet(op)) {
    return copyOperation(op, { f: "read", result: op.result === "" ? null : op.result });
  }
  return isPut(op)
    ? copyOperation(op, { f: "write", value: valueOf(op), result: valueOf(op) })
    : op;
}
