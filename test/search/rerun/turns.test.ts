/** The failures of one defect take turns, on made-up failures of which each shows again with its own chance. */

import { range, sumBy } from "es-toolkit";
import { expect, test } from "vitest";
import { draw } from "../../../checker/base/random.js";
import type { DefectShape, Rerun, Version } from "../../../src/search/rerun/reruns.js";
import { chooseFailureToRerun } from "../../../src/search/rerun/turns.js";

const SHAPE = {
  signature: "hang",
  found: range(9),
  foundWith: [],
  listNeeds: () => [],
} as unknown as DefectShape;
const VERSIONS = [{ id: "1" } as Version];

/** Makes reruns of whole walks, and returns how many each failure has got, and which is chosen in the end. */
function rerun(chances: readonly number[], seed: number, count = 30) {
  const failures = chances.map((chance) => ({ chance, reruns: [] as Rerun[] }));
  const choose = () =>
    chooseFailureToRerun(failures, ({ reruns }) => ({
      shape: SHAPE,
      log: { versions: VERSIONS, reruns },
    }))!;

  for (const number of range(count)) {
    const { chance, reruns } = choose();
    const signatures = draw(seed, number, "hit") < chance ? ["hang"] : [];
    reruns.push({
      version: "1",
      kind: "count",
      parts: SHAPE.found,
      age: 0,
      signatures,
    } as unknown as Rerun);
  }
  return {
    counts: failures.map(({ reruns }) => reruns.length),
    chosen: failures.indexOf(choose()),
  };
}

test("a failure that always shows again keeps its turn", () => {
  expect(rerun([1, 1, 1], 1)).toEqual({ counts: [30, 0, 0], chosen: 0 });
});

test("failures that never show again get the same number of reruns", () => {
  expect(rerun([0, 0], 1, 12).counts).toEqual([6, 6]);
});

test("of three failures, the only one that shows in half of its reruns is nearly always chosen", () => {
  const found = sumBy(range(200), (seed) => Number(rerun([0.02, 0.02, 0.5], seed).chosen === 2));
  expect(found).toBeGreaterThan(180);
});
