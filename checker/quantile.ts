/** Exact quantiles of samples. */

/** An ascending copy. Float64Array sorts millions of numbers several times faster than an array. */
export const sortNumbers = (values: Iterable<number>): Float64Array =>
  new Float64Array(values).sort();

/**
 * Nearest rank: the smallest value that is at least as large as the share `q` (0..1) of all values.
 * NaN if empty.
 */
export const quantile = (ascending: Float64Array, q: number): number =>
  ascending[positionOf(q, ascending.length)] ?? Number.NaN;

const positionOf = (q: number, count: number): number =>
  Math.min(Math.max(1, Math.ceil(q * count)), count) - 1;
