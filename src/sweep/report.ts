/** All that a sweep has found so far, from its plan and its records. Pure. */

import { listTrialRecords, type SearchRecord } from "../search/records.js";
import type { PlannedSweep } from "./plan.js";
import { createSweepPolicy } from "./policy.js";
import { recommendSetting } from "./recommendation.js";

/** The content of `sweep.json`. */
export type SweepReport = ReturnType<typeof reportSweep>;

export function reportSweep(
  plan: PlannedSweep,
  {
    records,
    ...progress
  }: {
    readonly records: readonly SearchRecord[];
    readonly startedAt: string;
    readonly interrupted: boolean;
  },
) {
  const { settings: planned, fixed, command, isSimulated } = plan;
  const settings = createSweepPolicy(plan).judge(records);
  const tests = planned.map(({ resolved }) => resolved.test);
  return {
    format: 7,
    ...progress,
    command,
    /** The options of all settings. */
    fixed,
    isSimulated,
    /** Whether each client sends its next operation at once, so that the throughput is a result. */
    isClosedLoop: tests.every(({ rate }) => rate === null),
    database: [...new Set(tests.map((one) => one.database.title ?? one.database.name))].join("; "),
    /** The faults that have taken effect. */
    faults: [...new Set(listTrialRecords(records).flatMap(({ effects }) => effects))].sort(),
    settings,
    recommendation: recommendSetting(settings, progress.interrupted),
  };
}
