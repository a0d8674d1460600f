import { expect, test } from "vitest";
import { estimateTimeLeft } from "../../src/batch/sweep/run-tasks.js";

test.each([
  ["two have not begun", [0, 0], 1, 120],
  ["two have nearly ended while it gave way", [50, 55], 1, 15],
  ["four share two places", [0, 0, 0, 0], 2, 120],
  ["one cannot use both places", [0], 2, 60],
  ["the last is overdue", [70], 1, null],
  ["none is left", [], 1, null],
])(
  "the time left after a run of 60 ms follows from the others: %s",
  (_, spentMs, places, leftMs) => {
    const others = spentMs.map((ms) => ({ ms, hasEnded: false }));
    expect(estimateTimeLeft([{ ms: 60, hasEnded: true }, ...others], places)).toBe(leftMs);
  },
);
