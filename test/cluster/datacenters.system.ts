/** Replication across data centres: simulated, and with real processes. */

import { rmSync } from "node:fs";
import { expect, test } from "vitest";
import { measureRun, type RunFigures } from "../../src/batch/sweep/figures.js";
import { readRun } from "../../src/batch/evaluations.js";
import { type CommandResult, repeatUntil, freshDir, isDecided, kvtest } from "../cli/kvtest.js";
import { readVerdict } from "../../src/directory/run-directory.js";

const mediansOf = (figures: RunFigures["read"]): readonly number[] =>
  figures!.datacenters.map(({ latency }) => latency!.p50.ms);

test("real processes in two data centres are as far apart as configured", async () => {
  const out = freshDir();
  const flags = [
    "--mode",
    "quorum",
    "--set",
    "datacenters=eu=2,us=1",
    "--set",
    "wan-delay=eu-us=200",
    "--set",
    "workload.cas=off",
  ];
  const load = [
    "--time-limit",
    "3",
    "--rate",
    "50",
    "--timeout",
    "3000",
    "--set",
    "quorum-timeout=2000",
  ];
  const { exitCode, stdout } = await repeatUntil(
    isDecided,
    async (seed): Promise<CommandResult> =>
      kvtest(["run", ...flags, ...load, "--seed", String(seed), "--out", out, "--json"]),
    1,
  );
  expect(exitCode, stdout).toBe(0);
  const { dir } = JSON.parse(stdout) as { readonly dir: string };
  const [eu = 0, us = 0] = mediansOf(
    measureRun({ ...(await readRun(dir)), verdict: readVerdict(dir)! }).write,
  );
  // Two of three nodes are in eu, so its clients need no message to us.
  expect(us).toBeGreaterThan(180);
  expect(eu).toBeLessThan(us - 100);
  rmSync(out, { recursive: true });
});
