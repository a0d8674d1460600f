/** The result of a checker: valid, unknown or invalid, with the events that prove it. */

import type { Json } from "./history/event.js";

/**
 * Combined verdicts take the highest severity: unknown never hides invalid and never counts as
 * valid.
 */
export const SEVERITY = { valid: 0, unknown: 1, invalid: 2 } as const;
/** valid, invalid (with a proof) or unknown. All are truthy, so compare with "valid". */
export type Validity = keyof typeof SEVERITY;

/** The result of one checker. */
export interface Verdict<Details = Json> {
  readonly status: Validity;
  /** Name of the checker, such as "linearizable" or "converges". */
  readonly checker: string;
  /** One sentence for people. `#12` refers to the event with index 12. */
  readonly because: string;
  /**
   * Indexes of the events that prove an invalid verdict, which always has some. Empty when valid.
   */
  readonly witness: readonly number[];
  /** The invocations that `because` is about, if the witness has more. */
  readonly example?: readonly number[];
  /** Findings of the checker as JSON of bounded size: counts, counterexamples, samples. */
  readonly details: Details;
  /**
   * What the verdict is about. Without a role, it decides a property of the database.
   * - evidence: the verdict decides whether the database was tested, and not what it guarantees.
   * - limit: the verdict compares a measurement with a bound.
   */
  readonly role?: "evidence" | "limit";
  /**
   * For an invalid verdict: the number of trials, from the first one on, after which the property
   * still held. Absent if that number is not known.
   */
  readonly heldForTrials?: number;
  /**
   * For an invalid verdict: the events before this one prove it, and the later ones were excused or
   * undecided. Absent: the verdict is about the whole history.
   */
  readonly provenBefore?: number;
  /**
   * The acknowledged writes that this checker found missing. Absent if the checker does not count
   * them, or could not.
   */
  readonly lostWrites?: LostWrites;
  /**
   * For data that cannot be read between the trials: for each lost write, the last operation that
   * showed it.
   */
  readonly lastSeen?: readonly number[];
}

export interface LostWrites {
  /** Acknowledged writes that are proven to be missing at the end. */
  readonly count: number;
  /** Further writes that later reads did not show. They are lost, or hidden by stale reads. */
  readonly possibly: number;
}

/** Whether the checker has thrown, which is a bug in it. */
export const hasThrown = ({ details }: Verdict<unknown>): boolean =>
  typeof details === "object" && details !== null && "stack" in details;

/** The most severe status of these verdicts, or "valid" if there are none. */
export const worstValidity = (verdicts: Iterable<{ readonly status: Validity }>): Validity => {
  let answer: Validity = "valid";
  for (const verdict of verdicts) {
    if (SEVERITY[verdict.status] > SEVERITY[answer]) answer = verdict.status;
  }
  return answer;
};

/**
 * The status of a check. A violation is a proof, so it counts even if something else is undecided.
 */
export function toValidity(found: {
  readonly isViolated: boolean;
  readonly isUndecided: boolean;
}): Validity {
  if (found.isViolated) return "invalid";
  return found.isUndecided ? "unknown" : "valid";
}
