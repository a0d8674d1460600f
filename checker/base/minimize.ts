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
 * `keep` gets the list without a piece, and returns null if the piece is needed. Otherwise `keep`
 * returns the list, from which it may drop items that are useless without the piece. `keep` also
 * counts its work in `budget`. When the budget is used up, the result is the shortest list so far.
 */
export function minimize<Item>(
  items: readonly Item[],
  keep: (rest: readonly Item[], removed: readonly Item[]) => readonly Item[] | null,
  budget: RemainingSteps = { left: Number.POSITIVE_INFINITY },
): readonly Item[] {
  let kept = items;
  let pieceSize = Math.ceil(kept.length / 2);

  while (pieceSize >= 1) {
    let hasShrunk = false;
    for (let pieceStart = 0; pieceStart < kept.length; ) {
      if (budget.left <= 0) return kept;

      const rest = keep(
        kept.toSpliced(pieceStart, pieceSize),
        kept.slice(pieceStart, pieceStart + pieceSize),
      );
      if (rest === null) {
        pieceStart += pieceSize;
      } else {
        kept = rest;
        hasShrunk = true;
      }
    }

    // The removal of one item may have made another one useless, so single items are tried again.
    if (pieceSize > 1) pieceSize = Math.ceil(Math.min(pieceSize, Math.max(1, kept.length)) / 2);
    else if (!hasShrunk) break;
  }
  return kept;
}
