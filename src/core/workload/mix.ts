/** Combinators that interleave the operations of several generators. */

import { draw } from "../../../checker/base/random.js";
import type { Generator, GeneratorContext, GeneratorStep } from "./generator.js";
import { DONE_STEP, earlierTime, emptyGenerator, pendingUntil } from "./step.js";

type Weighted = readonly [weight: number, child: Generator];

/**
 * Draws the child for each operation by weight, among those that have an operation now: a pending
 * or exhausted child does not block the others. Every child receives every event. Exhausted when
 * all children are.
 *
 * @param choices pairs of a weight and a child
 * @throws RangeError if a weight is not more than 0
 */
export function mix(seed: number, choices: readonly Weighted[]): Generator {
  for (const [weight] of choices) {
    if (!(weight > 0)) throw new RangeError(`mix: a weight of ${weight}, expected more than 0`);
  }
  return mixFrom(seed, 0, choices);
}

/** `n` counts the operations so far, and seeds the next draw. */
function mixFrom(seed: number, n: number, choices: readonly Weighted[]): Generator {
  if (choices.length === 0) return emptyGenerator;
  const self: Generator = {
    next: (context) => nextOfMix(seed, n, choices, context),
    update(event) {
      const after = choices.map(([weight, child]): Weighted => [weight, child.update(event)]);
      const isUnchanged = after.every(([, child], i) => child === choices[i]![1]);
      return isUnchanged ? self : mixFrom(seed, n, after);
    },
  };
  return self;
}

/** Asks the children in a random order until one has an operation that is due. */
function nextOfMix(
  seed: number,
  n: number,
  choices: readonly Weighted[],
  context: GeneratorContext,
): GeneratorStep {
  const unasked = new Set(choices.keys());
  // These are the successors of the children, with null for an exhausted one.
  const after: (Weighted | null)[] = [...choices];
  let until: number | null = null;

  while (unasked.size > 0) {
    const i = drawIndex(choices, unasked, draw(seed, n, `mix/${unasked.size}`));
    unasked.delete(i);
    const [weight, child] = choices[i]!;
    const step = child.next(context);
    if (step.kind === "op" && step.op.time <= context.time) {
      after[i] = [weight, step.next];
      const left = after.filter((choice) => choice !== null);
      return { kind: "op", op: step.op, next: mixFrom(seed, n + 1, left) };
    }

    if (step.kind === "done") after[i] = null;
    else until = earlierTime(until, step.kind === "op" ? step.op.time : step.until);
    if (step.kind === "pending" && step.next !== undefined) after[i] = [weight, step.next];
  }

  const left = after.filter((choice) => choice !== null);
  if (left.length === 0) return DONE_STEP;
  const isUnchanged = after.every((choice, i) => choice === choices[i]);
  return pendingUntil(until, isUnchanged ? undefined : mixFrom(seed, n, left));
}

/** Maps `u`, a uniform draw from 0 to 1, to one of the indexes, in proportion to their weights. */
function drawIndex(choices: readonly Weighted[], indexes: ReadonlySet<number>, u: number): number {
  let sum = 0;
  for (const i of indexes) sum += choices[i]![0];

  let target = u * sum;
  let last = 0;
  for (const i of indexes) {
    last = i;
    target -= choices[i]![0];
    if (target < 0) break;
  }
  return last;
}
