/** What a sweep keeps of a run in which kvtest itself may have destroyed data. */

import { expect, test } from "vitest";
import type { CheckResult } from "../../../checker/verdict.js";
import type { Score } from "../../../src/result/diagnosis/scorecard.js";
import { withdrawExcused } from "../../../src/search/sweep/run-sweep.js";

const VIOLATED = { status: "invalid", answer: "28", count: 28, detail: "of 90 writes" } as const;
const EXCUSED: Score = { ...VIOLATED, name: "lost writes", checker: "durable", isExpected: false };
const PROVEN: Score = { ...VIOLATED, name: "stale reads", checker: "fresh", isExpected: true };
const EXCUSE: CheckResult = {
  checker: "expected",
  status: "unknown",
  because: "The kill emptied a node before the repair of n2 was seen.",
  witness: [],
  details: { lacks: "repair" },
};

test("only what was proven before the destruction counts against the setting", () => {
  expect(withdrawExcused([EXCUSED, PROVEN], [EXCUSE])).toEqual([
    { ...EXCUSED, status: "unknown", answer: "?", count: undefined, detail: EXCUSE.because },
    PROVEN,
  ]);
});

test("without a destruction, a violation counts even if nobody has expected its absence", () => {
  expect(withdrawExcused([EXCUSED], [{ ...EXCUSE, details: null }])).toEqual([EXCUSED]);
});
