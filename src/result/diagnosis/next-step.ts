/** Chooses the advice for an unknown verdict. */

import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import { isEvidence, type RunVerdict } from "../../../checker/judge.js";
import type { CheckResult } from "../../../checker/verdict.js";
import type { NextStep } from "./advice.js";

/** The advice if the checker with this name could not decide. */
const OF_CHECKER = new Map<CheckerName, NextStep>([
  ["tested", "the-run-tested-too-little"],
  ["completed", "the-run-did-not-finish"],
  ["assertions", "an-assertion-could-not-be-read"],
  ["recovered", "the-machine-was-too-busy"],
  ["service", "the-machine-was-too-busy"],
  ["converges", "the-replicas-could-not-be-compared"],
  ["durable", "the-replicas-could-not-be-compared"],
]);

/**
 * Chooses the advice for an unknown verdict, and returns null for any other. Missing evidence comes
 * first, because it explains why other checks could not decide.
 */
export function findNextStep({ status, verdicts, expectedChecks }: RunVerdict): NextStep | null {
  if (status !== "unknown") return null;

  const open = verdicts.filter(
    (check) => check.status === "unknown" && expectedChecks.includes(check.checker),
  );
  const first = open.find(isEvidence) ?? open[0];
  if (first?.thrown) return "a-checker-failed";
  if (first?.checker === "expected") {
    return findDetails([first], "expected") ? "a-fault-had-no-effect" : "nothing-was-expected";
  }

  // Only kvtest's own runs must have completed, and only they can be repeated with its options.
  if (!expectedChecks.includes("completed")) return "a-history-from-elsewhere-is-undecided";
  return (first && chooseStep(first)) ?? "a-check-could-not-decide";
}

function chooseStep(verdict: CheckResult): NextStep | undefined {
  if (verdict.role === "limit") return "a-limit-could-not-be-measured";

  // The evidence of a fault that could not be undone says what failed.
  const { faults = [] } = findDetails([verdict], "tested") ?? {};
  if (faults.some(({ ended, evidence }) => !ended && evidence !== null)) {
    return "a-fault-had-no-effect";
  }

  const { interrupted, hasMissedAim, hasMissedData } = findDetails([verdict], "completed") ?? {};
  if (hasMissedData === true) return "a-fault-had-no-effect";
  if (hasMissedAim === true) return "a-situation-was-not-reached";
  return interrupted === true ? "the-run-was-interrupted" : OF_CHECKER.get(verdict.checker);
}
