/** Decides what the verdicts of runs mean for their test, and for the suite. Pure. */

import type { RunVerdict } from "../../../checker/judge.js";
import { type Excuse, joinExcuses } from "../../../checker/run/excuses.js";
import { toValidity, type Validity } from "../../../checker/verdict.js";
import type { SuiteTest } from "../../config/suite.js";
import { KVTEST } from "../../core/own-command.js";
import { hideInCommand } from "../../core/secrets.js";
import type { NextStep } from "../../result/diagnosis/advice.js";
import type { Defect, SuiteViolation } from "../../result/diagnosis/defects.js";
import type { Outline } from "../../result/diagnosis/outline.js";

/** The outcome is unknown if the test is inconclusive and the suite does not accept that. */
export type TestOutcome = "pass" | "fail" | "unknown";

export interface Attempt {
  /** The run directory with the worst verdict; null when the run failed. */
  readonly dir: string | null;
  /** The run directories that the other clusters of a search have kept. */
  readonly otherDirs: readonly string[];
  readonly seed: number;
  /** The command that repeats this attempt. */
  readonly command: string;
  /** The verdict without the limits. */
  readonly verdict: Validity;
  readonly outcome: TestOutcome;
  readonly because: string;
  /** The defects of all its clusters, the most harmful first. */
  readonly defects: readonly Defect[];
  /** The first violation of each of those. */
  readonly violations: readonly SuiteViolation[];
  /** Those defects in full, as lines. */
  readonly details: readonly string[];
  /** The failures that nodes have logged, in a sentence for each cluster that has any. */
  readonly logged: readonly string[];
  /** What the user can do if there is no outline. */
  readonly nextStep?: NextStep | null;
  /** Absent when the run failed. */
  readonly outline?: Outline;
  readonly tookMs: number;
}

export interface TestResult {
  readonly name: string;
  readonly index: number;
  readonly expected: "valid" | "invalid";
  readonly expect: readonly string[];
  /** The outcome of the last attempt. */
  readonly outcome: TestOutcome;
  readonly because: string;
  /** Whether it passed after an earlier attempt had not. */
  readonly flaky: boolean;
  /** All attempts, at least one. Only the last one can be conclusive. */
  readonly attempts: readonly Attempt[];
}

/**
 * Creates a result for a test that could not run to its end, or for a whole suite that could not
 * start, so that a CI server shows the failure.
 */
export function describeFailure(
  because: string,
  name = "kvtest ci",
  command = `${KVTEST} ci`,
  nextStep: NextStep | null = "the-run-failed",
): TestResult {
  return describeSingleAttempt(name, describeFailedAttempt(because, command, nextStep));
}

/** The result of something that is no test of a suite, and has had one attempt. */
export const describeSingleAttempt = (name: string, attempt: Attempt): TestResult => ({
  name,
  index: 0,
  expected: "valid",
  expect: [],
  outcome: attempt.outcome,
  because: attempt.because,
  flaky: false,
  attempts: [attempt],
});

/** An attempt that has left no run to tell of. */
export const describeFailedAttempt = (
  because: string,
  command: string,
  nextStep: NextStep | null = "the-run-failed",
): Attempt => ({
  outcome: "unknown",
  because,
  dir: null,
  otherDirs: [],
  seed: 0,
  command: hideInCommand(command),
  verdict: "unknown",
  defects: [],
  violations: [],
  details: [],
  logged: [],
  nextStep,
  tookMs: 0,
});

/** Compares the verdict with the expected one. */
export function decideOutcome(
  test: Pick<SuiteTest, "expected" | "unknown">,
  { status, because }: Pick<RunVerdict, "status" | "because">,
): { readonly outcome: TestOutcome; readonly because: string } {
  if (status === "unknown") {
    return { outcome: test.unknown === "pass" ? "pass" : "unknown", because };
  }
  if (test.expected === "valid") return { outcome: status === "valid" ? "pass" : "fail", because };
  return status === "invalid"
    ? { outcome: "pass", because: `invalid, as expected: ${because}` }
    : { outcome: "fail", because: `the suite expects a violation, but none was found: ${because}` };
}

/**
 * Whether to repeat the test. A proven violation is final. An unknown verdict may be decided by
 * another run, and a limit may have been missed because the machine was busy.
 */
export function shouldRetry(
  test: Pick<SuiteTest, "retries" | "unknown" | "expected">,
  attempts: readonly Attempt[],
): boolean {
  const last = attempts.at(-1);
  if (last === undefined || last.outcome === "pass" || attempts.length > test.retries) return false;
  // Another try would have the same time, and exceed the limit.
  if ((last.outline ?? last).nextStep === "the-time-was-too-short") return false;
  if (last.outcome === "unknown") return test.unknown === "retry";
  return test.expected === "valid" && last.dir !== null && last.verdict !== "invalid";
}

/** Of an interrupted test, only a proven violation counts. */
export const countsIfInterrupted = ({ verdict, outcome }: Attempt): boolean =>
  verdict === "invalid" && outcome === "fail";

export const INTERRUPTED = "kvtest was interrupted before this test ended";

/** Keeps what an interrupted attempt has seen, and takes back what it would make of that. */
export function leaveUnfinished(attempt: Attempt): Attempt {
  const { outline } = attempt;
  const because = outline?.reason ? `${INTERRUPTED}\n${outline.reason}` : INTERRUPTED;
  const nextStep = "the-run-was-interrupted";
  const unfinished = { title: "not finished", reason: because, nextStep, untested: [] } as const;
  return {
    ...attempt,
    outcome: "unknown",
    because,
    nextStep,
    outline: outline && { ...outline, ...unfinished },
  };
}

/** A result without any test is no pass. */
export const judgeSuite = (
  results: readonly { readonly outcome: TestOutcome }[],
  isInterrupted: boolean,
): Validity =>
  toValidity({
    isViolated: results.some(({ outcome }) => outcome === "fail"),
    isUndecided:
      isInterrupted || results.length === 0 || results.some(({ outcome }) => outcome === "unknown"),
  });

/** What a test has shown, in a few words, given what its suite expects. */
export function describeOutline(
  { expected, outcome }: TestResult,
  { title, reason }: Outline,
): string {
  if (reason !== "") return outcome === "pass" ? `${title}, which the suite accepts` : title;
  if (expected === "invalid") {
    return outcome === "pass" ? `${title}, as the suite expects` : "no violation was found";
  }
  return title;
}

/** A retry that passes does not take back what the nodes of an earlier attempt have logged. */
export const listLogged = (attempts: readonly Attempt[]): readonly string[] => [
  ...new Set(attempts.flatMap(({ logged }) => logged)),
];

/** Nor does it take back what was excused in that attempt. */
export const listExcuses = (attempts: readonly Attempt[]): readonly Excuse[] =>
  joinExcuses(attempts.flatMap(({ outline }) => outline?.excuses ?? []));
