/** For queues, stacks and priority queues: the intervals in which each element was added and removed. */

import { countWhile } from "../base/lists.js";
import { Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { endOf, type Operation } from "../history/operation.js";
import type { MonitorAnswer } from "./monitor-answer.js";

/**
 * The intervals, in event indexes, of the operations that added (put) and removed (take) an
 * element. Both times of the removal are infinite if the element was never removed.
 */
export interface Element {
  readonly value: Json;
  readonly putStart: number;
  readonly putEnd: number;
  readonly takeStart: number;
  readonly takeEnd: number;
}

export interface Elements {
  readonly all: readonly Element[];
  /** Intervals of operations that found the object empty. */
  readonly empties: readonly { readonly start: number; readonly end: number }[];
  /** The invocations of the takes of unknown outcome, ascending. */
  readonly unknownTakes: readonly number[];
}

/**
 * The elements of a history. "invalid" if an element was removed that was never added, was removed
 * twice, or was removed before it was added. "declined" if an element was added twice, or if there
 * are operations that only read.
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
  const unknownTakes: number[] = [];

  for (const op of operations) {
    if (op.f === put) {
      const wasAddedBefore = interner.intern(op.value) < puts.length;
      if (wasAddedBefore) return "declined";
      puts.push(op);
      continue;
    }

    if (op.f !== take) return "declined";
    if (op.type !== "ok") unknownTakes.push(op.invoked);
    else if (op.result === null) empties.push({ start: op.invoked, end: endOf(op) });
  }

  const taken: (Operation | undefined)[] = [];
  for (const op of operations) {
    if (op.f !== take || op.type !== "ok" || op.result === null) continue;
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
    return [{ value: op.value, putStart: op.invoked, putEnd, takeStart, takeEnd }];
  });
  return { all, empties, unknownTakes };
}

const NEVER = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] as const;

/** Whether no operation returned the element. */
export const isMissing = ({ takeStart }: Element): boolean =>
  takeStart === Number.POSITIVE_INFINITY;

/** Lets the takes of unknown outcome remove these elements, the earliest take the first element. */
export const assignTakes = (missing: readonly Element[], takes: readonly number[]): Element[] =>
  missing.map((element, i) => ({ ...element, takeStart: takes[i] ?? element.takeStart }));

/**
 * Checks the `known` elements exactly. If they are legal, it returns for each `missing` element an
 * event by which its removal must have begun, or else the known ones cannot be legal beside it.
 */
export type FindDeadlines = (
  known: readonly Element[],
  missing: readonly Element[],
) => ReadonlyMap<Element, number> | "invalid" | "declined";

/**
 * Decides a container in which takes of unknown outcome may have removed the elements that nobody
 * returned. The earliest take gets the element with the earliest deadline. If one is too late even
 * so, the history is illegal. Otherwise that choice is checked exactly. Rarely only another choice
 * would be legal, so a failure of that check decides nothing.
 */
export function decideWithDeadlines(
  { all, unknownTakes }: Elements,
  findDeadlines: FindDeadlines,
): MonitorAnswer {
  const missing = unknownTakes.length === 0 ? [] : all.filter(isMissing);
  const known = missing.length === 0 ? all : all.filter((element) => !isMissing(element));
  const deadlines = findDeadlines(known, missing);
  if (typeof deadlines === "string") return deadlines;
  if (missing.length === 0) return "valid";

  const deadlineOf = (element: Element): number =>
    Math.min(deadlines.get(element) ?? Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER);
  const byDeadline = missing.toSorted((a, b) => deadlineOf(a) - deadlineOf(b));
  const assigned = assignTakes(byDeadline, unknownTakes);
  const isLate = assigned.some(
    ({ takeStart }, i) => takeStart > (deadlines.get(byDeadline[i]!) ?? Number.POSITIVE_INFINITY),
  );
  if (isLate) return "invalid";
  return typeof findDeadlines([...known, ...assigned], []) === "string" ? "declined" : "valid";
}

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

/** Whether the ranks agree with real time: `a.low <= b.high` whenever `a` ends before `b` begins. */
export const isInOrder = (intervals: readonly Ranked[]): boolean =>
  findDisorder(intervals) === null;

/**
 * Returns two intervals whose ranks contradict real time, or null.
 * Sweeps over the beginnings, and keeps the highest `low` of the intervals that have ended.
 * O(n log n).
 */
export function findDisorder<Interval extends Ranked>(
  intervals: readonly Interval[],
): readonly [earlier: Interval, later: Interval] | null {
  const byEnd = intervals.toSorted((a, b) => a.end - b.end);
  let highest: Interval | undefined;
  let ended = 0;
  for (const later of intervals.toSorted((a, b) => a.start - b.start)) {
    for (; ended < byEnd.length && byEnd[ended]!.end < later.start; ended++) {
      if (highest === undefined || byEnd[ended]!.low > highest.low) highest = byEnd[ended];
    }
    if (highest !== undefined && later.high < highest.low) return [highest, later];
  }
  return null;
}
