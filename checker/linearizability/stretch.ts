/** Removes the beginning of a history, so that its end can be checked by itself. */

import { addTo } from "../base/lists.js";
import { endOf, type Operation } from "../history/operation.js";
import { builtInName, type Model } from "../model/model.js";
import { answerOf } from "../model/signatures.js";

/**
 * Returns the operations from the event `from` on, with the earlier writes on which they can
 * depend. If the result has no order, neither has the whole history. Returns null if no write can
 * be left out.
 *
 * A write that replaces the value of its key hides all writes of that key that had completed before
 * it began. Such a write is used only if no conditional write overlaps it, because a conditional
 * write might have seen one of the hidden values.
 */
export function dropBeginning(
  model: Model<unknown>,
  operations: readonly Operation[],
  from: number,
): readonly Operation[] | null {
  if (builtInName(model) === null) return null;

  const replaces = (op: Operation): boolean =>
    model.replacesKey?.(op) ?? model.effect(op) === "blind";
  const isRead = (op: Operation): boolean => model.effect(op) === "read";

  const byKey = new Map<string | null, Operation[]>();
  for (const op of operations) {
    if (op.invoked < from && op.type === "ok" && !isRead(op)) addTo(byKey, op.key, op);
  }

  const hidden = new Set<Operation>();
  for (const writes of byKey.values()) {
    const conditional = writes.filter((op) => !replaces(op) && answerOf(op.f) !== "none");
    const isAlone = (write: Operation): boolean =>
      !conditional.some((op) => op.invoked < endOf(write) && endOf(op) > write.invoked);
    const lastReplacement = writes.findLast(
      (op) => replaces(op) && endOf(op) < from && isAlone(op),
    );
    if (lastReplacement === undefined) continue;
    for (const op of writes) if (endOf(op) < lastReplacement.invoked) hidden.add(op);
  }
  if (hidden.size === 0) return null;

  const rest = operations.filter((op) => op.invoked >= from || !(isRead(op) || hidden.has(op)));
  // Most earlier writes of unknown outcome are of no use to the few reads that are left.
  return model.prepare?.(rest).operations ?? rest;
}
