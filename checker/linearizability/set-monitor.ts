/**
 * Decides one element of a set that is added at most once and removed at most once. It was inside
 * from some moment during `add` to some moment during `remove`, and all queries must agree with
 * that. O(n).
 */

import { endOf, type Operation } from "../history/operation.js";
import type { MonitorAnswer } from "./monitor-answer.js";

export function checkSetElement(operations: readonly Operation[]): MonitorAnswer {
  let add: Operation | null = null;
  let remove: Operation | null = null;
  for (const op of operations) {
    if (op.f === "contains") continue;

    // An operation that reports no change only proves whether the element was inside. If its
    // outcome is unknown, it may be such an operation.
    const mayHaveDoneNothing = op.type !== "ok" || op.result === false;
    const isRepeated = (op.f === "add" ? add : remove) !== null;
    if (mayHaveDoneNothing || isRepeated) return "declined";

    // Unless it returned true, a remove may have found nothing.
    if (op.f === "remove" && op.result !== true) return "declined";

    if (op.f === "add") add = op;
    else remove = op;
  }

  const questions = operations.filter(({ f }) => f === "contains");
  return isLegal({ add, remove, questions }) ? "valid" : "invalid";
}

function isLegal(element: {
  add: Operation | null;
  remove: Operation | null;
  questions: readonly Operation[];
}): boolean {
  const { add, remove } = element;
  const found = element.questions.filter(({ result }) => result === true);
  if (add === null) return remove === null && found.length === 0;

  if (remove !== null && endOf(remove) < add.invoked) return false;
  const gone = remove === null ? Number.POSITIVE_INFINITY : endOf(remove);
  if (found.some((op) => endOf(op) < add.invoked || op.invoked > gone)) return false;

  // The element was certainly inside between the first completion and the last invocation of the
  // operations that observed it.
  const inside = remove === null ? [add, ...found] : [add, remove, ...found];
  const from = Math.min(...inside.map(endOf));
  const to =
    remove === null ? Number.POSITIVE_INFINITY : Math.max(...inside.map((op) => op.invoked));
  return element.questions.every(
    (op) => op.result === true || op.invoked <= from || endOf(op) >= to,
  );
}
