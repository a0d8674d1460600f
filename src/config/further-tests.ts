/**
 * The tests that come with a test of all trials, so that a gate uses all that a definition offers. They
 * cannot share its clusters, which have one workload and begin with the new version.
 */

import { WALK } from "../../checker/run/run-record.js";
import { PLANNED_KINDS, ROLLING_UPGRADE } from "../plan/scripts.js";
import { isPromised } from "./expected-checks.js";
import { type PlannedTest, withOptions } from "./loaded-test.js";
import type { GivenOptions } from "./options.js";
import { listWorkloads, planTest } from "./resolve-test.js";
import { expectsSomething } from "./possible-faults.js";

/** The workloads of a group use the same methods of a client. A gate has the first that it supports. */
const WORKLOAD_GROUPS = [
  ["list-append", "rw-register", "bank", "total-queue"],
  ["scan"],
  ["watch"],
  ["lock"],
  ["jobs"],
  ["log"],
];

/** Plans the further tests of a test, each with its name. Most tests have none. */
export function planFurtherTests({
  loaded,
  test,
  database,
}: PlannedTest): readonly { readonly name: string; readonly planned: PlannedTest }[] {
  const { support } = database;
  const { trials = [], faults, omitted } = test.nemesis;
  const hasAllTrials = omitted !== undefined && trials.includes("all");
  if (!hasAllTrials || support.offered === undefined) return [];

  const plan = (name: string, options: GivenOptions) => {
    const planned = planTest(withOptions(loaded, options), test.seed);
    return planned.ok ? [{ name, planned: planned.value }] : [];
  };

  // Some clusters cannot have walks.
  const upgrades = (
    support.faults.kinds.includes("upgrade") ? [[ROLLING_UPGRADE, WALK], [ROLLING_UPGRADE]] : []
  )
    .flatMap((wanted) => plan("upgrade", { trials: wanted }))
    .slice(0, 1);

  // What a test says about its workload and its checks would not fit another workload.
  const { workload = loaded.workload, expect } = loaded.options;
  const supported = (workload ?? expect) === undefined ? listWorkloads(support) : [];
  const kinds = faults.filter((kind) =>
    [...PLANNED_KINDS, ...(support.faults.actions ?? [])].includes(kind),
  );
  const workloads = WORKLOAD_GROUPS.filter((group) => !group.includes(test.workload.name))
    .flatMap((group) => group.find((name) => supported.includes(name)) ?? [])
    .flatMap((name) => plan(name, { workload: name, nemesis: kinds.join() || "none" }))
    // A database need not promise anything for a workload that its client supports.
    .filter(
      ({ planned }) =>
        expectsSomething(planned.test) && isPromised(planned.workload, database.promises),
    );
  return [...upgrades, ...workloads];
}
