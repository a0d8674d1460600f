/**
 * The tests that come with a test of all trials, so that a gate uses all that a definition offers. They
 * cannot share its clusters, which have one workload and begin with the new version.
 */

import { WALK } from "../../checker/run/run-record.js";
import type { ConfiguredDatabase } from "../core/database.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { GivenOptions } from "../option.js";
import { PLANNED_KINDS, ROLLING_UPGRADE } from "../plan/scripts.js";
import { listWalkKinds } from "../plan/walk.js";
import { WORKLOADS } from "../workload/presets.js";
import { chooseExpectedChecks, isPromised } from "./expected-checks.js";
import { listWorkloads } from "./resolve-test.js";

/** The workloads of a group use the same methods of a client. A gate has the first that it supports. */
const WORKLOAD_GROUPS = [
  ["list-append", "rw-register", "bank", "total-queue"],
  ["scan"],
  ["watch"],
  ["lock"],
  ["jobs"],
  ["log"],
];

/**
 * Lists the further tests of a test, each with its name and the options in which it differs. Most
 * tests have none.
 */
export function listFurtherTests({
  loaded,
  test,
  database,
}: ResolvedTest): readonly { readonly name: string; readonly options: GivenOptions }[] {
  const { support } = database;
  const { trials = [], faults, omitted, selectedFrom = faults } = test.nemesis;
  const hasAllTrials = omitted !== undefined && trials.includes("all");
  if (!hasAllTrials || support.offered === undefined) return [];

  // Some clusters cannot have walks.
  const walks =
    listWalkKinds({
      test: { ...test, nemesis: { ...test.nemesis, faults: selectedFrom } },
      database,
    }).length > 0
      ? [WALK]
      : [];
  const canUpgrade =
    support.faults.kinds.includes("upgrade") &&
    !database.tolerance.withoutFaults?.includes("upgrade");
  const upgrades = canUpgrade
    ? [{ name: "upgrade", options: { trials: [ROLLING_UPGRADE, ...walks] } }]
    : [];

  // What a test says about its workload and its checks would not fit another workload.
  const { workload = loaded.workload, expect } = loaded.options;
  const supported = (workload ?? expect) === undefined ? listWorkloads(support) : [];
  const kinds = faults.filter((kind) =>
    [...PLANNED_KINDS, ...(support.faults.actions ?? [])].includes(kind),
  );
  const workloads = WORKLOAD_GROUPS.filter((group) => !group.includes(test.workload.name))
    .flatMap((group) => group.find((name) => supported.includes(name)) ?? [])
    // A database need not promise anything for a workload that its client supports.
    .filter((name) => isExpectedToPass(name, database, kinds))
    .map((name) => ({ name, options: { workload: name, nemesis: kinds.join() || "none" } }));
  return [...upgrades, ...workloads];
}

function isExpectedToPass(
  name: string,
  database: ConfiguredDatabase,
  faults: readonly string[],
): boolean {
  const preset = WORKLOADS.get(name)!;
  const workload = preset(preset.fitTo?.(database.support.operations));
  const { expectedChecks } = chooseExpectedChecks({ database, workload, faults }, undefined, []);
  return expectedChecks.length > 0 && isPromised(workload, database.promises);
}
