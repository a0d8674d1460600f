/** How many cores there are for runs side by side. */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { countCores } from "../../src/batch/side-by-side.js";
import { freshDir } from "../cli/kvtest.js";

test.each([
  [{ "cpu.max": "50000 100000\n" }, 0.5],
  [{ "cpu/cpu.cfs_quota_us": "25000\n", "cpu/cpu.cfs_period_us": "100000\n" }, 0.25],
  [{ "cpu.max": "max 100000\n" }, availableParallelism()],
  [{ "cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n" }, availableParallelism()],
  [{}, availableParallelism()],
])("a container with the files %j gets its share of the cores", (files, cores) => {
  const dir = freshDir();
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, "cpu"));
  for (const [name, text] of Object.entries<string>(files)) writeFileSync(join(dir, name), text);

  expect(countCores(dir)).toBe(cores);
});
