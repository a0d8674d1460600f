import { expect, test } from "vitest";
import { clipToSpan, listFaultBands } from "../../src/report/plot-layout.js";

test("the names of overlapping faults follow each other, as far as they have room", () => {
  const faults = [500, 500, 150].map((to, i) => ({ id: `f${i}`, kind: "kill", from: 100 + i, to }));
  const names = listFaultBands(faults, { from: 0, to: 1000 }, 1000).filter(({ isNamed }) => isNamed);
  expect(names.map(({ namedAt }) => namedAt)).toEqual([100, 152]);
});

test("percentiles and throughput end with the main phase", () => {
  const span = { fromMs: 0, toMs: 30_000 };
  expect(clipToSpan({ from: 0, to: 40 }, 800, span)).toMatchObject({ view: { to: 30 }, width: 600 });
  expect(clipToSpan({ from: 31, to: 40 }, 800, span)).toBeNull();
});
