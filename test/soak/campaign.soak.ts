import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { CampaignReport } from "../../src/batch/campaign/campaign-report.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";

let dir: string;
beforeEach(() => {
  dir = freshDir();
});
afterEach(() => rmSync(dir, { recursive: true }));

const campaign = (...args: readonly string[]) => kvtest(["campaign", ...args], dir);

test("a campaign runs a suite with real clusters, and keeps the reports of failures", async () => {
  const test = (name: string, run: string) => `  - { name: ${name}, run: { ${run} } }`;
  const simulated = "simulate: true, nodes: 3, time-limit: 1";
  const suite = [
    "tests:",
    test("raft", `${simulated}, mode: raft`),
    test("raft again", `${simulated}, mode: raft, seed: 5`),
    test(
      "stale",
      "nodes: 3, time-limit: 2, read-from: any, write-quorum: 0, replication-delay: 50..100",
    ),
  ];
  writeFileSync(join(dir, "kvtest.config.yaml"), suite.join("\n"));
  const { exitCode, stdout } = await campaign("--runs", "1", "--out", "results", "--json");
  expect(exitCode, stdout).toBe(1);
  const { tests } = JSON.parse(stdout) as CampaignReport;
  expect(tests.map(({ name, valid, invalid }) => [name, valid, invalid])).toEqual([
    ["raft", 1, 0],
    ["raft again", 1, 0],
    ["stale", 0, 1],
  ]);
  const kept = tests[2]?.violations[0]?.failures[0]?.dir ?? "";
  expect(existsSync(join(dir, "results", kept, "report.html")), kept).toBe(true);
  expect(listProcesses(dir)).toEqual([]);
});
