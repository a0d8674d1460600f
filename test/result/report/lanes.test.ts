import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { listLeaderChanges, listLeaderships } from "../../../checker/run/leaders.js";
import { describeLanes } from "../../../src/result/report/lanes.js";

/** Event i happens at i seconds. */
const record = (...parts: readonly (object | readonly object[])[]): History =>
  pairEvents(
    parts.flat().map((event, index) => ({ ...event, index, time: index * 1e9 }) as HistoryEvent),
  );
const note = (f: string, value: Json = null) => ({
  process: "nemesis",
  type: "info",
  f,
  phase: "run",
  value,
});
const fault = (f: string, value: Json, evidence: Json = null) =>
  ["begin", "end"].map((phase, i) => ({
    ...note(f, i === 0 ? value : evidence),
    phase,
    fault: "f1",
  }));
const call = (node: string, type: string, f = "write") =>
  ["invoke", type].map((each) => ({ process: 0, type: each, f, key: "x", value: 1, node }));

const listLeaders = (history: History): readonly string[] =>
  listLeaderships(history).map(({ node, from, to }) => `${node} ${from}..${to}`);
const listStates = (history: History, nodes = ["n1", "n2", "n3"]): readonly string[] =>
  describeLanes(history, nodes, 100).states.map(
    ({ node, state, from, to }) => `${node} ${state} ${from}..${to}`,
  );

test("a reported leader leads until the next report, whoever accepts writes", () => {
  const start = note("start", {});
  const history = record(
    start,
    note("leader", "n1"),
    call("n3", "ok"),
    note("leader"),
    note("leader", "n2"),
  );
  expect(listLeaders(history)).toEqual(["n1 1..4", "n2 5..Infinity"]);
  expect(listLeaderChanges(history).map(({ node }) => node)).toEqual(["n2"]);
  expect(listStates(history)).toEqual(["n1 leader 1..4", "n2 leader 5..100"]);
});

test("without reports no node is shown as the leader, although only one accepts writes", () => {
  expect(listLeaders(record(note("start", {}), call("n1", "ok"), call("n2", "fail")))).toEqual([]);
});

test("only a node that reaches no majority is cut off", () => {
  expect(listStates(record(fault("partition", { grudge: { n1: ["n2", "n3"] } })))).toEqual([
    "n1 cut off 0..1",
  ]);
  expect(listStates(record(fault("partition", { grudge: { n1: ["n3"], n3: ["n1"] } })))).toEqual([
    "n1 links cut 0..1",
    "n3 links cut 0..1",
  ]);
  expect(
    listStates(record(fault("partition", { grudge: { n1: ["n2"] } })), ["n1", "n2"]),
  ).toHaveLength(2);
});

test.each([
  [fault("kill", { nodes: ["n2"] }), ["n2 down 0..1"]],
  [fault("kill", { nodes: ["n2"] }).slice(0, 1), ["n2 down 0..100"]],
  [fault("kill", { nodes: ["n2"] }, { effective: false }), []],
  [fault("pause", { nodes: ["n1"] }), ["n1 paused 0..1"]],
  [fault("rolling", { nodes: ["n3"], downMs: 10 }), ["n3 restarting 0..1"]],
  [fault("clock", { nodes: ["n1"] }), []],
  [
    [note("start", {}), note("exit", { node: "n2", state: "running", status: "exit code 2" })],
    ["n2 exited 1..1"],
  ],
])("a node is down only if the history says so: %#", (events, states) => {
  expect(listStates(record(events))).toEqual(states);
});

test("a trial is drawn until its faults are reverted, or to the end of an interrupted run", () => {
  const history = record(
    note("trial", { name: "a" }),
    note("reverted"),
    note("trial", { name: "b" }),
  );
  expect(describeLanes(history, [], 9).trials).toEqual([
    { name: "a", from: 0, to: 1 },
    { name: "b", from: 2, to: 9 },
  ]);
});
