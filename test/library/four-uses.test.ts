/** The four uses from a program, on simulated clusters. The compiler checks the function at the end. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { split } from "shlex";
import { expect, test } from "vitest";
import {
  defineTest,
  gen,
  inspectRun,
  listRuns,
  type RunResult,
  runSuite,
  runSweep,
  runTest,
  type Sweep,
  UsageError,
} from "../../src/index.js";
import { longTest } from "../support/long-tests.js";
import "../../src/vitest.js";
import { freshDir, kvtestHere } from "../cli/kvtest.js";

const RUN = {
  mode: "quorum",
  nodes: 3,
  simulate: true,
  rate: 100,
  timeLimit: "2s",
  nemesis: "partition",
  workload: "unique-register",
  seed: 1,
} as const;
const STORE = { database: "reference", ...RUN } as const;

longTest("a run has its results by name, and its directory gives the same ones", async () => {
  const out = freshDir();
  const mine = { name: "mine", check: () => ({ status: "valid", because: "It holds." }) as const };
  const result = await runTest(
    { ...STORE, readQuorum: 1, expect: ["fresh", "p99 < 10s"], checkers: [mine] },
    { out },
  );

  expect(result.status).toBe("invalid");
  expect(result.checks.fresh?.details.stale).toBeGreaterThan(0);
  expect(result.scores.fresh?.count).toBe(result.checks.fresh?.details.stale);
  expect(Object.keys(result.customChecks).toSorted()).toEqual(["mine", "p99 < 10s"]);
  expect(existsSync(result.page)).toBe(true);

  expect(listRuns(out)).toMatchObject([{ dir: result.dir, verdict: { status: "invalid" } }]);
  const again = await inspectRun(result.dir);
  expect([again.checks.fresh, again.violations]).toEqual([result.checks.fresh, result.violations]);
  expect(again.customChecks["mine"]?.status).toBe("unknown");

  const page = join(out, "pages", "again.html");
  expect(await inspectRun(result.dir, { page })).toMatchObject({ page });
  expect(readFileSync(page, "utf8")).toContain("<title>invalid");
  await expect(inspectRun(out)).rejects.toThrow(UsageError);
});

function writeSuite(): string {
  const file = join(freshDir(), "kvtest.config.yaml");
  const tests = [2, 1].map((readQuorum) => ({
    name: `R=${readQuorum}`,
    run: { readQuorum },
    expect: "fresh",
  }));
  writeFileSync(file, JSON.stringify({ run: RUN, tests }));
  return file;
}

longTest("a suite is valid only if all its tests have run and passed", async () => {
  const file = writeSuite();
  const out = freshDir();
  const both = await runSuite(file, { out });

  expect(both.tests.map(({ outcome, scores }) => [outcome, scores.fresh?.status])).toEqual([
    ["pass", "valid"],
    ["fail", "invalid"],
  ]);
  expect(() => expect(both).toBeValid()).toThrow(both.tests[1]!.command);
  expect(await runSuite(file, { out, only: "R=2" })).toBeValid();
  expect((await runSuite(file, { out, signal: AbortSignal.abort() })).status).toBe("unknown");
});

longTest("the tests of a suite have the violations of their runs, also as JSON", async () => {
  const file = writeSuite();
  const { tests, seed } = await runSuite(file, { out: freshDir() });
  const [passed, failed] = tests;
  const dir = failed!.dirs[0]!;
  const { violations } = await inspectRun(dir);

  expect(passed!.violations).toEqual([]);
  expect(failed!.violations[0]!.pattern).toBe("stale read");
  expect(failed!.violations).toEqual(violations.map(({ violation }) => ({ ...violation, dir })));

  const flags = ["--json", "--seed", String(seed), "--out", freshDir()];
  const { results } = JSON.parse((await kvtestHere(["ci", file, ...flags])).stdout);
  expect(results[1].attempts[0].violations).toEqual(
    failed!.violations.map((violation) => ({ ...violation, dir: results[1].attempts[0].dir })),
  );
});

test("a run of the database of a suite warns of the fields that it ignores", async () => {
  const { warnings } = await runTest({ database: writeSuite() }, { out: freshDir() });
  expect(warnings).toEqual([expect.stringContaining("run.nemesis")]);
});

longTest(
  "a sweep returns the values as they were given, and records a command with the same settings",
  async () => {
    const sweep = { ...STORE, nemesis: ["partition", "kill"], trials: "n1 isolated" } as const;
    const result = await runSweep(
      { ...sweep, compare: { readQuorum: [1, 2] } },
      { out: freshDir(), runs: 1, jobs: 1 },
    );

    expect(result.settings.map(({ values, scores }) => [values, scores.fresh?.status])).toEqual([
      [{ readQuorum: 1 }, "invalid"],
      [{ readQuorum: 2 }, "valid"],
    ]);
    expect(result).toMatchObject({
      status: "valid",
      recommended: result.settings[1],
      isGuaranteed: true,
    });
    const runs = await Promise.all(result.settings[0]!.dirs.map((dir) => inspectRun(dir)));
    expect(runs.reduce((sum, { scores }) => sum + scores.fresh!.count!, 0)).toBe(
      result.settings[0]!.scores.fresh?.count,
    );

    const { command } = JSON.parse(readFileSync(join(result.dir, "sweep.json"), "utf8"));
    const listed = await kvtestHere([...split(command).slice(3), "--list"]);
    expect(listed.stdout.trim().split("\n")).toEqual(["R=1", "R=2"]);
  },
);

test("a sweep from JavaScript is refused with all its mistakes", async () => {
  const compare = {
    nodes: [3, 5],
    readQuorum: 2,
    expect: ["fresh"],
    set: { NAME: ["a+b"] },
    rat: [1],
  };
  const sweep = { database: {}, nodes: 3, endpoints: "a:1", compare } as unknown as Sweep;
  const error: UsageError = await runSweep(sweep).catch((thrown) => thrown);
  expect(error.problems.map((problem) => problem.slice(0, 80))).toMatchInlineSnapshot(`
    [
      "rat: unknown option (expected one of workload, timeLimit, operations, concurrenc",
      "database: expected a name, or the path of a file",
      "endpoints: a sweep does not have this option",
      "compare.expect: it applies to all settings (expected it beside compare)",
      "nodes: is given both in compare and beside it",
      "compare: readQuorum is 2 (expected a list of values)",
      "invalid value for NAME: "a+b" (a sweep reads "+" as a comma)",
    ]
  `);
});

test("a sweep that is stopped at once says so, and has every compared value", async () => {
  const compare = { readQuorum: [2], writeQuorum: [2, 3] };
  const result = await runSweep(
    { ...STORE, compare },
    { out: freshDir(), signal: AbortSignal.abort() },
  );

  expect(result).toMatchObject({ status: "unknown", interrupted: true, recommended: null });
  expect(result.settings[1]!.values).toEqual({ readQuorum: 2, writeQuorum: 3 });
  expect(result.because).not.toContain("--nemesis");
  expect(readFileSync(result.page, "utf8")).not.toContain("guarantees:");
  expect(() => expect(result).toBeValid()).toThrow(result.because);
  // @ts-expect-error It is no history.
  expect(() => expect(result).toHaveFreshReads()).toThrow("toBeValid");
});

test.each<() => Promise<unknown>>([
  // @ts-expect-error
  () => runTest({ ...STORE, timeLimit: 5000 }),
  // @ts-expect-error
  () => runSweep({ ...STORE, compare: { timeout: ["1s", 500] } }),
  // @ts-expect-error
  () => runTest({ ...STORE, nemesis: "delay", set: { "delay.latency": 5 } }),
  // @ts-expect-error
  () => runSweep({ ...STORE, nemesis: "delay", compare: { set: { "delay.latency": ["1s", 5] } } }),
  // @ts-expect-error
  () => runSuite(writeSuite(), { for: 5 }),
  // @ts-expect-error
  () => runTest(STORE, { signal: new AbortController() }),
])("what the compiler refuses is refused in JavaScript too (%#)", async (call) => {
  await expect(call()).rejects.toThrow(UsageError);
});

test("the time of a generator needs a unit", () => {
  // @ts-expect-error A number has no unit.
  expect(() => gen.timeLimit(5, gen.once({ f: "read" }))).toThrow(RangeError);
});

/** This is never called. The build fails if a marked line compiles, or another one does not. */
export function misspell(result: RunResult, path: string): unknown {
  return [
    // @ts-expect-error
    result.checks.frseh,
    // @ts-expect-error
    result.checks.fresh?.details.raeds,
    // @ts-expect-error
    result.verdict.verdicts.find(({ checker }) => checker === "frseh"),
    // @ts-expect-error
    defineTest({ database: "etdc" }),
    // @ts-expect-error
    defineTest({ database: "etcd", timeLimit: 5 }),
    // @ts-expect-error
    defineTest({ database: "etcd", faults: "partition" }),
    // @ts-expect-error
    defineTest({ database: "etcd", set: { raeds: "serializable" } }),
    // @ts-expect-error
    defineTest({ database: "etcd", set: { reads: "serialisable" } }),
    // @ts-expect-error
    defineTest({ database: "reference", set: { "workload.kyes": 1 } }),
    // @ts-expect-error
    runSweep({ database: "redis", compare: { set: { wiat: [0, 1] } } }),
    // @ts-expect-error
    runSweep({ database: path, compare: { readQourum: [1, 2] } }),
    // @ts-expect-error
    runTest({ database: "etcd" }, { keeper: undefined }),

    defineTest({ database: "etcd", set: { reads: "serializable", "delay.latency": "5..50ms" } }),
    defineTest({ database: path, faults: path, set: { WRITE_QUORUM: 2 } }),
    runSweep({ database: "redis", compare: { set: { wait: [0, 2] } } }),
    runSweep({ database: "./store.yaml", compare: { set: { WRITE_QUORUM: [1, 2] } } }),
  ];
}
