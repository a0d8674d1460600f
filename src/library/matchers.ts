/**
 * Matchers for test frameworks, such as `expect(history).toBeLinearizable()`.
 *
 * They do not depend on vitest, and also work with Jest and others that have `expect.extend`.
 */

import { type CheckOptions, checkHistory, loadHistory } from "../../checker/check-history.js";
import type { HistoryEvent } from "../../checker/history/event.js";
import type { History } from "../../checker/history/operation.js";
import type { ReadHistory } from "../../checker/history/reader.js";
import type { CheckName, RunVerdict } from "../../checker/judge.js";
import { chooseWorkload } from "../../checker/workload/detect.js";
import { chooseCommand } from "../core/test-spec.js";
import { createLimitChecker } from "../result/check/limits.js";
import { explainFindings, listUndecided } from "../result/diagnosis/diagnosis-text.js";
import { makeInert } from "../result/diagnosis/inert-text.js";
import { diagnose, type IllustratedViolation } from "../result/diagnosis/violations.js";
import type { FinishedRun } from "../run/result.js";
import { listNotices } from "../search/gate/notices.js";
import { type Attempt, describeFailedAttempt } from "../search/gate/test-result.js";
import type { SuiteResult, SuiteTestResult } from "./suite.js";
import type { SweepResult } from "./sweep.js";

/**
 * Text in any supported format, events (`index`, `time` and `key` are optional), or a history of
 * paired operations.
 */
export type HistoryLike = string | Iterable<Partial<HistoryEvent>> | History;

/** What a matcher returns to the test framework. */
export interface MatcherResult {
  readonly pass: boolean;
  readonly message: () => string;
}

/** Options of the checkers. */
export type MatcherOptions = Pick<
  CheckOptions,
  "stepsMax" | "model" | "workload" | "initial" | "map"
>;

/** Every matcher accepts these options, because they say how the history is read. */
const OPTIONS_OF_READING = ["initial", "map"];
/** These options have an effect only on the matcher of one check. */
const OPTIONS_OF_CHECK: { readonly [checkName in CheckName]?: readonly string[] } = {
  linearizable: ["model", "stepsMax"],
};

/**
 * Reads a history from anything that the matchers accept (see `HistoryLike`).
 * @throws when the input is no valid history, with all problems and their lines
 */
export const toHistory = (given: unknown): History => load(given, {}).history;

function load(given: unknown, options: MatcherOptions): ReadHistory {
  if (given instanceof Promise) {
    throw new TypeError(
      "the matcher got a promise: an await is missing, as in expect(await runTest(test))",
    );
  }
  if (isRunResult(given) || isSuiteResult(given) || isSweepResult(given)) {
    throw new TypeError(
      "this matcher needs a history: state what must hold in `expect` of the test, and use toBeValid",
    );
  }
  if (typeof given === "string" || isHistory(given)) return loadHistory(given, options);
  if (given !== null && typeof given === "object" && Symbol.iterator in given) {
    // The events pass through the reader of JSON lines, which checks them and fills in `index`,
    // `time` and `key`.
    return loadHistory(given as Iterable<object>, options);
  }
  throw new TypeError(
    `invalid history: expected text, events or paired operations, got ${typeof given}`,
  );
}

const isHistory = (given: unknown): given is History =>
  given !== null && typeof given === "object" && "operations" in given && "faults" in given;

/**
 * Checks `checkName`. If it is null, checks what `kvtest check` requires of this kind of history.
 */
function decideCheck(
  read: ReadHistory,
  checkName: CheckName | null,
  options: MatcherOptions,
): RunVerdict {
  // Transactions are linearizable if they are strictly serializable.
  const strict = { workload: { consistency: ["strict-serializable"] } };
  const isOfTransactions =
    checkName === "linearizable" && "consistency" in (chooseWorkload(read, options) ?? {});
  let asked: CheckOptions;
  if (checkName === null) asked = {};
  else if (isOfTransactions) asked = strict;
  else asked = { workload: { name: "register" }, expectedChecks: [checkName] };

  return explain(checkHistory(read, { ...options, ...asked }));
}

function explain(checked: { readonly history: History; readonly verdict: RunVerdict }): RunVerdict {
  const { verdict } = checked;
  return verdict.status === "invalid" ? illustrate(verdict, diagnose(checked).violations) : verdict;
}

const COLUMNS = 100;

/** Returns the verdict with the defects and their diagrams, as the command line prints them. */
function illustrate(verdict: RunVerdict, violations: readonly IllustratedViolation[]): RunVerdict {
  if (violations.length === 0) return verdict;
  const lines = ["", "", ...explainFindings(violations, COLUMNS, true), ...listUndecided(verdict)];
  return { ...verdict, because: lines.join("\n") };
}

/**
 * An unknown verdict fails the matcher with and without `.not`. So does a history without a
 * successful read and write.
 */
function matchCheck(
  checkName: CheckName | null,
  [verb, what]: readonly [string, string],
  { isNot = false }: Context,
  [given, options = {}]: readonly [unknown, MatcherOptions | undefined],
): MatcherResult {
  const accepted = [
    ...(OPTIONS_OF_CHECK[checkName ?? "linearizable"] ?? []),
    ...(checkName === null ? ["workload"] : []),
  ];
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !accepted.includes(name) && !OPTIONS_OF_READING.includes(name)) {
      throw new TypeError(
        `the option ${name} has no effect on this matcher (expected ${accepted.join(" or ") || "none"})`,
      );
    }
  }

  const verdict = decideCheck(load(given, options), checkName, options);
  return toResult(verdict, `the history ${verb}`, what, isNot);
}

function toResult(
  { status, because }: Pick<RunVerdict, "status" | "because">,
  subject: string,
  what: string,
  isNot: boolean,
): MatcherResult {
  if (status === "unknown") {
    return {
      pass: isNot,
      message: () => makeInert(`unknown whether ${subject} ${what}: ${because}`),
    };
  }
  return {
    pass: status === "valid",
    message: () => makeInert(`expected that ${subject} ${isNot ? "not " : ""}${what}: ${because}`),
  };
}

const isRunResult = (given: unknown): given is FinishedRun =>
  typeof given === "object" && given !== null && "verdict" in given && "dir" in given;

const isSuiteResult = (given: unknown): given is SuiteResult =>
  typeof given === "object" && given !== null && "status" in given && "tests" in given;

const isSweepResult = (given: unknown): given is SweepResult =>
  typeof given === "object" && given !== null && "status" in given && "recommended" in given;

/** The result that a program gets has only these parts of its last attempt. */
const toAttempt = ({ outcome, because, command, defects }: SuiteTestResult): Attempt => ({
  ...describeFailedAttempt(because, command, null),
  outcome,
  defects,
});

/** The tests that did not pass, with their defects. */
function describeSuite({ tests, interrupted, page }: SuiteResult): string {
  const others = tests.filter(({ outcome }) => outcome !== "pass");
  return [
    `${tests.length - others.length} passed and ${others.length} did not${interrupted ? " before it was interrupted" : ""}`,
    ...others.flatMap((test) =>
      listNotices(toAttempt(test)).flatMap(({ lines: [first, ...rest] }) => [
        "",
        `${test.name}: ${first}`,
        ...rest.map((line) => line && `   ${line}`),
      ]),
    ),
    "",
    `page: ${page ?? "not written"}`,
  ].join("\n");
}

/** What the test framework gives a matcher as `this`. */
interface Context {
  readonly isNot?: boolean;
}

/** The matchers, for `expect.extend` of Jest. Importing `kvtest/vitest` adds them to vitest. */
export const matchers = {
  /**
   * Expects a valid result of a run, suite or sweep, or a history with what `kvtest check`
   * requires: linearizable objects, serializable transactions, a constant total of accounts, ...
   */
  toBeValid(this: Context, given: unknown, options?: MatcherOptions): MatcherResult {
    if (
      options !== undefined &&
      (isRunResult(given) || isSuiteResult(given) || isSweepResult(given))
    ) {
      throw new TypeError("a run has been checked already, so toBeValid takes no options");
    }

    if (isSweepResult(given)) return toResult(given, "the sweep is", "valid", this.isNot === true);
    if (isSuiteResult(given)) {
      return toResult(
        { ...given, because: describeSuite(given) },
        "the suite is",
        "valid",
        this.isNot === true,
      );
    }
    if (isRunResult(given)) {
      const verdict = illustrate(given.verdict, given.violations);
      const where = `report: ${given.dir}/report.html\nreproduce: ${given.rerun ?? chooseCommand(given.config, given.verdict.status)}`;
      const because = verdict.status === "valid" ? verdict.because : `${verdict.because}\n${where}`;
      return toResult(
        { ...verdict, because },
        `the run in ${given.dir} is`,
        "valid",
        this.isNot === true,
      );
    }
    return matchCheck(null, ["is", "valid"], this, [given, options]);
  },
  /**
   * Expects a sequential order of the operations that respects real time and explains all results.
   */
  toBeLinearizable(this: Context, given: unknown, options?: MatcherOptions): MatcherResult {
    return matchCheck("linearizable", ["is", "linearizable"], this, [given, options]);
  },
  /** Expects that no read returned a value that was provably overwritten before. */
  toHaveFreshReads(this: Context, given: unknown, options?: MatcherOptions): MatcherResult {
    return matchCheck("fresh", ["has", "fresh reads only"], this, [given, options]);
  },
  /** Expects that the replicas agree in the end. The history needs `dump` operations. */
  toConverge(this: Context, given: unknown, options?: MatcherOptions): MatcherResult {
    return matchCheck("converges", ["shows that", "its replicas converge"], this, [given, options]);
  },
  /** Expects a limit, written as in a suite: "p99 < 50ms during partition", "stale reads < 1 %". */
  toMeetLimit(this: Context, given: unknown, limit: string): MatcherResult {
    const checkers = [createLimitChecker(limit)];
    const verdict = explain(checkHistory(load(given, {}), { expectedChecks: [], checkers }));
    return toResult(verdict, "the history is", `within ${limit}`, this.isNot === true);
  },
};
