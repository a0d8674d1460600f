/** The files that keep a walk for the later gates of a suite. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createPlan } from "../../../src/config/choose-plan.js";
import { readKeptWalks } from "../../../src/config/kept-walks.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import { loadSuite, type Suite } from "../../../src/config/suite.js";
import type { GivenOptions } from "../../../src/core/option.js";
import { createNumbering } from "../../../src/core/plan/written-plan.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { drawTest } from "../../../src/search/gate/draw-test.js";
import { addKeptShares } from "../../../src/search/gate/kept-shares.js";
import { selectSuite } from "../../../src/search/gate/select-tests.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import { keepWalk } from "../../../src/search/rerun/keep-walk.js";
import type { Rerun, RerunLog, Version } from "../../../src/search/rerun/reruns.js";
import { createTarget } from "../../../src/search/rerun/target.js";
import { freshDir } from "../../cli/kvtest.js";
import { longTest } from "../../support/long-tests.js";

const FAILED = {
  findings: [
    { violation: { signature: "lost-writes" }, signatures: [], trials: [0], proofFaults: [] },
  ],
  outline: {},
} as unknown as ClusterSummary;

const WALK = [
  "walk with waits of 1500ms",
  "n1 cut off, until write at n2 n3",
  "n2 killed, until write at n1 n3",
  "n3 paused, until write at n1 n2, 2 reads",
].join(";");

const NO_RERUNS: RerunLog = { versions: [], reruns: [] };

async function writeSuite(text: string, dir = freshDir()): Promise<Suite> {
  writeFileSync(join(dir, "ci.yaml"), text);
  return loadSuite(join(dir, "ci.yaml"), 0);
}

const vary = ({ tests }: Suite, options: GivenOptions): ResolvedTest =>
  requireResolved(withOptions(tests[0]!.resolved.loaded, options));

/** Keeps the last trial of this test, as if it had failed. */
function keep(suite: Suite, resolved = vary(suite, { faults: WALK }), log = NO_RERUNS): string {
  const written = createPlan(resolved).known.slice(-1);
  return keepWalk(
    createTarget({ ...resolved, written }, FAILED, { signature: "lost-writes" }),
    log,
    suite,
  );
}

const describeTest = ({
  test: { nemesis: _n, unpromised: _u, timeLimitMs: _t, seed: _s, ...rest },
}: ResolvedTest) => rest;

longTest.each(["etcd", "postgres", "reference"])(
  "a file gives the same test of %s again, whatever a campaign has drawn",
  async (name) => {
    for (let seed = 0; seed < 6; seed++) {
      const suite = await writeSuite(`database: ${name}`);
      const drawn = drawTest(suite.tests[0]!.resolved.loaded, { trials: "no fault" }, { seed });
      if (!drawn.ok) throw new Error(drawn.problems.join("; "));

      keep(suite, drawn.value.resolved);
      expect(describeTest(readKeptWalks(suite)[0]!.resolved)).toEqual(
        describeTest(drawn.value.resolved),
      );
    }
  },
);

test("a walk keeps its steps and what was special about its test, and follows the suite in all else", async () => {
  const suite = await writeSuite("database: etcd\nrun: { timeout: 1s }");
  const resolved = vary(suite, { faults: WALK, expect: "causal,converges" });
  const file = keep(suite, resolved);
  const later = await writeSuite("database: etcd\nrun: { timeout: 3s }", join(suite.file, ".."));
  const [kept] = readKeptWalks(later);

  expect(file).toMatch(/\/ci-walks\/lost-writes-\w{6}\.json$/);
  expect(kept!.trials).toEqual(createPlan(resolved).known.slice(-1).map(createNumbering()));
  expect(describeTest(kept!.resolved)).toEqual({ ...describeTest(resolved), timeoutMs: 3000 });
});

test("a measured walk has the steps of its baseline, and runs so often that its defect would show", async () => {
  const suite = await writeSuite("database: etcd");
  const reruns = Array.from({ length: 10 }, (_, i) => ({
    version: "1",
    kind: "count",
    parts: [1, 2],
    turn: 0,
    age: 0,
    seen: [],
    signatures: i < 5 ? ["lost-writes"] : [],
  })) as unknown as Rerun[];
  keep(suite, undefined, { versions: [{ id: "1" } as Version], reruns });
  const [kept] = readKeptWalks(suite);

  expect([kept!.trials[0]!.walk!.steps.length, kept!.runs]).toEqual([2, 5]);
});

test("a walk runs as it has failed, then slowly, and then with its nodes in other places", async () => {
  const suite = await writeSuite("database: etcd");
  keep(suite);
  const walks = readKeptWalks(suite);
  const [share] = addKeptShares([], walks, 1);
  if (!("pickTrial" in share!)) throw new Error("expected the share of a kept walk");
  const runs = [0, 1, 2, 3].map((number) => share.pickTrial(number).trial.walk!);

  expect(runs[0]).toEqual(walks[0]!.trials[0]!.walk);
  expect(runs.map(({ isSlow = false }) => isSlow)).toEqual([false, true, false, false]);
  expect([share.count, new Set(runs.map(({ steps }) => steps[0]!.away.join())).size]).toEqual([
    4, 3,
  ]);
});

test.each([
  ["", [["the search", 1]]],
  [
    "run: { trials: no fault }",
    [
      ["the kept walks of the test", 1],
      ["the test", 0],
    ],
  ],
])("the walks run first in the suite %j", async (options, tests) => {
  const suite = await writeSuite(`database: etcd\n${options}`);
  keep(suite);
  const { runs } = await selectSuite(suite.file, {});

  expect(runs.map((run) => [run.test.name, run.kept?.length])).toEqual(tests);
});

test.each<[string, (text: string) => string, string]>([
  ["is cut off", (text) => text.slice(0, 100), "invalid JSON"],
  ["names another database", (text) => text.replace('"etcd"', '"old"'), "has the database old"],
  ["is from a later release", (text) => text.replace(/"format": \d+/, '"format": 99'), "format 99"],
  ["has fewer nodes than its steps", (text) => text.replace('"nodes": 3', '"nodes": 1'), "trials"],
])("a file that %s is refused by its name", async (_, damage, problem) => {
  const suite = await writeSuite("database: etcd");
  const file = keep(suite);
  writeFileSync(file, damage(readFileSync(file, "utf8")));

  expect(() => readKeptWalks(suite)).toThrow(
    expect.objectContaining({
      message: expect.stringContaining(file),
      problems: expect.arrayContaining([expect.stringContaining(problem)]),
    }),
  );
});

test("a file that an editor has saved with a byte order mark and CR LF gives the same walk", async () => {
  const suite = await writeSuite("database: etcd");
  const file = keep(suite);
  const { trials } = readKeptWalks(suite)[0]!;
  writeFileSync(file, `\uFEFF${readFileSync(file, "utf8").replaceAll("\n", "\r\n")}`);

  expect(readKeptWalks(suite)[0]!.trials).toEqual(trials);
});
