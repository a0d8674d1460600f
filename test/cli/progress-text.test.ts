/** The lines of progress of a search and of reruns. */

import { expect, test } from "vitest";
import { describeReruns, describeSearch } from "../../src/cli/progress-text.js";
import type { SearchProgress } from "../../src/search/pool/policy.js";
import type { RerunProgress } from "../../src/search/rerun/rerun-defect.js";

const SEARCH = { trials: 31, clusters: 9, parked: 0, leftMs: 0, missing: [], defects: 0 };

test.each<[Partial<SearchProgress>, string]>([
  [{ leftMs: 40_000, missing: ["bulk"], parked: 1 }, ", 40 s left"],
  [{ leftMs: 40_000, missing: ["bulk"], mayOutlast: true }, ", at least 40 s left"],
  [{ missing: ["bulk"], parked: 1 }, "; missing: bulk"],
  [
    { leftMs: 2000, overtime: { ms: 80_000, isLimit: false, reasons: ["long"] } },
    ", about 80 s left for long",
  ],
  [{ overtime: { ms: 180_000, isLimit: true, reasons: ["bulk"] } }, ", up to 3 min left for bulk"],
  [{ parked: 2 }, ", waiting for 2 to recover"],
  [{}, ", reading back"],
])("a search says what keeps it from ending: %j", (progress, end) => {
  expect(describeSearch({ ...SEARCH, ...progress })).toBe(`31 trials done, 9 clusters${end}`);
});

test("a search that has failed counts its defects", () => {
  expect(describeSearch({ ...SEARCH, defects: 2, leftMs: 5000 })).toBe(
    "31 trials done, 2 defects, 9 clusters, 5 s left",
  );
});

test("reruns say their stage, how far they have got, and how much time they have", () => {
  const describe = (verdict: object, more: Partial<RerunProgress> = {}): string =>
    describeReruns({
      verdict: { smallest: null, baseline: null, ...verdict } as RerunProgress["verdict"],
      tally: { failed: 2, passed: 7, counted: 9, all: 9 },
      foundParts: 10,
      lacking: null,
      leftMs: 40_000,
      ...more,
    });

  expect([
    describe({ stage: "shrinking" }),
    describe({ stage: "shrinking", smallest: [4, 5] }),
    describe({ stage: "measuring" }),
    describe({ stage: "measuring", baseline: { hits: 1, reruns: 3 } }, { leftMs: 0 }),
    describe({ stage: "confirming" }, { lacking: { passes: 12, ms: 9000 } }),
  ]).toEqual([
    "shortening: no failure after 9 reruns; 40 s left",
    "shortening: 2 of 10 parts after 9 reruns; 40 s left",
    "measuring: 9 reruns so far; 40 s left",
    "measuring: it shows in 1 of 3 reruns; stopping",
    "confirming: 7 reruns passed, 12 to go in about 9 s; 40 s left",
  ]);
});
