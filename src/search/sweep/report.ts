/** All that a sweep has found so far, from its plan and its records. Pure. */

import { uniq } from "es-toolkit";
import type { Commit } from "../../core/commit.js";
import { listTrialRecords, type SearchRecord } from "../record/records.js";
import type { SweepScope } from "./plan.js";
import {
  doubtUndeclared,
  type Recommendation,
  recommendSetting,
  withholdRecommendation,
} from "./recommendation.js";
import { judgeSweep, type SettingSummary } from "./rows.js";

/** The content of `sweep.json`. */
export interface SweepReport extends Omit<SweepScope, "settings"> {
  /** The version of this format. */
  readonly format: 8;
  /** When the sweep began, in ISO 8601. */
  readonly startedAt: string;
  /** The commit of the working directory. Absent if that was no checkout. */
  readonly commit?: Commit;
  /** Whether it was stopped before its end. */
  readonly interrupted: boolean;
  /** Set if it was merged from parts. `command` then has a line for each of them, and one for the merge. */
  readonly merged?: {
    /** Names the results that belong to other searches, in one line. Null if there are none. */
    readonly leftOut: string | null;
    /** How many parts the rows rest on. */
    readonly parts: number;
    /** Why those are not the whole sweep. There is a recommendation only if this is empty. */
    readonly gaps: readonly string[];
  };
  /** The faults that have taken effect. */
  readonly faults: readonly string[];
  /** A row for each setting. The values of each option keep their order. */
  readonly settings: readonly SettingSummary[];
  readonly recommendation: Recommendation;
}

/** How far a sweep has got. */
export interface SweepState
  extends Pick<SweepReport, "startedAt" | "commit" | "interrupted" | "merged"> {
  readonly records: readonly SearchRecord[];
}

export function reportSweep(scope: SweepScope, state: SweepState): SweepReport {
  const { command, fixed, isSimulated, isClosedLoop, database } = scope;
  const { records, startedAt, commit, interrupted, merged } = state;
  const gaps = merged?.gaps ?? [];
  const settings = judgeSweep(scope, records);
  const undeclared = uniq(scope.settings.flatMap((setting) => setting.undeclared ?? []));
  return {
    format: 8,
    startedAt,
    commit,
    interrupted,
    merged,
    command,
    fixed,
    isSimulated,
    isClosedLoop,
    database,
    faults: [...new Set(listTrialRecords(records).flatMap(({ effects }) => effects))].sort(),
    settings,
    recommendation:
      gaps.length > 0
        ? withholdRecommendation(gaps)
        : doubtUndeclared(recommendSetting(settings, interrupted), settings, undeclared),
  };
}
