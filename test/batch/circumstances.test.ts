/** What the reruns must go through, given what the failing trial went through. */

import { expect, test } from "vitest";
import { arrangeCircumstances } from "../../src/batch/shrink/circumstances.js";
import type { ResolvedTest } from "../../src/core/resolved-test.js";
import { type Load, listFaults, type Trial } from "../../src/core/trial.js";
import { type Line, note, toHistory } from "../checker/run/complete-run.js";
import { recordStory } from "../checker/run/story.js";
import { planReference } from "../config/plan-test.js";

const RAFT = planReference({ simulate: true, mode: "raft", nodes: 3 });

interface Run {
  readonly load?: Load;
  readonly failing?: number;
  readonly baseline?: Line;
  readonly expectedChecks?: ResolvedTest["test"]["expectedChecks"];
  readonly database?: Partial<ResolvedTest["database"]>;
}

/** The run has the trials a, b and c, of which c fails. The story begins in b, led by n1. */
function arrange(story: string, run: Run = {}) {
  const { load = {}, failing = 2, baseline, expectedChecks = ["linearizable"], database } = run;
  const trials: Trial[] = [
    { name: "a", actions: [] },
    { name: "b", actions: [] },
    { name: "c", actions: [{ kind: "load", load }] },
  ];
  const history = recordStory(`trial, ${story}`, { baseline });
  const planned = {
    test: { ...RAFT.test, expectedChecks },
    database: { ...RAFT.database, ...database },
  };
  return arrangeCircumstances(trials, { history, failing }, planned);
}

/** The prelude in brackets, the trials, and the situations. */
function summarize(story: string, run?: Run): string {
  const { prelude = [], trials, situations } = arrange(story, run);
  const list = (series: readonly Trial[]) =>
    series.map(({ name }) => name.replace(/^leader away.*/, "takeover")).join(" ");
  return `[${list(prelude)}] ${list(trials)}: ${situations!.join(" ")}`;
}

test("the situations up to the failing trial count, each once", () => {
  const isolated = "cut n3, write n3 fail, back n3";
  const story = `leader n1, cut n3, probe served, back n3, ${isolated}, trial, ${isolated}, trial, kill n1, write n2, back n1`;

  expect(summarize(story)).toBe("[] a b c: all-served isolated-write");
});

test("the failing trial is found although an earlier one ran twice", () => {
  const story = "leader n1, trial, trial, leader n2, cut n3, write n3 fail, back n3";

  expect(summarize(story, { failing: 3 })).toBe("[takeover] a b c: isolated-write failover");
});

test("a fix may refuse the requests that arrive during a takeover", () => {
  const story = "trial, kill n1, write n1 info, read n2, write n2, back n1, read n2";

  expect(summarize(story)).toBe("[] a b c: all-served failover");
});

test("conflicts must come about again, unless they are the defect", () => {
  const story = "leader n1, trial, cut n3, delete n3, write n2, back n3";

  expect(arrange(story).situations).toEqual(["isolated-write"]);
  expect(arrange(story, { expectedChecks: ["converges"] }).situations).toEqual([
    "conflict",
    "delete-conflict",
    "isolated-write",
  ]);
});

const CHANGED = "leader n1, trial, leader n2";
const ALWAYS = "[takeover] a b c: failover";
const IF_NEEDED = "[] a b takeover c: failover";
const NEVER = "[] a b c: ";

test.each<[string, string, string, Run?]>([
  ["is arranged if the leader changed without a fault", CHANGED, ALWAYS],
  [
    "is arranged if the leader changed before the outage",
    "leader n1, cut n3, back n3, trial, leader n2, cut n2, leader n3, back n2",
    ALWAYS,
  ],
  ["is tried if the leader changed in an earlier trial", "leader n1, leader n2, trial", IF_NEEDED],
  [
    "is tried if the leader changed after an outage",
    "leader n1, trial, cut n3, back n3, leader n2",
    IF_NEEDED,
  ],
  ["is tried if the database does not report its leader", "trial", IF_NEEDED],
  ["is left out if the leader stayed", "leader n1, trial, leader n1", NEVER],
  [
    "is left out if the leader changed in a later trial",
    "leader n1, trial, trial, leader n2",
    NEVER,
  ],
  ["is left out without a leader", "trial", NEVER, { baseline: { leader: null } }],
  ["is left out without a failover", CHANGED, NEVER, { baseline: { failover: { ms: null } } }],
  [
    "is left out if nothing is promised under faults",
    CHANGED,
    NEVER,
    { database: { promises: { ...RAFT.database.promises, underFaults: false } } },
  ],
])("a takeover %s", (_, story, expected, run) => {
  expect(summarize(story, run)).toBe(expected);
});

test("a run that failed before its baseline is repeated as it is", () => {
  const trials = [{ name: "a", actions: [] }];
  const history = toHistory(note("start", {}));

  expect(arrangeCircumstances(trials, { history, failing: 0 }, RAFT)).toEqual({
    trials,
    situations: [],
  });
});

test("a takeover uses no fault that the definition excludes", () => {
  const listKinds = (withoutFaults?: string[]) => {
    const { prelude = [] } = arrange(CHANGED, { database: { tolerance: { withoutFaults } } });
    return listFaults(prelude).map(({ id, fault }) => `${id}: ${fault.f}`);
  };

  expect(listKinds()).toEqual(["takeover1: pause"]);
  expect(listKinds(["pause"])).toEqual(["takeover1: kill"]);
  expect(listKinds(["pause", "kill"])).toEqual(["takeover1: partition"]);
  expect(listKinds(["pause", "partition", "kill"])).toEqual([]);
});

test("a takeover hits whichever node leads, and may take nine times as long as measured", () => {
  const [takeover] = arrange(CHANGED, { baseline: { failover: { state: "known", ms: 4000 } } })
    .prelude!;

  expect(takeover!.hasRoles).toBe(true);
  expect(takeover!.actions).toContainEqual({ kind: "await-takeover", limitMs: 36_000 });
});

test("a takeover is at full speed if the failing trial was", () => {
  const findLoad = (requests: Load["requests"]) =>
    arrange(CHANGED, { load: { requests } }).prelude![0]!.actions[0];

  expect(findLoad("max")).toEqual({ kind: "load", load: { requests: "max" } });
  expect(findLoad("fill")).toEqual({ kind: "load", load: { requests: "max" } });
  expect(findLoad("none")).toEqual({ kind: "load", load: {} });
});
