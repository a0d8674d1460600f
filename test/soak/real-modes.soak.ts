/**
 * Protocols on real clusters under faults: their promises hold, and stronger properties are
 * violated.
 */

import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { expectFoundInMost, isInvalid } from "../support/measure-rate.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

/** Makes short runs under `partition,kill`. Returns the verdicts of all checkers. */
async function runExpecting(
  expected: "valid" | "invalid",
  ...flags: readonly string[]
): Promise<{ status: string; [checker: string]: string }> {
  const out = freshDir();
  const common = [
    "run",
    "--nemesis",
    "partition,kill",
    "--time-limit",
    "4",
    "--out",
    out,
    "--json",
  ];
  const runSeed = (seed: number) => kvtest([...common, "--seed", String(seed), ...flags]);
  const run =
    expected === "valid"
      ? await repeatIfBusy(runSeed)
      : await expectFoundInMost(runSeed, isInvalid);
  const { status, verdicts } = JSON.parse(run.stdout) as RunVerdict;
  expect(listProcesses(out)).toEqual([]);
  return {
    status,
    ...Object.fromEntries(verdicts.map((verdict) => [verdict.checker, verdict.status])),
  };
}

test("sequencer mode is linearizable and converges", async () => {
  expect(await runExpecting("valid", "--mode", "sequencer")).toMatchObject({
    status: "valid",
    tested: "valid",
  });
});

test("eventual reads in sequencer mode are not linearizable, but the replicas converge", async () => {
  const verdict = await runExpecting("invalid", "--mode", "sequencer", "--set", "reads=eventual");
  expect(verdict).toMatchObject({ status: "invalid", linearizable: "invalid", converges: "valid" });
});

// A limited number of writes per key, because later writes would hide that the replicas diverged.
const GOSSIP = [
  "--mode",
  "gossip",
  "--workload",
  "unique-register",
  "--set",
  "workload.ops-per-key=20",
  "--expect",
  "converges",
];

test("gossip with timestamps and anti-entropy converges", async () => {
  const verdict = await runExpecting(
    "valid",
    ...GOSSIP,
    "--set",
    "versioning=timestamp",
    "--set",
    "anti-entropy=200",
  );
  expect(verdict).toMatchObject({ status: "valid" });
});

test("gossip without anti-entropy does not converge", async () => {
  expect(await runExpecting("invalid", ...GOSSIP)).toMatchObject({
    status: "invalid",
    converges: "invalid",
  });
});

test("gossip with counters does not converge, because two writes can get the same version", async () => {
  const verdict = await runExpecting(
    "invalid",
    ...GOSSIP,
    "--set",
    "versioning=counter",
    "--set",
    "anti-entropy=200",
  );
  expect(verdict).toMatchObject({ status: "invalid", converges: "invalid" });
});
