/** Whose fault it is if the threads of a node wait for a processor. */

import { expect, test } from "vitest";
import { isStarved } from "../../checker/run/machine.js";
import { computeStarvation } from "../../src/run/watches.js";

/** So many threads want to run for a whole second on two cores, and each gets `runMs` of it. */
function isExcused(count: number, runMs: number): boolean {
  const threads = Array.from({ length: count }, () => ({ runMs, waitMs: 1000 - runMs }));
  return isStarved(computeStarvation(threads, 1000, 2));
}

test("nodes that other programs keep from running are starved", () => {
  expect([isExcused(1, 200), isExcused(3, 100)]).toEqual([true, true]);
});

test("nodes that keep each other from running are not", () => {
  expect([isExcused(5, 400), isExcused(10, 190)]).toEqual([false, false]);
});
