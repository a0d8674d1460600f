/** For queues and stacks: the intervals in which each element was added and removed. */

import { countWhile } from "../base/lists.js";
import { Interner } from "../history/canonical.js";
import { endOf, type Operation } from "../history/operation.js";

/**
 * The intervals, in event indexes, of the operations that added (put) and removed (take) an
 * element. Both times of the removal are infinite if the element was never removed.
 */
export interface Element {
  readonly putStart: number;
  readonly putEnd: number;
  readonly takeStart: number;
  readonly takeEnd: number;
}

export interface Elements {
  readonly all: readonly Element[];
  /** Intervals of operations that found the object empty. */
  readonly empties: readonly { readonly start: number; readonly end: number }[];
}

/**
 * The elements of a history. "invalid" if an element was removed that was never added, was removed
 * twice, or was removed before it was added. "declined" if an element was added twice, if there are
 * operations that only read, or if it is unknown what was removed.
 *
 * Ignores elements that were added with an unknown outcome and never removed.
 */
export function collectElements(
  operations: readonly Operation[],
  put: string,
  take: string,
): Elements | "invalid" | "declined" {
  const interner = new Interner();
  const puts: Operation[] = [];
  const empties: { start: number; end: number }[] = [];

  for (const op of operations) {
    if (op.f === put) {
      const wasAddedBefore = interner.intern(op.value) < puts.length;
      if (wasAddedBefore) return "declined";
      puts.push(op);
      continue;
    }

    if (op.f !== take || op.type !== "ok") return "declined";
    if (op.result === null) empties.push({ start: op.invoked, end: endOf(op) });
  }

  const taken: (Operation | undefined)[] = [];
  for (const op of operations) {
    if (op.f !== take || op.result === null) continue;
    const element = interner.find(op.result);
    if (element === -1 || taken[element] !== undefined) return "invalid";
    if (endOf(op) < (puts[element]?.invoked ?? 0)) return "invalid";
    taken[element] = op;
  }

  const all = puts.flatMap((op, element): Element[] => {
    const putEnd = endOf(op);
    const removal = taken[element];
    if (removal === undefined && putEnd === Number.POSITIVE_INFINITY) return [];
    const [takeStart, takeEnd] = removal === undefined ? NEVER : [removal.invoked, endOf(removal)];
    return [{ putStart: op.invoked, putEnd, takeStart, takeEnd }];
  });
  return { all, empties };
}

const NEVER = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] as const;

/** Whether an operation found the object empty while it certainly contained something. */
export function isEmptyWhileFull(empties: Elements["empties"], held: readonly Span[]): boolean {
  // Spans are disjoint and ascending, so only the last one that begins before the operation can
  // contain it.
  return empties.some(({ start, end }) => {
    const span = held[countWhile(held.length, (i) => held[i]!.from < start) - 1];
    return span !== undefined && end < span.to;
  });
}

/** A time in which the object certainly was not empty. */
export interface Span {
  readonly from: number;
  readonly to: number;
  /** The elements that were certainly inside during this span. */
  readonly elements: readonly Element[];
}

/**
 * Times in which the object certainly contained at least one element: the unions of overlapping
 * intervals (putEnd, takeStart), ascending.
 */
export function computeSpans(elements: readonly Element[]): Span[] {
  const inside = elements
    .filter(({ putEnd, takeStart }) => putEnd < takeStart)
    .sort((a, b) => a.putEnd - b.putEnd);
  const spans: { from: number; to: number; elements: Element[] }[] = [];
  for (const element of inside) {
    const last = spans.at(-1);
    if (last !== undefined && element.putEnd < last.to) {
      last.to = Math.max(last.to, element.takeStart);
      last.elements.push(element);
    } else {
      spans.push({ from: element.putEnd, to: element.takeStart, elements: [element] });
    }
  }
  return spans;
}

/**
 * An interval of time whose rank in some order is known to lie between `low` and `high`. An
 * interval that begins after another one has ended must be able to rank at least as high as that
 * one.
 */
export interface Ranked {
  readonly start: number;
  readonly end: number;
  readonly low: number;
  readonly high: number;
}

/**
 * Whether the ranks agree with real time: `a.low <= b.high` whenever `a` ends before `b` begins.
 * Sweeps over the beginnings, and keeps the highest `low` of the intervals that have ended.
 * O(n log n).
 */
export function isInOrder(intervals: readonly Ranked[]): boolean {
  const byEnd = intervals.toSorted((a, b) => a.end - b.end);
  let highestLow = Number.NEGATIVE_INFINITY;
  let ended = 0;
  for (const { start, high } of intervals.toSorted((a, b) => a.start - b.start)) {
    for (; ended < byEnd.length && byEnd[ended]!.end < start; ended++) {
      highestLow = Math.max(highestLow, byEnd[ended]!.low);
    }
    if (high < highestLow) return false;
  }
  return true;
}
