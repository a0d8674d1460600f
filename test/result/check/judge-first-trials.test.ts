import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runTest } from "../../../src/index.js";
import { judgeFirstTrials } from "../../../src/result/check/judge-run.js";
import { freshDir } from "../../cli/kvtest.js";

/** Runs three trials, and cuts off the history within the third, as SIGKILL does. */
async function recordKilledRun(store: object): Promise<string> {
  const trials = ["no fault", "n2 isolated", "n3 down"];
  const { dir } = await runTest(
    { database: "reference", simulate: true, nodes: 3, rate: 30, seed: 1, trials, ...store },
    { out: freshDir() },
  );
  const file = join(dir, "history.jsonl");
  const text = readFileSync(file, "utf8");
  writeFileSync(file, text.slice(0, text.lastIndexOf('"f":"reverted"')));
  return dir;
}

const judge = async (dir: string, count: number): Promise<string | undefined> =>
  (await judgeFirstTrials(dir, count, { allowUntested: false }))?.verdict.status;

test("the trials of a killed run pass as far as they were read back", async () => {
  const dir = await recordKilledRun({ mode: "raft" });
  const verdicts = await Promise.all([1, 2, 3, 4].map((count) => judge(dir, count)));
  expect(verdicts).toEqual(["valid", "valid", undefined, undefined]);
});

test("trials that were read back do not pass if they have a stale read", async () => {
  const weak = { writeQuorum: 0, readFrom: "any", replicationDelay: "50ms..100ms" };
  const dir = await recordKilledRun({ ...weak, expect: "linearizable" });
  expect(await judge(dir, 2)).toBeUndefined();
});
