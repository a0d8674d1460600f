/** `kvtest shrink`. */

import { rmSync } from "node:fs";
import { afterAll, expect, test } from "vitest";
import { repeatUntil, isInvalid, kvtest, listProcesses } from "./kvtest.js";
import { out, type Summary } from "./shrink-runs.js";
afterAll(() => rmSync(out, { recursive: true, force: true }));

/** The directory of the first run that finds a violation. */
async function findFailingRun(
  flagsOf: (seed: string) => readonly string[],
  seed: number,
): Promise<string> {
  const common = ["run", "--out", out, "--json"];
  const ended = await repeatUntil(
    isInvalid,
    async (n) => kvtest([...common, ...flagsOf(String(n))]),
    seed,
  );
  return (JSON.parse(ended.stdout) as { readonly dir: string }).dir;
}
/** Stale reads without faults: followers receive a write long after it was acknowledged. */
const STALE = ["--read-from", "any", "--write-quorum", "0", "--replication-delay", "30..80"];

test("a run that cannot be simulated is shrunk with real processes, which leave nothing behind", async () => {
  const flags = [
    ...STALE,
    "--nodes",
    "3",
    "--time-limit",
    "2",
    "--concurrency",
    "4",
    "--faults",
    "at 0.1s starve n2 share=0.5 for 0.5s",
  ];
  const dir = await findFailingRun((seed) => [...flags, "--seed", seed], 3);
  const ended = await kvtest(["shrink", dir, "--json", "--within", "3", "--runs", "4"]);
  const summary = JSON.parse(ended.stdout) as Summary;
  // The time limit is too short to reach the smallest test.
  expect(summary).toMatchObject({
    reproduced: true,
    isSimulated: false,
    isSmallest: false,
    runs: 4,
  });
  expect(listProcesses(out)).toEqual([]);
});
