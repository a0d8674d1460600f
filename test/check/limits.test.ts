import { expect, test } from "vitest";
import type { HistoryEvent } from "../../checker/history/event.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { createLimitChecker } from "../../src/check/limits.js";

const MS = 1e6;

/**
 * Operations are [process, f, value, start ms, end ms, type]. There is one partition from 100 to
 * 200 ms.
 */
function historyOf(
  operations: readonly (readonly [
    number,
    string,
    number | null,
    number,
    number,
    "ok" | "fail" | "info",
  ])[],
) {
  const events: (HistoryEvent & { order: number })[] = [];
  const add = (time: number, event: object): void =>
    void events.push({ ...event, time: time * MS, order: time } as never);
  for (const [process, f, value, from, to, type] of operations) {
    add(from, { process, type: "invoke", f, key: "k", value: f === "read" ? null : value });
    add(to, {
      process,
      type,
      f,
      key: "k",
      value,
      ...(type === "ok" ? {} : { error: "timeout: no answer" }),
    });
  }
  const fault = { process: "nemesis", type: "info", f: "partition", fault: "f1", value: null };
  add(100, { ...fault, phase: "begin" });
  add(200, { ...fault, phase: "end" });
  events.sort((a, b) => a.order - b.order);
  return pairEvents(events.map((event, index) => ({ ...event, index })));
}

const history = historyOf([
  [0, "write", 1, 0, 10, "ok"],
  [0, "write", 2, 20, 40, "ok"],
  [1, "read", 1, 50, 80, "ok"],
  [1, "read", 2, 90, 150, "ok"],
  [2, "read", 2, 110, 160, "fail"],
  [0, "write", 3, 300, 301, "ok"],
]);
const measure = (text: string) => {
  const { status, details } = judgeHistory(history, {
    claims: [],
    checkers: [createLimitChecker(text)],
  }).verdicts.at(-1)!;
  return [
    status === "unknown" ? null : status === "valid",
    (details as { value: number | null }).value,
  ];
};

test("latencies are measured for the given kind and period", () => {
  expect(measure("max of writes <= 20ms")).toEqual([true, 20]);
  expect(measure("max of reads < 50ms outside faults")).toEqual([true, 30]);
  expect(measure("max < 50ms during partition")).toEqual([false, 60]);
  expect(measure("mean of writes < 20ms outside faults")).toEqual([true, 31 / 3]);
});

test("a timeout can refute a limit on the latency, but not confirm it", () => {
  expect(measure("max of reads < 60ms")).toEqual([false, 60]);
  expect(measure("max of reads < 5s")).toEqual([null, 60]);
});

test("too few samples can refute a percentile, but not confirm it", () => {
  expect(measure("p50 of writes < 5ms")).toEqual([false, 10]);
  expect(measure("p50 of writes < 11ms")).toEqual([null, 10]);
});

test("a limit that names neither reads nor writes must hold for each", () => {
  expect(measure("throughput of writes > 9/s")).toEqual([true, 3000 / 301]);
  expect(measure("throughput > 9/s")).toEqual([false, 2000 / 301]);
  expect(measure("outage of writes < 21ms")).toEqual([true, 20]);
  // From the read that began at 90 ms until it succeeded.
  expect(measure("outage < 21ms")).toEqual([false, 60]);
});

test("availability needs no due times", () => {
  expect(measure("availability of writes > 99 %")).toEqual([true, 1]);
});

test("stale reads are measured", () => {
  expect(measure("stale reads < 50 %")).toEqual([false, 0.5]);
  expect(measure("inversions < 1 %")).toEqual([true, 0]);
  // Overwritten at 40 ms, read at 50 ms.
  expect(measure("staleness of reads < 10ms")).toEqual([false, 10]);
});

test("a limit is undecided when there was nothing to measure", () => {
  for (const text of [
    "p99 < 1ms during kill",
    "max of cas < 1ms",
    "availability > 1 % during pause",
    "converges within 1s",
    "lost writes = 0",
    "unsent < 1 %",
    "outage of writes < 1s during partition",
    "availability of writes > 1 % during partition",
  ]) {
    expect(measure(text), text).toEqual([null, null]);
  }
});
