/** The lines that make a violation a test of a suite. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { drawTest } from "../../src/batch/campaign/draw-test.js";
import { writeRegressionTest } from "../../src/batch/shrink/regression-test.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { requireDatabase } from "../../src/config/load.js";
import { type PlannedTest, withOptions } from "../../src/config/loaded-test.js";
import { requirePlan } from "../../src/config/plan.js";
import { loadSuite } from "../../src/config/suite.js";
import { freshDir } from "../cli/kvtest.js";

const dir = freshDir();

function write(planned: PlannedTest, suite: unknown = null) {
  const trials = createPlan(planned).known.slice(-1);
  const rate = { trials, hits: 5, attempts: 10 };
  const database = suite === null ? planned.test.database.name : null;
  const written = writeRegressionTest({ planned, title: "data was lost", rate, database, suite });
  if (written?.trialsFile) writeFileSync(join(dir, written.trialsFile), JSON.stringify(rate));
  return written;
}

async function load(text: string) {
  const file = join(dir, "kvtest.config.yaml");
  writeFileSync(file, text);
  return (await loadSuite(file, 0)).tests;
}

const describeTest = (planned: PlannedTest) => {
  const { nemesis: _nemesis, timeLimitMs: _limit, ...rest } = planned.test;
  return { ...rest, last: createPlan(planned).known.at(-1)!.name };
};

test.each(["etcd", "postgres", "reference"])(
  "the lines give the same test of %s again, whatever a campaign has drawn",
  async (name) => {
    const source = await requireDatabase(name);
    for (let seed = 0; seed < 6; seed++) {
      const drawn = drawTest(source, { trials: "no fault" }, { seed });
      if (!drawn.ok) throw new Error(drawn.problems.join("; "));

      const [kept] = await load(write(drawn.value.planned)!.lines.join("\n"));
      expect(describeTest(kept!.planned)).toEqual(describeTest(drawn.value.planned));
    }
  },
);

test("trials that the gate does not have come from a file, and what the user expected is kept", async () => {
  const options = { faults: "at 1s kill n1 for 1s", expect: "causal,converges" };
  const planned = requirePlan(withOptions(await requireDatabase("etcd"), options));
  const { lines, trialsFile } = write(planned)!;
  const [kept] = await load(lines.join("\n"));

  expect(trialsFile).toBe("data-was-lost.json");
  expect(describeTest(kept!.planned)).toEqual(describeTest(planned));
  expect(kept!.planned.written).toEqual(planned.written);
});

test("a suite without tests keeps all its trials, and the new test runs until a miss is unlikely", async () => {
  const planned = requirePlan(
    withOptions(await requireDatabase("etcd"), { trials: "leader down" }),
  );
  const tests = await load(
    ["database: etcd", ...write(planned, { database: "etcd" })!.lines].join("\n"),
  );

  expect(tests.map(({ name, runs }) => [name, runs])).toEqual([
    ["all trials", 1],
    ["leader down: data was lost", 5],
  ]);
});

test("a suite that selects its trials is not widened to all of them", async () => {
  const suite = { database: "etcd", run: { trials: "leader down" } };
  const planned = requirePlan(withOptions(await requireDatabase("etcd"), suite.run));
  const head = ["database: etcd", "run: { trials: leader down }"];
  const [first] = await load([...head, ...write(planned, suite)!.lines].join("\n"));

  expect(first!.planned.test.nemesis.trials).toEqual(["leader down"]);
});

test("a test with data centres is not written down as another one", async () => {
  const options = { datacenters: "eu=2,us=1", nemesis: "kill" };
  expect(write(requirePlan(withOptions(await requireDatabase("reference"), options)))).toBeNull();
});
