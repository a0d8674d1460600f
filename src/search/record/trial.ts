/** The record of a trial of a search, and the label of its job. */

import type { TrialRequest } from "../../core/plan/shares.js";
import type { TrialReport } from "../../core/trial.js";

/** Names a job: a trial that a cluster is to run, or a whole test. */
export interface JobLabel extends TrialRequest {
  /** The name of its share, which is unique in the search. */
  readonly share: string;
  /** Set if it ends with the time of the search, even though its share lacks something. */
  readonly endsInTime?: boolean;
  /** The traits that its trial is drawn without. */
  readonly avoids?: readonly string[];
  /** Those of them that are no trigger yet, and are left out to see whether they are one. */
  readonly suspects?: readonly string[];
  /** As in `PickedTrial`. */
  readonly accepted?: readonly string[];
  /** Set if it repeats a walk that the suite keeps. It was not drawn, so it says nothing about frequencies. */
  readonly isKept?: boolean;
  /** Set if it is a rerun in a gate: the failure that it repeats, as `locateFailure` names it. */
  readonly repeats?: string;
}

export interface TrialRecord extends JobLabel, Omit<TrialReport, "isLast"> {
  readonly kind: "trial";
  /** The number of its cluster. */
  readonly cluster: number;
  /** As in `Job`. */
  readonly group?: number;
  /** How long it took, with its read-back. */
  readonly tookMs: number;
  /** The processor time of its nodes. Absent if they do not run on this machine. */
  readonly processorMs?: number;
  /** For how long the search had run when it ended. */
  readonly endedMs?: number;
  /** The name of the folder of its cluster. */
  readonly folder?: string;
  /** As in `TrialReport`. */
  readonly isLast?: boolean;
  /** The number of clusters that shared the machine then. */
  readonly clusters?: number;
}

/** Whether a pass waits for this job. It then runs to its end, also after the time is over. */
export const isNeeded = ({ purpose, isRepeated }: JobLabel): boolean =>
  purpose === "situation" || purpose === "effect" || isRepeated === true;
