/** The usual sweeps of the modes, and the quorums of a real cluster. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { SweepReport } from "../../src/search/sweep/report.js";
import { freshDir, kvtest } from "../cli/kvtest.js";

type SweepOutput = SweepReport & { readonly dir: string };

const QUORUMS = [
  "sweep",
  "--mode",
  "quorum",
  "--nodes",
  "3",
  "--read-quorum",
  "1..2",
  "--write-quorum",
  "1..2",
];
const CALM = [
  "--nemesis",
  "none",
  "--set",
  "read-repair=off",
  "--replication-delay",
  "0..100",
  "--set",
  "workload.keys=20",
  "--rate",
  "300",
];

test.each([
  ["quorum", /^Use R=2 W=2$/],
  ["leader", /^Use W=[12] read-from=leader$/],
])("kvtest sweep --mode %s alone recommends the textbook's setting", async (mode, title) => {
  const { stdout } = await kvtest(["sweep", "--mode", mode, "--simulate", "--json"], freshDir());
  const { recommendation, command } = JSON.parse(stdout) as SweepOutput;
  expect(recommendation.title, command).toMatch(title);
});

test("a sweep measures the staleness of every quorum", async () => {
  const dir = freshDir();
  const { exitCode, stdout } = await kvtest(
    [...QUORUMS, ...CALM, "--time-limit", "4", "--for", "0", "--seed", "3", "--json"],
    dir,
  );
  expect(exitCode).toBe(0);
  const report = JSON.parse(stdout) as SweepOutput;
  expect(report.settings.map(({ name }) => name)).toEqual([
    "R=1 W=1",
    "R=2 W=1",
    "R=1 W=2",
    "R=2 W=2",
  ]);
  // R=1 W=1 is measurably stale. Overlapping quorums are not.
  expect(report.settings[0]!.staleShare).toBeGreaterThan(0.05);
  expect(report.settings[3]!.properties[1]).toMatchObject({ name: "stale reads", count: 0 });

  const page = readFileSync(join(dir, report.dir, "sweep.html"), "utf8");
  expect(report.recommendation.title).toBe("Use R=2 W=2");
  expect(page).not.toMatch(/<script|src="http|href="http/);
  // The links to the reports of the runs are valid.
  for (const [, link] of page.matchAll(/<a href="(clusters\/[^"]+)"/g)) {
    expect(existsSync(join(dir, report.dir, link ?? "")), link).toBe(true);
  }
});
