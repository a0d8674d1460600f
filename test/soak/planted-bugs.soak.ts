/**
 * Campaigns accuse no correct mode. How many planted bugs they find is measured by
 * `test/bench/planted-bugs.mjs`.
 */

import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, kvtest, program } from "../cli/kvtest.js";
import { listDrawnClusters } from "../cli/suite-results.js";
import { ALL_BUGS, buildKvtest } from "../store/reference/server/hunt/variants.js";
import { rounds } from "../support/rounds.js";

/**
 * For each bug. A count of runs gives the same result on every machine, and these take up to a
 * minute of processor time.
 */
const RUNS = rounds(100);

const dir = freshDir();

async function campaign(main: string, ...options: readonly string[]) {
  const out = freshDir();
  const words = [main, "campaign", "--simulate", "--fail-fast", "--out", out, ...options];
  const { exitCode, stdout } = await execa(process.execPath, words, { cwd: dir, reject: false });
  return { exitCode, stdout, drawn: listDrawnClusters(out) };
}

test("what a campaign finds with a planted bug is a violation that the same test does not have without it", async () => {
  let checked = 0;
  for (const { name } of ALL_BUGS) {
    const { drawn } = await campaign(
      buildKvtest(name, dir),
      "--set",
      `bug=${name}`,
      "--runs",
      String(RUNS),
      "--jobs",
      "1",
    );
    expect(
      drawn.filter(({ summary }) => summary === undefined),
      name,
    ).toEqual([]);
    for (const { summary } of drawn.filter(({ status }) => status === "invalid")) {
      const words = summary!.command.replace(` --set bug=${name}`, "").split(" ").slice(3);
      expect([0, 2], words.join(" ")).toContain((await kvtest(words, dir)).exitCode);
      checked++;
    }
  }
  expect(checked).toBeGreaterThan(0);
});

test("without a bug, thousands of drawn tests pass, and few prove nothing", async () => {
  const seed = String(Date.now() % 2 ** 31);
  const { exitCode, stdout, drawn } = await campaign(
    program,
    "--runs",
    String(rounds(3000)),
    "--seed",
    seed,
  );
  expect(exitCode, stdout).toBe(0);
  const undecided = drawn.filter(({ status }) => status === "unknown");
  expect(undecided.length / drawn.length).toBeLessThanOrEqual(0.05);
});
