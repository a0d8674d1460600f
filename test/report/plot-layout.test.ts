import { expect, test } from "vitest";
import { clipToSpan, joinWindows, listFaultBands } from "../../src/report/plot-layout.js";

test("the names of overlapping faults follow each other, as far as they have room", () => {
  const faults = [500, 500, 150].map((to, i) => ({ id: `f${i}`, kind: "kill", from: 100 + i, to }));
  const names = listFaultBands(faults, { from: 0, to: 1000 }, 1000).filter(
    ({ isNamed }) => isNamed,
  );
  expect(names.map(({ namedAt }) => namedAt)).toEqual([100, 152]);
});

test("percentiles and throughput end with the main phase", () => {
  const span = { fromMs: 0, toMs: 30_000 };
  expect(clipToSpan({ from: 0, to: 40 }, 800, span)).toMatchObject({
    view: { to: 30 },
    width: 600,
  });
  expect(clipToSpan({ from: 31, to: 40 }, 800, span)).toBeNull();
});

test("a percentile is one line through all windows, which marks where one is missing", () => {
  const windows = [
    { from: 0, to: 10, ms: 2 },
    { from: 10, to: 20, ms: 500 },
    { from: 30, to: 40, ms: 3 },
  ];
  expect(joinWindows(windows, 1)).toEqual([
    { from: 0, to: 9, ms: 2, toMs: 2, isGap: false },
    { from: 9, to: 11, ms: 2, toMs: 500, isGap: false },
    { from: 11, to: 19, ms: 500, toMs: 500, isGap: false },
    { from: 19, to: 31, ms: 500, toMs: 3, isGap: true },
    { from: 31, to: 40, ms: 3, toMs: 3, isGap: false },
  ]);
});
