/**
 * Decides stacks of distinct elements. In a span of time in which the stack is certainly not empty,
 * one element must be at the bottom throughout: its push began before the span, and its pop ended
 * after the span. If a span has no such element, the history is illegal. If there are several, any
 * of them will do. Without the bottom element, the others form shorter spans, which are checked in
 * the same way.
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

  const unchecked = computeSpans(elements.all);
  if (isEmptyWhileFull(elements.empties, unchecked)) return "invalid";

  let looks = 0;
  for (let span = unchecked.pop(); span !== undefined; span = unchecked.pop()) {
    looks += span.elements.length;
    if (looks > LOOKS_MAX) return "declined";

    const { from, to } = span;
    // All possible bottom elements are removed at once. If only one were removed, each of the
    // others would be a bottom element of what remains.
    const above = span.elements.filter(({ putStart, takeEnd }) => putStart > from || takeEnd < to);
    if (above.length === span.elements.length) return "invalid";
    unchecked.push(...computeSpans(above));
  }
  return "valid";
}
