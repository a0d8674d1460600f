/** Transactional workloads on real clusters, with sufficient and insufficient isolation. */

import { expect, test } from "vitest";
import { checkerForWorkload, type RunVerdict } from "../../checker/judge.js";
import { WORKLOADS } from "../../src/core/workload/presets.js";
import { type CommandResult, freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { expectFoundInMost, isInvalid } from "../support/measure-rate.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const TRANSACTIONAL = [...WORKLOADS.values()]
  .map((preset) => preset())
  .flatMap(({ name, mapping, check }) => (mapping && check ? { workload: name, check } : []));

type FinishedRun = readonly [
  exitCode: number | undefined,
  because: string,
  witness: readonly number[],
];

async function runSeed(seed: number, flags: readonly string[]): Promise<CommandResult> {
  const out = freshDir();
  const ended = await kvtest(["run", ...flags, "--seed", String(seed), "--out", out, "--json"]);
  expect(listProcesses(out)).toEqual([]);
  return ended;
}

function readVerdict({ exitCode, stdout }: CommandResult): FinishedRun {
  const verdict = JSON.parse(stdout) as RunVerdict;
  const expected = verdict.verdicts.find(({ checker }) => checker === verdict.expectedChecks[0])!;
  return [exitCode, `${expected.checker}: ${expected.because}`, expected.witness];
}

const runOnce = async (...flags: readonly string[]): Promise<FinishedRun> =>
  readVerdict(await repeatIfBusy((seed) => runSeed(seed, flags), 4));

/** An anomaly needs operations that overlap, which not every run has. */
const findInMost = async (...flags: readonly string[]): Promise<FinishedRun> =>
  readVerdict(await expectFoundInMost((seed) => runSeed(seed, flags), isInvalid));

for (const { workload, check } of TRANSACTIONAL) {
  test(`${workload} is invalid with read-committed, with a witness, and valid with serializable`, async () => {
    const flags = ["--workload", workload, "--time-limit", "1.5"];
    const checker = checkerForWorkload(check.name) ?? "";
    // By default, a run expects only the guarantees of the selected isolation level.
    const expectation =
      checker === "isolation" ? ["--expect", "strict-serializable"] : ["--expect", checker];
    const weak = ["--set", "isolation=read-committed", ...expectation];
    const [bad, good] = await Promise.all([findInMost(...flags, ...weak), runOnce(...flags)]);
    expect(bad).toEqual([1, expect.stringContaining(`${checker}: `), bad[2]]);
    expect(bad[2].length).toBeGreaterThan(0);
    expect(good).toEqual([0, good[1], []]);
  });
}

/** Followers serve read-only transactions, with different replication delays. */
const LAGGING = [
  "--read-from",
  "any",
  "--write-quorum",
  "0",
  "--replication-delay",
  "1..200",
  "--time-limit",
  "2",
];

const runLagging = (workloads: readonly string[], run = runOnce) =>
  Promise.all(
    workloads.map(async (workload) => {
      const [exitCode, because] = await run("--workload", workload, ...LAGGING);
      return [workload, exitCode, because];
    }),
  );

test("workloads that check reads are invalid if lagging followers serve them", async () => {
  for (const broken of [
    ["rw-register", "long-fork", "causal-reverse"],
    ["monotonic", "counter", "set-full"],
  ]) {
    expect(await runLagging(broken, findInMost)).toEqual(
      broken.map((workload) => [
        workload,
        1,
        expect.stringContaining(workload === "rw-register" ? "isolation" : workload),
      ]),
    );
  }
});

test("bank and set are valid with lagging followers, because transactions are replicated atomically", async () => {
  expect(await runLagging(["bank", "set"])).toEqual([
    ["bank", 0, expect.stringContaining("found 100 in total")],
    ["set", 0, expect.stringContaining("stayed in 1 read")],
  ]);
});
