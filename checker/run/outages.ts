/** Finds the periods in which operations were not served. */

import { countAtMost, countBelow } from "../base/lists.js";
import { sortNumbers } from "../quantile.js";
import { ABORTED, type LatencyColumns, REFUSED, STALLED, TIMED_OUT } from "./latency.js";
import type { TimeRange } from "./performance-details.js";

/** A database that aborts this many transactions in a row does not serve them. */
const ABORTS_MIN = 20;

export interface OutageBounds {
  readonly span: TimeRange;
  /** When faults began and ended, ms, ascending. */
  readonly faultBegins: Float64Array;
  readonly faultEnds: Float64Array;
}

/**
 * The outages of the operations in `rows`, ascending and disjoint. An outage lies between two successes, and needs an
 * operation that began between them and failed or timed out, or the middle of one that stalled. A time without operations
 * is no outage.
 *
 * It began between the last success and the first such operation: at a fault that began then, otherwise in the middle.
 * The same holds for its end. So its length does not depend on the rate. Without a later success or end of a fault,
 * it lasts to the end.
 */
export function findOutages(columns: LatencyColumns, rows: readonly number[], bounds: OutageBounds): TimeRange[] {
  const { startMs, endMs, result } = columns;
  const { span, faultBegins, faultEnds } = bounds;
  const troubled = rows.filter((row) => [STALLED, ABORTED, TIMED_OUT, REFUSED].includes(result[row]!));
  if (troubled.length === 0) return [];
  const successes = sortNumbers(rows.filter((row) => result[row]! <= STALLED).map((row) => endMs[row]!));
  // By the number of earlier successes.
  const gaps = new Map<number, { first: number; last: number; weight: number }>();
  for (const row of troubled) {
    // Answers that were on their way may arrive just after a stall began.
    const before = countAtMost(successes, result[row] === STALLED ? (startMs[row]! + endMs[row]!) / 2 : startMs[row]!);
    const gap = gaps.get(before) ?? { first: startMs[row]!, last: 0, weight: 0 };
    gap.last = Math.max(gap.last, endMs[row]!);
    gap.weight += result[row] === ABORTED ? 1 : ABORTS_MIN;
    gaps.set(before, gap);
  }
  return [...gaps].flatMap(([before, { first: earliest, last, weight }]) => {
    if (weight < ABORTS_MIN) return [];
    const [previous, next] = [successes[before - 1], successes[before]];
    const first = Math.max(earliest, previous ?? 0);
    const begin = faultBegins[countAtMost(faultBegins, first) - 1] ?? Number.NEGATIVE_INFINITY;
    const end = faultEnds[countBelow(faultEnds, last)] ?? Number.POSITIVE_INFINITY;
    const from = begin >= (previous ?? span.fromMs) ? begin : previous === undefined ? 0 : (previous + first) / 2;
    const to = end <= (next ?? span.toMs) ? end : next === undefined ? span.toMs : (Math.min(last, next) + next) / 2;
    return intersectRanges([{ fromMs: from, toMs: to }], [span]);
  });
}

export const lengthOf = ({ fromMs, toMs }: TimeRange): number => toMs - fromMs;
export const sumLengths = (ranges: readonly TimeRange[]): number => ranges.reduce((ms, one) => ms + lengthOf(one), 0);

/** The same time, as ascending and disjoint ranges. */
export function mergeRanges(ranges: readonly TimeRange[]): TimeRange[] {
  const merged: TimeRange[] = [];
  for (const { fromMs, toMs } of ranges.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last === undefined || last.toMs < fromMs) merged.push({ fromMs, toMs });
    else merged[merged.length - 1] = { fromMs: last.fromMs, toMs: Math.max(last.toMs, toMs) };
  }
  return merged;
}

/** The time that is in both lists, which are ascending and disjoint. */
export function intersectRanges(a: readonly TimeRange[], b: readonly TimeRange[]): TimeRange[] {
  const common: TimeRange[] = [];
  for (let [i, j] = [0, 0]; i < a.length && j < b.length; a[i]!.toMs < b[j]!.toMs ? i++ : j++) {
    const range = { fromMs: Math.max(a[i]!.fromMs, b[j]!.fromMs), toMs: Math.min(a[i]!.toMs, b[j]!.toMs) };
    if (range.toMs > range.fromMs) common.push(range);
  }
  return common;
}
