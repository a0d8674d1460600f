/** Finds the times in which operations waited and none succeeded. */

import { countAtMost } from "../base/lists.js";
import { sortNumbers } from "../quantile.js";
import { REJECTED, SERVED } from "./latency.js";
import type { TimeRange } from "./performance-details.js";
import type { Samples } from "./samples.js";

export interface Gap extends TimeRange {
  /** Whether an operation failed in it, and whether no success ends it. */
  readonly hasFailure: boolean;
  readonly isOpen: boolean;
}

/**
 * The gaps between the successes among `rows`, ascending. A gap begins with the success before it or, if all clients were idle
 * then, with the next operation. A compare-and-set that finds another value is neither a success nor a wait.
 *
 * `rows`: in order of invocation. `isOwn`: false for an operation that only kept others from being sent.
 */
export function findGaps(samples: Samples, rows: readonly number[], isOwn: (row: number) => boolean): Gap[] {
  const { startMs, endMs, outcome } = samples;
  const waiting = rows.filter((row) => !isOwn(row) || outcome[row] !== REJECTED);
  const listEnds = (isServed: boolean) =>
    sortNumbers(
      waiting.filter((row) => isOwn(row) && (outcome[row] === SERVED) === isServed).map((row) => endMs[row]!),
    );
  const [successes, failures] = [listEnds(true), listEnds(false)];
  const lastMs = waiting.reduce((ms, row) => Math.max(ms, endMs[row]!), 0);
  const gaps: Gap[] = [];
  for (let [i, first] = [0, 0]; i <= successes.length; i++) {
    const [previous, toMs] = [successes[i - 1] ?? -1, successes[i] ?? lastMs];
    while (first < waiting.length && endMs[waiting[first]!]! <= previous) first++;
    const fromMs = Math.max(previous, startMs[waiting[first] ?? -1] ?? toMs);
    const hasFailure = countAtMost(failures, toMs) > countAtMost(failures, previous);
    if (toMs > fromMs) gaps.push({ fromMs, toMs, hasFailure, isOpen: i === successes.length });
  }
  return gaps;
}

export const lengthOf = ({ fromMs, toMs }: TimeRange): number => toMs - fromMs;

/** The time that is in both lists, which are ascending and disjoint. */
export function intersectRanges(a: readonly TimeRange[], b: readonly TimeRange[]): TimeRange[] {
  const common: TimeRange[] = [];
  for (let [i, j] = [0, 0]; i < a.length && j < b.length; a[i]!.toMs < b[j]!.toMs ? i++ : j++) {
    const range = { fromMs: Math.max(a[i]!.fromMs, b[j]!.fromMs), toMs: Math.min(a[i]!.toMs, b[j]!.toMs) };
    if (range.toMs > range.fromMs) common.push(range);
  }
  return common;
}
