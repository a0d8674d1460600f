/** Which columns the table of trials has, and what each cell answers. */

import { expect, test } from "vitest";
import { type CheckerName, toCheckerName } from "../../../checker/checker-names.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { assessTrialService } from "../../../checker/run/performance-text.js";
import type { LostWrites, Validity } from "../../../checker/verdict.js";
import type { PlacedSymptom } from "../../../src/result/diagnosis/symptoms.js";
import {
  explainTable,
  listTableCells,
  type TrialTable,
  tabulateTrials,
} from "../../../src/result/diagnosis/trial-table.js";
import { call, inject, type Line, note, toHistory } from "../../checker/run/complete-run.js";
import { type Check, check, toVerdict } from "./literal-verdict.js";

interface Run extends Partial<RunVerdict> {
  /** One letter for each trial. Their writes are the events 2, 5, 8 and so on. Default: "ab". */
  readonly trials?: string;
  readonly symptoms?: readonly PlacedSymptom[];
  readonly hasRegisters?: boolean;
  /** Further events of the last trial. */
  readonly more?: readonly Line[];
}

function tabulate(checks: readonly Check[], run: Run = {}) {
  const { trials = "ab", symptoms = [], hasRegisters = true, more = [], ...verdict } = run;
  const lines = trials
    .split("")
    .flatMap((name) => [note("trial", { name }), call("n1", "write", 1)]);
  const history = toHistory(note("start", { hasRegisters }), ...lines, more);
  return tabulateTrials(symptoms, { history, verdict: toVerdict(checks, verdict) } as never);
}

/** Each column after the names of the trials, as its heading and its cells. */
function listColumns(table: TrialTable | null): readonly string[] {
  const [headings, ...rows] = listTableCells(table!);
  return headings!.map((name, i) => `${name}: ${rows.map((row) => row[i]).join(" ")}`).slice(1);
}

const read = (checks: readonly Check[], run?: Run) => listColumns(tabulate(checks, run));

/** A symptom that occurs in these trials; null is outside of all trials. */
const symptom = (checker: string, trials: (string | null)[], more: Partial<PlacedSymptom> = {}) =>
  ({
    checker,
    isRequired: false,
    occurrences: trials.map((name) => ({ trial: name && { name } })),
    ...more,
  }) as PlacedSymptom;

const fresh = (status: Validity, ...counts: [stale: number, reads: number][]) =>
  check("fresh", status, {
    details: { trials: counts.map(([stale, reads]) => ({ stale, reads })) },
  });

const compared = (status: Validity, comparisons?: object[], source = "dumps") =>
  check("converges", status, { details: { comparisons, source } });

test("a history without trials has no table", () => {
  expect(tabulate([], { trials: "" })).toBeNull();
});

test("stale reads add up over the turns of a trial, and are none only if something was read", () => {
  const counts = fresh("invalid", [1, 9], [0, 9], [0, 0], [2, 9], [0, 0]);

  expect(read([counts], { trials: "abcab" })).toEqual(["stale reads*: 3 none ?"]);
});

test("each cell has the status of its answer", () => {
  const { rows } = tabulate([fresh("invalid", [1, 9], [0, 9], [0, 0])], { trials: "abc" })!;

  expect(rows.flatMap(({ cells }) => cells)).toEqual([
    { text: "1", status: "invalid", count: 1 },
    { text: "none", status: "valid" },
    { text: "?", status: "unknown" },
  ]);
});

test("an undecided check has a column only if it is required", () => {
  const checks = [fresh("unknown", [0, 9], [0, 9]), check("converges", "unknown")];

  expect(read(checks)).toEqual([]);
  expect(read(checks, { expectedChecks: ["fresh", "converges"] })).toEqual([
    "stale reads: ? ?",
    "replicas agree: ? ?",
  ]);
  expect(read([check("fresh", "unknown")], { expectedChecks: ["fresh"] })).toEqual([
    "stale reads: ? ?",
  ]);
  expect(read([check("durable", "unknown")], { expectedChecks: ["durable"] })).toEqual([
    "lost writes: ? ?",
  ]);
});

const NONE_LOST = { count: 0, possibly: 0, total: 9 };

test("stale reads and lost writes stand for linearizability, unless that is undecided", () => {
  const others = [fresh("valid", [0, 9], [0, 9]), compared("valid")];
  const run: Run = { expectedChecks: ["linearizable"], lostWrites: NONE_LOST };
  const columns = ["stale reads: none none", "lost writes: none none", "replicas agree*: ? ?"];

  expect(read([check("linearizable", "valid"), ...others], run)).toEqual(columns);
  expect(read([check("linearizable", "unknown"), ...others], run)).toEqual([
    "linearizable: ? ?",
    ...columns,
  ]);
  expect(read([check("linearizable", "valid")], run)).toEqual(["linearizable: yes yes"]);
});

test.each<[string, Partial<LostWrites>, string, Run?]>([
  [
    "count for the trial that acknowledged them",
    { count: 1, invoked: [5] },
    "none 1 none",
    { trials: "abc" },
  ],
  ["add up over the turns of a trial", { count: 2, invoked: [2, 8] }, "2 none", { trials: "aba" }],
  ["are open if it is not known which they are", { count: 2 }, "? ?"],
  ["all count for the only trial", { count: 2 }, "2", { trials: "a" }],
  [
    "are open where the last reads may have been stale",
    { count: 1, invoked: [2], possibly: 1 },
    "1 ?",
  ],
  ["are open if no write was read back", { total: 0 }, "? ?"],
  ["of other workloads are open without the final reads", {}, "? ?", { hasRegisters: false }],
  [
    "of other workloads are decided by the final reads",
    {},
    "none none",
    { hasRegisters: false, more: note("final-reads") },
  ],
])("lost writes %s", (_, lost, cells, run) => {
  const lostWrites = { ...NONE_LOST, ...lost };

  expect(read([compared("unknown")], { lostWrites, ...run })).toEqual([`lost writes*: ${cells}`]);
});

test("without a last comparison, only a trial whose own comparison looked for losses has none", () => {
  const converges = compared("unknown", [
    { at: 2, lost: null },
    { at: 3, lost: 0 },
    { at: 5, lost: null },
  ]);
  const run: Run = { expectedChecks: ["durable"], lostWrites: { count: 0, possibly: 0 } };

  expect(read([converges], run)).toEqual(["lost writes: none ?"]);
});

test("replicas agree in a trial if they did in each of its comparisons, and reads show less", () => {
  const comparisons = [
    { at: 2, agreement: "valid" },
    { at: 5, agreement: "invalid" },
    { at: 6, agreement: "valid" },
  ];

  expect(read([compared("invalid", comparisons)], { trials: "abc" })).toEqual([
    "replicas agree*: yes no ?",
  ]);
  expect(
    read([check("set", "valid"), compared("invalid", comparisons, "reads")], {
      expectedChecks: ["set"],
    }),
  ).toEqual(["set: yes yes", "reads agree*: yes no"]);
});

test("a violated property holds in another trial only if all of its violations are located", () => {
  const readWith = (...symptoms: PlacedSymptom[]) =>
    read([check("set", "invalid")], { expectedChecks: ["set"], symptoms });
  const complete = symptom("set", [null, "b"], { isComplete: true });

  expect(readWith(complete)).toEqual(["set: yes no"]);
  expect(readWith(complete, symptom("set", ["b"]))).toEqual(["set: ? no"]);
  expect(readWith(complete, symptom("set", ["a"]))).toEqual(["set: no no"]);
  expect(readWith(symptom("set", [null], { isComplete: true }))).toEqual(["set: ? ?"]);
});

test("a property holds in the trials whose turns all came before it broke", () => {
  const set = check("set", "invalid", { heldForTrials: 2 });
  const run: Run = { expectedChecks: ["set"], trials: "abcbd", symptoms: [symptom("set", ["d"])] };

  expect(read([set], run)).toEqual(["set: yes ? ? no"]);
});

test("limits, evidence and checks of unusual data have no column of their own", () => {
  const checks = [
    check(toCheckerName("p99"), "valid", { role: "limit" }),
    check("survived", "valid", { role: "evidence" }),
    check("intact", "invalid"),
    check("robust", "valid"),
  ];
  const expectedChecks: CheckerName[] = checks.map(({ checker }) => checker);

  expect(read(checks, { expectedChecks, symptoms: [symptom("intact", ["a"])] })).toEqual([]);
});

test("whatever a trial violated gets a column", () => {
  const symptoms = [
    symptom("survived", ["a"], { isRequired: true }),
    symptom("logs", ["b"]),
    symptom("recovered", ["b"]),
  ];

  expect(read([], { symptoms })).toEqual([
    "nodes survive: no ?",
    "clean logs*: ? no",
    "recovers*: ? no",
  ]);
});

test("a stale read is in the column of stale reads, unless a transaction made it", () => {
  const checks = [
    fresh("invalid", [1, 9], [0, 9]),
    check("linearizable", "invalid"),
    check("isolation", "invalid", { properties: ["serializable"] }),
  ];
  const readWith = (checker: string) =>
    read(checks, { symptoms: [symptom(checker, ["a"], { pattern: "stale read" })] });

  expect(readWith("linearizable")).toEqual(["stale reads*: 1 none"]);
  expect(readWith("isolation")).toEqual(["stale reads*: 1 none", "serializable*: no ?"]);
});

test("a row says so if none of its faults had an effect", () => {
  const idle = inject("pause", {}, { effective: false });
  const effective = inject("kill").map((line) => ({ ...line, fault: "f3" }));

  expect(listTableCells(tabulate([], { more: idle })!)).toEqual([
    ["trial"],
    ["a"],
    ["b (no effect)"],
  ]);
  expect(tabulate([], { more: [...idle, ...effective] })!.rows[1]!.trial).toBe("b");
});

test("a trial is available for the kinds of operations that it had itself", () => {
  const { rows } = tabulate([check("statistics", "valid")], { more: call("n1", "read", 1) })!;

  expect(rows.map(({ available }) => available)).toEqual(["reads ?, writes yes", "yes"]);
});

test("the availability of a trial without requests is open", () => {
  const { rows } = tabulate([check("statistics", "valid")], {
    more: note("trial", { name: "c" }),
  })!;

  expect(rows[2]!.available).toMatchInlineSnapshot(`"? (too few requests; raise --rate)"`);
});

const withAvailability = (...answers: string[]): TrialTable => ({
  columns: [],
  rows: answers.map((available) => ({ name: "a", trial: "a", cells: [], available })),
});

test("availability has a column if it was measured in any trial", () => {
  expect(listColumns(withAvailability("", "yes"))).toEqual(["available:  yes"]);
});

test("a walk is explained under a table that has it", () => {
  const rows = [{ name: "walk", trial: "walk", cells: [], available: "yes" }];
  expect(explainTable({ columns: [], rows })).toMatchInlineSnapshot(
    `"walk: many outages in a row, with few requests"`,
  );
});

test("only the marks that a table has are explained", () => {
  const explain = (...checks: Check[]) =>
    explainTable(tabulate([check("set", "valid"), ...checks], { expectedChecks: ["set"] })!);
  const service = assessTrialService([], [{ longestOutageMs: 900, hasStopped: true }]);
  const stopped = { columns: [], rows: [{ name: "a", trial: "a", cells: [], ...service }] };

  expect(explain()).toBe("");
  expect(explain(fresh("valid", [0, 9], [0, 0]))).toMatchInlineSnapshot(
    `"* not required; ? the history proves neither yes nor no for this trial"`,
  );
  expect(explainTable(stopped)).toMatch(/^"stop" is /);
  expect([explainTable(stopped, false), explainTable(withAvailability("yes"))]).toEqual(["", ""]);
});

test("in a run without a successful write, no trial gets a good answer", () => {
  const checks = [
    fresh("invalid", [1, 9], [0, 9]),
    check("tested", "unknown", { details: { okWrites: 0 } }),
  ];

  expect(read(checks, { status: "invalid" })).toEqual(["stale reads*: 1 ?"]);
});
