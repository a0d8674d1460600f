/** Finds periods that overlap although they must come one after the other. */

import { countBelow } from "./lists.js";

/**
 * What is known about a period: it has begun by `begunBy`, and lasts at least until `lastsUntil`.
 * If `lastsUntil` is the earlier of the two, the period may be a single moment between them.
 */
export interface Extent {
  readonly begunBy: number;
  readonly lastsUntil: number;
}

/**
 * Finds pairs in which each period has begun before the other can have ended. The one that begins
 * earlier comes first. If there is no such pair, all periods can be put in a sequence, as with the
 * zones of Gibbons and Korach, "Testing Shared Memories", section 4.1. O(n log n).
 */
export function findOverlaps<Item extends Extent>(
  items: readonly Item[],
): readonly (readonly [Item, Item])[] {
  const sorted = items.toSorted((a, b) => a.begunBy - b.begunBy);
  const beginnings = sorted.map(({ begunBy }) => begunBy);

  // Entry i is the item that lasts longest among the first i + 1.
  const longest: Item[] = [];
  const pairs: (readonly [Item, Item])[] = [];
  for (const [i, item] of sorted.entries()) {
    // Of the earlier items that began before this item's end, only the longest must be compared.
    const begunBeforeItsEnd = countBelow(beginnings, item.lastsUntil, 0, i);
    const other = longest[begunBeforeItsEnd - 1];
    if (other !== undefined && other.lastsUntil > item.begunBy) pairs.push([other, item]);

    const soFar = longest.at(-1);
    longest.push(soFar !== undefined && soFar.lastsUntil >= item.lastsUntil ? soFar : item);
  }
  return pairs;
}
