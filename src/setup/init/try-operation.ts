/** Finds out whether a command of an operator works, by giving it the trial that a run would. */

import { findDetails } from "../../../checker/checks.js";
import { withOptions } from "../../config/options.js";
import { requireResolved } from "../../config/resolve-test.js";
import type { TestSource } from "../../core/resolved-test.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { runResolvedTest } from "../../run/placement/run-test.js";

export interface TriedOperation {
  readonly works: boolean;
  /** What the store has replied, or why the operation does not work. */
  readonly evidence: string;
  /** The violation that its trial has found, if it has. */
  readonly violation?: string;
}

/**
 * Runs the trial of one kind of fault.
 * @throws what `runResolvedTest` throws
 */
export async function tryOperation(
  loaded: TestSource,
  name: string,
  controls: RunControls,
): Promise<TriedOperation> {
  // The first trial of each kind runs whatever the time limit is.
  const resolved = requireResolved(withOptions(loaded, { nemesis: name, timeLimit: "1s" }));
  const { status, because, verdicts } = (await runResolvedTest(resolved, controls)).verdict;
  const own = (findDetails(verdicts, "tested")?.faults ?? []).filter(({ f }) => f === name);
  const effective = own.findLast((fault) => fault.effective === true);
  if (effective === undefined || status === "unknown") return { works: false, evidence: because };

  const violation = status === "invalid" ? because : undefined;
  return { works: true, evidence: effective.evidence ?? "", violation };
}
