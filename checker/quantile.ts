/** Exact quantiles of samples. */

/** Ascending copy. Float64Array sorts millions of numbers several times faster than an array. */
export const sortNumbers = (values: Iterable<number>): Float64Array =>
  Float64Array.from(values).sort();

/**
 * Nearest rank: the smallest value that is at least as large as the share `q` (0..1) of all values.
 * NaN if empty.
 */
export const quantile = (ascending: Float64Array, q: number): number =>
  ascending[positionOf(q, ascending.length)] ?? Number.NaN;

const positionOf = (q: number, count: number): number =>
  Math.min(Math.max(1, Math.ceil(q * count)), count) - 1;

export type Quantiles = {
  readonly [name in "count" | "p50" | "p95" | "p99" | "max" | "mean"]: number;
};

/** null if there are no values. */
export function quantiles(values: Iterable<number>): Quantiles | null {
  const ascending = sortNumbers(values);
  const count = ascending.length;
  const at = (q: number): number => quantile(ascending, q);
  const mean = ascending.reduce((sum, value) => sum + value, 0) / count;
  return count === 0
    ? null
    : { count, p50: at(0.5), p95: at(0.95), p99: at(0.99), max: at(1), mean };
}
