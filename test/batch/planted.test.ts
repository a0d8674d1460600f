/** Shrinks tests of planted bugs. They are simulated, so that the results are deterministic. */

import { afterAll, expect, test } from "vitest";
import type { PlannedTest } from "../../src/config/loaded-test.js";
import { restoreTest } from "../../src/config/plan.js";
import { runTest } from "../../src/config/run-test.js";
import { summarizeOutcome } from "../../src/batch/campaign/run-outcome.js";
import { Runner } from "../../src/batch/runner.js";
import { findHit, repeatTest, type Tally } from "../../src/batch/shrink/repeat-test.js";
import {
  type ReproduceViolation,
  shrinkTest,
  type ShrunkTest,
} from "../../src/batch/shrink/shrink.js";
import { listKnownFaults, planReference, withFaults } from "../config/plan-test.js";

const neverAborted = new AbortController().signal;
const runner = new Runner({ label: "planted bugs", signal: neverAborted });
afterAll(() => runner.close());

interface ShrinkResult {
  readonly original: PlannedTest;
  readonly found: ShrunkTest;
  readonly reproduce: ReproduceViolation;
}

async function shrink(flags: object): Promise<ShrinkResult> {
  const common = {
    timeLimit: "3",
    nemesisInterval: "1",
    nodes: "5",
    simulate: true,
    allowVacuous: true,
  };
  const original = planReference({ ...common, ...flags });
  const violation = summarizeOutcome(await runTest(original, { out: null })).violations[0]!;
  expect(violation.checker).toBe("linearizable");
  const isEnough = ({ same, all }: Tally) => same > 0 || all >= 4;
  const reproduce: ReproduceViolation = async (planned) =>
    findHit(await repeatTest(planned, { runner, violation, kept: null, isEnough }))?.seed ?? null;
  const found = await shrinkTest({
    plannedTest: original,
    reproduce,
    signal: neverAborted,
    onCandidate: () => undefined,
  });
  if (found === null) throw new Error("the original test does not reproduce the violation");
  const { plannedTest, seed } = found;
  const again = await runTest(
    { ...plannedTest, test: { ...plannedTest.test, seed } },
    { out: null },
  );
  expect(again.verdict.verdicts).toContainEqual(
    expect.objectContaining({ checker: "linearizable", status: "invalid" }),
  );
  return { original, found, reproduce };
}

test("a missing write-back is reproduced without faults, and with fewer nodes, clients and keys", async () => {
  const { original, found } = await shrink({
    mode: "abd",
    bug: "abd-no-write-back",
    set: { "workload.ops-per-key": 100_000 },
    replicationDelay: "0..60",
    nemesis: "kill,partition",
    seed: "1",
  });
  const { test: shrunk } = found.plannedTest;
  const faults = listKnownFaults(found.plannedTest);
  expect(listKnownFaults(original).length).toBeGreaterThan(2);
  expect(faults).toEqual([]);
  expect([shrunk.nodes.length < 5, shrunk.nodes.length > 1]).toEqual([true, true]);
  expect(shrunk.concurrency).toBeLessThan(original.test.concurrency);
  expect(shrunk.rate).toBeLessThan(500);
  expect(shrunk.timeLimitMs).toBeLessThan(3000);
  expect(found.isSmallest).toBe(true);
});

test("a write without a version query needs a partition, which is kept on the remaining nodes", async () => {
  const { original, found, reproduce } = await shrink({
    mode: "abd",
    bug: "abd-no-query",
    nemesis: "partition",
    seed: "1",
  });
  const { test: shrunk } = found.plannedTest;
  const faults = listKnownFaults(found.plannedTest);
  expect(faults.length).toBeGreaterThan(0);
  expect(faults.length).toBeLessThanOrEqual(listKnownFaults(original).length);
  for (const { fault } of faults) expect(fault.f).toBe("partition");
  expect(shrunk.nodes.length).toBeLessThan(5);
  for (const { fault } of faults) {
    if (fault.f === "partition" && fault.grudge !== "isolate-leader") {
      for (const [receiver, senders] of Object.entries(fault.grudge)) {
        for (const node of [receiver, ...senders]) {
          expect([...shrunk.nodes, "clients"]).toContain(node);
        }
      }
    }
  }
  // Without the partition or without the bug, there is no violation.
  const { loaded } = found.plannedTest;
  const withoutBug = restoreTest(
    { ...loaded, options: { ...loaded.options, bug: undefined } },
    found.plannedTest,
  );
  if (!withoutBug.ok) throw new Error(withoutBug.problems.join("; "));
  for (const control of [withFaults(found.plannedTest, []), withoutBug.value]) {
    expect(await reproduce(control)).toBeNull();
  }
});
