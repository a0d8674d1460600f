/**
 * Decides stacks of distinct elements. While the stack is certainly not empty, one element is at
 * the bottom: it was pushed before all others were certainly inside, and popped after all others
 * were certainly removed. Without it, the rest falls into shorter spans, each with its own bottom
 * element. If a span has no possible bottom element, the history is illegal. If there are several,
 * any of them will do.
 *
 * Elements that may have been popped immediately after their push say nothing about the others.
 * Based on Lee and Mathur (OOPSLA 2025); this version takes O(n) per nesting level.
 */

import type { Operation } from "../history/operation.js";
import { collectElements, computeSpans, isEmptyWhileFull } from "./elements.js";
import type { MonitorAnswer } from "./monitor-answer.js";

/**
 * Limit on the number of visited elements, because deep nesting takes quadratic time. Beyond it,
 * the search decides.
 */
const LOOKS_MAX = 50_000_000;

export function checkStack(operations: readonly Operation[]): MonitorAnswer {
  const elements = collectElements(operations, "push", "pop");
  if (elements === "invalid" || elements === "declined") return elements;

  const open = computeSpans(elements.all);
  if (isEmptyWhileFull(elements.empties, open)) return "invalid";

  let looks = 0;
  for (let span = open.pop(); span !== undefined; span = open.pop()) {
    looks += span.elements.length;
    if (looks > LOOKS_MAX) return "declined";

    const { from, to } = span;
    // Removes all possible bottom elements at once: without one of them, the others are the bottom
    // of what remains.
    const above = span.elements.filter(({ putStart, takeEnd }) => putStart > from || takeEnd < to);
    if (above.length === span.elements.length) return "invalid";
    open.push(...computeSpans(above));
  }
  return "valid";
}
