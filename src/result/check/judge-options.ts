/** Derives the options of the checkers from the configuration of a run. */

import type { CheckerName } from "../../../checker/checker-names.js";
import { CONSISTENCY_NAMES } from "../../../checker/consistency/models.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import {
  builtInChecks,
  CHECK_NAMES,
  type Checker,
  type JudgeOptions,
} from "../../../checker/judge.js";
import { MODEL_NAMES } from "../../../checker/model/models.js";
import { SEVERITY } from "../../../checker/verdict.js";
import { hideAroundNames, hideAroundWords, hideSecrets, replaceTexts } from "../../core/secrets.js";
import type { TestSpec } from "../../core/test-spec.js";
import { createLimitChecker } from "./limits.js";

export interface CheckOptions {
  readonly allowUntested: boolean;
  /** Budget of each search, in steps. */
  readonly stepsMax?: number;
  /** Checkers to run in addition to those that decide the expectations. Default: all that apply. */
  readonly informational?: readonly CheckerName[];
  /** The code of the checkers that the test names. */
  readonly checkers?: readonly Checker[];
}

export function createJudgeOptions(
  config: TestSpec,
  { allowUntested, stepsMax, informational, checkers = [] }: CheckOptions,
): JudgeOptions {
  const { workload, expectedChecks, limits = [] } = config;
  const usualCheckers = limits.length === 0 ? informational : undefined;
  return {
    workload: workload.check ?? undefined,
    expectedChecks,
    checkers: [
      ...listRecordedCheckers(config, checkers.map(hideInResults)),
      ...limits.map(createLimitChecker),
    ],
    isRun: true,
    latestWriteWins: config.database.latestWriteWins,
    unpromised: config.unpromised,
    allowUntested,
    availability: config.database.availability,
    consistency: workload.check?.consistency,
    stepsMax,
    // The built-in checkers know nothing about the workload of a user. Limits are measured by
    // checkers that nothing expects.
    informational: workload.check === null ? ["statistics"] : usualCheckers,
  };
}

/** The statuses and roles of results, and the names of checks and models. */
const NAMES = [
  ...Object.keys(SEVERITY),
  "evidence",
  ...CHECK_NAMES,
  ...CONSISTENCY_NAMES,
  ...MODEL_NAMES,
  ...LEVELS.map(({ name }) => name),
];

/**
 * Wraps a checker so that secrets are hidden in its results. What the checker of a user returns or
 * throws is foreign text, even if it looks like a verdict of kvtest.
 */
const hideInResults = (checker: Checker): Checker => ({
  name: checker.name,
  check(history, found) {
    try {
      const result = checker.check(history, found);
      const hide = builtInChecks.has(checker.check)
        ? hideAroundWords
        : (text: string) => hideAroundNames(text, NAMES);
      return replaceTexts(result, hide);
    } catch (error) {
      if (!(error instanceof Error)) throw hideSecrets(String(error));
      const { message, stack = "" } = error;
      throw Object.assign(error, { message: hideSecrets(message), stack: hideSecrets(stack) });
    }
  },
});

/**
 * The checkers that the test names. A checker whose code is missing from `code` answers unknown, so
 * the test cannot pass.
 */
export const listRecordedCheckers = (
  { checkers = [] }: Pick<TestSpec, "checkers">,
  code: readonly Checker[] = [],
): readonly Checker[] =>
  checkers.map(
    (name) =>
      code.find((checker) => checker.name === name) ?? {
        name,
        check: () => ({
          status: "unknown",
          because: "this checker is part of the test's code, which a run directory never loads",
        }),
      },
  );
