/** The lines of progress of a search and of reruns. */

import { expect, test } from "vitest";
import { describeReruns, describeSearch } from "../../src/cli/progress-text.js";
import type { RerunProgress } from "../../src/rerun/reruns.js";
import type { SearchProgress } from "../../src/search/policy.js";

const SEARCH = { trials: 31, clusters: 9, parked: 0, leftMs: 0, missing: [], settings: [] };

test.each<[Partial<SearchProgress>, string]>([
  [{ leftMs: 40_000, missing: ["bulk"], parked: 1 }, ", 40 s left"],
  [{ missing: ["bulk"], parked: 1 }, "; missing: bulk"],
  [{ parked: 2 }, ", waiting for 2 to recover"],
  [{}, ", reading back"],
])("a search says what keeps it from ending: %j", (progress, end) => {
  expect(describeSearch({ ...SEARCH, ...progress })).toBe(`31 trials done, 9 clusters${end}`);
});

const describeAfter = (failed: number, passed: number, more: Partial<RerunProgress> = {}) => {
  const all = failed + passed;
  const tally = {
    failed,
    passed,
    missed: 0,
    unknown: 0,
    early: 0,
    symptoms: {},
    counted: all,
    all,
  };
  return describeReruns({ tally, begun: 8, ...more });
};

test("reruns say how many are under way until one has a result", () => {
  const confirming = { symptom: "lost write", needed: 12 };
  expect([
    describeAfter(1, 4, { removed: 0.7 }),
    describeAfter(0, 0),
    describeAfter(2, 1),
    describeAfter(0, 0, { confirming }),
    describeAfter(0, 7, { confirming }),
    describeAfter(15, 1, { confirming }),
  ]).toEqual([
    "shrinking: 70 % shorter after 5 reruns",
    "measuring: waiting for the results of 8 reruns",
    "measuring: a violation in 2 of 3 reruns",
    "confirming: waiting for the results of 8 reruns",
    'confirming: no "lost write" so far, after 7 of 12 reruns',
    'confirming: no "lost write", but other violations in 15 of 16 reruns',
  ]);
});
