/** The result of a checker: valid, unknown or invalid, with the events that prove it. */

import { formatNumber } from "./base/text.js";
import type { CheckerName } from "./checker-names.js";
import type { Finding } from "./finding.js";
import type { ProofExtent } from "./history/proof-extent.js";
import type { Pattern } from "./pattern.js";
import type { Row } from "./row.js";
import type { Excuse } from "./run/excuses.js";
import type { Untested } from "./untested.js";

/**
 * Combined verdicts take the highest severity: unknown never hides invalid and never counts as
 * valid.
 */
export const SEVERITY = { valid: 0, unknown: 1, invalid: 2 } as const;
/** valid, invalid (with a proof) or unknown. All are truthy, so compare with "valid". */
export type Validity = keyof typeof SEVERITY;

/** The result of one checker. `Details` are the figures that only this checker has. */
export interface CheckResult<Details = unknown> {
  /** Whether the property holds. */
  readonly status: Validity;
  /** Name of the checker, such as "linearizable" or "converges". */
  readonly checker: CheckerName;
  /** One sentence for people. `#12` refers to the event with index 12. */
  readonly because: string;
  /**
   * Indexes of the events that prove an invalid verdict, which always has some. Empty when valid.
   */
  readonly witness: readonly number[];
  /** JSON of bounded size: counts, counterexamples, samples. */
  readonly details: Details;
  /**
   * For an invalid verdict: the first violations, in the same form for all checkers. Default: one,
   * which `because` describes and `witness` proves.
   */
  readonly findings?: readonly Finding[];
  /** The invocations that `because` is about, if the witness has more. */
  readonly example?: readonly number[];
  /** Set if the proof is too long to be listed. */
  readonly wholeProof?: ProofExtent;
  /** What the result is about, such as `serializable`. Default: the name of the checker. */
  readonly properties?: readonly string[];
  /** Its row of the scorecard. Default: yes, no or "?", followed by `because`. */
  readonly row?: Row;
  /** The kind of defect that it has found, if its name does not say that. */
  readonly pattern?: Pattern;
  /** Set if the checker has thrown, which is a bug in it or in the user's model. */
  readonly thrown?: { readonly stack: string | null; readonly mistakeOfModel?: string };
  /** Set if a user wrote the checker, so that its details may have any shape. */
  readonly isCustom?: true;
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
  /** What this checker has seen and not counted. Absent if there is nothing. */
  readonly excuses?: readonly Excuse[];
  /** For a valid verdict: what the checker would have accepted even if it were wrong. */
  readonly untested?: readonly Untested[];
}

export type { Row };

/** The acknowledged writes that are missing at the end of a history. */
export interface LostWrites {
  /** Acknowledged writes that are proven to be missing at the end. */
  readonly count: number;
  /** Further writes that the last reads lack, although those reads may only have been stale. */
  readonly possibly: number;
  /** The number of writes that were either found or lost, if the checker knows it. */
  readonly total?: number;
  /** The invocation of each lost write. A sum does not show which of its additions are lost. */
  readonly invoked?: readonly number[];
  /**
   * For the writes of registers, with which `invoked` begins: the event that ended the first
   * read-back in which each was missing.
   */
  readonly foundAt?: readonly number[];
}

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

/** Every cell of a scorecard or of a table is yes, no, none, a number, or "?". */
export function formatAnswer({ status, count }: { status: Validity; count?: number }): string {
  if (status === "unknown") return "?";
  if (count === undefined) return status === "valid" ? "yes" : "no";
  return count === 0 ? "none" : formatNumber(count);
}
