/** Runs correct and weak modes with twenty seeds of ten seconds each. */

import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { rounds } from "../support/rounds.js";

const SEEDS = Array.from({ length: rounds(20) }, (_, i) => String(i + 1));
/** A weak mode must be caught with 9 of 10 seeds. */
const CAUGHT_MIN = Math.floor(0.9 * SEEDS.length);

interface Tally {
  readonly valid: number;
  readonly invalid: number;
  readonly unknown: number;
  readonly stale: number;
}

async function countVerdicts(flags: readonly string[]): Promise<Tally> {
  const count = { valid: 0, invalid: 0, unknown: 0, stale: 0 };
  for (const seed of SEEDS) {
    const out = freshDir();
    const run = await kvtest([
      "run",
      ...flags,
      "--time-limit",
      "10",
      "--seed",
      seed,
      "--out",
      out,
      "--json",
    ]);
    const verdict = JSON.parse(run.stdout) as RunVerdict;
    const fresh = verdict.verdicts.find(({ checker }) => checker === "fresh");
    count[verdict.status]++;
    if (fresh?.status === "invalid") count.stale++;
    console.log(
      `seed ${seed}: ${verdict.status}: ${verdict.because.slice(0, 160)} | ${fresh?.because.slice(0, 120)}`,
    );
    expect(listProcesses(out)).toEqual([]);
  }
  console.log(flags.join(" "), count);
  return count;
}

test("a leader with majority writes and leader reads is valid under partition, kill and pause on all seeds", async () => {
  const flags = [
    "--mode",
    "leader",
    "--read-from",
    "leader",
    "--write-quorum",
    "majority",
    "--nemesis",
    "partition,kill,pause",
  ];
  expect(await countVerdicts(flags)).toMatchObject({ valid: SEEDS.length });
});

test("asynchronous replication with reads from any node is invalid under partition on nearly all seeds", async () => {
  const { invalid, stale } = await countVerdicts([
    "--mode",
    "leader",
    "--read-from",
    "any",
    "--write-quorum",
    "0",
    "--nemesis",
    "partition",
  ]);
  expect(invalid).toBeGreaterThanOrEqual(CAUGHT_MIN);
  expect(stale).toBeGreaterThanOrEqual(CAUGHT_MIN);
});

test("quorums with R=1 W=1 are invalid under partition on nearly all seeds", async () => {
  const { invalid, stale } = await countVerdicts([
    "--mode",
    "quorum",
    "--read-quorum",
    "1",
    "--write-quorum",
    "1",
    "--nemesis",
    "partition",
  ]);
  expect(invalid).toBeGreaterThanOrEqual(CAUGHT_MIN);
  expect(stale).toBeGreaterThanOrEqual(CAUGHT_MIN);
});
