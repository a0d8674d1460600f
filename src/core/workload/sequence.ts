/** Combinators that run one generator after another. */

import type { Generator, GeneratorContext, GeneratorStep } from "./generator.js";
import {
  areAllFree,
  DONE_STEP,
  emptyGenerator,
  PENDING_STEP,
  pendingUntil,
  wrapStep,
} from "./step.js";

/**
 * Runs each generator when the previous one is exhausted, without waiting for open operations. Only
 * the current generator receives events, so it can see completions of its predecessor's operations.
 * This is Jepsen's `then` with the arguments in order of execution; a module that exports the name
 * `then` could not be awaited.
 */
export const andThen = (...parts: readonly Generator[]): Generator => inSequence(parts);

/** `andThen` for more generators than a call can have arguments. */
export const inSequence = (parts: readonly Generator[]): Generator =>
  andThenFrom(parts, 0, parts[0]);

/** `head` is what has become of `parts[i]`, the current generator. */
function andThenFrom(
  parts: readonly Generator[],
  i: number,
  head: Generator | undefined,
): Generator {
  if (head === undefined) return emptyGenerator;
  const self: Generator = {
    next(context) {
      let at = i;
      let current: Generator | undefined = head;
      let step = head.next(context);
      while (step.kind === "done") {
        at++;
        current = parts[at];
        if (current === undefined) return DONE_STEP;
        step = current.next(context);
      }

      // Even a pending step must record that the head is exhausted, so that events reach the next.
      const hasMovedOn = at > i;
      return hasMovedOn && step.kind === "pending" && step.next === undefined
        ? pendingUntil(step.until, andThenFrom(parts, at, current))
        : wrapStep(step, (next) => andThenFrom(parts, at, next));
    },
    update(event) {
      const next = head.update(event);
      return next === head ? self : andThenFrom(parts, i, next);
    },
  };
  return self;
}

/**
 * Runs each generator when the previous one is exhausted and every process is free, so that
 * operations of different phases are never concurrent. Only the current phase receives events.
 */
export const phases = (...parts: readonly Generator[]): Generator => phasesFrom(parts, false);

/** `isStarted` says whether the first of the parts has begun. */
function phasesFrom(parts: readonly Generator[], isStarted: boolean): Generator {
  const [head, ...rest] = parts;
  if (head === undefined) return emptyGenerator;
  const self: Generator = {
    next(context) {
      if (!isStarted && !areAllFree(context)) return stepBeforePhase(parts, context);
      const step = head.next(context);
      if (step.kind === "done") return phasesFrom(rest, false).next(context);

      // A phase that is pending at its first step must still remember that it has started.
      const wrapped = wrapStep(step, (next) => phasesFrom([next, ...rest], true));
      return wrapped.kind === "pending" && wrapped.next === undefined && !isStarted
        ? pendingUntil(wrapped.until, phasesFrom(parts, true))
        : wrapped;
    },
    update(event) {
      if (!isStarted) return self;
      const next = head.update(event);
      return next === head ? self : phasesFrom([next, ...rest], true);
    },
  };
  return self;
}

/**
 * The step before a phase while an operation is open: pending, or done if no remaining phase has
 * operations. The phases are asked without free processes and their successors are discarded, so
 * that their time limits do not start.
 */
function stepBeforePhase(parts: readonly Generator[], context: GeneratorContext): GeneratorStep {
  const noneFree: GeneratorContext = { ...context, free: [] };
  return parts.every((part) => part.next(noneFree).kind === "done") ? DONE_STEP : PENDING_STEP;
}
