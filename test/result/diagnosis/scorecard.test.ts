/** Which rows a scorecard has, what they answer, and how the scorecards of several runs add up. */

import { expect, test } from "vitest";
import { toCheckerName } from "../../../checker/checker-names.js";
import type { Row, Validity } from "../../../checker/verdict.js";
import {
  joinScorecards,
  joinScores,
  scoreVerdict,
} from "../../../src/result/diagnosis/scorecard.js";
import { type Check, check, toVerdict } from "./literal-verdict.js";

const score = (...verdict: Parameters<typeof toVerdict>) => scoreVerdict(toVerdict(...verdict));
const answer = (...verdict: Parameters<typeof toVerdict>) =>
  score(...verdict).map((row) => `${row.name}: ${row.answer}`);

const TWO_LOST = { count: 2, possibly: 0, total: 9 };

test("registers have four rows, and what was not measured is a question mark with its reason", () => {
  const fresh = check("fresh", "invalid", {
    details: { reads: 9 },
    row: { count: 3, detail: "of 9 reads" },
  });
  const rows = score([fresh, check("linearizable", "invalid")], {
    expectedChecks: ["linearizable"],
  });

  expect(
    rows.map((row) => [row.name, row.answer, row.detail, row.status, row.isExpected]),
  ).toMatchInlineSnapshot(`
    [
      [
        "linearizable",
        "no",
        "It took 1.5 s",
        "invalid",
        true,
      ],
      [
        "stale reads",
        "3",
        "of 9 reads",
        "invalid",
        false,
      ],
      [
        "lost writes",
        "?",
        "the final state is not known",
        "unknown",
        false,
      ],
      [
        "converges",
        "?",
        "it was not checked",
        "unknown",
        false,
      ],
    ]
  `);
});

test("other workloads have their own row, and those that were measured or expected", () => {
  const set = check("set", "valid");
  const compared = (rounds: number) => check("converges", "valid", { details: { rounds } });

  expect(answer([set, compared(0), check("statistics", "valid")])).toEqual(["set: yes"]);
  expect(answer([compared(1), set])).toEqual(["set: yes", "converges: yes"]);
  expect(answer([set], { lostWrites: TWO_LOST })).toEqual(["set: yes", "lost writes: 2"]);
  expect(answer([set], { expectedChecks: ["fresh"] })).toEqual(["set: yes", "stale reads: ?"]);
});

test("an expected check is named by its properties, and evidence has no row", () => {
  const checks = [
    check("consistency", "invalid", { properties: ["causal", "pram"] }),
    check("survived", "valid", { role: "evidence" }),
  ];

  expect(answer(checks, { expectedChecks: ["consistency", "survived"] })).toEqual([
    "causal, pram: no",
  ]);
});

test("lost writes are a number, unless their check is undecided or the user's own", () => {
  const answerFor = (durable: Check) => answer([durable], { lostWrites: TWO_LOST });

  expect(answerFor(check("durable", "invalid"))).toEqual(["lost writes: 2"]);
  expect(answerFor(check("durable", "unknown"))).toEqual(["lost writes: ?"]);
  expect(answerFor(check("durable", "invalid", { isCustom: true }))).toEqual(["lost writes: no"]);
});

test.each<[string, Validity, object | null, string]>([
  ["is open without a successful read", "unknown", { okReads: 0, okWrites: 1 }, "?"],
  ["is open without a successful write", "invalid", { okReads: 1, okWrites: 0 }, "?"],
  ["stands after one read and one write", "unknown", { okReads: 1, okWrites: 1 }, "yes"],
  ["stands if the test allows an idle run", "valid", { okReads: 0, okWrites: 0 }, "yes"],
  ["stands if the load was not checked", "invalid", null, "yes"],
])("a violation always counts, and a good answer %s", (_, status, details, expected) => {
  const checks = [
    check("set", "valid"),
    check("linearizable", "invalid"),
    check("tested", "valid", { details }),
  ];

  expect(answer(checks, { status })).toEqual([`set: ${expected}`, "linearizable: no"]);
});

test("an answer that an idle run leaves open says what it needs", () => {
  const idle = check("tested", "unknown", { details: { okReads: 0 } });
  const [row] = score([check("set", "valid"), idle], { status: "unknown" });

  expect(row!.detail).toMatchInlineSnapshot(`"that needs successful reads and writes"`);
});

test("a yes explains the property, a no the defect, and a question mark gives only its reason", () => {
  const explain = (status: Validity, more: Partial<Check>) =>
    score([check("linearizable", status, more)])[0]!.detail;

  expect(explain("valid", { details: { counterexamples: [] } })).toContain("single copy");
  expect(
    explain("invalid", { details: { counterexamples: [{ pattern: "stale read" }] } }),
  ).toMatchInlineSnapshot(`"a read misses a write that had completed before it began"`);
  expect(explain("unknown", { row: { count: 0, detail: "of 9 reads" } })).toBe("It took 1.5 s");
});

const scoreSet = (status: Validity, figures?: Partial<Row>) =>
  score([check("set", status, { row: { detail: "alone", ...figures } })]);

test("of several runs, the worst answer counts", () => {
  const join = (...statuses: Validity[]) =>
    joinScores(
      "set",
      statuses.map((status) => scoreSet(status)),
    );

  expect(join("valid", "valid")).toMatchObject({ answer: "yes", detail: "alone" });
  expect(join("valid", "unknown").answer).toBe("?");
  expect(join("unknown", "invalid", "valid").answer).toBe("no");
  expect(join().answer).toBe("?");
});

test("a property that one run did not check is open, and expected if any run expects it", () => {
  const expecting = score([check("linearizable", "valid")], { expectedChecks: ["linearizable"] });
  const open = { status: "unknown", answer: "?", detail: "a run did not check it" };

  expect(joinScorecards([scoreSet("valid"), expecting])).toEqual([
    { name: "set", checker: "set", ...open, isExpected: false },
    { name: "linearizable", checker: "linearizable", ...open, isExpected: true },
  ]);
});

const THREE_OF_TEN = scoreSet("invalid", { count: 3, among: 3, total: 10 });

test("counts add up over the runs that have them", () => {
  const other = scoreSet("invalid", { count: 2, among: 2, total: 20 });

  expect(joinScorecards([THREE_OF_TEN])).toEqual(THREE_OF_TEN);
  expect(joinScorecards([THREE_OF_TEN, scoreSet("unknown"), other])).toMatchObject([
    { answer: "5", detail: "of 30 on 2 clusters", count: 5, among: 5, total: 30 },
  ]);
});

test("a sum has a total only if that includes everything that was counted", () => {
  for (const figures of [
    { count: 2, among: 2 },
    { count: 2, among: 1, total: 20 },
  ]) {
    const joined = joinScores("set", [THREE_OF_TEN, scoreSet("invalid", figures)]);
    expect([joined.answer, joined.detail]).toEqual(["5", "on 2 clusters"]);
  }
});

test("nothing is called good if the checker of the workload could not read the history", () => {
  const lostWrites = { count: 0, possibly: 0 };
  const answerWith = (...args: Parameters<typeof check>) =>
    answer([check("statistics", "valid"), check(...args)], { status: "unknown", lostWrites }).at(
      -1,
    );

  expect(answerWith("set", "unknown", { details: null })).toBe("lost writes: ?");
  expect(answerWith("set", "unknown", { details: {} })).toBe("lost writes: none");
  expect(answerWith("set", "valid", { details: null })).toBe("lost writes: none");
  expect(answerWith(toCheckerName("mine"), "unknown", { details: null })).toBe("lost writes: none");
});
