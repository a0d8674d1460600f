/** What the experiments keep of a run, computed from its history and verdict. */

import { readHistoryFile } from "../run/history-file.js";
import type { JudgedHistory } from "../run/result.js";
import { findHistory, readConfig, readVerdict } from "../run/run-directory.js";
import { summarizeOutcome } from "./campaign/run-outcome.js";
import { measureRun } from "./sweep/figures.js";

/** `checkers`: those whose verdicts the evaluation needs. */
export const EVALUATIONS = {
  /** For `kvtest sweep`. */
  figures: { checkers: ["linearizable", "fresh", "converges"], evaluate: measureRun },
  /** For `kvtest campaign`. The claims decide. */
  outcome: { checkers: [], evaluate: summarizeOutcome },
} as const satisfies {
  readonly [name: string]: {
    readonly checkers: readonly string[];
    readonly evaluate: (run: JudgedHistory) => unknown;
  };
};

export type EvaluationName = keyof typeof EVALUATIONS;
export type EvaluationResult<Name extends EvaluationName> = ReturnType<(typeof EVALUATIONS)[Name]["evaluate"]>;

/** Evaluates a run directory. Returns a problem if it has no verdict or no readable history. */
export async function evaluateDirectory<Name extends EvaluationName>(
  dir: string,
  name: Name,
): Promise<{ readonly result: EvaluationResult<Name> } | { readonly problem: string }> {
  const config = readConfig(dir);
  if (!config.ok) return { problem: config.problems.join("; ") };
  const verdict = readVerdict(dir);
  const file = findHistory(dir);
  if (verdict === null || !file.ok) return { problem: `${dir}: no verdict or no history` };
  const read = await readHistoryFile(file.value, { allowTruncatedTail: true });
  if (!read.ok) return { problem: `${dir}: cannot read the history` };
  const run = { config: config.value, history: read.history, verdict };
  // The compiler does not relate the entry to its name.
  return { result: EVALUATIONS[name].evaluate(run) as EvaluationResult<Name> };
}
