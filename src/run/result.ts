/** What a run returns. */

import type { RunConfig } from "../core/test-spec.js";
import type { JudgedRun } from "../result/check/judge-run.js";

/** The outcome of a run. */
export interface FinishedRun extends JudgedRun {
  /** The run directory, with `report.html` and `history.jsonl`. */
  readonly dir: string;
  readonly config: RunConfig;
  /** Whether the run was stopped before its end. */
  readonly interrupted: boolean;
  /** What went wrong without changing the verdict, such as nodes that had no private networks. */
  readonly warnings: readonly string[];
  /**
   * For a test that no file exports: the command that runs this program again with the same seed.
   */
  readonly rerun?: string;
}
