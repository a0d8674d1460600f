/** What the report shows beside the counterexample of an external database. */

import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Operation } from "../../checker/history/operation.js";
import { renderTrace } from "../../src/report/sections.js";
import type { Violation } from "../../src/diagnosis/violations.js";
import { ActivityRecorder, traceViolation } from "../../src/directory/trace.js";
import { freshDir } from "../cli/kvtest.js";

const MS = 1e6;
const write = {
  invoked: 1,
  process: 3,
  f: "write",
  type: "ok",
  key: "k1",
  node: "a",
  invokedTime: 100 * MS,
  completedTime: 110 * MS,
};
const source = { operations: [write as Operation], keyPrefix: "run" };
const violation = { key: "k1", operations: [1] } as unknown as Violation;
const log = (ms: number, node: string, text: string) => ({
  time: ms * MS,
  source: `${node}.log:1`,
  text,
});

test("a trace has the requests of the operations, lines with the key, and other lines of their nodes", () => {
  const exchange = (operation: number, path: string) => ({
    operation,
    time: 110 * MS,
    tookMs: 10,
    node: "a",
    request: { method: "PUT", path, headers: { authorization: "hidden" }, body: "5" },
    reply: { status: 200, text: "done" },
  });
  const logs = [
    log(50, "a", "earlier runk1"),
    log(105, "a", "\u001B[31mtimeout\u001B[0m, password=hunter22"),
    log(106, "a", "stored runk12"),
    log(107, "b", "heartbeat"),
    log(300, "b", "copied runk1"),
    log(5000, "b", "later runk1"),
  ];
  const activity = { exchanges: [exchange(1, "/runk1"), exchange(2, "/runk2")], logs };
  const trace = traceViolation(violation, activity, source);
  expect(trace.lines.map(({ time, source: from, text }) => `${time / MS} ${from} ${text}`)).toEqual(
    [
      "100 client 3 → a PUT /runk1 5",
      "105 a.log:1 timeout, password=***",
      "110 client 3 ← a 200 done",
      "300 b.log:1 copied runk1",
    ],
  );
  // Replicas that differ at the end.
  expect(traceViolation({ ...violation, operations: [] }, activity, source).lines).toEqual(
    trace.lines,
  );
});

test("of many lines, those closest to an operation are kept", () => {
  const logs = Array.from({ length: 500 }, (_, i) => log(100 + i, "a", `line ${i}`));
  const { lines } = traceViolation(violation, { exchanges: [], logs }, source);
  expect(lines.map(({ text }) => text)).toEqual(Array.from({ length: 8 }, (_, i) => `line ${i}`));
});

test("log lines get their number and the time at which they appeared", async () => {
  const dir = freshDir();
  mkdirSync(join(dir, "logs"));
  const file = join(dir, "logs/a.log");
  appendFileSync(file, "starting\n");
  const recorder = new ActivityRecorder();
  const times = [0, 7, 9];
  const stop = recorder.start(dir, () => times.shift()!);
  appendFileSync(file, "first\nsecond\n");
  await expect.poll(() => times.length).toBe(1);
  appendFileSync(file, "third");
  stop();
  expect(recorder.finish()().logs).toEqual([
    { time: 7, source: "a.log:2", text: "first" },
    { time: 7, source: "a.log:3", text: "second" },
    { time: 9, source: "a.log:4", text: "third" },
  ]);
});

test("the page highlights the key and no longer one, and escapes the rest", () => {
  const { markup } = renderTrace({
    operations: [],
    key: "k.1",
    lines: [log(0, "a", "<b>k.1 k.12 kx1 k.1")],
  });
  expect(markup).toContain("&lt;b&gt;<mark>k.1</mark> k.12 kx1 <mark>k.1</mark>");
});
