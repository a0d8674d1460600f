/** One campaign command, without any setting for a bug, finds the planted bugs of the reference store and accuses no correct mode. */

import { rmSync } from "node:fs";
import { afterAll, expect, test } from "vitest";
import type { CampaignReport } from "../../src/experiment/campaign-report.js";
import { PLANTED_BUGS } from "../../src/replica/protocol/planted-bugs.js";
import { freshDir, kvtest } from "../cli/kvtest.js";

/** For each bug. A count of runs gives the same result on every machine, and these take about a minute of processor time. */
const RUNS = 900;
const FOUND_MIN = 50;

const dir = freshDir();
afterAll(() => rmSync(dir, { recursive: true }));

async function campaign(...options: readonly string[]) {
  const { exitCode, stdout } = await kvtest(["campaign", "--simulate", "--fail-fast", "--json", ...options], dir);
  return { exitCode, report: JSON.parse(stdout) as CampaignReport };
}

test(`at least ${FOUND_MIN} planted bugs are found within ${RUNS} runs each`, async () => {
  const missed: string[] = [];
  for (const { name } of PLANTED_BUGS) {
    const { report } = await campaign("--bug", name, "--runs", String(RUNS), "--jobs", "1");
    const [found] = report.tests[0]?.violations ?? [];
    console.log(`${name}: ${found?.title ?? "missed"}, ${report.runs} runs, ${(report.costMs / 1000).toFixed(1)} s`);
    if (found === undefined) {
      missed.push(name);
      continue;
    }
    // It is the bug that was found: the same test passes without it.
    const words = found.failures[0]?.command.replace(` --bug ${name}`, "").split(" ").slice(2) ?? [];
    expect((await kvtest(words, dir)).exitCode, words.join(" ")).not.toBe(1);
  }
  expect(PLANTED_BUGS.length - missed.length, `missed: ${missed.join(", ")}`).toBeGreaterThanOrEqual(FOUND_MIN);
});

test("without a bug, thousands of drawn tests pass, and few prove nothing", async () => {
  const seed = String(Date.now() % 2 ** 31);
  const { exitCode, report } = await campaign("--runs", "3000", "--seed", seed, "--allow-unknown", "5");
  expect(exitCode, JSON.stringify(report.tests, null, 1)).toBe(0);
});
