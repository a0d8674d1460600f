/**
 * Delta debugging (Zeller and Hildebrandt, Simplifying and isolating failure-inducing input, 2002).
 */

/** A budget that several searches share. */
export interface RemainingSteps {
  left: number;
}

/**
 * Removes smaller and smaller pieces of a list, until no single item can be removed.
 *
 * `keep` gets the list without a piece. It returns null if that is not enough. Otherwise it returns
 * the list, from which it may drop items that are useless without the piece. It also counts its
 * work in `budget`; when that is used up, the result is what is left by then.
 */
export function minimize<Item>(
  items: readonly Item[],
  keep: (rest: readonly Item[], removed: readonly Item[]) => readonly Item[] | null,
  budget: RemainingSteps = { left: Number.POSITIVE_INFINITY },
): readonly Item[] {
  let kept = items;
  let size = Math.ceil(kept.length / 2);

  while (size >= 1) {
    let hasShrunk = false;
    for (let at = 0; at < kept.length; ) {
      if (budget.left <= 0) return kept;

      const rest = keep(kept.toSpliced(at, size), kept.slice(at, at + size));
      if (rest === null) {
        at += size;
      } else {
        kept = rest;
        hasShrunk = true;
      }
    }

    // The removal of one item may have made another one useless, so single items are tried again.
    if (size > 1) size = Math.ceil(Math.min(size, Math.max(1, kept.length)) / 2);
    else if (!hasShrunk) break;
  }
  return kept;
}
