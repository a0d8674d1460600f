/** Finds the details of the built-in checkers, with their types. */

import type { CompletionDetails } from "./run/completion.js";
import type { ConvergenceDetails } from "./run/convergence-details.js";
import type { PerformanceDetails } from "./run/performance-details.js";
import type { TestedDetails } from "./run/tested.js";
import type { StalenessDetails } from "./staleness/details.js";
import type { Verdict, Result } from "./verdict.js";
import type { LinearizabilityDetails } from "./linearizability/details.js";
import type { EventualSetDetails } from "./workload/eventual-set.js";
import type { checkIntact } from "./edge-cases.js";
import type { IsolationDetails } from "./isolation/details.js";
import type { SurvivalDetails } from "./run/survival.js";
import type { StrongestDetails } from "./consistency/strongest-details.js";

interface DetailsByChecker {
  readonly consistency: StrongestDetails;
  readonly "eventual-set": EventualSetDetails;
  readonly intact: NonNullable<ReturnType<typeof checkIntact>>["details"];
  readonly isolation: IsolationDetails;
  readonly survived: SurvivalDetails;
  readonly completed: CompletionDetails;
  readonly converges: ConvergenceDetails;
  readonly fresh: StalenessDetails;
  readonly linearizable: LinearizabilityDetails;
  readonly tested: TestedDetails;
  readonly statistics: PerformanceDetails;
}

/** The details of a built-in checker; null if it did not run, has thrown or was replaced. */
export function findDetails<Name extends keyof DetailsByChecker>(
  results: readonly (Result | null)[],
  name: Name,
): DetailsByChecker[Name] | null {
  const result = results.find((one) => one?.checker === name && !one.isCustom);
  // Each checker returns the type that is listed under its name.
  return (result as Verdict<DetailsByChecker[Name]> | undefined)?.details ?? null;
}

/**
 * Whether the nodes were compared by their dumps. A node may pass a read on, so a comparison of
 * reads says nothing about replicas.
 */
export function hasComparedDumps(results: readonly Result[]): boolean {
  const details = findDetails(results, "converges");
  return details !== null && details.source !== "reads";
}

/** Whether this is the result of `checkSurvival`, and names exits that were no failure. */
export const hasAllowedExits = (result: Result): boolean =>
  result.status === "valid" && Boolean(findDetails([result], "survived")?.allowedCount);
