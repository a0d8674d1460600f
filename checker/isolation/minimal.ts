/** Reduces a violation to the fewest transactions that still contradict the level. */

import { minimize, type RemainingSteps } from "../base/minimize.js";
import { type Committed, restrict } from "./committed.js";

/**
 * Returns a subset of `txns` that still contradicts the level. `txns` itself must contradict it.
 * `contradicts` decides this for a part of the history, and counts its steps in `budget` if there
 * is one.
 */
export const minimalTransactions = (
  committed: Committed,
  txns: readonly number[],
  contradicts: (part: Committed) => boolean,
  budget?: RemainingSteps,
): readonly number[] => {
  // Restricts the history first, because these are usually few transactions of a long history.
  const part = restrict(committed, txns);
  const keep = (rest: readonly number[]) =>
    rest.length > 0 && contradicts(restrict(part, rest)) ? rest : null;
  return minimize([...txns.keys()], keep, budget).map((i) => txns[i]!);
};
