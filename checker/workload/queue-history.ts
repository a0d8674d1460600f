/**
 * Parses the operations of a queue: `enqueue`, `dequeue`, and `drain`, which dequeues until the
 * queue is empty.
 */

import { isArray } from "../base/json.js";
import type { Json } from "../history/event.js";
import type { History, Operation } from "../history/operation.js";
import { collectElements, type Element } from "./elements.js";
import { completionOf, countOutcomes } from "./evidence.js";

/** An element returned by a dequeue or drain. */
export interface Removal {
  readonly op: Operation;
  readonly completed: number;
  readonly element: number;
}

export interface QueueHistory {
  readonly elements: readonly Element[];
  readonly removals: readonly Removal[];
  /** Operations that found the queue empty: dequeues with the result null, and ok drains. */
  readonly empties: readonly { readonly op: Operation; readonly completed: number }[];
  /** Dequeues of unknown outcome. Each may have removed one element. */
  readonly silent: readonly Operation[];
  /** A drain whose removed elements are unknown: it has no result, or not a list. */
  readonly problem: { readonly op: Operation; readonly why: string } | null;
  readonly enqueues: { readonly ok: number; readonly info: number; readonly fail: number };
}

export const parseQueueHistory = (history: History): QueueHistory => {
  const { all, idOf } = collectElements(history, "enqueue");
  const removals: Removal[] = [];
  const empties: { op: Operation; completed: number }[] = [];
  const silent: Operation[] = [];
  let problem: QueueHistory["problem"] = null;
  const take = (op: Operation, value: Json): void => {
    removals.push({ op, completed: completionOf(op), element: idOf(value) });
  };

  for (const op of history.operations) {
    const completed = completionOf(op);
    if (op.f === "dequeue" && op.type === "info") silent.push(op);
    if (op.f === "drain" && op.type === "info") {
      problem ??= { op, why: "drain with unknown outcome: the removed elements are not known" };
    }
    if (op.type !== "ok") continue;

    if (op.f === "dequeue" && op.result === null) {
      empties.push({ op, completed });
    } else if (op.f === "dequeue") {
      take(op, op.result);
    } else if (op.f === "drain" && isArray(op.result)) {
      for (const value of op.result) take(op, value);
      empties.push({ op, completed });
    } else if (op.f === "drain") {
      problem ??= { op, why: `drained ${JSON.stringify(op.result)}, expected a list` };
    }
  }

  const enqueues = countOutcomes(history.operations.filter(({ f }) => f === "enqueue"));
  return { elements: all, removals, empties, silent, problem, enqueues };
};
