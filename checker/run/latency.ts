/**
 * Latency percentiles that include timeouts, and that do not omit what a stuck client could not
 * send.
 */

import { addTo } from "../base/lists.js";
import type { Latency, LatencyValue, LatencyWindow, TimeRange } from "./performance-details.js";

/** How an operation ended, as far as latency and availability are concerned. */
export const SERVED = 0;
export const TIMED_OUT = 1;
// The following outcomes have no latency, because a quick refusal would make it look better.
/** The answer was no: a compare-and-set found another value. */
export const REJECTED = 2;
/** A transaction lost a conflict. */
export const ABORTED = 3;
/** The operation failed quickly, without being processed. */
export const REFUSED = 4;
/**
 * The operation began during start-up or after the time of a trial, or had just begun when the
 * history ended.
 */
export const UNMEASURED = 5;

/** One entry per operation, in order of invocation. The report's page has the same columns. */
export interface LatencyColumns {
  readonly startMs: Float64Array;
  readonly endMs: Float64Array;
  /** How each operation ended: `SERVED`, `TIMED_OUT` and so on. */
  readonly result: ArrayLike<number>;
  /**
   * For each operation, the number of others of its kind that were due but not sent, because it
   * occupied the client.
   */
  readonly blocked: ArrayLike<number>;
}

/**
 * Nearest-rank percentiles of the operations in `rows`; null if none succeeded or timed out.
 *
 * A timeout is at least as slow as the time that it took. Measuring only what was sent would hide a
 * stuck client behind one sample (coordinated omission; Tene, "How NOT to Measure Latency", 2015).
 * So each operation that a timeout blocked counts as equally slow.
 */
export function measureLatency(columns: LatencyColumns, rows: Iterable<number>): Latency | null {
  const { startMs, endMs, result, blocked } = columns;
  const values: number[] = [];
  let samples = 0;
  let shortestTimeout = Number.POSITIVE_INFINITY;

  for (const row of rows) {
    const outcome = result[row]!;
    const hasLatency = outcome <= TIMED_OUT;
    if (!hasLatency) continue;

    const ms = endMs[row]! - startMs[row]!;
    samples++;
    values.push(ms);

    if (outcome !== TIMED_OUT) continue;
    shortestTimeout = Math.min(shortestTimeout, ms);
    for (let i = 0; i < blocked[row]!; i++) values.push(ms);
  }
  if (samples === 0) return null;

  // A high percentile needs enough samples for one of them to lie above it.
  const ascending = new Float64Array(values).sort();
  const percentile = (percent: number, samplesMin: number): LatencyValue => {
    const ms = ascending[Math.ceil((percent * ascending.length) / 100) - 1]!;
    return { ms, isLowerBound: shortestTimeout <= ms, hasFewSamples: samples < samplesMin };
  };
  const max = percentile(100, 10);
  const mean = { ...max, ms: values.reduce((sum, ms) => sum + ms, 0) / values.length };
  return {
    samples,
    p50: percentile(50, 10),
    p95: percentile(95, 20),
    p99: percentile(99, 100),
    max,
    mean,
  };
}

/** Divides a range into `count` windows, and measures the operations that began in each. */
export function measureWindows(
  columns: LatencyColumns,
  rows: Iterable<number>,
  { fromMs, toMs, count }: TimeRange & { readonly count: number },
): readonly LatencyWindow[] {
  const width = (toMs - fromMs) / count;
  const groups = new Map<number, number[]>();
  for (const row of rows) addTo(groups, Math.floor((columns.startMs[row]! - fromMs) / width), row);

  return Array.from({ length: count }, (_, i) => {
    const latency = measureLatency(columns, groups.get(i) ?? []);
    return latency === null
      ? []
      : { fromMs: fromMs + i * width, toMs: fromMs + (i + 1) * width, latency };
  }).flat();
}
