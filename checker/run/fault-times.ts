/** Intervals in which faults were active, in recorded time or in event indexes. */

import { countWhile } from "../base/lists.js";
import type { FaultEvent } from "../history/event.js";

/** Times in ns since the start of the run, or event indexes. Both ends are included. */
export interface Interval {
  readonly from: number;
  readonly to: number;
}

export interface FaultInterval extends Interval {
  readonly id: string;
  readonly ended: boolean;
}

/**
 * One interval per fault that began, in order of their ends. A fault that never ended lasts until
 * `end`. `positionOf` returns the time of an event, or its index.
 */
export const faultIntervals = (
  faults: readonly FaultEvent[],
  end: number,
  positionOf: (event: FaultEvent) => number,
): readonly FaultInterval[] => {
  const begun = new Map<string, number>();
  const spans: FaultInterval[] = [];
  for (const event of faults) {
    const { fault: id } = event;
    const from = begun.get(id);
    if (event.phase === "begin") {
      begun.set(id, from ?? positionOf(event));
    } else if (from !== undefined) {
      begun.delete(id);
      spans.push({ id, from, to: positionOf(event), ended: true });
    }
  }

  for (const [id, from] of begun) spans.push({ id, from, to: Math.max(from, end), ended: false });
  return spans;
};

/** Merges overlapping intervals. The result is disjoint and ascending. */
export const mergeIntervals = (spans: readonly Interval[]): readonly Interval[] => {
  const disjoint: Interval[] = [];
  for (const span of [...spans].sort((a, b) => a.from - b.from)) {
    const last = disjoint.at(-1);
    if (last === undefined || last.to < span.from) disjoint.push(span);
    else disjoint[disjoint.length - 1] = { from: last.from, to: Math.max(last.to, span.to) };
  }
  return disjoint;
};

/** Whether from..to overlaps one of the intervals, which must be disjoint and ascending. */
export const overlapsAny = (spans: readonly Interval[], from: number, to: number): boolean => {
  const first = spans[countWhile(spans.length, (i) => spans[i]!.to < from)];
  return first !== undefined && first.from <= to;
};
