/**
 * Keeps recorded walks sharp after the store has changed. Pure.
 *
 * A step of a walk ends after a time, so a slower election would look like a fix. Confirmations and
 * regression tests therefore measure the failover again.
 */

import { listFaultNames } from "../../config/choose-plan.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import { createCast } from "../../plan/cast.js";
import { measureFailover } from "../../plan/scripts.js";
import { readWalk } from "../../plan/walk.js";
import { createNumbering } from "../../plan/written-plan.js";
import { changeWalks, type Series } from "./fewer-trials.js";
import { planRerun } from "./repeat-test.js";

const listHolds = (series: Series, planned: PlannedTest): readonly number[] =>
  series.flatMap((trial) => readWalk(trial, planned)?.holdMs ?? []);

/** The test that measures the failover. Null if the series has no walk, or the store no failover. */
export function planMeasurement(series: Series, planned: PlannedTest): PlannedTest | null {
  const { recoveryTimeoutMs, seed } = planned.test;
  const cast = createCast(planned, { leader: null });
  if (listHolds(series, planned).length === 0 || cast.failover?.ms === null) return null;

  const kinds = listFaultNames(series);
  const trial = measureFailover({ ...cast, failover: undefined }, kinds, recoveryTimeoutMs);
  return trial && planRerun({ ...planned, written: [createNumbering()(trial)] }, seed);
}

/** Returns the series itself if its steps outlast the failover, and else one with longer steps. */
export function stretchWalks(series: Series, planned: PlannedTest, failoverMs: number): Series {
  if (failoverMs <= Math.min(...listHolds(series, planned))) return series;

  const { holdMs } = createCast(planned, { leader: null, failover: { ms: failoverMs } });
  return changeWalks(series, planned, () => ({ holdMs }));
}
