/** The test matrix of a campaign: what it has, in which order, and what counts as covered. */

import { expect, test } from "vitest";
import {
  type TestMatrix,
  type TestMatrixRun,
  orderTestMatrix,
} from "../../src/batch/campaign/test-matrix.js";
import { createTestMatrix, drawTest } from "../../src/batch/campaign/draw-test.js";
import { summarizeOutcome } from "../../src/batch/campaign/run-outcome.js";
import { type Setting, toOptions } from "../../src/batch/sweep/settings.js";
import { requireDatabase } from "../../src/config/load.js";
import { type PlannedTest, withOptions } from "../../src/config/loaded-test.js";
import { requirePlan } from "../../src/config/plan.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { runTest } from "../../src/config/run-test.js";
import { planReference, listKnownFaults } from "../config/plan-test.js";
import { wait } from "../../src/plan/cast.js";

const SITUATIONS = ["a", "b", "c", "d", "e", "f", "g"];
const KINDS: { readonly [workload: string]: string } = {
  bank: "sql",
  set: "sql",
  queue: "sql",
  watch: "watch",
};
const TEST_MATRIX: TestMatrix = {
  cluster: "",
  workloads: Object.entries(KINDS).map(([name, kind]) => ({
    name,
    kind,
    trials: SITUATIONS.map((trial) => ({
      name: trial,
      forMs: 8000,
      isFullSpeed: trial > "d",
    })),
  })),
};
const SEEDS = [1, 2, 3, 4, 5];

const listPairs = (
  runs: readonly (TestMatrixRun | null)[],
  describe = (workload: string) => workload,
) =>
  runs
    .flatMap((run) => run?.trials.map((name) => `${describe(run.workload)} ${name}`) ?? [])
    .toSorted();
const pairWithAll = (names: readonly string[]) =>
  names.flatMap((name) => SITUATIONS.map((trial) => `${name} ${trial}`)).toSorted();

test("the runs of a test matrix have each pair once, in an order that depends on the seed", () => {
  const orders = SEEDS.map((seed) => orderTestMatrix(TEST_MATRIX, seed));
  for (const order of orders) expect(listPairs(order)).toEqual(pairWithAll(Object.keys(KINDS)));
  expect(new Set(orders.map((order) => JSON.stringify(order))).size).toBe(SEEDS.length);
});

test.each(SEEDS)(
  "before the first random run, every workload has a turn and every kind every trial: %i",
  (seed) => {
    const order = orderTestMatrix(TEST_MATRIX, seed);
    const first = order.slice(0, order.indexOf(null));
    expect(listPairs(first, (workload) => KINDS[workload]!)).toEqual(pairWithAll(["sql", "watch"]));
    expect(new Set(first.map((run) => run!.workload)).size).toBe(4);
    expect(new Set(first.slice(0, 2).map((run) => KINDS[run!.workload])).size).toBe(2);
    expect(order.slice(first.length).map((run) => run === null)).toEqual(
      Array.from({ length: order.length - first.length }, (_, i) => i % 2 === 0),
    );
  },
);

test("a run gets trials until it has twenty seconds of them, and those at full speed come first", () => {
  const watch = orderTestMatrix(TEST_MATRIX, 1).filter((run) => run?.workload === "watch");
  expect(watch.map((run) => run!.trials.length)).toEqual([3, 3, 1]);
  expect(watch[0]!.trials.toSorted()).toEqual(["e", "f", "g"]);
});

const listFamilies = (planned: PlannedTest): ReadonlySet<string> =>
  new Set(createPlan(planned).known.map(({ name, family = name }) => family));

test("a test matrix has the whole standard plan for each workload, and the options of a run repeat it", async () => {
  const source = await requireDatabase("etcd");
  const testMatrix = createTestMatrix(source, {})!;
  expect(testMatrix.cluster).toBe("--nodes 3 --set snapshot-count=100 --set election-timeout=200");
  const kinds = Object.fromEntries(testMatrix.workloads.map(({ name, kind }) => [name, kind]));
  expect(kinds).toMatchObject({
    register: "registers",
    "unique-register": "registers",
    watch: "watch",
    lock: "lock",
  });
  const whole = listFamilies(
    requirePlan(withOptions(source, { trials: "all", workload: "watch" })),
  );
  const watch = testMatrix.workloads.find(({ name }) => name === "watch")!;
  expect(new Set(watch.trials.map(({ name }) => name))).toEqual(whole);

  const runs = orderTestMatrix(testMatrix, 1).filter((run) => run?.workload === "watch");
  expect(runs.flatMap((run) => run!.trials)).toHaveLength(whole.size);
  for (const [seed, listed] of runs.entries()) {
    const drawn = drawTest(source, {}, { seed, listed: listed! });
    if (!drawn.ok) throw new Error(drawn.problems.join("; "));
    const { planned, setting } = drawn.value;
    expect([planned.test.workload.name, planned.test.nodes.length]).toEqual([listed!.workload, 3]);
    expect(listFamilies(planned)).toEqual(new Set(listed!.trials));
    expect(requirePlan(withOptions(source, { ...toOptions(setting), seed })).test).toEqual(
      planned.test,
    );
  }
});

test("a run of the test matrix has all operations of its workload, and a random run may lack some", async () => {
  const source = await requireDatabase("etcd");
  const listMixes = (listed?: { workload: string; trials: string[] }) =>
    Array.from({ length: 12 }, (_, seed) => {
      const drawn = drawTest(source, { workload: "register" }, { seed, listed });
      if (!drawn.ok) throw new Error(drawn.problems.join("; "));
      return drawn.value.setting["set workload.mix"] ?? [];
    }).flat();

  expect(listMixes({ workload: "register", trials: ["no fault"] })).toEqual([]);
  expect(listMixes()).toContain("read:1,write:4");
});

test("one workload also gets the other kinds of faults, and each number of nodes that the database offers", async () => {
  const source = await requireDatabase("etcd");
  const testMatrix = createTestMatrix(source, {})!;
  const [faults, single] = testMatrix.workloads.filter(({ options }) => options !== undefined);
  expect([faults?.name, single?.name]).toEqual([
    "unique-register with other faults",
    "unique-register on 1 node",
  ]);
  const names = faults!.trials.map(({ name }) => name);
  expect([names.includes("rolling"), names.includes("one node down")]).toEqual([true, false]);
  const listed = orderTestMatrix(testMatrix, 1).find((run) => run?.workload === single!.name)!;
  expect(drawTest(source, {}, { seed: 1, listed })).toMatchObject({
    value: { planned: { test: { nodes: ["n1"], workload: { name: "unique-register" } } } },
  });
});

test("a workload, nodes and kinds of faults that are given narrow the test matrix", async () => {
  const testMatrix = createTestMatrix(await requireDatabase(), {
    workload: "bank",
    nodes: "3",
    nemesis: "pause",
  });
  expect(testMatrix?.workloads.map(({ name }) => name)).toEqual(["bank"]);
  const trials = testMatrix!.workloads[0]!.trials.map(({ name }) => name);
  expect(trials).toContain("one node paused");
  expect(trials).not.toContain("one node isolated");
});

test.each<Setting>([
  { simulate: "" },
  { trials: "random" },
  { timeLimit: "5" },
  { trials: "all" },
  { nemesis: "none" },
])("there is no test matrix with %o", async (given) =>
  expect(createTestMatrix(await requireDatabase(), given)).toBeNull(),
);

test("a trial counts as tested only if all faults of its trials took effect", async () => {
  // Followers send nothing to each other.
  const faults = "at 100ms pause n2 for 100ms; at 100ms delay n2 > n3 latency=5ms for 100ms";
  const planned = planReference({ simulate: true, nodes: 3, rate: 100, timeLimit: 1, faults }, 1);
  const written = [
    { name: "effective", kind: "pause" },
    { name: "idle", family: "mixed", kind: "delay" },
    { name: "effective too", family: "mixed", kind: "pause" },
  ].map(({ kind, ...names }, i) => {
    const { fault } = listKnownFaults(planned).find((one) => one.fault.f === kind)!;
    return { ...names, actions: [{ inject: fault, as: `f${i}`, forMs: 100 }, wait(1000)] };
  });
  expect(summarizeOutcome(await runTest({ ...planned, written }, { out: null })).trials).toEqual([
    "effective",
  ]);
});
