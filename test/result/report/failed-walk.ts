/** Walks that are written by hand, as inputs of the diagnosis and the report. */

import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { judgeHistory } from "../../../checker/judge.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { traceViolation } from "../../../src/result/directory/trace.js";
import type { ReportInput } from "../../../src/result/report/report.js";
import { CONFIG } from "./sample-runs.js";

const NODES = ["n1", "n2", "n3"];
const NEMESIS = { process: "nemesis", type: "info" };
/** The time between two events, in nanoseconds. */
const INTERVAL = 2e8;

let clients = 0;

const call =
  (f: string) =>
  (node: string, key: string, value: Json, type = "ok") => {
    const common = { process: clients++, f, key, node };
    return [
      { ...common, type: "invoke", value: f === "read" ? null : value },
      { ...common, type, value },
    ] as const;
  };
export const read = call("read");
export const write = call("write");

export const mark = (f: string, value: Json = null) => ({ ...NEMESIS, phase: "run", f, value });

/** The id of a fault is its kind and a number, such as "kill 1". */
export const begin = (fault: string, value: Json) => ({
  ...NEMESIS,
  phase: "begin",
  f: fault.split(" ")[0],
  fault,
  value,
});
export const end = (fault: string) => ({ ...begin(fault, { effective: true }), phase: "end" });

export function isolate(fault: string, node: string) {
  const others = NODES.filter((other) => other !== node);
  const back = Object.fromEntries(others.map((other) => [other, [node]]));
  return begin(fault, { grudge: { [node]: others, ...back } });
}

export const WALK = mark("trial", { name: "walk", isWalk: true });

/** Judges the events, which may be in nested lists. The keys have the prefix "run". */
export function recordRun(
  parts: readonly object[],
  edgeCases: readonly string[] = [],
  start: { readonly [field: string]: Json } = {},
): ReportInput {
  clients = 0;
  const events = [mark("start", { nodes: NODES, edgeCases, ...start }), ...parts].flat(2);
  const history = pairEvents(
    events.map((event, index) => ({ ...event, index, time: index * INTERVAL }) as HistoryEvent),
  );
  return {
    history,
    verdict: judgeHistory(history, { expectedChecks: ["linearizable"] }),
    config: { ...CONFIG, nodes: NODES, database: { ...CONFIG.database, keyPrefix: "run" } },
    title: "",
  };
}

/** Ten outages, in the first of which n2 acknowledges a write that n3 misses in the end. */
export function failedWalk(): ReportInput {
  const [lateRequest, lateAnswer] = read("n1", "v4", 7);
  const run = recordRun([
    [WALK, write("n1", "v0", 0), write("n1", "v1", 1)],
    [isolate("partition 1", "n1"), write("n1", "v2", 2, "info"), write("n1", "v3", 3, "info")],
    write("n2", "v4", 7),
    [isolate("partition 2", "n2"), begin("kill 1", { nodes: ["n3"] })],
    mark("away", { fault: "kill 1", nodes: ["n3"], how: "down" }),
    [end("partition 1"), mark("back", { fault: "kill 1" }), write("n3", "v5", 5, "fail")],
    [
      end("kill 1"),
      mark("held", {
        messages: 2,
        passed: [
          { from: "n1", to: "n3" },
          { from: "n3", to: "n1" },
        ],
      }),
    ],
    [begin("delay 1", { latencyMs: 20 }), begin("pause 1", { nodes: ["n1"] }), end("partition 2")],
    [write("n2", "v6", 6), lateRequest, end("pause 1"), read("n2", "v6", 6)],
    [begin("partition 3", { grudge: { n2: ["n1", "n3"] } }), write("n1", "v8", 8), lateAnswer],
    [begin("partition 4", { grudge: { n1: ["n3"], n2: ["n3"] } }), end("partition 3")],
    [end("delay 1"), write("n1", "v9", 9), write("n2", "v10", 10)],
    [begin("partition 5", { grudge: { n1: ["n2"], n2: ["n1"] } }), end("partition 4")],
    read("n3", "v0", 0),
    [begin("kill 2", { nodes: ["n2"] }), end("partition 5"), read("n3", "v0", 0)],
    [isolate("partition 6", "n3"), end("kill 2"), read("n1", "v0", 0)],
    [isolate("partition 7", "n1"), end("partition 6"), read("n2", "v0", 0)],
    [isolate("partition 8", "n2"), end("partition 7"), read("n1", "v0", 0)],
    [end("partition 8"), mark("reverted"), read("n3", "v4", null)],
  ]);

  const log = (event: number, node: string, text: string) => ({
    node,
    text,
    number: 1,
    after: event * INTERVAL,
    time: event * INTERVAL,
  });
  const { violation, story } = diagnose(run).violations[0]!;
  const trace = traceViolation(violation, {
    history: run.history,
    keyPrefix: "run",
    exchanges: [],
    logs: [log(2, "n1", "leads"), log(45, "n1", "<img> truncates runv4")],
    story,
  });
  return { ...run, traces: [trace] };
}
