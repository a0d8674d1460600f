/** Steps and small functions that the combinators share. */

import type { Generator, GeneratorContext, GeneratorStep } from "./generator.js";

export const DONE_STEP: GeneratorStep = { kind: "done" };
/** No operation until another one completes. */
export const PENDING_STEP: GeneratorStep = { kind: "pending", until: null };

/** A generator without operations. */
export const emptyGenerator: Generator = { next: () => DONE_STEP, update: () => emptyGenerator };

/**
 * The child's step as a step of its parent: `wrap` turns the child's successor into the parent's.
 */
export function wrapStep(step: GeneratorStep, wrap: (next: Generator) => Generator): GeneratorStep {
  if (step.kind === "op") return { kind: "op", op: step.op, next: wrap(step.next) };
  if (step.kind === "pending" && step.next !== undefined) {
    return { kind: "pending", until: step.until, next: wrap(step.next) };
  }
  return step;
}

/** A pending step. `next` is needed only when the generator changed. */
export const pendingUntil = (until: number | null, next?: Generator): GeneratorStep => {
  if (next === undefined) return until === null ? PENDING_STEP : { kind: "pending", until };
  return { kind: "pending", until, next };
};

/** The earlier of two times, ns; null means never. */
export const earlierTime = (a: number | null, b: number | null): number | null => {
  if (a === null) return b;
  return b === null ? a : Math.min(a, b);
};

/** The threads that a context allows, ascending. */
export const threadsOf = (context: GeneratorContext): readonly number[] =>
  context.threads ?? [...context.processes.keys()];

/** Whether all threads of this context are free. */
export const areAllFree = (context: GeneratorContext): boolean =>
  context.free.length === (context.threads ?? context.processes).length;

/**
 * Creates the generator at the first call of `next`, because it depends on the context's threads.
 * It misses earlier events.
 */
export function lazyGenerator(make: (context: GeneratorContext) => Generator): Generator {
  const self: Generator = {
    next(context) {
      const made = make(context);
      const step = made.next(context);
      return step.kind === "pending" && step.next === undefined
        ? pendingUntil(step.until, made)
        : step;
    },
    update: () => self,
  };
  return self;
}
