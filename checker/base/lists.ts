/** Binary search, lists and counts in maps, and entries of tables. */

/**
 * Number of entries of an ascending list that are less than `bound`. Searches only from `low` to
 * `high` - 1.
 */
export function countBelow(
  ascending: ArrayLike<number>,
  bound: number,
  low = 0,
  high = ascending.length,
): number {
  let from = low;
  let to = high;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (ascending[middle]! < bound) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** Number of entries of an ascending list that are at most `bound`. */
export const countAtMost = (ascending: ArrayLike<number>, bound: number): number =>
  countWhile(ascending.length, (i) => ascending[i]! <= bound);

/**
 * The first index from 0 to count - 1 for which `holds` is false, or `count` if there is none.
 * This is a binary search, so `holds` must be false for every later index too.
 */
export function countWhile(count: number, holds: (i: number) => boolean): number {
  let from = 0;
  let to = count;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (holds(middle)) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** How often each item occurs, in the order of their first occurrences. */
export function countEach<Item>(items: Iterable<Item>): Map<Item, number> {
  const counts = new Map<Item, number>();
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1);
  return counts;
}

/** Appends a member to the list of `key`, and creates the list if necessary. */
export function addTo<Key, Member>(lists: Map<Key, Member[]>, key: Key, member: Member): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [member]);
  else list.push(member);
}

/** The entry of a table for a name from outside, which may be "constructor" or "toString". */
export const lookUp = <Entry>(
  table: { readonly [name: string]: Entry },
  name: string,
): Entry | undefined => (Object.hasOwn(table, name) ? table[name] : undefined);
