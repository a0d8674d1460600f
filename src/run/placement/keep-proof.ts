/** Keeps the violation of a run that fails later, so that no retry can replace it by a pass. */

import { completeObserver, type RunObserver } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { UsageError } from "../../core/usage-error.js";
import type { FinishedRun } from "../result.js";
import type { RunControls } from "./run-controls.js";
import { describeRunError } from "./worker.js";

/**
 * Resolves like `run`. If `run` rejects, for example because the process of the run was killed, the
 * history so far is checked.
 * @throws the error of `run`, unless the history proves a violation
 */
export async function keepProof<Result>(
  { checkers }: ResolvedTest,
  options: Pick<RunControls, "observer">,
  run: (observer: RunObserver) => Promise<Result>,
): Promise<Result | FinishedRun> {
  const observer = completeObserver(options.observer);
  let dir = null as string | null;
  const phase: RunObserver["phase"] = (name, detail) => {
    if (name === "start") dir = detail;
    observer.phase(name, detail);
  };

  try {
    return await run({ ...observer, phase });
  } catch (error) {
    // A test with a mistake proves nothing about the database.
    if (dir === null || error instanceof UsageError) throw error;

    const { judgeFailedRun } = await import("../../result/check/judge-run.js");
    const judged = await judgeFailedRun(dir, { allowUntested: false, checkers, observer });
    if (judged === null) throw error;

    const warning = `the run failed after it had found a violation: ${describeRunError(error)}`;
    observer.warning(warning);
    return { ...judged, dir, interrupted: true, warnings: [warning] };
  }
}
