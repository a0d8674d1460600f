/**
 * Tells the defect that reruns look for from other bugs with its name. Otherwise the fix of one could not
 * be confirmed while the store has another. Pure.
 */

import type { KnownDefect } from "../../core/traits.js";
import { isAmongKinds, leaveOutExplained, OLD_VALUES } from "./kinds.js";
import { accepts, selectUnaccepted } from "./known-entries.js";
import type { Observation } from "./observations.js";

type Form = Pick<Observation, "kind" | "mayBe" | "place">;

export interface Sought {
  readonly signature: string;
  /** The entries of the known defects from which it differs. What they accept is not this defect. Default: none. */
  readonly others?: readonly KnownDefect[];
  /**
   * What it has shown before the store was changed. Another kind or place is then a further defect.
   * Default: the store is unchanged, so each may be a symptom of the same bug.
   */
  readonly before?: readonly Form[];
}

/**
 * Describes the defect that has shown so. If a list of entries accepts only some of these observations,
 * the defect is the rest.
 */
export function describeSought(
  signature: string,
  observations: readonly Observation[],
  lists: readonly (readonly KnownDefect[])[],
): Sought {
  let own = leaveOutExplained(observations).filter(
    (seen) => seen.signature === signature && !seen.isImplied,
  );
  for (const known of lists) {
    const unaccepted = selectUnaccepted(known, own);
    if (unaccepted.length > 0) own = [...unaccepted];
  }
  const others = lists.flat().filter((entry) => !own.some((seen) => accepts(entry, seen)));
  return { signature, others };
}

/** Those observations of one cluster that are of this defect. */
export const selectSought = (
  { signature, others = [], before }: Sought,
  observations: readonly Observation[],
): readonly Observation[] =>
  selectUnaccepted(others, leaveOutExplained(observations)).filter(
    (seen) => seen.signature === signature && (before?.some((one) => isAlike(one, seen)) ?? true),
  );

/** Half a fix of old reads may leave only those that go back in time, so all their kinds are alike. */
function isAlike(earlier: Form, { kind, place }: Observation): boolean {
  const kinds = OLD_VALUES.includes(kind) ? OLD_VALUES : [kind];
  return isAmongKinds(earlier, kinds) && earlier.place === place;
}
