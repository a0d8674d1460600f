/**
 * A counter: `increment` and `decrement` change it by the argument (default 1), `read` returns it.
 * Initially 0, which may be read as null.
 *
 * A number that an update returns is its argument, the new count or the old count. The whole
 * history must follow one of these conventions. A result of the form `{ count: n }` is always the
 * new or the old count.
 */

import { addIntegers, type ExactNumber, isExactNumber } from "../base/numbers.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { endOf, type Operation } from "../history/operation.js";
import { parseInteger } from "./answer.js";
import { INCONSISTENT, type Model } from "./model.js";
import { MODEL_OPERATIONS } from "./signatures.js";

/** The conventions for the number that an update returns, as bits. */
const ARGUMENT = 1;
const NEW_COUNT = 2;
const OLD_COUNT = 4;
const ANY = ARGUMENT | NEW_COUNT | OLD_COUNT;

/**
 * The count. Once an update has returned a number, the state also has the bits of the conventions
 * that all results so far agree with.
 */
export type CounterState = number | readonly [count: ExactNumber, conventions: number];

/** By how much an update changes the count. */
export const amountOf = (op: Operation): number =>
  (op.f === "decrement" ? -1 : 1) * (op.value === null ? 1 : (parseInteger(op.value) ?? 0));

const numberIn = (result: Json): Json | undefined =>
  typeof result === "object" && result !== null && "count" in result ? result["count"] : result;

const returnsNumber = (op: Operation): boolean =>
  op.type === "ok" && isExactNumber(numberIn(op.result));

/**
 * The least and the most that a read may return. The read must include every update that completed
 * before it began, and may include any other that began before it ended.
 */
export function findBounds(
  read: Operation,
  operations: readonly Operation[],
  initial: number,
): { least: number; most: number } {
  let least: ExactNumber = initial;
  let most: ExactNumber = initial;
  for (const op of operations) {
    if (op.f === "read" || op.invoked > endOf(read)) continue;
    const amount = amountOf(op);
    const isIncluded = endOf(op) < read.invoked;
    if (isIncluded || amount < 0) least = addIntegers(least, amount);
    if (isIncluded || amount > 0) most = addIntegers(most, amount);
  }

  return { least: Number(least), most: Number(most) };
}

export const createCounter = (initial: number): Model<CounterState> => ({
  name: "counter",
  init: initial,
  operations: MODEL_OPERATIONS.counter,
  step(state, op) {
    const [count, conventions] = typeof state === "number" ? [state, ANY] : state;
    if (op.f === "read") {
      return op.type !== "ok" || (op.result ?? 0) === count ? state : INCONSISTENT;
    }

    const after = addIntegers(count, amountOf(op));
    if (!returnsNumber(op)) {
      return conventions === ANY && typeof after === "number" ? after : [after, conventions];
    }

    const result = numberIn(op.result);
    const fitting =
      (op.result === op.value ? ARGUMENT : 0) |
      (result === after ? NEW_COUNT : 0) |
      (result === count ? OLD_COUNT : 0);
    return (conventions & fitting) === 0 ? INCONSISTENT : [after, conventions & fitting];
  },
  effect: (op) => (op.f === "read" ? "read" : "update"),
  // Incrementing by 1 and decrementing by -1 are equivalent, so the search need not try both.
  identity(op) {
    if (op.f === "read") return `read ${canonical(op.result)}`;
    const answer = returnsNumber(op) ? ` ${canonical([op.value, op.result])}` : "";
    return `${amountOf(op)}${answer}`;
  },
  // If every update repeats its argument, the results say nothing.
  prepare(operations) {
    const areResultsEmpty = operations.every(
      (op) => op.f === "read" || !returnsNumber(op) || op.result === op.value,
    );
    if (!areResultsEmpty) return { operations };
    return { operations: operations.map((op) => (op.f === "read" ? op : { ...op, result: null })) };
  },
  rulesOut(read, operations) {
    if (read.f !== "read") return false;
    const { least, most } = findBounds(read, operations, initial);
    const count = Number(read.result);
    return count < least || count > most;
  },
  problem(op) {
    const readValue = op.type === "ok" ? (op.result ?? 0) : 0;
    const value = op.f === "read" ? readValue : op.value;
    if (parseInteger(value) !== null || (op.f !== "read" && value === null)) return null;
    return `${op.f} at ${op.invoked} has the value ${canonical(value)}, expected a whole number`;
  },
});
