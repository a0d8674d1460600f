/** A test as a value: presets are their names with settings, and can be extended. */

import { expect, test } from "vitest";
import { FAULT_PARAMS } from "../../nemesis/fault.js";
import { FAULT_SETTINGS } from "../../src/config/faults.js";
import { loadTest } from "../../src/config/load.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import { defineTest, etcd, faults, type Test, workloads } from "../../src/index.js";
import { longTest } from "../support/long-tests.js";

async function plan(given: Test) {
  const loaded = await loadTest(given, ".");
  if (!loaded.ok) throw new Error(loaded.problems.join("; "));
  const { test: spec, written } = requireResolved(loaded.value, 1);
  return { spec, written, origin: loaded.value.origin };
}

import { runTest } from "../../src/library/run.js";
import { freshDir } from "../cli/kvtest.js";

test("every parameter of a fault is a setting with the same words", () => {
  expect(Object.keys(FAULT_SETTINGS).toSorted()).toEqual(
    [...FAULT_PARAMS.keys(), "partition.patterns"].toSorted(),
  );
  for (const [name, { among }] of FAULT_PARAMS) {
    if (among === undefined) continue;
    const { message = "" } = FAULT_SETTINGS[name]!.safeParse("?").error?.issues[0] ?? {};
    expect(message.split("some of ")[1]?.split(", ").toSorted(), name).toEqual(among.toSorted());
  }
});

test.each<[string, Test, Test]>([
  [
    "a database",
    { database: etcd({ reads: "serializable" }) },
    { database: "etcd", set: { reads: "serializable" } },
  ],
  [
    "a workload",
    { database: "reference", workload: workloads.bank({ accounts: 3 }) },
    { database: "reference", workload: "bank", set: { "workload.accounts": 3 } },
  ],
  [
    "a fault",
    { database: "etcd", nemesis: [faults.partition()] },
    { database: "etcd", nemesis: "partition" },
  ],
  [
    "a fault with settings",
    { database: "etcd", nemesis: [faults.partition({ patterns: ["one"] })] },
    { database: "etcd", nemesis: "partition", set: { "partition.patterns": "one" } },
  ],
])("the preset of %s plans the same test as its name", async (_, preset, named) => {
  expect(await plan(preset)).toEqual(await plan(named));
});

longTest("a test extends a workload of kvtest with a checker", async () => {
  const check = () => ({ status: "invalid", because: "never satisfied" }) as const;
  const workload = { ...workloads.bank({ accounts: 3 }), checkers: [{ name: "mine", check }] };
  const { verdict } = await runTest(
    { database: "reference", simulate: true, timeLimit: "1s", seed: 1, workload },
    { out: freshDir() },
  );
  expect(verdict.status).toBe("invalid");
  expect(
    Object.fromEntries(verdict.verdicts.map(({ checker, status }) => [checker, status])),
  ).toMatchObject({
    bank: "valid",
    mine: "invalid",
  });
});

test("the compiler finds misspelt names, and so does planning", async () => {
  for (const misspelt of [
    // @ts-expect-error
    defineTest({ database: "etdc" }),
    // @ts-expect-error
    defineTest({ database: "etcd", nemesis: ["partiton"] }),
    // @ts-expect-error
    defineTest({ database: "etcd", workload: "regster" }),
    // @ts-expect-error
    defineTest({ database: "etcd", expect: "linearisable" }),
  ]) {
    await expect(plan(misspelt)).rejects.toThrow(/etdc|partiton|regster|linearisable/);
  }
});
