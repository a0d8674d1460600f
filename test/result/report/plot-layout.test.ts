import { expect, test } from "vitest";
import { clipToSpan, joinWindows, listNames } from "../../../src/result/report/plot-layout.js";

test("a name has the room until the next period, and gives way to a number if that is too little", () => {
  const periods = [
    { name: "over", from: 0, to: 90 },
    { name: "short", from: 150, to: 600 },
    { name: "long", from: 160, to: 200 },
    { name: "last", from: 500, to: 600 },
  ];
  expect(listNames(periods, { from: 100, to: 1100 }, 1000)).toEqual([
    { name: "short", number: 1, left: 50, room: 10 },
    { name: "long", left: 60, room: 340 },
    { name: "last", left: 400, room: 600 },
  ]);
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
