/**
 * Finds a legal order that gets as far as any, and lists its last steps with the state after each.
 * This explains violations of models for which kvtest knows no patterns.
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
 * `operations` are those that had begun by the first completion that no order can pass. In `input`,
 * the operation with that completion is still open, so a legal order exists. Returns null if no
 * order is found in `stepsMax` steps.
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
  // `states[n]` is the state after n steps. The initial state has the number 0.
  const states = [0];
  const next = (i: number): number => automaton.next(states.at(-1)!, automaton.classOf[i]!);
  for (const i of order) states.push(next(i));

  // Append the operations that still fit. All of them overlap, so only the model can object. An
  // operation with an unknown outcome needs no place.
  const placed = new Set(order);
  const unplaced = new Set(
    operations.flatMap(({ type }, i) => (type === "ok" && !placed.has(i) ? i : [])),
  );
  for (;;) {
    const fitting = [...unplaced].find((i) => next(i) !== NO_STEP);
    if (fitting === undefined) break;
    states.push(next(fitting));
    order.push(fitting);
    unplaced.delete(fitting);
  }
  if (unplaced.size === 0) return null;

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
    rejected: [...unplaced].map(show),
  };
}
