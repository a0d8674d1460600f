/** What a rerun counts as, given the outcome of its run. */

import { expect, test } from "vitest";
import type { SituationCount } from "../../checker/run/situation-count.js";
import { judgeRerun, listSeen } from "../../src/batch/shrink/repeat-test.js";
import type { FoundViolation, RunOutcome } from "../../src/batch/shrink/run-outcome.js";

const found = (...symptoms: string[]) =>
  ({ title: symptoms[0], symptoms }) as Partial<FoundViolation> as FoundViolation;
const violation = found("lost write", "stale read");

function judge(outcome: Partial<RunOutcome>): string {
  const run = {
    status: "valid",
    because: "a reason",
    violations: [],
    idle: [],
    reached: null,
    ...outcome,
  };
  const { result, text } = judgeRerun({ result: run as RunOutcome, error: null }, { violation });
  return `${result}: ${text}`;
}

test("a violation is the same if the first symptom of either is a symptom of the other", () => {
  const judgeFound = (...violations: FoundViolation[]) => judge({ status: "invalid", violations });

  expect(judgeFound(found("crash"), found("stale read"))).toBe("same: stale read");
  expect(judgeFound(found("divergence", "lost write"))).toBe("same: divergence");
  expect(judgeFound(found("divergence", "stale read"))).toBe("other: divergence");
  expect(judgeFound()).toBe("other: a reason");
});

test("a run that failed or has no verdict does not pass", () => {
  expect(judge({ status: "unknown" })).toBe("unknown: a reason");
  const result = judgeRerun({ result: null, error: "no port" }, { violation });
  expect(result).toEqual({ result: "unknown", text: expect.any(String) });
  expect(result.text).toMatchInlineSnapshot(`"the run failed: no port"`);
});

test("each kind of fault must have had an effect", () => {
  expect(judge({ idle: ["pause"] })).toMatchInlineSnapshot(
    `"missed: The fault pause had no effect."`,
  );
});

test("a run without a verdict that lacks only its aim is missed, and never passes", () => {
  expect(judge({ status: "unknown", lacksOnlyAims: true })).toBe("missed: a reason");
});

const MISSED = 'missed: In "outages", it never happened that others took over.';

test.each<[string, Partial<SituationCount>, string]>([
  ["passes if it reached its aim", { count: 1 }, "passed: "],
  ["passes without a situation that is no aim", { trials: [] }, "passed: "],
  ["passes without an aim that the definition rules out", { isRuledOut: true }, "passed: "],
  ["does not count without its aim", {}, MISSED],
  [
    "does not count if the database kept it from its aim",
    { obstacle: "keys stayed blocked" },
    MISSED,
  ],
])("a rerun %s", (_, change, expected) => {
  const aim = {
    id: "failover",
    name: "others took over",
    count: 0,
    obstacle: null,
    trials: ["outages"],
  };

  expect(judge({ reached: { situations: [{ ...aim, ...change }] } })).toBe(expected);
});

test("a rerun went through only the situations that were counted in it", () => {
  const listOf = (reached: object | null) => listSeen({ reached } as RunOutcome);
  const situations = [
    { id: "failover", count: 1 },
    { id: "conflict", count: 0 },
  ];

  expect(listOf({ situations })).toEqual(["failover"]);
  expect([listOf(null), listSeen(null)]).toEqual([undefined, undefined]);
});
