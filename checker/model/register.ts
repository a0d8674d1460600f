/**
 * A register with `read` and `write`, initially null. The cas-register adds `cas` with the argument
 * [from, to], which succeeds only if the register holds `from`.
 *
 * A cas that answers false says that the register did not hold `from`. A delete that answers false
 * says that it held nothing. `../linearizability/refusals.ts` decides which operations of a history
 * gave such an answer.
 */

import { isArray } from "../base/json.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import type { Operation } from "../history/operation.js";
import { isRefused, isSameValue } from "./answer.js";
import { INCONSISTENT, type Model, markBuiltIn, type OperationEffect } from "./model.js";
import { MODEL_OPERATIONS } from "./signatures.js";

/** The argument [from, to] of a cas; null if it is not a pair. */
export const casPair = (op: Pick<Operation, "value">): readonly [Json, Json] | null => {
  if (!isArray(op.value) || op.value.length !== 2) return null;
  const [from, to] = op.value;
  return from === undefined || to === undefined ? null : [from, to];
};

/** The value that a read returned or a cas replaced. */
export const valueRead = (op: Operation): Json =>
  op.f === "cas" ? (casPair(op)?.[0] ?? null) : op.result;

export const valueWritten = (op: Operation): Json =>
  op.f === "cas" ? (casPair(op)?.[1] ?? null) : op.value;

function step(state: Json, op: Operation): Json | typeof INCONSISTENT {
  if (op.f === "write") return op.value;
  if (op.f === "delete") return state === null ? state : INCONSISTENT;

  // A read or a cas needs the register to hold a certain value. A refused cas needs it to hold any
  // other value.
  const pair = op.f === "cas" ? casPair(op) : null;
  const needed = pair === null ? op.result : pair[0];
  const holdsNeeded = isSameValue(state, needed);
  if (isRefused(op)) return holdsNeeded ? INCONSISTENT : state;
  if (!holdsNeeded) return INCONSISTENT;
  return pair === null ? state : pair[1];
}

function effect(op: Operation): OperationEffect {
  if (op.f === "write") return "blind";
  const pair = op.f === "cas" ? casPair(op) : null;
  // A cas from a value to itself changes nothing.
  return pair === null || isRefused(op) || isSameValue(pair[0], pair[1]) ? "read" : "update";
}

function identity(op: Operation): string {
  return `${op.f} ${canonical(op.f === "read" ? op.result : op.value)} ${isRefused(op)}`;
}

function problem(op: Operation): string | null {
  return op.f === "cas" && casPair(op) === null
    ? `cas at ${op.invoked} has the argument ${canonical(op.value)}, expected a pair [from, to]`
    : null;
}

const registerOf = (name: "register" | "cas-register", initial: Json): Model =>
  markBuiltIn({
    name,
    init: initial,
    operations: MODEL_OPERATIONS[name],
    step,
    effect,
    identity,
    problem,
  });

/** Registers with another initial value than null. */
export const createRegister = (initial: Json): Model => registerOf("register", initial);
export const createCasRegister = (initial: Json): Model => registerOf("cas-register", initial);

/** A register with read and write. It holds null at first. */
export const register: Model = createRegister(null);
/** A register with read, write and cas (`[from, to]`). It holds null at first. */
export const casRegister: Model = createCasRegister(null);
