/** `kvtest shrink`. */

import { rmSync } from "node:fs";
import { afterAll, expect, test } from "vitest";
import { repeatUntil, isInvalid, kvtest, listProcesses } from "./kvtest.js";
import { out, type Summary } from "./shrink-runs.js";
afterAll(() => rmSync(out, { recursive: true, force: true }));

/** The directory of the first run that finds a violation. */
async function findFailingRun(flagsOf: (seed: string) => readonly string[], seed: number): Promise<string> {
  const common = ["run", "--out", out, "--json"];
  const ended = await repeatUntil(isInvalid, async (n) => kvtest([...common, ...flagsOf(String(n))]), seed);
  return (JSON.parse(ended.stdout) as { readonly dir: string }).dir;
}
/** Stale reads without faults: followers receive a write long after it was acknowledged. */
const STALE = ["--read-from", "any", "--write-quorum", "0", "--replication-delay", "30..80"];

test("--real shrinks with real processes, measures the failure rate, and leaves nothing behind", async () => {
  const flags = [...STALE, "--nodes", "3", "--time-limit", "2", "--concurrency", "4", "--nemesis", "none"];
  const dir = await findFailingRun((seed) => [...flags, "--seed", seed], 3);
  const ended = await kvtest(["shrink", dir, "--real", "--json", "--within", "3", "--runs", "4", "--confirm", "2"]);
  const summary = JSON.parse(ended.stdout) as Summary;
  // The time limit is too short to reach the smallest test.
  expect(summary).toMatchObject({ reproduced: true, isSimulated: false, isSmallest: false, runs: 2 });
  expect(listProcesses(out)).toEqual([]);
});
