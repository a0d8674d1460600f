/**
 * Random numbers as a hash of (seed, index, label) instead of a stream.
 *
 * The same arguments always give the same number, so a combinator can ask several children and use
 * one answer. A new draw with its own label changes no other draw, so old seeds keep their meaning
 * after unrelated edits.
 */

import { countAtMost } from "./lists.js";

const TWO_21 = 2 ** 21;
const TWO_32 = 2 ** 32;
const TWO_53 = 2 ** 53;

/** A number that is uniform in [0, 1), with 53 random bits. Seed and index are safe integers. */
export function draw(seed: number, index: number, label: string): number {
  // Two 32-bit lanes, because with one lane two of 100,000 draws would probably collide. Every step
  // is a bijection of its lane, so different indexes with the same seed and label never collide
  // within a lane.
  let a = 0x2545f491;
  let b = 0x6a09e667;
  const absorb = (word: number): void => {
    a = Math.imul(a ^ word, 0x9e3779b1);
    a ^= a >>> 15;
    b = Math.imul(b ^ word, 0x85ebca77);
    b ^= b >>> 13;
  };

  for (let i = 0; i < label.length; i++) absorb(label.charCodeAt(i));
  absorb(label.length);
  absorb(seed | 0);
  absorb(Math.floor(seed / TWO_32) | 0);
  absorb(index | 0);
  absorb(Math.floor(index / TWO_32) | 0);

  // The result has the 32 bits of one lane, followed by 21 bits of the other.
  a = finalize(a ^ (b << 7));
  b = finalize(b ^ a);
  return ((a >>> 0) * TWO_21 + (b >>> 11)) / TWO_53;
}

/**
 * The finalizer of MurmurHash3 (Appleby): each input bit flips each output bit with probability of
 * about 1/2.
 */
function finalize(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/** A separate seed for part `index` of a run: a safe integer. */
export const deriveSeed = (seed: number, index: number, label: string): number =>
  Math.floor(draw(seed, index, label) * TWO_53);

/** Maps a uniform draw u to 0 .. n-1, all equally likely. */
export const uniformIndex = (u: number, n: number): number => Math.min(Math.floor(u * n), n - 1);

/**
 * Returns a function that maps a uniform draw to 0 .. n-1, index i with probability proportional to
 * 1 / (i + 1)^skew (Zipf's law; skew 0: uniform). Builds a table of n cumulative weights: create
 * the function once and reuse it.
 */
export function zipf(n: number, skew: number): (u: number) => number {
  if (!Number.isSafeInteger(n) || n < 1) {
    throw new RangeError(`zipf: n is ${n}, expected a positive integer`);
  }
  if (!(skew >= 0) || !Number.isFinite(skew)) {
    throw new RangeError(`zipf: skew is ${skew}, expected a number >= 0`);
  }
  if (skew === 0 || n === 1) return (u) => uniformIndex(u, n);

  const cumulative = new Float64Array(n);
  let sum = 0;
  for (let i = 0; i < n; i++) {
    sum += (i + 1) ** -skew;
    cumulative[i] = sum;
  }
  return (u) => Math.min(countAtMost(cumulative, u * sum), n - 1);
}
