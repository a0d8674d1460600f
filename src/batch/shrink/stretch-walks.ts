/**
 * Keeps recorded walks sharp after the store has changed. Pure.
 *
 * A step of a walk ends after a time, so a slower election would look like a fix. Confirmations and
 * regression tests therefore measure the failover again.
 */

import { listFaultNames } from "../../config/choose-plan.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import type { Action } from "../../core/trial.js";
import { awaitWrites, createCast } from "../../plan/cast.js";
import { measureFailover } from "../../plan/scripts.js";
import { buildWalk, readWalk } from "../../plan/walk.js";
import { createNumbering } from "../../plan/written-plan.js";
import { changeWalks, type Series } from "./fewer-trials.js";
import { planRerun } from "./repeat-test.js";

const FEW: Action = { load: { requests: "few" } };

const listHolds = (series: Series, planned: PlannedTest): readonly number[] =>
  series.flatMap((trial) => readWalk(trial, planned)?.holdMs ?? []);

/** The test that measures the failover. Null if the series has no walk, or the store no failover. */
export function planMeasurement(series: Series, planned: PlannedTest): PlannedTest | null {
  const { recoveryTimeoutMs, seed } = planned.test;
  const cast = createCast(planned, { leader: null });
  if (listHolds(series, planned).length === 0 || cast.failover?.ms === null) return null;

  const kinds = listFaultNames(series);
  const trial = measureFailover({ ...cast, failover: undefined }, kinds, recoveryTimeoutMs);
  if (trial === null) return null;

  // The outages have no load, as in the walk. A store may pass its walks and be swamped by the load.
  // Probes are no part of the history, so each outage ends with a write, which a pass needs.
  const write: Action = { repeat: "write", to: planned.test.nodes, limitMs: cast.limitMs };
  const outages = trial.actions.flatMap((action) => {
    if (!("until" in action) || action.until === "recovery") return [action];
    return action.until === "takeover" ? [action, write] : [];
  });
  const { actions: opening } = buildWalk(planned, { holdMs: cast.holdMs, steps: [] });
  const quiet = { ...trial, actions: [...opening, ...outages, FEW, awaitWrites(1)] };
  return planRerun({ ...planned, written: [createNumbering()(quiet)] }, seed);
}

/** Returns the series itself if its steps outlast the failover, and else one with longer steps. */
export function stretchWalks(series: Series, planned: PlannedTest, failoverMs: number): Series {
  if (failoverMs <= Math.min(...listHolds(series, planned))) return series;

  const { holdMs } = createCast(planned, { leader: null, failover: { ms: failoverMs } });
  return changeWalks(series, planned, () => ({ holdMs }));
}
