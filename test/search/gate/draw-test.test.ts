import { omit } from "es-toolkit";
import { expect, test } from "vitest";
import { findDetails } from "../../../checker/checks.js";
import { type Setting, toOptions } from "../../../src/config/axes.js";
import { loadDatabase, requireDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import type { ResolvedTest, TestSource } from "../../../src/core/resolved-test.js";
import { findReached } from "../../../src/result/diagnosis/outline.js";
import { drawTest } from "../../../src/search/gate/draw-test.js";
import type { DatabaseDefinition } from "../../../src/store/database/definition.js";
import { listKnownFaults } from "../../config/plan-test.js";
import { runInMemory } from "../../run/in-memory.js";
import { longTest } from "../../support/long-tests.js";

type DrawnTest = ResolvedTest & { readonly setting: Setting };

const REFERENCE_SOURCE = await requireDatabase();
const resolveWith = (source: TestSource, options: TestSource["options"]) =>
  requireResolved(withOptions(source, options));

function drawMany(source: TestSource, given: Setting, count: number): readonly DrawnTest[] {
  return Array.from({ length: count }, (_, i) => {
    const drawn = drawTest(source, given, { seed: i + 1 });
    if (!drawn.ok) throw new Error(`seed ${i + 1}: ${drawn.problems.join("; ")}`);
    return { ...drawn.value.resolved, setting: drawn.value.setting };
  });
}

/** A store that is never started. */
async function defineStore(fields: Partial<DatabaseDefinition>): Promise<TestSource> {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const source = await loadDatabase(
    { name: "store", start: { command: "store", args: ["{port}"] }, http, ...fields },
    ".",
  );
  if (!source.ok) throw new Error(source.problems.join("; "));
  return source.value;
}

const kindsOf = (tests: readonly DrawnTest[]) =>
  new Set(tests.flatMap(({ test: { nemesis } }) => nemesis.faults));
const sizesOf = (tests: readonly DrawnTest[]) =>
  new Set(tests.map(({ test: { nodes } }) => nodes.length));

longTest(
  "forty seeds of a real database vary everything, and their options repeat the test",
  async () => {
    const source = await requireDatabase("etcd");
    const tests = drawMany(source, {}, 40);
    const workloads = tests.map(({ test: { workload } }) => workload.name);
    expect(workloads).toEqual(
      expect.arrayContaining(["register", "unique-register", "list-append"]),
    );
    expect(sizesOf(tests)).toEqual(new Set([1, 3]));
    expect(tests.filter(({ test: { nodes } }) => nodes.length === 1).length).toBeLessThan(10);
    expect(new Set(tests.map(({ setting }) => setting["trials"]))).toEqual(new Set(["random"]));
    expect(tests.some(({ setting }) => setting["set snapshot-count"] === "10")).toBe(true);
    expect(
      tests.filter(({ setting }) => setting["set election-timeout"] === "200").length,
    ).toBeGreaterThan(20);
    expect([...kindsOf(tests)]).toEqual(
      expect.arrayContaining(["partition", "kill", "pause", "rolling"]),
    );
    for (const { setting, test: drawn, written } of tests) {
      expect(drawn.expectedChecks.filter((checkName) => checkName !== "converges")).not.toEqual([]);
      expect(drawn.timeLimitMs).toBeLessThanOrEqual(30_000);
      expect(
        resolveWith(source, { ...toOptions(setting), seed: String(drawn.seed) }),
      ).toMatchObject({
        test: { ...drawn, nemesis: omit({ ...drawn.nemesis }, ["optional"]) },
        written,
      });
    }
  },
);

longTest("a fault that is not promised is drawn only on request", async () => {
  const source = await defineStore({ survives: ["power-failure"] });
  const listDamages = (tests: readonly DrawnTest[]) =>
    new Set(
      tests
        .filter((one) => kindsOf([one]).has("damage"))
        .map(({ test: { nemesis } }) => nemesis.params?.["damage.kinds"]?.join()),
    );
  const torn = drawMany(source, { nemesis: "damage", "set damage.kinds": "torn" }, 1);
  expect(listDamages(torn)).toEqual(new Set(["torn"]));
  expect(kindsOf(drawMany(source, { nemesis: "wipe" }, 1))).toEqual(new Set(["wipe"]));

  const drawn = drawMany(source, {}, 20);
  expect(listDamages(drawn)).toEqual(new Set(["lose-unsynced", "torn"]));
  for (const kind of ["wipe", "clock"]) expect([...kindsOf(drawn)]).not.toContain(kind);
  for (const one of drawn.filter((other) => kindsOf([other]).has("disk"))) {
    expect(one.test.nemesis.params?.["disk.failures"]).toEqual(["slow"]);
  }
});

longTest("deletes are drawn only for the reference store", async () => {
  const hasDeletes = ({ setting }: DrawnTest): boolean => "set workload.delete-rate" in setting;
  expect(drawMany(await defineStore({}), {}, 20).some(hasDeletes)).toBe(false);
  expect(
    drawMany(REFERENCE_SOURCE, { simulate: "", workload: "register" }, 20).some(hasDeletes),
  ).toBe(true);
});

test("options that are given are held fixed", () => {
  const given = {
    simulate: "",
    mode: "raft",
    nodes: "5",
    nemesis: "kill",
    "set workload.keys": "7",
    "set snapshot-every": "33",
  };
  const tests = drawMany(REFERENCE_SOURCE, { ...given, timeLimit: "2" }, 10);
  for (const { test: drawn } of tests) {
    expect(drawn).toMatchObject({
      timeLimitMs: 2000,
      workload: { options: { keys: 7 } },
      database: { settings: { "snapshot-every": "33" } },
    });
  }
  expect([sizesOf(tests), kindsOf(tests)]).toEqual([new Set([5]), new Set(["kill"])]);
  expect(new Set(tests.map(({ test: { rate } }) => rate)).size).toBeGreaterThan(5);
});

longTest(
  "a definition gets only the faults and the nodes under which it keeps its promises",
  async () => {
    const plain = drawMany(await defineStore({}), {}, 40);
    expect(sizesOf(plain)).toEqual(new Set([3]));
    expect([...kindsOf(plain)]).toEqual(expect.arrayContaining(["partition", "kill", "pause"]));
    for (const kind of ["damage", "wipe", "clock"]) expect([...kindsOf(plain)]).not.toContain(kind);

    const fields = {
      campaign: { nodes: [1, 5] },
      survives: ["wipe"],
      withoutFaults: ["pause", "kill-all"],
    } as const;
    const offered = drawMany(await defineStore(fields), {}, 80);
    expect(sizesOf(offered)).toEqual(new Set([1, 5]));
    expect(sizesOf(offered.filter((one) => kindsOf([one]).has("wipe")))).toEqual(new Set([5]));
    expect([...kindsOf(offered)]).not.toContain("pause");

    const fragile = await defineStore({ promises: { underFaults: false } });
    expect(kindsOf(drawMany(fragile, {}, 10))).toEqual(new Set());
    expect(kindsOf(drawMany(fragile, { expect: "linearizable" }, 10)).size).toBeGreaterThan(2);
  },
);

longTest("a workload is not drawn if the isolation level permits what it finds", async () => {
  const tests = drawMany(
    await requireDatabase("postgres"),
    { "set isolation": "read-committed", nemesis: "none" },
    60,
  );
  const workloads = new Set(tests.map(({ test: { workload } }) => workload.name));
  expect(workloads).toContain("list-append");
  expect(workloads).not.toContain("bank");
});

longTest.each([
  [await defineStore({ promises: { underFaults: false } }), { nemesis: "kill" }],
  [await defineStore({ campaign: { set: { cache: [1] } } }), {}],
  [REFERENCE_SOURCE, { workload: "bank", "set workload.keys": "3" }],
  [await defineStore({}), { nemesis: "fire" }],
])("options that allow no test are reported: %#", (source, given) => {
  const drawn = drawTest(source, given, { seed: 1 });
  expect(drawn).toEqual({ ok: false, problems: [expect.any(String)] });
  expect(drawn).toMatchSnapshot();
});

test("--nemesis all has every fault that the cluster supports and that keeps the promises", async () => {
  const resolved = resolveWith(await defineStore({ survives: ["wipe"] }), {
    nemesis: "all",
  });
  const { test: all } = resolved;
  expect(all.nemesis.faults).toEqual(
    expect.arrayContaining(["partition", "kill", "pause", "rolling", "wipe"]),
  );
  expect(all.nemesis.faults).not.toContain("damage");
  expect(new Set(listKnownFaults(resolved).map(({ fault }) => fault.f))).toEqual(
    new Set(all.nemesis.faults),
  );
  // Also where the network has only some ways to cut a link.
  const simulated = resolveWith(REFERENCE_SOURCE, { nemesis: "all", mode: "raft", simulate: true });
  expect(simulated.test.nemesis.faults).toContain("partition");
  const single = resolveWith(REFERENCE_SOURCE, { nemesis: "all", nodes: "1", simulate: true });
  expect(single.test.nemesis.faults).not.toContain("partition");
  // Without anti-entropy, replicas converge only if no message is lost.
  const gossip = resolveWith(REFERENCE_SOURCE, { nemesis: "all", mode: "gossip", simulate: true });
  expect(gossip.test.nemesis.faults).toEqual(["pause", "delay"]);
});

test("a run counts its restarts", async () => {
  const faults = "at 1s kill leader for 2s; at 4s kill leader for 2s; at 7s pause n1 for 10ms";
  const flags = {
    simulate: true,
    mode: "raft",
    nodes: "3",
    rate: "20",
    timeLimit: "8",
    seed: "1",
    faults,
  };
  const judged = await runInMemory(resolveWith(REFERENCE_SOURCE, flags));
  expect(findReached([judged.verdict])).toMatchObject({ totals: { restarts: 2 } });
});

test("replicas that nothing repairs are not expected to converge after lost messages", () => {
  const listExpectedChecks = (repair: string, nemesis: string) =>
    resolveWith(REFERENCE_SOURCE, { mode: "quorum", set: { "read-repair": repair }, nemesis }).test
      .expectedChecks;
  expect(listExpectedChecks("off", "partition")).toEqual(["consistency"]);
  expect(listExpectedChecks("off", "pause")).toContain("converges");
  expect(listExpectedChecks("on", "partition")).toContain("converges");
});

longTest("only kinds of faults that were drawn may stay without an effect", () => {
  const allows = (given: Setting): readonly boolean[] =>
    Array.from({ length: 20 }, (_, seed) => {
      const drawn = drawTest(REFERENCE_SOURCE, { simulate: "", mode: "raft", ...given }, { seed });
      return drawn.ok && drawn.value.resolved.test.nemesis.optional !== undefined;
    });
  expect(allows({})).toContain(true);
  expect(allows({ nemesis: "kill,delay" })).not.toContain(true);
});

test.each([
  "at 1s pause n2 for 100ms; at 1s delay n2 > n3 latency=5ms for 100ms",
  "at 1s delay n2 > n3 latency=5ms for 100ms",
])(
  "a kind that nobody asked for and that had no effect is listed as not tested: %s",
  async (faults) => {
    // Followers send nothing to each other.
    const flags = { simulate: true, nodes: "3", rate: "50", timeLimit: "2", seed: "1", faults };
    const judge = async (more: object): Promise<string> => {
      const resolved = resolveWith(REFERENCE_SOURCE, flags);
      const nemesis = { ...resolved.test.nemesis, ...more };
      const { verdict } = await runInMemory({ ...resolved, test: { ...resolved.test, nemesis } });
      return `${verdict.status}: ${verdict.because}`;
    };
    expect(await judge({})).toMatch(/^unknown/);
    expect(await judge({ optional: ["delay"] })).toMatch(
      /^valid.*Not tested: (delay|scheduled faults) \(no effect\)/,
    );
  },
);

test("a run in which faults left no time for operations is unknown, but the database has recovered", async () => {
  const faults = "at 10ms kill n1 for 3s";
  const flags = { simulate: true, nodes: "1", rate: "200", timeLimit: "3.01", seed: "1", faults };
  const judged = await runInMemory(resolveWith(REFERENCE_SOURCE, flags));
  const because = expect.stringContaining("during the trials");
  expect(judged.verdict).toMatchObject({ status: "unknown", because });
  expect(findDetails(judged.verdict.verdicts, "completed")?.recovered).not.toBe(false);
});

longTest("no fault is drawn that holds a message until its tombstone is collected", () => {
  const given = { simulate: "", mode: "quorum", "set versioning": "vector-clock" };
  expect([
    ...kindsOf(drawMany(REFERENCE_SOURCE, { ...given, "set tombstone-gc": "5000" }, 20)),
  ]).toContain("partition");
  const kinds = [
    ...kindsOf(drawMany(REFERENCE_SOURCE, { ...given, "set tombstone-gc": "150" }, 20)),
  ];
  expect(kinds).toContain("kill");
  for (const kind of ["partition", "pause", "delay"]) expect(kinds).not.toContain(kind);
});
