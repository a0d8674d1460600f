/**
 * Decides priority queues of distinct elements. An element can be taken at any moment at which no
 * better one is certainly inside. So the elements are visited from the best to the worst, and each
 * covers the time in which it certainly was inside. The history is illegal exactly if a take finds
 * its whole interval covered.
 *
 * Based on Lee and Mathur (OOPSLA 2025). O(n log n).
 */

import { countBelow } from "../base/lists.js";
import type { Json } from "../history/event.js";
import type { Operation } from "../history/operation.js";
import { sortNumbers } from "../quantile.js";
import { collectElements, decideWithDeadlines, type Element, type Elements } from "./elements.js";
import type { MonitorAnswer } from "./monitor-answer.js";

/** `isBefore` says whether the first value is taken before the second. */
export const checkPriorityQueue =
  (isBefore: (a: Json, b: Json) => boolean) =>
  (operations: readonly Operation[]): MonitorAnswer => {
    const elements = collectElements(operations, "insert", "poll");
    if (elements === "invalid" || elements === "declined") return elements;

    return decideWithDeadlines(elements, (known, missing) => {
      const byPriority = [...known, ...missing].sort((a, b) =>
        isBefore(a.value, b.value) ? -1 : 1,
      );
      return findDeadlines(byPriority, new Set(missing), elements.empties);
    });
  };

/** Checks the elements that are not `missing`, and finds the deadlines of the others. */
function findDeadlines(
  byPriority: readonly Element[],
  missing: ReadonlySet<Element>,
  empties: Elements["empties"],
): ReadonlyMap<Element, number> | "invalid" {
  // Only the ends of covered times matter. Gap g is the time before the one of these with the index g.
  const bounds = sortNumbers(byPriority.flatMap(({ putEnd, takeStart }) => [putEnd, takeStart]));
  const gapAfter = (event: number): number => countBelow(bounds, event + 0.5);
  const uncovered = new Uncovered(bounds.length + 1);

  // For each take from the best to the worst, its end and the first gap in which it can take effect.
  const takes: { readonly element?: Element; readonly gap: number; readonly end: number }[] = [];
  const canTake = (start: number, end: number, element?: Element): boolean => {
    const gap = uncovered.findFrom(gapAfter(start));
    takes.push({ element, gap, end });
    return gap <= countBelow(bounds, end);
  };

  for (const element of byPriority) {
    const { putStart, putEnd, takeStart, takeEnd } = element;
    if (missing.has(element)) {
      takes.push({ element, gap: gapAfter(putEnd), end: Number.POSITIVE_INFINITY });
      continue;
    }
    const isTaken = takeEnd !== Number.POSITIVE_INFINITY;
    if (isTaken && !canTake(Math.max(putStart, takeStart), takeEnd, element)) return "invalid";
    if (putEnd < takeStart) uncovered.cover(gapAfter(putEnd), countBelow(bounds, takeStart));
  }
  if (!empties.every(({ start, end }) => canTake(start, end))) return "invalid";

  // A missing element must be gone by the end of each worse take that cannot precede its insertion.
  // `earliestEnds` is a Fenwick tree of the minimum over all gaps from a given one on.
  const deadlines = new Map<Element, number>();
  const earliestEnds = new Float64Array(bounds.length + 2).fill(Number.POSITIVE_INFINITY);
  for (const { element, gap, end } of missing.size === 0 ? [] : takes.reverse()) {
    for (let at = gap + 1; at > 0; at -= at & -at) {
      earliestEnds[at] = Math.min(earliestEnds[at]!, end);
    }
    if (element === undefined || !missing.has(element)) continue;

    let deadline = Number.POSITIVE_INFINITY;
    for (let at = gap + 1; at < earliestEnds.length; at += at & -at) {
      deadline = Math.min(deadline, earliestEnds[at]!);
    }
    deadlines.set(element, deadline);
  }
  return deadlines;
}

/** The gaps that are not covered yet, as a union-find structure. */
class Uncovered {
  /** For each gap, itself if it is uncovered, and otherwise a later one with none uncovered between. */
  readonly #next: Int32Array;

  constructor(count: number) {
    this.#next = new Int32Array(count + 1).map((_, gap) => gap);
  }

  /** The first uncovered gap from this one on. */
  findFrom(first: number): number {
    const next = this.#next;
    let gap = first;
    while (next[gap] !== gap) {
      next[gap] = next[next[gap]!]!;
      gap = next[gap]!;
    }
    return gap;
  }

  cover(first: number, last: number): void {
    for (let gap = this.findFrom(first); gap <= last; gap = this.findFrom(gap)) {
      this.#next[gap] = gap + 1;
    }
  }
}
