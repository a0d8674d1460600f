/** `kvtest ci` as a search, on simulated stores. */

import { readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { loadSuite } from "../../../src/config/suite.js";
import { isReadBack } from "../../../src/core/trial.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import { kvtestHere } from "../../cli/kvtest.js";
import { project } from "../../cli/suite-project.js";
import { longTest } from "../../support/long-tests.js";

async function runGate(suite: string, ...args: readonly string[]) {
  const dir = project(suite);
  const flags = ["--quiet", "--seed", "1", "--for", "0", "--jobs", "1", ...args];
  const { exitCode, stdout, stderr } = await kvtestHere(["ci", ...flags], dir);
  const folder = readdirSync(join(dir, "runs")).find((name) => name.endsWith("suite"))!;
  const records = readFileSync(join(dir, "runs", folder, "results.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as SearchRecord);
  return {
    exitCode,
    output: stdout + stderr,
    trials: records.filter((one) => one.kind === "trial"),
  };
}

longTest("a correct store passes, with a record of a whole trial of each mix", async () => {
  const { exitCode, output, trials } = await runGate(
    "run: { simulate: true, mode: raft, nodes: 3 }",
  );

  expect(exitCode, output).toBe(0);
  expect(trials.filter(({ end }) => isReadBack(end)).map(({ share }) => share)).toEqual(
    expect.arrayContaining(["takeovers", "quick", "usual", "busy", "bulk", "long"]),
  );
});

longTest(
  "a test that names only what it expects is a search, and finds a deposed leader that answers",
  async () => {
    const { exitCode, output } = await runGate(
      `run: { simulate: true, mode: raft, nodes: 3, set: bug=raft-no-read-index }
tests: [{ name: x, expect: [linearizable] }]`,
      "--fail-fast",
    );

    expect(exitCode, output).toBe(1);
    expect(output).toMatch(
      /: reads returned old values[^]*reproduce {2}npx --no-install kvtest run --like /,
    );
  },
);

longTest("--like shrinks the violation of a simulated gate, and confirms its fix", async () => {
  const dir = project("run: { simulate: true, mode: raft, nodes: 3, set: bug=raft-no-read-index }");
  const gate = await kvtestHere("ci --quiet --seed 1 --for 0 --jobs 1 --fail-fast".split(" "), dir);
  expect(gate.stdout).toContain("Before you change the store");

  const run = realpathSync(join(dir, "runs/latest"));
  const like = async () =>
    JSON.parse((await kvtestHere(["run", "--like", run, "--for", "1h", "--json"], dir)).stdout);
  const measured = await like();
  expect(measured).toMatchObject({ status: "invalid", before: null });
  expect(measured.defects).toMatchObject([
    { name: "wrong-answers", baseline: { isComplete: true } },
  ]);

  // The bug is a setting of the reference store, so the fix is to take it out of the recorded test.
  const config = JSON.parse(readFileSync(join(run, "config.json"), "utf8"));
  delete config.database.settings.bug;
  writeFileSync(join(run, "config.json"), JSON.stringify(config));
  const passed = measured.defects[0].baseline.passes;
  expect(await like()).toMatchObject({
    status: "valid",
    gone: ["wrong-answers"],
    reruns: { failed: 0, passed },
  });
});

longTest(
  "the other workloads of a test are searched too, and pass on a correct store",
  async () => {
    const { exitCode, output, trials } = await runGate(
      "run: { simulate: true, mode: leader, nodes: 3, workload: list-append, nemesis: partition, trials: [usual, busy] }",
    );

    expect(exitCode, output).toBe(0);
    expect(trials.flatMap(({ effects }) => effects)).toContain("partition");
  },
);

async function describeTests(suite: string) {
  const { tests } = await loadSuite(project(suite), 1);
  return tests.map(({ name, resolved: { test: spec } }) => ({
    name,
    isSearch: spec.nemesis.search === true,
    hasFaults: spec.nemesis.faults.length > 0,
    expected: [...spec.expectedChecks, ...(spec.limits ?? [])].join(),
  }));
}

test.each([
  ["{}", true],
  ["{ time-limit: 2s }", true],
  ["{ trials: walk }", true],
  ["{ trials: [all, not bulk], nemesis: kill }", true],
  ["{ trials: leader down }", false],
  ["{ nemesis: kill }", false],
  ["{ faults: at 1s kill n1 }", false],
])("a test with the options %s is a search: %s", async (run, isSearch) => {
  expect(await describeTests(`tests: [{ name: x, run: ${run} }]`)).toMatchObject([
    { isSearch, hasFaults: true },
  ]);
});

test("a limit keeps the search, and one on latency gets a run under load besides", async () => {
  const suite = `expect: [converges within 10s, durable]
tests: [{ name: x }, { name: y, expect: [linearizable, p99 < 50ms] }]`;

  expect(await describeTests(suite)).toEqual([
    {
      name: "x",
      isSearch: true,
      hasFaults: true,
      expected: "converges,durable,converges within 10s",
    },
    { name: "y", isSearch: true, hasFaults: true, expected: "linearizable" },
    {
      name: "y: under load",
      isSearch: false,
      hasFaults: true,
      expected: "linearizable,p99 < 50ms",
    },
  ]);
});

test("a search refuses to leave out a trial that it does not have", async () => {
  await expect(describeTests("run: { trials: [all, not all nodes] }")).rejects.toThrow(
    /"not all nodes".*one of takeovers, quick.*withoutFaults/,
  );
});
