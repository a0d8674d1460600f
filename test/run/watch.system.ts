/** Checks during a run (`--fail-fast`). */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, listProcesses } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";

const INVALID_RUN = [
  "run",
  "--read-from",
  "any",
  "--write-quorum",
  "0",
  "--workload",
  "unique-register",
  "--nemesis",
  "partition",
  "--rate",
  "100",
  "--seed",
  "5",
];

test("--fail-fast ends at the first violation, reverts the faults, and still checks everything", async () => {
  const out = freshDir();
  const run = await askKvtest([...INVALID_RUN, "--time-limit", "40", "--fail-fast", "--out", out]);
  expect(run.exitCode, run.stderr).toBe(1);
  expect(run.stdout).toMatch(/^INVALID {2}[^]* linearizable no /);
  const lines = readFileSync(join(out, "latest", "history.jsonl"), "utf8")
    .trimEnd()
    .split("\n");
  const last = JSON.parse(lines.at(-2) ?? "{}") as { time: number; f: string };
  expect(last.time / 1e9, "long before the time limit").toBeLessThan(30);
  expect(
    lines.findLast((line) => line.includes('"f":"replicas"')),
    "the replicas are still read",
  ).toBeDefined();
  expect(last.f).toBe("final-reads");
  expect(listProcesses(out)).toEqual([]);
});
