/** Runs a test for a rerun, and reads the outcome from its history and verdict. */

import { rmSync } from "node:fs";
import { judgeWithoutLimits } from "../check/limits.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { readHistoryFile } from "../directory/history-file.js";
import { findHistory, readConfig } from "../directory/run-directory.js";
import type { RunControls } from "../harness/run-controls.js";
import { runResolvedTest } from "../harness/run-test.js";
import type { FinishedRun, JudgedHistory } from "../run/result.js";
import { type RunOutcome, summarizeOutcome } from "./shrink/run-outcome.js";

export interface EndedRun {
  /** The result is null if the run failed, for the reason in `error`. */
  readonly result: RunOutcome | null;
  readonly error: string | null;
  /** The run directory. Runs in memory and failed runs have none. */
  readonly dir: string | null;
}

/**
 * Runs a test and evaluates it. The run stays in memory if `options` is null. Returns null if the
 * run was interrupted before it had proven a violation; nothing is left of it then.
 */
export async function evaluateTest(
  resolved: ResolvedTest,
  options: RunControls | null,
): Promise<EndedRun | null> {
  if (options === null) {
    const run = await runResolvedTest(resolved, { out: null, informational: [] });
    return { result: summarizeOutcome(run), error: null, dir: null };
  }

  const { dir, interrupted, verdict } = await runResolvedTest(resolved, options);
  if (interrupted && judgeWithoutLimits(verdict) !== "invalid") {
    rmSync(dir, { recursive: true, force: true });
    return null;
  }
  return evaluateDirectory({ dir, verdict });
}

export async function evaluateDirectory({
  dir,
  verdict,
}: Pick<FinishedRun, "dir" | "verdict">): Promise<EndedRun> {
  return { result: summarizeOutcome({ ...(await readRun(dir)), verdict }), error: null, dir };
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
