/** All that a sweep has found so far, from its plan and its records. Pure. */

import { listTrialRecords, type SearchRecord } from "../search/records.js";
import type { SweepScope } from "./plan.js";
import { type Recommendation, recommendSetting } from "./recommendation.js";
import { judgeSweep, type SettingSummary } from "./rows.js";

/** The content of `sweep.json`. */
export interface SweepReport extends Omit<SweepScope, "settings"> {
  /** The version of this format. */
  readonly format: 7;
  /** When the sweep began, in ISO 8601. */
  readonly startedAt: string;
  /** Whether it was stopped before its end. */
  readonly interrupted: boolean;
  /** The faults that have taken effect. */
  readonly faults: readonly string[];
  /** A row for each setting. The values of each option keep their order. */
  readonly settings: readonly SettingSummary[];
  readonly recommendation: Recommendation;
}

/** How far a sweep has got. */
export interface SweepState extends Pick<SweepReport, "startedAt" | "interrupted"> {
  readonly records: readonly SearchRecord[];
}

export function reportSweep(scope: SweepScope, state: SweepState): SweepReport {
  const { command, fixed, isSimulated, isClosedLoop, database } = scope;
  const { records, startedAt, interrupted } = state;
  const settings = judgeSweep(scope, records);
  return {
    format: 7,
    startedAt,
    interrupted,
    command,
    fixed,
    isSimulated,
    isClosedLoop,
    database,
    faults: [...new Set(listTrialRecords(records).flatMap(({ effects }) => effects))].sort(),
    settings,
    recommendation: recommendSetting(settings, interrupted),
  };
}
