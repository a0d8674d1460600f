/** What sweeps and reruns keep of a run, computed from its history and verdict. */

import { rmSync } from "node:fs";
import type { CheckerName } from "../../checker/checker-names.js";
import { judgeWithoutLimits } from "../check/limits.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { UsageError } from "../core/usage-error.js";
import { readHistoryFile } from "../directory/history-file.js";
import { findHistory, readConfig } from "../directory/run-directory.js";
import type { RunControls } from "../harness/run-controls.js";
import { runResolvedTest } from "../harness/run-test.js";
import type { FinishedRun, JudgedHistory } from "../run/result.js";
import { summarizeOutcome } from "./shrink/run-outcome.js";
import { measureRun } from "./sweep/figures.js";

/** The ways to evaluate a run. Each lists the checkers whose verdicts it needs. */
export const EVALUATIONS = {
  /** `kvtest sweep` compares figures, whatever the database promises. */
  figures: {
    checkers: ["linearizable", "fresh", "converges", "statistics", "tested"],
    evaluate: measureRun,
  },
  /** A rerun needs only the verdicts of the expectations. */
  outcome: { checkers: [], evaluate: summarizeOutcome },
} as const satisfies {
  readonly [name: string]: {
    readonly checkers: readonly CheckerName[];
    readonly evaluate: (run: JudgedHistory) => unknown;
  };
};

export type EvaluationName = keyof typeof EVALUATIONS;
export type EvaluationResult<Name extends EvaluationName> = ReturnType<
  (typeof EVALUATIONS)[Name]["evaluate"]
>;

export interface EndedRun<Result> {
  /** The result is null if the run failed, for the reason in `error`. */
  readonly result: Result | null;
  readonly error: string | null;
  /** The whole error, if it is a mistake of the user. */
  readonly mistake?: UsageError;
  /** The run directory. Runs in memory and failed runs have none. */
  readonly dir: string | null;
  /** Why the run broke off, if it did so after it had proven a violation. */
  readonly brokeOff?: string;
}

/** Cuts an error down to what fits into a line of results. */
export const shortenError = (text: string): string =>
  text.split("\n").slice(0, 3).join(" ").slice(0, 300);

/** A run that fails after a violation has the reason as its last warning. */
export const explainBreak = ({ interrupted, warnings }: FinishedRun): string | undefined =>
  interrupted ? shortenError(warnings.at(-1) ?? "the run was interrupted") : undefined;

/**
 * Runs a test and evaluates it. The run stays in memory if `options` is null. Returns null if the
 * run was interrupted before it had proven a violation; nothing is left of it then.
 */
export async function evaluateTest(
  resolved: ResolvedTest,
  options: RunControls | null,
  name: string,
): Promise<EndedRun<unknown> | null> {
  // The name comes from `Runner.evaluate`, which accepts only valid ones.
  const { evaluate, checkers } = EVALUATIONS[name as EvaluationName];
  if (options === null) {
    const run = await runResolvedTest(resolved, { out: null, informational: checkers });
    return { result: evaluate(run), error: null, dir: null };
  }

  const ended = await runResolvedTest(resolved, options);
  const { dir, interrupted, verdict } = ended;
  if (interrupted && judgeWithoutLimits(verdict) !== "invalid") {
    rmSync(dir, { recursive: true, force: true });
    return null;
  }

  return {
    result: evaluate({ ...(await readRun(dir)), verdict }),
    error: null,
    dir,
    brokeOff: explainBreak(ended),
  };
}

/** Reads a run directory. Throws if its configuration or history cannot be read. */
export async function readRun(dir: string): Promise<Omit<JudgedHistory, "verdict">> {
  const config = readConfig(dir);
  if (!config.ok) throw new Error(config.problems.join("; "));

  const file = findHistory(dir);
  if (!file.ok) throw new Error(`${dir}: no history`);

  const read = await readHistoryFile(file.value, { allowTruncatedTail: true });
  if (!read.ok) throw new Error(`${dir}: cannot read the history`);
  return { config: config.value, history: read.history };
}
