import { expect, test } from "vitest";
import { runPart } from "../../src/batch/campaign/campaign.js";
import { mergeResults } from "../../src/batch/campaign/campaign-results.js";
import { readProgramState } from "../../src/batch/campaign/program-state.js";
import { freshDir } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";

const ENDLESS = { nodes: "1", timeLimit: "1000", rate: "10" };
const STALE = {
  nodes: "2",
  timeLimit: "2",
  readFrom: "any",
  writeQuorum: "0",
  replicationDelay: "300..400",
  expect: "linearizable",
};

/**
 * Runs the seeds 1 and 2 side by side, and is interrupted as soon as a result is written. Resolves
 * with the seeds that began.
 */
async function runUntilResult(
  out: string,
  ofFirstSeed: typeof ENDLESS | typeof STALE,
): Promise<readonly number[]> {
  const interruption = new AbortController();
  const seeds: number[] = [];
  const plan = ({ seed }: { readonly seed: number }) => {
    seeds.push(seed);
    return { test: planReference(seed === 1 ? ofFirstSeed : STALE, seed), command: "kvtest run" };
  };
  const program = readProgramState([], null);
  await runPart({
    out,
    header: {
      format: 9,
      kind: "part",
      version: "1",
      program,
      startedAt: "",
      part: { index: 0, count: 1 },
      seed: 1,
    },
    tests: [
      {
        name: "t",
        expected: "valid",
        simulated: false,
        drawn: false,
        command: "kvtest run",
        plan,
      },
    ],
    budget: { forMs: null, runs: 2 },
    unknownMax: 0,
    known: [],
    jobs: 2,
    onWarning() {},
    failFast: false,
    signal: interruption.signal,
    onProgress: () => interruption.abort(),
  });
  return seeds;
}

test("an interrupted part keeps a finding although an earlier run has not ended, and continues with that run", async () => {
  const out = freshDir();
  expect(await runUntilResult(out, ENDLESS)).toEqual([1, 2]);
  expect(mergeResults([out]).tests).toMatchObject([{ runs: 1, invalid: 1 }]);
  expect(await runUntilResult(out, STALE)).toEqual([1]);
  expect(mergeResults([out]).tests).toMatchObject([{ runs: 2, invalid: 2 }]);
});
