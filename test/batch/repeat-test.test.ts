/** What a rerun to repeat a violation counts as. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { withRunner } from "../../src/batch/runner.js";
import { createRerunLoop, judgeRerun, type Rerun } from "../../src/batch/shrink/repeat-test.js";
import { type RunOutcome, summarizeOutcome } from "../../src/batch/shrink/run-outcome.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { runResolvedTest } from "../../src/harness/run-test.js";
import { freshDir } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";
import { longTest } from "../support/long-tests.js";

async function simulate(flags: object): Promise<RunOutcome> {
  const resolved = planReference({
    simulate: true,
    nodes: "3",
    timeLimit: "2",
    rate: 200,
    seed: "1",
    ...flags,
  });
  return summarizeOutcome(await runResolvedTest(resolved, { out: null }));
}

const judge = (rerun: RunOutcome, original: RunOutcome) =>
  judgeRerun({ result: rerun, error: null }, { violation: original.violations[0]! }).result;

const WIPE = { faults: "at 1s wipe n1,n2,n3 for 0.2s", expect: "linearizable" };
const LATE_FOLLOWERS = { readFrom: "any", writeQuorum: "0", replicationDelay: "30..80" };

test("a loss and the stale reads that it has led to are the same violation", async () => {
  const [lost, stale] = [await simulate(WIPE), await simulate(LATE_FOLLOWERS)];
  expect(lost.violations[0]!.symptoms.slice(0, 1)).toEqual(["lost write"]);
  expect(stale.violations[0]!.symptoms).not.toContain("lost write");

  expect([judge(stale, lost), judge(lost, stale)]).toEqual(["same", "same"]);
});

test("reads that go back in time are the same violation as reads of old values", async () => {
  const stale = await simulate(LATE_FOLLOWERS);
  const inverted = await simulate({
    readFrom: "any",
    writeQuorum: "all",
    replicationDelay: "0..60",
  });
  expect(inverted.violations[0]!.title).not.toBe(stale.violations[0]!.title);

  expect([judge(stale, inverted), judge(inverted, stale)]).toEqual(["same", "same"]);
});

test("stale reads that a loss does not explain are another violation, although both break linearizability", async () => {
  const both = await simulate({ ...WIPE, ...LATE_FOLLOWERS });
  const stale = await simulate(LATE_FOLLOWERS);
  expect(both.violations.map(({ checker, title }) => [checker, title]).slice(0, 1)).toEqual([
    ["linearizable", "acknowledged writes were lost"],
  ]);

  expect(judge(stale, both)).toBe("other");
});

test("a rerun passes only with a verdict, and if its faults had an effect", async () => {
  const stale = await simulate(LATE_FOLLOWERS);
  const valid = await simulate({ faults: "at 1s kill n2 for 0.2s" });
  const idle = { ...valid, idle: ["pause"] };
  const silent = await simulate({ rate: "0" });

  expect([valid, idle, silent].map((one) => judge(one, stale))).toEqual([
    "passed",
    "missed",
    "unknown",
  ]);
});

longTest("each rerun has the next seed, also when it continues earlier reruns", async () => {
  const options = { simulate: true, nodes: 3, timeLimit: "1", rate: 100, ...LATE_FOLLOWERS };
  const resolved = planReference(options, 7);
  const violation = (await simulate(options)).violations[0]!;
  const kept = { out: freshDir() };
  const series = createPlan(resolved).known;
  const reruns: Rerun[] = [];

  await withRunner({ label: "reruns", signal: new AbortController().signal }, async (runner) => {
    const repeat = createRerunLoop(resolved, { runner, violation, kept, jobs: 1 });
    for (const count of [1, 3]) {
      await repeat({
        take: () => (reruns.length < count ? series : undefined),
        finish: (_, rerun) => reruns.push(rerun!) > 0,
      });
    }
  });

  expect(reruns.map(({ seed }) => seed)).toEqual([7, 8, 9]);
  // The folder shows that the seed has reached the run itself.
  const config: unknown = JSON.parse(readFileSync(join(reruns[0]!.dir!, "config.json"), "utf8"));
  expect(config).toMatchObject({ seed: 7 });
  expect(new Set(reruns.map(({ finding }) => finding!.cause)).size).toBe(3);
});

test("a kind of fault is idle only if none of its faults had an effect", async () => {
  // Followers send nothing to each other.
  const idle = "at 1s delay n2 > n3 latency=5ms for 100ms";
  const effective = "at 1.2s delay n1 > n2 latency=5ms for 300ms";

  expect((await simulate({ faults: idle })).idle).toEqual(["delay"]);
  expect((await simulate({ faults: `${idle}; ${effective}` })).idle).toEqual([]);
});
