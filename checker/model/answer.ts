/** Helpers for models: comparing results and identifying equivalent operations. */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import type { Operation } from "../history/operation.js";
import { answerOf } from "./signatures.js";

/**
 * Whether the recorded result equals `answer`. An operation of unknown outcome has no result and
 * matches any answer.
 */
export const matchesResult = (op: Operation, answer: Json): boolean =>
  op.type !== "ok" || isSameValue(op.result, answer);

export const isSameValue = (a: Json, b: Json): boolean =>
  a === b || (typeof a === "object" && typeof b === "object" && canonical(a) === canonical(b));

/**
 * Whether a conditional operation answered false: it changed nothing, because its condition did not
 * hold.
 */
export const isRefused = (op: Operation): boolean =>
  op.result === false && op.type === "ok" && answerOf(op.f) === "condition";

/** `Model.identity` for models that look only at an operation's argument and result. */
export const operationIdentity = (op: Operation): string =>
  op.type === "ok"
    ? `${op.f} ${canonical(op.value)} ${canonical(op.result)}`
    : `${op.f} ${canonical(op.value)} ?`;

/** The value if it is a safe integer, otherwise null. */
export const parseInteger = (value: Json): number | null =>
  typeof value === "number" && Number.isSafeInteger(value) ? value : null;
