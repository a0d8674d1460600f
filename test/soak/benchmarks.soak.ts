/**
 * Every benchmark still runs, with the smallest sizes. `npm run soak -- benchmarks`. The build
 * checks their types.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repoRoot } from "../cli/kvtest.js";

test("every workload and model gets the verdict that its history deserves", () => {
  const main = join(repoRoot, "test/bench/checkers/main.ts");
  const words = ["jiti", main, "--sizes", "3000", "--variants", "valid", "invalid", "timeouts"];
  const { status, stdout } = spawnSync("npx", words, { encoding: "utf8" });
  const rows = stdout.trim().split("\n").slice(1);
  const isRight = (row: string): boolean =>
    /  (?:(?:valid|timeouts) .* 3,000  valid|invalid .* 3,000  invalid) /.test(row);

  expect(status).toBe(0);
  expect(rows.length).toBeGreaterThan(100);
  expect(rows.filter((row) => !isRight(row))).toEqual([]);
});

test.each([
  ["harness", "1", "1000"],
  ["link", "1", "1", "50"],
  ["link-store", "50", "1"],
  ["reading", "1000"],
  ["linearizability", "1000"],
  ["isolation", "growth", "100"],
  ["walks", "0"],
  ["planted-bugs", "2", "abd-no-"],
])("%s", (name, ...sizes) => {
  const words = [join(repoRoot, `test/bench/${name}.mjs`), ...sizes];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { encoding: "utf8" });
  expect([status, stderr]).toEqual([0, ""]);
  expect(stdout).not.toMatch(/NaN|undefined|Infinity/);
});
