/** How a test is run, as opposed to what it tests. */

import type { RunObserver } from "../../core/observer.js";
import type { MakeRoom, PickTrial } from "../../core/trial.js";
import type { RunOptions } from "../run-options.js";

/** How `runResolvedTest` runs a test. None of this changes what is tested. */
export interface RunControls
  extends Pick<
    RunOptions,
    | "id"
    | "attend"
    | "failFast"
    | "sought"
    | "statusWaitMs"
    | "known"
    | "measured"
    | "skipsBaseline"
    | "reportsPass"
    | "progressMs"
    | "cancelsStart"
    | "recallsCommit"
    | "allowsLag"
    | "mayLackEffects"
    | "messages"
    | "suite"
    | "earlierCommands"
  > {
  /** The directory that gets the run directory. Default: "runs". */
  readonly out?: string;
  /**
   * When aborted, the run reverts its faults and checks what was recorded. It is then never valid.
   */
  readonly signal?: AbortSignal;
  /** Receives the progress. Default: nothing is printed. */
  readonly observer?: Partial<RunObserver>;
  /**
   * The command line that repeats the run, for its report. The default is a command with `--like`.
   */
  readonly command?: RunOptions["command"];
  /**
   * For a cluster of a search: chooses its next trial. By default it follows the plan of the test.
   */
  readonly pickTrial?: PickTrial;
  /** Present if `pickTrial` is. */
  readonly makeRoom?: MakeRoom;
  /** Whether the notes on this machine are still to be printed. Default: yes. */
  readonly notesMachine?: boolean;
}

/** For a run that nobody follows, and whose report nobody reads unless it has found something. */
export const IN_BACKGROUND = {
  reportsPass: false,
  progressMs: 1000,
} as const satisfies RunControls;
