/**
 * Delta debugging (Zeller and Hildebrandt, Simplifying and isolating failure-inducing input, 2002).
 */

/** A budget that several searches share. */
export interface RemainingSteps {
  left: number;
}

/**
 * Removes smaller and smaller pieces of a list, until no single item can be removed. `keep` returns
 * the rest if it suffices, perhaps without further items that are useless without the removed ones,
 * and otherwise null. Once `budget` is used up, which is for `keep` to count, the result is what is
 * left by then.
 */
export function minimize<Item>(
  items: readonly Item[],
  keep: (rest: readonly Item[], removed: readonly Item[]) => readonly Item[] | null,
  budget: RemainingSteps = { left: Number.POSITIVE_INFINITY },
): readonly Item[] {
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); size >= 1; ) {
    let isSmaller = false;
    for (let at = 0; at < kept.length; ) {
      if (budget.left <= 0) return kept;
      const rest = keep(kept.toSpliced(at, size), kept.slice(at, at + size));
      if (rest === null) at += size;
      else [kept, isSmaller] = [rest, true];
    }
    if (size > 1) size = Math.ceil(Math.min(size, Math.max(1, kept.length)) / 2);
    else if (!isSmaller) break;
  }
  return kept;
}
