/** All that a sweep has found so far, from its plan and its records. Pure. */

import { toKebabCase } from "../../../checker/base/text.js";
import { listTrialRecords, type SearchRecord } from "../../search/records.js";
import type { PlannedSweep } from "./plan-sweep.js";
import { recommendSetting } from "./recommendation.js";
import { summarizeSetting } from "./summary.js";

/** The content of `sweep.json`. */
export type SweepReport = ReturnType<typeof reportSweep>;

export function reportSweep(
  { settings: planned, fixed, command, isSimulated }: PlannedSweep,
  {
    records,
    ...progress
  }: {
    readonly records: readonly SearchRecord[];
    readonly startedAt: string;
    readonly interrupted: boolean;
  },
) {
  const settings = planned.map((setting) => summarizeSetting(setting, records));
  const tests = planned.map(({ resolved }) => resolved.test);
  return {
    format: 6,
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
    /** For each option with several values, its name and what it counts. */
    dimensions: Object.keys(planned[0]!.values).map((key) => {
      const name = key.startsWith("set ") ? key.slice("set ".length) : toKebabCase(key);
      const [unit, other] = new Set(
        planned.map(({ guarantees }) => guarantees.meanings?.[key]?.unit),
      );
      return {
        key,
        name,
        title: unit === undefined || other !== undefined ? name : `${name}: ${unit}`,
      };
    }),
    settings,
    recommendation: recommendSetting(settings, progress.interrupted),
  };
}
