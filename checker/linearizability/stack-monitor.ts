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

import { countWhile } from "../base/lists.js";
import type { Operation } from "../history/operation.js";
import {
  collectElements,
  computeSpans,
  decideWithDeadlines,
  type Element,
  type Elements,
  isEmptyWhileFull,
  type Span,
} from "./elements.js";
import type { MonitorAnswer } from "./monitor-answer.js";

/**
 * Limit on the number of visits for each element, because deep nesting takes quadratic time. Beyond
 * it, the search decides.
 */
const LOOKS_PER_ELEMENT = 200;
/** A short history may take this many visits, however deep it is. */
const LOOKS_MIN = 50_000_000;

export function checkStack(operations: readonly Operation[]): MonitorAnswer {
  const elements = collectElements(operations, "push", "pop");
  if (elements === "invalid" || elements === "declined") return elements;
  return decideWithDeadlines(elements, (known, missing) =>
    findDeadlines(known, missing, elements.empties),
  );
}

/** Checks the `known` elements, and finds the deadlines of the `missing` ones. */
function findDeadlines(
  known: readonly Element[],
  missing: readonly Element[],
  empties: Elements["empties"],
): ReadonlyMap<Element, number> | "invalid" | "declined" {
  const unchecked = computeSpans(known);
  if (isEmptyWhileFull(empties, unchecked)) return "invalid";

  const byPush = missing.toSorted((a, b) => a.putEnd - b.putEnd);
  const deadlines = findNextEmpties(byPush, empties, unchecked);

  let looksLeft = LOOKS_MIN + LOOKS_PER_ELEMENT * known.length;
  for (let span = unchecked.pop(); span !== undefined; span = unchecked.pop()) {
    looksLeft -= span.elements.length;
    if (looksLeft < 0) return "declined";

    const { from, to } = span;
    // All possible bottom elements are removed at once. If only one were removed, each of the
    // others would be a bottom element of what remains.
    const above: Element[] = [];
    let bottomUntil = Number.NEGATIVE_INFINITY;
    for (const element of span.elements) {
      if (element.putStart > from || element.takeEnd < to) above.push(element);
      else bottomUntil = Math.max(bottomUntil, element.takeEnd);
    }
    if (above.length === span.elements.length) return "invalid";

    // A missing element that was pushed within the span lies on its bottom, and must leave first.
    const first = countWhile(byPush.length, (i) => byPush[i]!.putEnd < from);
    for (let i = first; i < byPush.length && byPush[i]!.putEnd < to; i++) {
      const element = byPush[i]!;
      if (element.putStart < from) continue;
      deadlines.set(element, Math.min(deadlines.get(element)!, bottomUntil));
    }
    for (const inner of computeSpans(above)) unchecked.push(inner);
  }
  return deadlines;
}

/** For each element, the earliest end of a pop that found the stack empty after its push. */
function findNextEmpties(
  byPush: readonly Element[],
  empties: Elements["empties"],
  spans: readonly Span[],
): Map<Element, number> {
  const ends = new Map<Element, number>();
  let earliestEnd = Number.POSITIVE_INFINITY;
  let next = empties.length - 1;
  for (const element of byPush.toReversed()) {
    // A pop cannot find the stack empty within the span in which the push ended.
    const span = spans[countWhile(spans.length, (i) => spans[i]!.from < element.putEnd) - 1];
    const filledAt = span !== undefined && element.putEnd < span.to ? span.from : element.putEnd;
    for (; next >= 0 && empties[next]!.start > filledAt; next--) {
      earliestEnd = Math.min(earliestEnd, empties[next]!.end);
    }
    ends.set(element, earliestEnd);
  }
  return ends;
}
