/** Replaces some operations of a generator. */

import type { Generator, Invocation } from "./generator.js";

/** Returns the fields to change, or null to keep the operation. Process and time stay the same. */
export type Replacement = (
  op: Invocation,
) => Partial<Pick<Invocation, "f" | "key" | "value">> | null;

/**
 * Passes each operation of the child through `replace`. The child receives the events of the
 * replaced operations.
 */
export function replaceOps(child: Generator, replace: Replacement): Generator {
  const self: Generator = {
    next(context) {
      const step = child.next(context);
      if (step.kind === "op") {
        const op = { ...step.op, ...replace(step.op) };
        return { kind: "op", op, next: replaceOps(step.next, replace) };
      }
      return step.kind === "pending" && step.next !== undefined
        ? { ...step, next: replaceOps(step.next, replace) }
        : step;
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : replaceOps(after, replace);
    },
  };
  return self;
}
