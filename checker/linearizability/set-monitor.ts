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

    // An add or remove that reports no change is really a query, and one of unknown outcome may be.
    // This monitor handles neither.
    const mayHaveDoneNothing = op.type !== "ok" || op.result === false;
    const isRepeated = (op.f === "add" ? add : remove) !== null;
    if (mayHaveDoneNothing || isRepeated) return "declined";

    // Unless it returned true, a remove may have found nothing.
    if (op.f === "remove" && op.result !== true) return "declined";

    if (op.f === "add") add = op;
    else remove = op;
  }

  const queries = operations.filter(({ f }) => f === "contains");
  return isLegal({ add, remove, queries }) ? "valid" : "invalid";
}

function isLegal(element: {
  add: Operation | null;
  remove: Operation | null;
  queries: readonly Operation[];
}): boolean {
  const { add, remove } = element;
  const hits = element.queries.filter(({ result }) => result === true);
  if (add === null) return remove === null && hits.length === 0;

  if (remove !== null && endOf(remove) < add.invoked) return false;
  const removedBy = remove === null ? Number.POSITIVE_INFINITY : endOf(remove);
  if (hits.some((op) => endOf(op) < add.invoked || op.invoked > removedBy)) return false;

  // The element was certainly inside between the first completion and the last invocation of the
  // operations that observed it. No query that lies within that time may have missed it.
  const witnesses = remove === null ? [add, ...hits] : [add, remove, ...hits];
  const insideFrom = Math.min(...witnesses.map(endOf));
  const insideUntil =
    remove === null ? Number.POSITIVE_INFINITY : Math.max(...witnesses.map((op) => op.invoked));
  return element.queries.every(
    (op) => op.result === true || op.invoked <= insideFrom || endOf(op) >= insideUntil,
  );
}
