/** Random choices of a schedule. */

import { draw } from "../../checker/base/random.js";

/** Draws with a fixed seed and index; each label gives an independent number. */
export type LabelledDraw = (label: string) => number;

export const createDraw =
  (seed: number, index: number, place: string): LabelledDraw =>
  (label) =>
    draw(seed, index, `${place}/${label}`);

/** Maps a share in [0, 1) to a number in [low, high). */
export const interpolate = (low: number, high: number, share: number): number =>
  low + (high - low) * share;

/**
 * Maps a share to a number in [low, high]: linearly if the range is within one order of magnitude,
 * otherwise logarithmically.
 */
export const interpolateScale = ([low, high]: readonly [number, number], share: number): number =>
  low > 0 && high > 10 * low ? low * (high / low) ** share : interpolate(low, high, share);

/** Maps a share to an integer from low to high, inclusive. */
export const interpolateInteger = (low: number, high: number, share: number): number =>
  low + Math.min(high - low, Math.floor((high - low + 1) * share));

/** Returns the items in random order (Fisher-Yates). */
export function shuffle<T>(items: readonly T[], pick: LabelledDraw, label: string): T[] {
  const out: T[] = [];
  items.forEach((item, i) => {
    const j = interpolateInteger(0, i, pick(`${label}/${i}`));
    const moved = out[j];
    if (j === i || moved === undefined) {
      out.push(item);
    } else {
      out.push(moved);
      out[j] = item;
    }
  });
  return out;
}

/** Returns one of the items, all equally likely. The list must not be empty. */
export function pickOne<T>(items: readonly T[], share: number): T {
  const item = items[interpolateInteger(0, items.length - 1, share)];
  if (item === undefined) throw new Error("pickOne: the list is empty");
  return item;
}
