/**
 * Decides queues of distinct elements. A history is illegal exactly if an element was dequeued that
 * was not inside, if elements were dequeued in the wrong order, or if the queue was reported as
 * empty while it certainly was not.
 *
 * Source: Emmi and Enea ("Sound, complete, and tractable linearizability monitoring", POPL 2018)
 * and Henzinger, Sezgin and Vafeiadis (CONCUR 2013) for the patterns. The sweep takes O(n log n).
 */

import type { Operation } from "../history/operation.js";
import {
  assignTakes,
  collectElements,
  computeSpans,
  isEmptyWhileFull,
  isInOrder,
  isMissing,
} from "./elements.js";
import type { MonitorAnswer } from "./monitor-answer.js";

export function checkQueue(operations: readonly Operation[]): MonitorAnswer {
  const known = collectElements(operations, "enqueue", "dequeue");
  if (known === "invalid" || known === "declined") return known;

  // Dequeues of unknown outcome can only have taken elements that nobody returned. The earliest one
  // takes the element that was inside first: no other assignment lets an element leave earlier
  // without keeping an older one longer.
  const oldestFirst = known.all.filter(isMissing).sort((a, b) => a.putEnd - b.putEnd);
  const missing = assignTakes(oldestFirst, known.unknownTakes);
  const all = [...known.all.filter((element) => !isMissing(element)), ...missing];

  // If b was enqueued after a, the dequeue of b must not end before the dequeue of a begins. So the
  // interval of an element's dequeue serves as the range of its rank.
  const ranked = all.map(({ putStart, putEnd, takeStart, takeEnd }) => {
    return { start: putStart, end: putEnd, low: takeStart, high: takeEnd };
  });
  const isLegal = isInOrder(ranked) && !isEmptyWhileFull(known.empties, computeSpans(all));
  return isLegal ? "valid" : "invalid";
}
