/** The lines that make a violation a test of a suite. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createPlan } from "../../src/config/choose-plan.js";
import { requireDatabase } from "../../src/config/load.js";
import { withOptions } from "../../src/config/options.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import { loadSuite } from "../../src/config/suite.js";
import type { ResolvedTest } from "../../src/core/resolved-test.js";
import { drawTest } from "../../src/gate/draw-test.js";
import type { GivenOptions } from "../../src/option.js";
import { createNumbering } from "../../src/plan/written-plan.js";
import { saveRegressionTest } from "../../src/rerun/regression-test.js";
import { freshDir } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";

const dir = freshDir();
/** Only its content says that it is a suite. */
const file = join(dir, "ci.yaml");

/** The lines of the test, without the first, "tests:", if the suite has that already. */
async function write(resolved: ResolvedTest, isFirst = true) {
  const trials = createPlan(resolved).known.slice(-1);
  const saved = await saveRegressionTest(
    resolved,
    { signature: "lost-writes", hits: 5, reruns: 10, needs: [], trials },
    dir,
  );
  const lines = readFileSync(saved!, "utf8").split("\n");
  return { lines: lines.filter((line) => isFirst || line !== "tests:") };
}

async function load(text: string) {
  writeFileSync(file, text);
  return (await loadSuite(file, 0)).tests;
}

/** Plans a test as `kvtest run --db suite.yaml` does. */
async function planWithSuite(text: string, options: GivenOptions) {
  writeFileSync(file, text);
  return requireResolved(withOptions(await requireDatabase(file), options));
}

const describeTest = (resolved: ResolvedTest) => {
  const { nemesis: _nemesis, timeLimitMs: _limit, seed: _seed, ...rest } = resolved.test;
  return { ...rest, last: createPlan(resolved).known.at(-1)!.name };
};

longTest.each(["etcd", "postgres", "reference"])(
  "the lines give the same test of %s again, whatever a campaign has drawn",
  async (name) => {
    const source = await requireDatabase(name);
    for (let seed = 0; seed < 6; seed++) {
      const drawn = drawTest(source, { trials: "no fault" }, { seed });
      if (!drawn.ok) throw new Error(drawn.problems.join("; "));

      const [kept] = await load((await write(drawn.value.resolved)).lines.join("\n"));
      expect(describeTest(kept!.resolved)).toEqual(describeTest(drawn.value.resolved));
    }
  },
);

test("the trials come from a file, and what the user expected is kept", async () => {
  const options = { faults: "at 1s kill n1 for 1s", expect: "causal,converges" };
  const resolved = requireResolved(withOptions(await requireDatabase("etcd"), options));
  const { lines } = await write(resolved);
  const [kept] = await load(lines.join("\n"));

  expect(lines[0]).toBe(
    "# Copy scheduled-faults-lost-writes.json from this folder to that of the suite.",
  );
  expect(describeTest(kept!.resolved)).toEqual(describeTest(resolved));
  expect(kept!.resolved.written).toMatchObject(resolved.written!);
});

test("a suite without tests keeps all its trials, and the new test runs often, with other seeds", async () => {
  const resolved = await planWithSuite("database: etcd", { trials: "leader down" });
  const tests = await load(["database: etcd", ...(await write(resolved)).lines].join("\n"));

  expect(tests.at(-1)!.isSeeded).toBe(false);
  expect(tests.map(({ name, runs }) => [name, runs])).toEqual([
    ["the search", 1],
    ["leader down: lost-writes", 5],
  ]);
});

test("a suite that selects its trials is not widened to all of them", async () => {
  const head = ["database: etcd", "run: { trials: leader down }"];
  const resolved = await planWithSuite(head.join("\n"), { trials: "leader down" });
  const [first] = await load([...head, ...(await write(resolved)).lines].join("\n"));

  expect(first!.resolved.test.nemesis.trials).toEqual(["leader down"]);
});

test("the test has its own database and options, whatever the suite says", async () => {
  const suite = `database: etcd
run: { nodes: 5, rate: 100 }
tests:
  - name: slow
    database: ./mine.yaml
    run: { trials: no fault, nodes: 3, network: direct, recovery-timeout: 7s, concurrency: 10 }`;
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const mine = { name: "mine", start: { command: "mine", args: ["{port}"] }, http };
  writeFileSync(join(dir, "mine.yaml"), JSON.stringify(mine));
  const [failed] = await load(suite);
  const { lines } = await write(failed!.resolved, false);
  const [, kept] = await load([suite, ...lines].join("\n"));

  expect(describeTest(kept!.resolved)).toEqual(describeTest(failed!.resolved));
});

longTest("a walk keeps its actions, which another seed would draw differently", async () => {
  const resolved = await planWithSuite("database: etcd", { trials: "walk" });
  const kept = (await load(["database: etcd", ...(await write(resolved)).lines].join("\n"))).at(-1);

  expect(kept!.resolved.written).toEqual(
    createPlan(resolved).known.slice(-1).map(createNumbering()),
  );
  expect(kept!.resolved.test.nemesis.script).toMatch(/^walk with waits of/);
});
