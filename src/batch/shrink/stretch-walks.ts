/**
 * Keeps recorded walks sharp after the store has changed. Pure.
 *
 * A step of a walk ends after a time, so a slower election would look like a fix. Confirmations and
 * regression tests therefore measure the failover again.
 */

import { mayFailOver } from "../../../checker/run/run-record.js";
import { listFaultNames } from "../../config/choose-plan.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { type Action, isWait } from "../../core/trial.js";
import { awaitWrites, createCast } from "../../plan/cast.js";
import { measureFailover } from "../../plan/named-trials.js";
import { buildWalk, readWalk } from "../../plan/walk.js";
import { createNumbering } from "../../plan/written-plan.js";
import { changeWalks, type Series } from "./fewer-trials.js";
import { planRerun } from "./repeat-test.js";

const FEW: Action = { kind: "load", load: { requests: "few" } };

const listHolds = (series: Series, resolved: ResolvedTest): readonly number[] =>
  series.flatMap((trial) => readWalk(trial, resolved)?.holdMs ?? []);

/** The test that measures the failover. Null if the series has no walk, or the store no failover. */
export function planMeasurement(series: Series, resolved: ResolvedTest): ResolvedTest | null {
  const { recoveryTimeoutMs, seed } = resolved.test;
  const cast = createCast(resolved, { leader: null });
  if (listHolds(series, resolved).length === 0 || !mayFailOver(cast.failover)) return null;

  const kinds = listFaultNames(series);
  const trial = measureFailover({ ...cast, failover: undefined }, kinds, recoveryTimeoutMs);
  if (trial === null) return null;

  // The outages have no load, as in the walk. A store may pass its walks and be swamped by the load.
  // Probes are no part of the history, so each outage ends with a write, which a pass needs.
  const write: Action = {
    kind: "repeat",
    request: "write",
    to: resolved.test.nodes,
    limitMs: cast.limitMs,
  };
  const outages = trial.actions.flatMap((action) => {
    if (!isWait(action) || action.kind === "await-recovery") return [action];
    return action.kind === "await-takeover" ? [action, write] : [];
  });
  const { actions: opening } = buildWalk(resolved, { holdMs: cast.holdMs, steps: [] });
  const quiet = { ...trial, actions: [...opening, ...outages, FEW, awaitWrites(1)] };
  return planRerun({ ...resolved, written: [createNumbering()(quiet)] }, seed);
}

/** Returns the series itself if its steps outlast the failover, and else one with longer steps. */
export function stretchWalks(series: Series, resolved: ResolvedTest, failoverMs: number): Series {
  if (failoverMs <= Math.min(...listHolds(series, resolved))) return series;

  const { holdMs } = createCast(resolved, {
    leader: null,
    failover: { state: "known", ms: failoverMs },
  });
  return changeWalks(series, resolved, () => ({ holdMs }));
}
