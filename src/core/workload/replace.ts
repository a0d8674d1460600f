/** Replaces some operations of a generator. */

import type { Generator, Invocation } from "./generator.js";
import { wrapStep } from "./step.js";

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
      const step = wrapStep(child.next(context), (next) => replaceOps(next, replace));
      return step.kind === "op" ? { ...step, op: { ...step.op, ...replace(step.op) } } : step;
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : replaceOps(after, replace);
    },
  };
  return self;
}
