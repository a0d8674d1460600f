/** Joins the measurements of a setting, and says when two settings differ by more than chance. Pure. */

import { meanBy, median, sumBy } from "es-toolkit";
import { choosePrecision } from "../../../checker/base/text.js";
import { quantile, sortNumbers } from "../../../checker/quantile.js";
import type { LatencyValue } from "../../../checker/run/performance-details.js";
import { formatLatency } from "../../../checker/run/performance-text.js";
import { wilsonInterval } from "../../../checker/staleness/wilson.js";
import type { RequestCount, Speed } from "../record/cluster.js";

/** How fast the reads or the writes of a setting were. Each latency is the median of its runs. */
export interface JoinedSpeed extends Speed {
  /**
   * How far from `p50` the median of any run may lie, in ms: it covers the differences between the
   * runs, and the uncertainty within each. Null if a run was too short to say.
   */
  readonly spreadMs: number | null;
}

/** Returns null if there is no run, or one has too few operations for a median. */
export function joinSpeeds(speeds: readonly Speed[]): JoinedSpeed | null {
  if (speeds.length === 0 || speeds.some(({ p50 }) => p50.hasFewSamples)) return null;

  const join = (name: "p50" | "p99"): LatencyValue => ({
    ms: median(speeds.map((speed) => speed[name].ms)),
    isLowerBound: speeds.some((speed) => speed[name].isLowerBound),
    hasFewSamples: speeds.some((speed) => speed[name].hasFewSamples),
  });
  const p50 = join("p50");
  const bounds = speeds.flatMap((speed) => [speed.p50.ms, ...boundMedian(speed)]);
  const spreadMs = Math.max(...bounds.map((ms) => Math.abs(ms - p50.ms)));
  return {
    p50,
    p99: join("p99"),
    spreadMs: Number.isNaN(spreadMs) ? null : spreadMs,
    throughput: meanBy(speeds, ({ throughput }) => throughput),
    mediansMs: speeds.flatMap(({ mediansMs }) => mediansMs),
  };
}

/** With fewer samples, not even the least and the greatest enclose the true median in 9 of 10 cases. */
const SAMPLES_MIN = 5;

/**
 * The lower and the upper bound of the median of a run, in ms. Whatever the distribution, the true median
 * lies within √n ranks of the median of n samples in 19 of 20 cases. With too few they are not numbers.
 */
function boundMedian({ mediansMs }: Speed): readonly number[] {
  const sorted = sortNumbers(mediansMs);
  if (sorted.length < SAMPLES_MIN) return [Number.NaN];
  return [-1, 1].map((side) => quantile(sorted, 0.5 + side / Math.sqrt(sorted.length)));
}

/** Whether `one` is faster than `other` by more than their spreads. */
export const isFaster = (one: JoinedSpeed | null, other: JoinedSpeed | null): boolean =>
  one !== null &&
  other !== null &&
  one.p50.ms + (one.spreadMs ?? Infinity) < other.p50.ms - (other.spreadMs ?? Infinity);

/** Such as `21 ms ±3`. The spread has the unit and the digits of the median, and is rounded up. */
export function formatSpeed({ p50, spreadMs }: JoinedSpeed): string {
  const { unitMs, decimals } = choosePrecision(p50.ms);
  const step = unitMs / 10 ** decimals;
  const steps = Math.ceil(Number(((spreadMs ?? 0) / step).toFixed(6)));
  const spread = spreadMs === null ? "?" : (steps / 10 ** decimals).toFixed(decimals);
  return `${formatLatency(p50)}\u00a0±${spread}`;
}

export const joinRequests = (counts: readonly RequestCount[]): RequestCount => ({
  failed: sumBy(counts, ({ failed }) => failed),
  total: sumBy(counts, ({ total }) => total),
});

/** Whether a smaller share of requests has failed with `one` than with `other`, by more than chance. */
export const failsLess = (one: RequestCount, other: RequestCount): boolean =>
  one.total > 0 &&
  other.total > 0 &&
  wilsonInterval(one.failed, one.total)[1] < wilsonInterval(other.failed, other.total)[0];
