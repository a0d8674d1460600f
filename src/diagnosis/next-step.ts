/** What to do about an unknown verdict. Every command and page gives the same advice. */

import type { CheckerName } from "../../checker/checker-names.js";
import { findDetails } from "../../checker/checks.js";
import { isEvidence, type RunVerdict } from "../../checker/judge.js";
import type { CheckResult } from "../../checker/verdict.js";

/** The advice, by the name of the section of src/docs/unknown.md that says more. */
export const ADVICE = {
  "nothing-was-expected":
    "Say what must hold. For registers, that may be --expect linearizable or --expect converges,durable. Most other workloads have a check of their own name, such as --expect counter.",
  "the-run-tested-too-little":
    "If requests failed, try the database with kvtest doctor. If a fault had no effect or no time, raise --time-limit, and check that the nodes talk to each other.",
  "a-situation-was-not-reached":
    "Look at these trials in the report. If the failover takes longer than `failover` in the definition says, raise that field. If the database has no failover, write `failover: never`.",
  "a-fault-had-no-effect":
    "Correct what the reason names, or take that fault, action or promise out of the definition.",
  "the-run-failed":
    "Correct what the error above names. kvtest doctor tries to start the database and to use it.",
  "the-run-was-interrupted": "Run it again, and let it finish.",
  "the-run-did-not-finish":
    "Look for the cause in the errors and the logs of the report. If faults kept the database down, end them sooner. If it is slow, raise --time-limit, --timeout or --recovery-timeout.",
  "the-machine-was-too-busy":
    "Run it again on a machine that is less busy and has free disk space.",
  "the-replicas-could-not-be-compared":
    'Make sure that every node can be read at the end. If the replicas need more time, expect "converges within 2m".',
  "a-limit-could-not-be-measured":
    "Raise --time-limit or --rate, so that there are more operations to measure. If the expectation is about a fault, inject that too. If kvtest was stalled, use a quieter machine instead.",
  "a-check-could-not-decide":
    "Add the option that the reason names, if it names one. If a search was too long, use fewer clients or more keys, or raise --steps-max of kvtest check. If there was too little to check, raise --time-limit.",
  "a-history-from-elsewhere-is-undecided":
    "If the history lacks something, record one that has it. If the reason names an option, add it. If a search was too long, raise --steps-max.",
  "a-checker-failed":
    "Correct the checker, or report the bug if it is one of kvtest. --json prints its stack trace.",
  "a-campaign-is-incomplete":
    "If results are missing, run the same command again. If runs proved nothing, repeat one of them with kvtest run, which says why.",
} as const;

export type NextStep = keyof typeof ADVICE;

/** The advice if the checker with this name could not decide. */
const OF_CHECKER = new Map<CheckerName, NextStep>([
  ["tested", "the-run-tested-too-little"],
  ["completed", "the-run-did-not-finish"],
  ["recovered", "the-machine-was-too-busy"],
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
  if (first?.checker === "expected") return "nothing-was-expected";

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

  const { interrupted, hasMissedAim } = findDetails([verdict], "completed") ?? {};
  if (hasMissedAim === true) return "a-situation-was-not-reached";
  return interrupted === true ? "the-run-was-interrupted" : OF_CHECKER.get(verdict.checker);
}
