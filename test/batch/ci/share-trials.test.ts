/** How the verdicts of several clusters become that of one test. */

import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Validity } from "../../../checker/verdict.js";
import { type Sharing, shareTrials } from "../../../src/batch/ci/share-trials.js";
import type { RunControls } from "../../../src/harness/run-controls.js";
import type { FinishedRun } from "../../../src/run/result.js";
import { describeSharing, NO_LEADER } from "./sharing.js";

const TRIALS = ["a", "b", "c"].map((name) => ({ name, actions: [] }));

/** "slow": it starts after all others have ended, and is valid unless it was stopped. */
type Fate = Validity | "slow" | "slow and invalid" | "crashes" | "never starts";

/**
 * Returns the runs that count, each as its verdict and its trials. Only valid ones take several.
 */
async function share(fates: readonly Fate[], options: Partial<Sharing> = {}) {
  const waiting = [...fates];
  const runOnCluster = async ({ pickTrial, signal }: RunControls): Promise<FinishedRun> => {
    const fate = waiting.shift()!;
    if (fate === "never starts") throw new Error(fate);
    if (fate.startsWith("slow")) await new Promise(setImmediate);
    signal!.throwIfAborted();

    const ending = fate === "slow" ? "valid" : fate.replace("slow and ", "");
    let taken = "";
    while (!signal!.aborted && (ending === "valid" || taken === "")) {
      const trial = await pickTrial!(NO_LEADER);
      if (trial === null) break;
      taken += trial.name;
    }
    if (ending === "crashes") throw new Error(ending);

    const status = signal!.aborted && ending === "valid" ? "unknown" : ending;
    // Nothing else of a result is read.
    return {
      dir: "no-such-run",
      verdict: { status, because: taken, verdicts: [] },
      violations: [],
    } as unknown as FinishedRun;
  };

  const sharing = describeSharing(() => TRIALS);
  const runs = await shareTrials(runOnCluster, { ...sharing, ...options });
  return runs.map(({ verdict }) => `${verdict.status} ${verdict.because}`.trim()).join(", ");
}

test.each<[string, readonly Fate[], string]>([
  ["valid clusters run each trial once", ["valid", "valid"], "valid ac, valid b"],
  ["the violation of the second cluster counts", ["valid", "invalid"], "valid ac, invalid b"],
  ["an undecided cluster erases no violation", ["unknown", "invalid"], "unknown a, invalid b"],
  ["a cluster that crashes erases no violation", ["crashes", "invalid"], "invalid b"],
  [
    "the trials of an undecided cluster run again",
    ["valid", "unknown", "invalid"],
    "valid ac, invalid b",
  ],
  [
    "trials that are undecided twice stay so",
    ["valid", "crashes", "unknown"],
    "valid ac, unknown b",
  ],
  ["a cluster that never starts is not missed", ["valid", "never starts"], "valid abc"],
  ["a cluster that comes too late does not count", ["valid", "slow"], "valid abc"],

  ["after a violation the other trials still run", ["invalid", "slow"], "invalid a, valid bc"],
])("%s", async (_, fates, counted) => {
  expect(await share(fates)).toBe(counted);
});

test("a cluster without trials does not hide that those of another one are undecided", async () => {
  const fates = ["valid", "never starts", "unknown", "invalid"] as const;
  expect(await share(fates, { jobs: 3 })).toBe("valid ac, invalid b");
});

test("a violation counts even if its cluster got no trial", async () => {
  expect(await share(["valid", "slow and invalid"])).toBe("valid abc, invalid");
});

test("a test fails to run if the repetition of its trials crashes too", async () => {
  await expect(share(["valid", "unknown", "crashes"])).rejects.toEqual(new Error("crashes"));
});

test("nothing is repeated after a single cluster or an interruption", async () => {
  expect(await share(["unknown", "valid"], { jobs: null })).toBe("unknown a");

  const interruption = new AbortController();
  const onProgress: Sharing["onProgress"] = ({ done }) => {
    if (done === 2) interruption.abort();
  };
  const options = { signal: interruption.signal, onProgress };
  expect(await share(["valid", "unknown", "valid"], options)).toBe("unknown ac, unknown b");
});

test("no cluster starts after an interruption", async () => {
  const signal = AbortSignal.abort(new Error("interrupted"));
  await expect(share(["valid"], { signal })).rejects.toEqual(new Error("interrupted"));
});

test("with failFast, a violation stops a cluster that is starting, and no other verdict does", async () => {
  expect(await share(["invalid", "slow"], { failFast: true })).toBe("invalid a");
  expect(await share(["unknown", "slow", "valid"], { failFast: true })).toBe("valid bc, valid a");
});

test("a cluster that got no trial may crash", async () => {
  expect(await share(["valid", "valid", "valid", "crashes"], { jobs: 4 })).toBe(
    "valid a, valid b, valid c",
  );
});

test("a trial that no cluster got runs with those that are repeated", async () => {
  expect(await share(["unknown", "unknown", "valid"], { observer: {} })).toBe("valid abc");
});

test("with failFast, a cluster that has ended before the violation still counts", async () => {
  expect(await share(["unknown", "invalid"], { failFast: true })).toBe("unknown a, invalid b");
});

test("the directories of the runs that count remain, and no others", async () => {
  const out = mkdtempSync(join(tmpdir(), "kvtest-shared-"));
  const runOnCluster = async ({ pickTrial }: RunControls): Promise<FinishedRun> => {
    const dir = join(out, `trial-${(await pickTrial!(NO_LEADER))?.name}`);
    mkdirSync(dir);
    // Nothing else of a result is read.
    return { dir, verdict: { status: "valid", verdicts: [] } } as unknown as FinishedRun;
  };

  try {
    await shareTrials(runOnCluster, { ...describeSharing(() => TRIALS), jobs: 4 });
    expect(readdirSync(out)).toEqual(["trial-a", "trial-b", "trial-c"]);
  } finally {
    rmSync(out, { recursive: true });
  }
});

test("if the first cluster does not start, no other one is tried", async () => {
  await expect(share(["never starts", "valid"])).rejects.toEqual(new Error("never starts"));
});
