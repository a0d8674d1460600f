/** Plans tests of the reference store from options as a suite writes them. */

import type { Failover } from "../../checker/run/run-record.js";
import type { TimedFault } from "../../nemesis/fault.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { normalizeOptions } from "../../src/config/options.js";
import { resolveTest } from "../../src/config/resolve-test.js";
import { findStatedFailover } from "../../src/core/database.js";
import type { GivenOptions } from "../../src/core/option.js";
import { wrapSchedule } from "../../src/core/plan/written-plan.js";
import type { ResolvedTest } from "../../src/core/resolved-test.js";
import type { ParseResult } from "../../src/core/test-spec.js";
import {
  estimateDuration,
  type Instruction,
  isWait,
  listFaults,
  type Measured,
  measuresFailover,
  type Trial,
} from "../../src/core/trial.js";
import { createReference, REFERENCE } from "../../src/store/reference/reference.js";

function plan(given: object, seed: number): ParseResult<ResolvedTest> {
  const problems: string[] = [];
  const options: GivenOptions = normalizeOptions(given, (problem) => problems.push(problem));
  if (problems.length > 0) return { ok: false, problems };
  const origin = { database: REFERENCE, cwd: "." };
  return resolveTest({ database: createReference(), checkers: [], options, origin }, seed);
}

/** `seed`: unless the options have one. */
export function planReference(options: object = {}, seed = 1): ResolvedTest {
  const resolved = plan(options, seed);
  if (resolved.ok) return resolved.value;
  throw new Error(resolved.problems.join("; "));
}

export function listProblems(options: object): readonly string[] {
  const resolved = plan(options, 1);
  return resolved.ok ? [] : resolved.problems;
}

/** The faults of the trials that can be named before the run. */
export const listKnownFaults = (resolved: ResolvedTest) => listFaults(createPlan(resolved).known);

/** The same test with this schedule. */
export const withFaults = (
  resolved: ResolvedTest,
  faults: readonly TimedFault[],
): ResolvedTest => ({
  ...resolved,
  written: [wrapSchedule(faults, resolved.test.timeLimitMs)],
});

/**
 * The trials that a plan yields on a cluster with this leader and failover, and what it leaves out.
 * Each trial takes its usual time, and the `idle` kinds of faults have no effect.
 */
export async function unfoldPlan(
  resolved: ResolvedTest,
  cluster: Partial<Measured> & { readonly idle?: readonly string[] } = {},
) {
  const {
    leader = null,
    failover: measured = { state: "known", ms: 1000, nodes: [] },
    idle = [],
  } = cluster;
  let failover = findStatedFailover(resolved.database);
  const plan = createPlan(resolved).trials({ leader, failover });

  const trials: Trial[] = [];
  let next = await plan.next();
  while (next.done !== true) {
    trials.push(next.value);
    if (measuresFailover(next.value)) failover = measured;
    const effective = listFaults([next.value]).flatMap(({ fault }) =>
      idle.includes(fault.f) ? [] : fault,
    );
    next = await plan.next({
      effective,
      failover,
      outages: [],
      elapsedMs: estimateDuration(trials),
    });
  }
  return { trials, untested: [...next.value, ...(resolved.test.nemesis.omitted ?? [])] };
}

/** A failover that takes this long, or null for none. */
export const toFailover = (ms: number | null): Failover =>
  ms === null ? { state: "never" } : { state: "known", ms };

/** The waits of a trial, each with the longest time that it takes. */
export const listWaits = ({
  actions,
}: Trial): readonly { kind: Instruction["kind"]; count?: number; limitMs?: number }[] =>
  actions
    .filter(isWait)
    .map((wait) => (wait.kind === "sleep" ? { ...wait, limitMs: wait.ms } : wait));
