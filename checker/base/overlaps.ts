/**
 * Finds things that must come one after the other, but each of which must come before the other.
 */

import { countBelow } from "./lists.js";

/**
 * It has begun at `begunBy` at the latest, and lasts at least until `lastsUntil`, which may be
 * earlier.
 */
export interface Extent {
  readonly begunBy: number;
  readonly lastsUntil: number;
}

/**
 * Pairs in which each has begun before the other can have ended, the earlier one first. If there is
 * none, all can be put in a sequence, as with the zones of Gibbons and Korach, "Testing Shared
 * Memories", section 4.1. O(n log n).
 */
export function findOverlaps<Item extends Extent>(
  items: readonly Item[],
): readonly (readonly [Item, Item])[] {
  const sorted = items.toSorted((a, b) => a.begunBy - b.begunBy);
  const beginnings = sorted.map(({ begunBy }) => begunBy);
  /** Of the first i + 1 items, the one that lasts longest. */
  const longest: Item[] = [];
  return sorted.flatMap((item, i) => {
    const other = longest[countBelow(beginnings, item.lastsUntil, 0, i) - 1];
    longest.push(i > 0 && longest[i - 1]!.lastsUntil >= item.lastsUntil ? longest[i - 1]! : item);
    return other !== undefined && other.lastsUntil > item.begunBy ? [[other, item] as const] : [];
  });
}
