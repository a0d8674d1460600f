/** Finds the details of the built-in checkers, with their types. */

import type { CompletionDetails } from "./run/completion.js";
import type { ConvergenceDetails } from "./run/convergence-details.js";
import type { PerformanceDetails } from "./run/performance-details.js";
import type { VacuityDetails } from "./run/vacuity.js";
import type { StalenessDetails } from "./staleness/details.js";
import { hasThrown, type Verdict } from "./verdict.js";
import type { LinearizabilityDetails } from "./linearizability/details.js";

interface DetailsByChecker {
  readonly completed: CompletionDetails;
  readonly converges: ConvergenceDetails;
  readonly fresh: StalenessDetails;
  readonly linearizable: LinearizabilityDetails;
  readonly "not-vacuous": VacuityDetails;
  readonly statistics: PerformanceDetails;
}

/**
 * The details of a built-in checker; null if it did not run or has thrown. Only for verdicts that
 * this process has created: those from a file need validation.
 */
export function findDetails<Name extends keyof DetailsByChecker>(
  verdicts: readonly Verdict<unknown>[],
  name: Name,
): DetailsByChecker[Name] | null {
  const verdict = verdicts.find(({ checker }) => checker === name);
  if (verdict === undefined || hasThrown(verdict) || typeof verdict.details !== "object") {
    return null;
  }

  // Each checker returns the type that is listed under its name.
  return verdict.details as DetailsByChecker[Name] | null;
}
