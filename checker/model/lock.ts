/**
 * A lock, initially free: `acquire` needs a free lock or answers false, `release` needs a held one;
 * any client may release it. A semaphore: `increment` adds permits, `decrement` takes them or
 * returns false if there are not enough.
 */

import { isRefused, operationIdentity, parseInteger } from "./answer.js";
import { INCONSISTENT, type Model } from "./model.js";
import { MODEL_OPERATIONS } from "./signatures.js";

export const lockModel: Model<boolean> = {
  name: "lock",
  init: false,
  operations: MODEL_OPERATIONS.lock,
  step(held, op) {
    // An acquire is refused only if the lock is held. A release may be refused in any state,
    // because the lock may also be held by another client.
    if (isRefused(op)) return held || op.f === "release" ? held : INCONSISTENT;

    const needsFreeLock = op.f === "acquire";
    if (held === needsFreeLock) return INCONSISTENT;
    return !held;
  },
  effect: (op) => (isRefused(op) ? "read" : "update"),
  identity: (op) => `${op.f} ${isRefused(op)}`,
  problem: () => null,
};

export const createSemaphore = (permits: number): Model<number> => ({
  name: "semaphore",
  init: permits,
  operations: MODEL_OPERATIONS.semaphore,
  step(count, op) {
    const amount = parseInteger(op.value) ?? 1;
    if (op.f === "increment") return count + amount;
    if (op.type === "ok" && op.result === false) return count < amount ? count : INCONSISTENT;
    return count >= amount ? count - amount : INCONSISTENT;
  },
  effect: (op) =>
    op.f === "decrement" && op.type === "ok" && op.result === false ? "read" : "update",
  identity: operationIdentity,
  problem: () => null,
});
