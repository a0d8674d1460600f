/**
 * Where the trials of a cluster come from: its own plan (`plan-source.ts`), or a search that has many
 * clusters (`search-source.ts`). The loop in `run-trials.ts` knows only this interface.
 */

import type { Remark, RunEventValues } from "../../checker/run/run-record.js";
import type { Instruction, PickedTrial, Trial, TrialReport, TrialResult } from "../core/trial.js";

export interface TrialSource {
  /** Gets the trial before, and resolves with the next one, or with null if the cluster is to end. */
  next(ended: EndedTrial | null): Promise<NextTrial | null>;
  /** What was not tested, once the trials have ended. */
  listLeftOut(): RunEventValues["left-out"];
}

/** A trial, and how it is to be run. */
export interface NextTrial
  extends Pick<PickedTrial, "trial" | "failover" | "accepted" | "isSerial"> {
  /** Until this time of the run's clock, a wait for the database holds up nothing else. Default: now. */
  readonly freeUntilMs?: number;
  /** Whether it is run once more if it misses its aim by chance. Default: no. */
  readonly hasSecondChance?: boolean;
  /** Whether its first chance waits only a part of its time for a takeover. Default: no. */
  readonly givesUpEarly?: boolean;
  /**
   * Whether its keys are read back only once another trial is known to follow. The last read-back of the
   * run has them too. Default: they are read back before the source learns of its end.
   */
  readonly defersReadBack?: boolean;
}

/** A trial that has run. */
export interface EndedTrial extends Pick<TrialReport, "effects" | "failover"> {
  readonly trial: Trial;
  readonly outcome: TrialOutcome;
  /** As in `TrialReport`. */
  readonly traits: readonly string[];
  /** Whether the database has served again, and has answered the read-back unless that was deferred. */
  readonly canGoOn: boolean;
}

/** What the instructions of a trial have brought about. */
export interface TrialOutcome extends Pick<TrialResult, "effective" | "outages"> {
  /** The instructions that began. */
  readonly actions: readonly Instruction[];
  /** As in `Trial`. */
  readonly sent?: Trial["sent"];
  /** What the trial left out, because the database did not acknowledge writes in time. */
  readonly untested: readonly Remark[];
  /** Whether the time of the trial was over before its end. */
  readonly isCut: boolean;
  /** Whether a wait for writes or probes was in vain. */
  readonly hasStalled: boolean;
  /** Of a walk that asks how many nodes may be down: the starvation of the nodes in that wait. */
  readonly starvedShare?: number;
  /**
   * Whether the trial ran to its end and the database serves again, so that another trial can
   * follow.
   */
  readonly hasRecovered: boolean;
}
