/**
 * Every benchmark still runs, with the smallest sizes. `npm run soak -- benchmarks`. The build
 * checks their types.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repoRoot } from "../cli/kvtest.js";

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
