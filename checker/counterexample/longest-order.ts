/**
 * The end of a legal order that gets as far as any, with the state after each step. It explains
 * models that kvtest does not know.
 */

import type { Operation } from "../history/operation.js";
import { NO_STEP } from "../linearizability/automaton.js";
import { Backtracking } from "../linearizability/backtracking.js";
import type { LongestOrder } from "../linearizability/details.js";
import type { SearchInput } from "../linearizability/levels.js";
import { shownOperation } from "./counterexample.js";
import { formatState } from "./describe-state.js";
import { sentenceOf } from "./object-explain.js";

const STEPS_SHOWN = 6;
const STATE_LENGTH_MAX = 240;

/**
 * `operations` had begun by the first completion that no order can pass. In `input` that operation
 * is still open. Returns null if no order is found in `stepsMax` steps.
 */
export function findLongestOrder(
  operations: readonly Operation[],
  input: SearchInput,
  stepsMax: number,
): LongestOrder | null {
  const search = new Backtracking(input);
  if (search.run(stepsMax) !== "valid") return null;

  const { automaton } = input;
  const order = [...search.order];
  const states = [0];
  const next = (i: number): number => automaton.next(states.at(-1)!, automaton.classOf[i]!);
  for (const i of order) states.push(next(i));

  // Append the operations that still fit. All of them overlap, so only the model can object. An
  // operation with an unknown outcome needs no place.
  const placed = new Set(order);
  const left = new Set(
    operations.flatMap(({ type }, i) => (type === "ok" && !placed.has(i) ? i : [])),
  );
  for (;;) {
    const fitting = [...left].find((i) => next(i) !== NO_STEP);
    if (fitting === undefined) break;
    states.push(next(fitting));
    order.push(fitting);
    left.delete(fitting);
  }
  if (left.size === 0) return null;

  const earlier = Math.max(0, order.length - STEPS_SHOWN);
  const stateAt = (step: number): string =>
    formatState(automaton.stateOf(states[step]!), STATE_LENGTH_MAX);
  const show = (i: number) => ({
    operation: shownOperation(operations[i]!),
    text: sentenceOf(operations[i]!),
  });
  return {
    earlier,
    before: stateAt(earlier),
    steps: order
      .slice(earlier)
      .map((i, step) => ({ ...show(i), state: stateAt(earlier + step + 1) })),
    rejected: [...left].map(show),
  };
}
