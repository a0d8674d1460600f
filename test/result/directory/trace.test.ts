/** What the report shows beside the counterexample of an external database. */

import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { EDGE_CASES } from "../../../checker/edge-cases.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import type { Story } from "../../../src/result/diagnosis/story.js";
import type { Trace } from "../../../src/result/diagnosis/trace.js";
import type { Violation } from "../../../src/result/diagnosis/violations.js";
import { ActivityRecorder, type LogLine } from "../../../src/result/directory/activity.js";
import { readTraces } from "../../../src/result/directory/run-directory.js";
import { traceViolation } from "../../../src/result/directory/trace.js";
import type { FaultOnPage } from "../../../src/result/report/payload.js";
import { renderTrace } from "../../../src/result/report/trace-section.js";
import { freshDir } from "../../cli/kvtest.js";

const MS = 1e6;

/** A fault begins at 2 s. Client 3 writes 57 to k1 at node a from 5 s to 5.01 s. */
const write = { process: 3, f: "write", key: "k1", value: 57, node: "a" };
const events: readonly HistoryEvent[] = [
  {
    index: 0,
    time: 2000 * MS,
    process: "nemesis",
    type: "info",
    f: "kill",
    phase: "begin",
    fault: "f1",
    value: null,
  },
  { index: 1, time: 5000 * MS, type: "invoke", ...write },
  { index: 2, time: 5010 * MS, type: "ok", ...write },
];
const source = { history: pairEvents(events), keyPrefix: "run", exchanges: [], logs: [] };
const violation = { key: "k1", operations: [1] } as unknown as Violation;

const log = (ms: number, node: string, text: string): LogLine => ({
  node,
  number: 1,
  after: (ms - 20) * MS,
  time: ms * MS,
  text,
});

const listLogLines = (logs: readonly LogLine[]): readonly string[] =>
  traceViolation(violation, { ...source, logs })
    .lines.filter(({ kind }) => kind !== "request")
    .map(({ kind, text }) => `${kind}: ${text}`);

test("a trace has the requests as they were sent, or else as the history has them", () => {
  const exchange = (operation: number, path: string) => ({
    operation,
    time: 5010 * MS,
    tookMs: 10,
    node: "a",
    request: { method: "PUT", path, headers: { authorization: "hidden" }, body: "57" },
    reply: { status: 200, text: "done" },
  });
  const format = ({ lines }: Trace) =>
    lines.map((line) => `${line.time / MS} ${line.source} ${line.text}`);
  const exchanges = [exchange(1, "/runk1"), exchange(2, "/runk2")];

  expect(format(traceViolation(violation, { ...source, exchanges }))).toEqual([
    "5000 client 3 → a PUT /runk1 57",
    "5010 client 3 ← a 200 done",
  ]);
  // Replicas that differ at the end have no operations, so they get the last writes.
  expect(format(traceViolation({ ...violation, operations: [] }, source))).toEqual([
    "5000 client 3 → a write k1 57",
    "5010 client 3 ← a ok 57",
  ]);
});

test("lines with the key or the value stand out, and so do forms that did not occur without faults", () => {
  const logs = [
    log(-Infinity, "a", "elected in term 1"),
    log(100, "a", "heartbeat 1 took 0.3ms"),
    log(200, "a", "stored runk7 = 3"),
    log(3000, "a", "long before, runk1"),
    log(4500, "a", "elected in term 2, password=hunter22"),
    log(4900, "a", "stored runk1 = 56"),
    log(5001, "a", "stored runk12 = 57"),
    log(5002, "a", "heartbeat 90 took 1.57s"),
    log(5020, "a", "appended 57"),
    log(5100, "a", "soon after"),
    log(4600, "b", "heartbeat 80 took 2ms"),
    log(4700, "b", "elected in term 3"),
    log(5300, "b", "stored runk1 = 57"),
    log(9000, "b", "long after, runk1"),
  ];

  expect(listLogLines(logs)).toEqual([
    "unusual: elected in term 2, password=***",
    "unusual: elected in term 3",
    "other: stored runk1 = 56",
    "other: stored runk12 = 57",
    "other: heartbeat 90 took 1.57s",
    "named: appended 57",
    "named: stored runk1 = 57",
  ]);
});

test("a node that served an operation and logged nothing meanwhile shows its last line before", () => {
  const logs = [
    log(2100, "a", "steps down"),
    log(2500, "a", "leads in term 7"),
    log(9000, "a", "steps down"),
    log(2600, "b", "leads in term 8"),
  ];
  expect(listLogLines(logs)).toEqual(["unusual: leads in term 7"]);
});

test("after a redirect, the lines of the node that answered are shown too", () => {
  const history = pairEvents(
    events.map((event) => (event.type === "ok" ? { ...event, redirectedTo: "b" } : event)),
  );
  const logs = [100, 5005].flatMap((ms) => ["a", "b", "c"].map((node) => log(ms, node, "tick")));

  const { lines } = traceViolation(violation, { ...source, history, logs });
  const shown = lines.filter(({ kind }) => kind !== "request").map((line) => line.source);
  expect(shown).toEqual(["a.log:1", "b.log:1"]);
});

test("a key with unusual characters does not make its line unusual", () => {
  const logs = [
    log(100, "a", "GET /kvtest1k2 ok"),
    log(5005, "a", "GET /kvtest1a b/ükvtest1k3 ok"),
  ];

  expect(listLogLines(logs)).toEqual(["other: GET /kvtest1a b/ükvtest1k3 ok"]);
});

test("a number that was logged before it was written is not taken for the value", () => {
  const logs = [log(100, "a", "term 57"), log(5005, "a", "term 57")];

  expect(listLogLines(logs)).toEqual(["other: term 57"]);
});

test("a value is recognised although another key had it before", () => {
  const logs = [log(100, "a", "stored kvtest1k2 = 57"), log(5005, "a", "appended 57")];

  expect(listLogLines(logs)).toEqual(["named: appended 57"]);
});

test("a flood of one form hides no other line, and the lines that are left out are counted", () => {
  const flood = Array.from({ length: 500 }, (_, i) => log(4500 + i, "a", `retry ${i}`));
  const logs = [log(4100, "a", "dropped an entry"), ...flood];

  expect(listLogLines(logs).filter((line) => !line.startsWith("other"))).toEqual([
    "unusual: dropped an entry",
    "unusual: retry 0",
    "unusual: retry 499",
  ]);
  expect(traceViolation(violation, { ...source, logs }).omitted).toBe(198);
});

test("many new lines that a node writes at once do not hide a more common one", () => {
  const settings = Array.from({ length: 60 }, (_, i) =>
    log(5005, "a", `setting ${"x".repeat(i)} is on`),
  );
  const election = (ms: number) => log(ms, "b", "elected in term 2");

  expect(listLogLines([...settings, election(-Infinity), election(4100)])).toContain(
    "unusual: elected in term 2",
  );
});

const story = { steps: [{ time: 1000 * MS }], endTime: 5010 * MS } as unknown as Story;

test("an error that lasts from before the violation to the end does not become usual", () => {
  const history = pairEvents(events.slice(1).map((event, index) => ({ ...event, index })));
  const logs = [4900, 5005, 6000, 9000].map((ms) => log(ms, "a", "the queue is jammed"));
  const trace = traceViolation(
    { ...violation, operations: [0] },
    { ...source, history, logs, story },
  );

  expect(trace.lines.map(({ kind }) => kind)).toContain("unusual");
});

/** Records a log that is written at once during the operation. */
function recordLog(lines: readonly string[]): ActivityRecorder {
  const dir = freshDir();
  const recorder = new ActivityRecorder();
  mkdirSync(join(dir, "logs"));
  writeFileSync(join(dir, "logs/a.log"), `${lines.join("\n")}\n`);
  recorder.start(dir, () => 5010 * MS)();
  return recorder;
}

test.each([
  [
    "Python",
    ["Traceback (most recent call last):", '  File "a.py", line 3', "    f()", "KeyError"],
  ],
  ["Node.js", ["TypeError: no entry", "    at apply (/a.js:3:7)", "    at async Promise.all"]],
  ["Java", ["java.io.IOException", "\tat A.f(A.java:3)", "Caused by: B", "\tat B.g(B.java:9)"]],
  ["Go", ["main.apply(0x1)", "\t/a.go:3 +0x1d", "main.main()", "\t/a.go:9 +0x2b"]],
])("a stack trace of %s is one failure, without the lines around it", (_, stack) => {
  const { logs } = recordLog(["before", ...stack, "after", "  indented"])
    .finish()
    .read();

  expect(listLogLines(logs)).toEqual([
    "unusual: before",
    `failure: ${stack.join("\n")}`,
    "unusual: after",
    "unusual:   indented",
  ]);
});

test("a failure stands out once, even if it occurs without faults, and keeps its ends", () => {
  const stack = "Error\nat 1\nat 2\nat 3\nat 4\nat 5\nat 6\nat 7\nat 8\nat 9";
  const logs = [100, 5001, 5002].map((ms) => log(ms, "a", stack));

  expect(listLogLines([...logs, log(4500, "b", "panic: index 3 is out of range")])).toEqual([
    "failure: panic: index 3 is out of range",
    "failure: Error\nat 1\nat 2\n  … 3 lines\nat 6\nat 7\nat 8\nat 9",
    "other: Error\nat 1\nat 2\n  … 3 lines\nat 6\nat 7\nat 8\nat 9",
  ]);
});

test("log lines get their number and the times between which they appeared", () => {
  const dir = freshDir();
  mkdirSync(join(dir, "logs"));
  const file = join(dir, "logs/a.log");
  const recorder = new ActivityRecorder();
  const times = [3, 7];

  appendFileSync(file, "starting\n");
  const stop = recorder.start(dir, () => times.shift()!);
  appendFileSync(file, "\n\u001B[31mred\u001B[0m\n");
  stop();
  appendFileSync(file, "after the history\n");

  expect(recorder.finish().read().logs).toEqual([
    { node: "a", number: 1, after: -Infinity, time: 3, text: "starting" },
    { node: "a", number: 3, after: 3, time: 7, text: "red" },
  ]);
});

test("kvtest's long keys and values lose their filler, so that the rest of a line stays", () => {
  const key = `run${EDGE_CASES["very long keys"].pads[0]}runk1`;
  const text = `put ${key} = ${EDGE_CASES["large values"].value(57)} at index 9`;
  const request = { method: "PUT", path: `/${key}`, headers: {}, body: text };

  const recorder = recordLog([text]);
  recorder.addExchange(1, { node: "a", tookMs: 10, request, reply: { status: 200, text } });
  const { lines } = traceViolation(violation, { ...source, ...recorder.finish().read() });

  const short = "put runaaa…runk1 = v57abc…57 at index 9";
  expect(lines.map((line) => line.text)).toEqual([
    `PUT /runaaa…runk1 ${short}`,
    `200 ${short}`,
    short,
  ]);
});

test("a long line keeps its start and its key, and a long word keeps its ends", () => {
  const logs = [
    log(5001, "a", `applied ${"x, ".repeat(200)}runk1 = 57${", y".repeat(100)}`),
    log(5002, "a", `runk1 = ${"QUJD".repeat(100)}== stored`),
  ];

  expect(listLogLines(logs)).toEqual([
    expect.stringMatching(/^named: applied [x, ]{112}…runk1 = 57[y, ]{109}…$/),
    `named: runk1 = ${"QUJD".repeat(3)}…${"QUJD".repeat(6)}== stored`,
  ]);
});

const trace: Trace = {
  operations: [],
  key: "k.1",
  values: ["5"],
  lines: [
    { time: 3e9, source: "a.log:1", text: "<b>k.1 k.12 kx1 5 15", kind: "named" },
    { time: 5e9, source: "a.log:2", text: "routine", kind: "other" },
  ],
  omitted: 0,
};

test("the page highlights the key and the value but no longer ones, and escapes the rest", () => {
  const { markup } = renderTrace(trace, { lanes: { trials: [], states: [] }, faults: [] });

  expect(markup).toContain("&lt;b&gt;<mark>k.1</mark> k.12 kx1 <mark>5</mark> 15");
  expect(/class="note">(.*?)<\/p>/.exec(markup)![1]).toMatchInlineSnapshot(
    `"From the logs: 1 line with the <mark>key or a value</mark>. A line has the time at which kvtest saw it, usually within 20 ms."`,
  );
  expect(markup).toContain("Show 1 other line");
});

test("the page says why it has no log lines", () => {
  const requests = traceViolation(violation, source);
  const surroundings = { lanes: { trials: [], states: [] }, faults: [] };

  expect(
    /class="note">(.*?)<\/p>/.exec(renderTrace(requests, surroundings).markup)![1],
  ).toMatchInlineSnapshot(
    `"kvtest saw no log line of the nodes involved at that time. It reads their standard output and error, which a program may buffer."`,
  );
  expect(
    /class="note">(.*?)<\/p>/.exec(
      renderTrace(requests, { ...surroundings, isAttached: true }).markup,
    )![1],
  ).toMatchInlineSnapshot(`"kvtest did not start these nodes, so it has none of their log lines."`);
});

test("the page shows between the lines who led and which links were cut", () => {
  const lead = (node: string, from: number, to: number) =>
    ({ node, state: "leader", from, to, source: "" }) as const;
  const states = [lead("c", 0, 1), lead("a", 1, 4), lead("b", 4.5, 6), lead("c", 6, 7)];
  const cuts = [{ left: ["a"], right: ["b", "c"], canSend: false, canReceive: false }];
  const fault = { name: "the partition", from: 2, to: 4, description: "a is isolated", cuts };

  const { markup } = renderTrace(trace, {
    lanes: { trials: [], states },
    faults: [fault as unknown as FaultOnPage],
  });

  expect(
    markup.match(/\w is the last known leader|partition \w+|a\.log:\d|can neither send/g),
  ).toEqual([
    "a is the last known leader",
    "partition begins",
    "can neither send",
    "a.log:1",
    "partition ends",
    "b is the last known leader",
    "a.log:2",
  ]);
});

test("a saved trace is read as it was, unless it is larger than any that kvtest writes", () => {
  const dir = freshDir();
  const saveAndRead = (saved: Trace) => {
    writeFileSync(join(dir, "traces.json"), JSON.stringify([saved]));
    return readTraces(dir);
  };

  expect(saveAndRead(trace)).toEqual([trace]);
  expect(saveAndRead({ ...trace, values: ["x".repeat(100_000)] })).toEqual([]);
});
