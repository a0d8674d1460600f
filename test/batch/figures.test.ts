import { expect, test } from "vitest";
import { countNeededRuns } from "../../src/batch/sweep/figures.js";

test("the more the latencies vary, the more runs their median needs", () => {
  // The median of 100 samples lies between the 40th and the 60th, which are 20 steps apart.
  const spread = (stepMs: number) => Array.from({ length: 100 }, (_, i) => 100 + stepMs * (i - 49));
  expect([0.5, 1.5, 1.9].map((stepMs) => countNeededRuns(spread(stepMs)))).toEqual([1, 3, 4]);
  expect([[], Array(25).fill(3)].map(countNeededRuns)).toEqual([1, 4]);
});
