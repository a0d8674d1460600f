/** Plans tests of the reference store from options as a suite writes them. */

import type { Failover } from "../../checker/run/run-record.js";
import type { TimedFault } from "../../nemesis/fault.js";
import { normalizeOptions } from "../../src/config/options.js";
import { planTest } from "../../src/config/resolve-test.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { wrapSchedule } from "../../src/plan/written-plan.js";
import {
  listFaults,
  estimateDuration,
  findNeeds,
  type PlanFeedback,
  type Action,
  type Trial,
  isWait,
} from "../../src/core/trial.js";
import type { ParseResult } from "../../src/core/test-spec.js";
import { REFERENCE, createReference } from "../../src/reference/reference.js";
import { findStatedFailover } from "../../src/core/database.js";
import type { GivenOptions } from "../../src/option.js";
import type { PlannedTest } from "../../src/core/resolved-test.js";

function plan(given: object, seed: number): ParseResult<PlannedTest> {
  const problems: string[] = [];
  const options: GivenOptions = normalizeOptions(given, (problem) => problems.push(problem));
  if (problems.length > 0) return { ok: false, problems };
  const origin = { database: REFERENCE, cwd: "." };
  return planTest({ database: createReference(), checkers: [], options, origin }, seed);
}

/** `seed`: unless the options have one. */
export function planReference(options: object = {}, seed = 1): PlannedTest {
  const planned = plan(options, seed);
  if (planned.ok) return planned.value;
  throw new Error(planned.problems.join("; "));
}

export function listProblems(options: object): readonly string[] {
  const planned = plan(options, 1);
  return planned.ok ? [] : planned.problems;
}

/** The faults of the trials that can be named before the run. */
export const listKnownFaults = (planned: PlannedTest) => listFaults(createPlan(planned).known);

/** The same test with this schedule. */
export const withFaults = (planned: PlannedTest, faults: readonly TimedFault[]): PlannedTest => ({
  ...planned,
  written: [wrapSchedule(faults, planned.test.timeLimitMs)],
});

/**
 * The trials that a plan yields on a cluster with this leader and failover, and what it leaves out.
 * Each trial takes its usual time, and the `idle` kinds of faults have no effect.
 */
export async function unfoldPlan(
  planned: PlannedTest,
  cluster: Partial<PlanFeedback> & { readonly idle?: readonly string[] } = {},
) {
  const {
    leader = null,
    failover: measured = { state: "known", ms: 1000, nodes: [] },
    idle = [],
  } = cluster;
  let failover = findStatedFailover(planned.database);
  const plan = createPlan(planned).trials({ ...cluster, leader, failover });

  const trials: Trial[] = [];
  let next = await plan.next();
  while (next.done !== true) {
    trials.push(next.value);
    if (next.value.measuresFailover) failover = measured;
    const effective = findNeeds([next.value]).kinds.filter((kind) => !idle.includes(kind));
    next = await plan.next({
      effective,
      failover,
      outages: [],
      elapsedMs: estimateDuration(trials),
    });
  }
  return { trials, untested: [...next.value, ...(planned.test.nemesis.omitted ?? [])] };
}

/** A failover that takes this long, or null for none. */
export const toFailover = (ms: number | null): Failover =>
  ms === null ? { state: "never" } : { state: "known", ms };

/** The waits of a trial, each with the longest time that it takes. */
export const listWaits = ({
  actions,
}: Trial): readonly { kind: Action["kind"]; count?: number; limitMs?: number }[] =>
  actions
    .filter(isWait)
    .map((wait) => (wait.kind === "sleep" ? { ...wait, limitMs: wait.ms } : wait));
