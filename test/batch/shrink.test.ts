import { describe, expect, test } from "vitest";
import type { TimedFault } from "../../nemesis/index.js";
import { applyCandidate, largestCandidate } from "../../src/batch/shrink/candidate.js";
import { shrinkTest, type ReproduceViolation } from "../../src/batch/shrink/shrink.js";
import type { PlannedTest } from "../../src/config/loaded-test.js";
import { listKnownFaults, planReference, withFaults } from "../config/plan-test.js";

const kill = (i: number): TimedFault => ({
  id: `f${i}`,
  atMs: 400 * i,
  forMs: 1600,
  fault: { f: "kill", who: [`n${i}`] },
});

const dataOf = ({ test: spec, written }: PlannedTest) => ({ spec, written });

function createSubject(faults: number): PlannedTest {
  const planned = planReference({ timeLimit: "10", concurrency: "12", nodes: "8" });
  return withFaults(
    planned,
    Array.from({ length: faults }, (_, i) => kill(i + 1)),
  );
}

/**
 * Reproduces the violation if f3 lasts at least 500 ms, f5 exists, and the test has at least 3
 * clients, 3 nodes, 2.5 s and 40 operations per second.
 */
const reproduceConditionally: ReproduceViolation = async (planned) => {
  const { concurrency, timeLimitMs, rate, nodes } = planned.test;
  const faults = listKnownFaults(planned);
  const [third, fifth] = ["f3", "f5"].map((id) => faults.find((fault) => fault.id === id));
  const hasFaults = (third?.forMs ?? 0) >= 500 && fifth !== undefined;
  const isReproduced =
    hasFaults && concurrency >= 3 && timeLimitMs >= 2500 && (rate ?? 0) >= 40 && nodes.length >= 3;
  return isReproduced ? 7 : null;
};

const neverAborted = new AbortController().signal;
const names = (planned: PlannedTest): readonly string[] =>
  listKnownFaults(planned).map(({ id }) => id);

describe("shrinking", () => {
  test("keeps the two necessary faults with minimum duration, and minimizes clients and time", async () => {
    const subject = createSubject(8);
    const counts: number[] = [];
    const found = await shrinkTest({
      plannedTest: subject,
      reproduce: reproduceConditionally,
      signal: neverAborted,
      onCandidate: ({ count }) => counts.push(count),
    });
    expect(found).toMatchObject({ seed: 7, isSmallest: true });
    if (found === null) return;
    expect(names(found.plannedTest)).toEqual(["f3", "f5"]);
    expect(listKnownFaults(found.plannedTest).map(({ forMs }) => forMs)).toEqual([500, 100]);
    expect(found.plannedTest.test).toMatchObject({
      concurrency: 3,
      timeLimitMs: 2500,
      // Of 500, 334, 223, 149, 100, 67, 45, 30, ...
      rate: 45,
      nodes: ["n1", "n2", "n3"],
      workload: { options: { keys: 1 } },
    });
    // n1 is the leader, and n2 and n3 are the killed nodes under their new names.
    expect(listKnownFaults(found.plannedTest).map(({ fault }) => fault)).toEqual([
      { f: "kill", who: ["n2"] },
      { f: "kill", who: ["n3"] },
    ]);
    expect(counts.length).toBeLessThan(160);
  });

  test("tries no candidate twice, and starts with the last successful seed", async () => {
    const tried = new Set<string>();
    const seeds: number[] = [];
    const attempt: ReproduceViolation = async (planned) => {
      const { seed, ...test } = planned.test;
      const name = JSON.stringify([test, listKnownFaults(planned)]);
      expect(tried.has(name)).toBe(false);
      tried.add(name);
      seeds.push(seed);
      return listKnownFaults(planned).length >= 2 ? 42 : null;
    };
    await shrinkTest({
      plannedTest: createSubject(6),
      reproduce: attempt,
      signal: neverAborted,
      onCandidate: () => undefined,
    });
    expect(seeds[0]).toBe(1);
    expect(new Set(seeds.slice(1))).toEqual(new Set([42]));
  });

  test("returns null if the original test does not reproduce the violation", async () => {
    let attempts = 0;
    const attempt: ReproduceViolation = async () => {
      attempts++;
      return null;
    };
    expect(
      await shrinkTest({
        plannedTest: createSubject(3),
        reproduce: attempt,
        signal: neverAborted,
        onCandidate: () => undefined,
      }),
    ).toBeNull();
    expect(attempts).toBe(1);
  });

  test("skips candidates that are smaller than a failed one if runs are costly, with the same result", async () => {
    const counts: number[] = [];
    const onCandidate = ({ count }: { readonly count: number }) => void counts.push(count);
    const subject = createSubject(8);
    const cheap = await shrinkTest({
      plannedTest: subject,
      reproduce: reproduceConditionally,
      signal: neverAborted,
      onCandidate,
    });
    const cheapCount = counts.splice(0).length;
    const costly = await shrinkTest({
      plannedTest: subject,
      reproduce: reproduceConditionally,
      signal: neverAborted,
      onCandidate,
      isCostly: true,
    });
    expect(dataOf(costly!.plannedTest)).toEqual(dataOf(cheap!.plannedTest));
    expect(counts.length).toBeLessThan(0.6 * cheapCount);
  });

  test("returns the smallest test so far when aborted", async () => {
    const controller = new AbortController();
    const found = await shrinkTest({
      plannedTest: createSubject(8),
      reproduce: async () => 1,
      signal: controller.signal,
      onCandidate: ({ count }) => (count === 2 ? controller.abort() : undefined),
    });
    expect(found).toMatchObject({ isSmallest: false, tried: 2 });
  });
});

test("the largest candidate is the original test, and faults after the end are dropped", () => {
  const subject = createSubject(4);
  expect(dataOf(applyCandidate(subject, largestCandidate(subject))!)).toEqual(dataOf(subject));
  expect(names(applyCandidate(subject, { ...largestCandidate(subject), tenths: 9 })!)).toEqual([
    "f1",
    "f2",
  ]);
});
