/** The built-in models by name. */

import type { Json } from "../history/event.js";
import { maxPriorityQueueModel, priorityQueueModel, queueModel, stackModel } from "./containers.js";
import { createCounter } from "./counter.js";
import { createKv } from "./kv.js";
import { listModel } from "./list.js";
import { createSemaphore, lockModel } from "./lock.js";
import { type Model, markBuiltIn } from "./model.js";
import { createMultiRegister } from "./multi-register.js";
import { createCasRegister, createRegister } from "./register.js";
import { setModel } from "./set.js";
import { MODEL_OPERATIONS } from "./signatures.js";

export type ModelName = keyof typeof MODEL_OPERATIONS;
/** The built-in models, for `createModel` and `--model`. */
export const MODEL_NAMES = Object.keys(MODEL_OPERATIONS) as readonly ModelName[]; // the keys of this table

/**
 * Creates a built-in model. `initial` is the initial value of a register or kv (default null),
 * counter or semaphore (default 0) or multi-register (an object with a value per key; default
 * null for each).
 * @throws TypeError if `initial` has the wrong type for the model
 */
export const createModel = (name: ModelName, initial?: Json): Model<unknown> =>
  markBuiltIn(findModel(name, initial));

function findModel(name: ModelName, initial?: Json): Model<unknown> {
  if (name === "register") return createRegister(initial ?? null);
  if (name === "cas-register") return createCasRegister(initial ?? null);
  if (name === "multi-register") return createMultiRegister(membersOf(initial ?? {}));
  if (name === "kv") return createKv(initial ?? null);
  if (name === "counter") return createCounter(numberOf(initial ?? 0));
  if (name === "semaphore") return createSemaphore(numberOf(initial ?? 0));

  return {
    lock: lockModel,
    set: setModel,
    queue: queueModel,
    stack: stackModel,
    "priority-queue": priorityQueueModel,
    "max-priority-queue": maxPriorityQueueModel,
    list: listModel,
  }[name];
}

function numberOf(initial: Json): number {
  if (typeof initial !== "number") {
    throw new TypeError(`initial is ${JSON.stringify(initial)}, expected a number`);
  }
  return initial;
}

function membersOf(initial: Json): { readonly [key: string]: Json } {
  if (initial === null || typeof initial !== "object" || Array.isArray(initial)) {
    throw new TypeError(`initial is ${JSON.stringify(initial)}, expected an object: value by key`);
  }
  return Object.fromEntries(Object.entries(initial));
}
