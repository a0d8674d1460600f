import { describe, expect, test } from "vitest";
import type { FaultEvent, Json, RunEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { quantile, quantiles, sortNumbers } from "../../../checker/quantile.js";
import { checkPerformance, measurePerformance } from "../../../checker/run/performance.js";
import { describeAvailability, formatLatency } from "../../../checker/run/performance-text.js";
import { cas, history, type Line, r, w } from "../staleness/histories.js";

// One event is one millisecond.
const partition = (from: number, to: number, fault = "f1"): FaultEvent[] =>
  (
    [
      ["begin", from],
      ["end", to],
    ] as const
  ).map(([phase, index]) => ({
    index,
    time: index * 1e6,
    process: "nemesis",
    type: "info",
    f: "partition",
    phase,
    fault,
    value: null,
  }));

/** One client, with an operation of 2 ms every `step` ms. */
const steady = (from: number, to: number, more: Partial<Line> = {}, step = 10): Line[] =>
  Array.from({ length: (to - from) / step }, (_, i) =>
    w(from + i * step, from + i * step + 2, 1, { process: 0, ...more }),
  );

const TIMEOUT = { process: 0, type: "info", error: "timeout: no answer" } as const;
const REFUSED = { type: "fail", error: "unreachable: refused" } as const;

/** As recorded by a run with one client. */
function recorded(lines: readonly Line[], unsent: Json, rate: number | null = 100): History {
  const event = (f: string, value: Json): RunEvent => ({
    index: 0,
    time: 0,
    process: "nemesis",
    type: "info",
    f,
    phase: "run",
    value,
  });
  const load = { clients: 1, timeLimitMs: 60_000, rate, datacenters: [] };
  return { ...history(lines), run: [event("start", { load }), event("unsent", unsent)] };
}

const writesOf = (lines: readonly Line[], faults: FaultEvent[] = []) =>
  measurePerformance(history(lines, faults)).write!;
const describeService = (given: History): string =>
  describeAvailability(measurePerformance(given)).replaceAll("\u00a0", " ");

describe("what a history does not show is not measured", () => {
  test("without operations", () => {
    expect(checkPerformance(history([])).details).toEqual({
      span: null,
      read: null,
      write: null,
      faults: [],
      errors: {},
    });
  });

  test("without times", () => {
    const { operations, ...rest } = history(steady(0, 100));
    const timeless = { ...rest, operations: operations.map((op) => ({ ...op, invokedTime: 0, completedTime: 0 })) };
    const none = { durationMs: null, throughput: null, latency: null, availability: null, longestOutageMs: null };
    expect(measurePerformance(timeless).write).toMatchObject({ ok: 10, ...none });
    expect(checkPerformance(timeless).because).toBe("Writes: 10 ok; latency not measured.");
  });

  test("without due times, or with malformed counts", () => {
    expect(writesOf(steady(0, 100)).unsent).toBeNull();
    expect(measurePerformance(recorded(steady(0, 100), [], null)).write?.unsent).toBeNull();
    expect(measurePerformance(recorded(steady(0, 100), [])).write?.unsent).toBe(0);
    for (const forged of [[[0, 0, 1e15]], [[0, -1, 1]], "many", [[0]]])
      expect(measurePerformance(recorded(steady(0, 100), forged)).write?.unsent).toBeNull();
  });
});

test("reads and writes are separate, and a transaction is a write if it writes", () => {
  const txn = (from: number, value: Json): Line => ({ from, to: from + 5, f: "txn", value });
  const { read, write, errors } = measurePerformance(
    history([
      w(0, 10, 1),
      cas(11, 12, 7, 8, { type: "fail", error: "mismatch: found 1" }),
      r(30, 31, 1),
      txn(40, [["r", "x", null]]),
      txn(95, [
        ["r", "x", null],
        ["w", "x", 2],
      ]),
      { from: 200, to: 900, f: "dump", value: {} },
    ]),
  );
  expect(read).toMatchObject({ ok: 2, fail: 0, throughput: 20, latency: { samples: 2, mean: { ms: 3 } } });
  expect(write).toMatchObject({ ok: 2, fail: 1, rejected: 1, availability: 1, latency: { mean: { ms: 7.5 } } });
  expect(errors).toEqual({ mismatch: 1 });
});

describe("latency", () => {
  test("among timeouts is a lower bound, and is marked with too few samples", () => {
    const { latency } = writesOf([...steady(0, 180), w(200, 700, 1, TIMEOUT), w(701, 1201, 1, TIMEOUT)]);
    const shown = [latency!.p50, latency!.p95, latency!.p99].map(formatLatency);
    expect(shown.join(", ").replaceAll("\u00a0", " ")).toBe("2.0 ms, > 500 ms, > 500 ms*");
  });

  test("does not improve through quick failures", () => {
    expect(writesOf([w(0, 50, 1), ...steady(100, 200, REFUSED)]).latency).toMatchObject({
      samples: 1,
      p50: { ms: 50 },
    });
  });

  test("leaves out refusals that the client reported after its pause, but not a connection that timed out", () => {
    const samplesWith = (ms: number, error: string) =>
      writesOf([w(0, 50, 1), w(100, 100 + ms, 1, { type: "fail", error })]).latency?.samples;
    expect(samplesWith(450, "unreachable: connect ECONNREFUSED")).toBe(1);
    expect(samplesWith(220, "not-leader: ask n2")).toBe(1);
    expect(samplesWith(700, "unreachable: connect ETIMEDOUT")).toBe(2);
  });

  test("includes what a stuck client could not send", () => {
    const around = [...steady(0, 1000), ...steady(2010, 3000)];
    const timedOut = [...around, w(1000, 2000, 1, TIMEOUT)];
    expect(writesOf(timedOut).latency?.p95.ms).toBe(2);
    expect(measurePerformance(recorded(timedOut, [[1000, 7, 99]])).write).toMatchObject({
      unsent: 99,
      latency: { samples: 200, p95: { ms: 1000, isLowerBound: true } },
    });
    // 299 values, of which the largest are 1000, 990, 980, ...
    const stalled = recorded([...around, w(1000, 2000, 1, { process: 0 })], [[1000, 0, 99]]);
    expect(measurePerformance(stalled).write?.latency?.p95).toMatchObject({ ms: 860, isLowerBound: false });
  });
});

describe("an outage", () => {
  test("of writes is not hidden by reads, and has the same length with timeouts, refusals and one long wait", () => {
    const reads = steady(3, 5003, { f: "read", process: 1 });
    for (const down of [
      [w(1000, 2500, 1, TIMEOUT), w(2501, 4000, 1, TIMEOUT)],
      steady(1000, 4000, REFUSED),
      [w(1000, 4000, 1, { process: 0 })],
    ]) {
      const given = history([...reads, ...steady(0, 1000), ...down, ...steady(4010, 5000)], partition(999, 4000));
      const { read, write } = measurePerformance(given);
      expect(write?.outages).toEqual([{ fromMs: 999, toMs: 4000 }]);
      expect([read?.availability, write?.duringFaults?.availability, write?.outsideFaults?.availability]).toEqual([
        1, 0, 1,
      ]);
      expect(describeService(given)).toBe(
        "Writes were unavailable for 3 of 5 s, during partition f1. Reads were always available.",
      );
    }
  });

  test("is neither a time without operations nor one of slow service", () => {
    const slow = [1000, 1401, 1802].map((from) => w(from, from + 400, 1, { process: 0 }));
    expect(writesOf([...steady(0, 1000), ...slow, ...steady(9000, 9100)])).toMatchObject({
      availability: 1,
      longestOutageMs: 0,
    });
  });

  test("includes one long wait after another if a partition stops all answers, but not if a delay slows them", () => {
    const waits = Array.from({ length: 9 }, (_, i) => w(101 + 901 * i, 1001 + 901 * i, 1, { process: 0 }));
    const faults = partition(100, 8210);
    const delay = faults.map((event) => ({ ...event, f: "delay" }));
    expect(writesOf([...steady(0, 50), ...waits], faults).availability).toBeLessThan(0.02);
    expect(writesOf([...steady(0, 50), ...waits], delay).availability).toBe(1);
  });

  test("that is many short ones is called that", () => {
    const waits = Array.from({ length: 9 }, (_, i) => [
      w(100 + 500 * i, 590 + 500 * i, 1, { process: 0 }),
      w(591 + 500 * i, 593 + 500 * i, 1, { process: 0 }),
    ]);
    const given = history([...steady(0, 100), ...waits.flat(), ...steady(4610, 5000)], partition(95, 4600));
    expect(describeService(given)).toMatch(/unavailable for 4\.\d of 5 s, in 9 outages of at most 0\.5 s, during/);
  });

  test("does not end with a compare-and-set that fails, and includes endless aborts", () => {
    const mismatches = steady(1003, 2003, { process: 1, f: "cas", type: "fail", error: "mismatch" });
    const around = [...steady(0, 1000), ...steady(2000, 3000)];
    const aborts = steady(1000, 2000, { type: "fail", error: "conflict" });
    expect(writesOf([...around, ...mismatches, ...steady(1000, 2000, REFUSED)]).longestOutageMs).toBe(1001);
    expect(writesOf([...around, ...aborts]).longestOutageMs).toBe(1001);
    expect(writesOf([...around, ...aborts.slice(0, 5), ...mismatches]).availability).toBe(1);
  });

  test.each(["write", "send"])("includes the time in which every %s is refused, whatever the error is called", (f) => {
    const refused = steady(1000, 2000, { f, type: "fail", error: "not-found: no such stream" });
    expect(writesOf([...steady(0, 1000, { f }), ...refused, ...steady(2000, 3000, { f })])).toMatchObject({
      rejected: 0,
      longestOutageMs: expect.closeTo(1000, -1.5),
    });
  });

  test("of one node lowers the availability by its share of the clients", () => {
    const n2 = { process: 1, node: "n2" };
    const given = history([
      ...steady(0, 2000, { node: "n1" }),
      ...steady(3, 1003, n2),
      ...steady(1003, 2003, { ...n2, ...REFUSED }),
    ]);
    const { availability, outages, nodes } = measurePerformance(given).write!;
    expect(outages).toEqual([]);
    expect(availability).toBeCloseTo(0.75, 2);
    expect(nodes.map((node) => [node.name, node.availability?.toFixed(2)])).toEqual([
      ["n1", "1.00"],
      ["n2", "0.50"],
    ]);
    expect(describeService(given)).toBe(
      "Writes were available to the average client 75.0 % of the time (50.0 % on n2).",
    );
  });

  test("belongs to its fault, which has a time to recover unless the outage never ends", () => {
    const lines = [
      ...steady(0, 1000),
      ...steady(1000, 2500, REFUSED),
      ...steady(2500, 4000),
      ...steady(4000, 6000, REFUSED),
    ];
    const given = history(lines, [...partition(999, 2000), ...partition(3999, 5000, "f2")]);
    expect(measurePerformance(given).faults.map(({ write }) => write)).toEqual([
      { outageMs: 1498, recoveryMs: 497 },
      { outageMs: 1993, recoveryMs: null },
    ]);
    expect(describeService(given)).toBe("Writes were unavailable for 3.5 of 6 s, during both partitions.");
  });

  test("gives no time to recover beyond the next fault, and is not blamed on a fault that only touches it", () => {
    const lines = [...steady(0, 1000), ...steady(1000, 4000, REFUSED), ...steady(4000, 6000)];
    const faults = [...partition(999, 2000), ...partition(2500, 3000, "f2"), ...partition(2800, 3500, "f3")];
    expect(measurePerformance(history(lines, faults)).faults.map(({ write }) => write)).toEqual([
      { outageMs: 1501, recoveryMs: 500, isCut: true },
      { outageMs: 1497, recoveryMs: 0, isCut: true },
      { outageMs: 1197, recoveryMs: 497 },
    ]);
    expect(describeService(history(lines, [...partition(999, 2000), ...partition(3980, 5000, "f2")]))).toBe(
      "Writes were unavailable for 3 of 6 s, during partition f1.",
    );
  });
});

test("start-up is left out, unless it is long or reaches a fault", () => {
  const upAt = (ms: number, end: number) => [...steady(0, ms, REFUSED), ...steady(ms, end)];
  expect(measurePerformance(history(upAt(500, 3000)))).toMatchObject({
    span: { fromMs: 502 },
    write: { availability: 1, fail: 50 },
  });
  expect(writesOf(upAt(500, 3000), partition(400, 450)).unavailableMs).toBeGreaterThan(490);
  expect(writesOf(upAt(1500, 3000)).availability).toBeCloseTo(0.5, 2);
  expect(writesOf(upAt(2500, 10_000)).availability).toBeCloseTo(0.75, 2);
});

test("quantiles are by nearest rank, sorted as numbers", () => {
  const ascending = sortNumbers([10, 9, 100, 1]);
  expect([...ascending]).toEqual([1, 9, 10, 100]);
  expect([0, 0.25, 0.5, 0.51, 0.99, 1].map((q) => quantile(ascending, q))).toEqual([1, 1, 9, 10, 100, 100]);
  expect(quantiles(new Float64Array(0))).toBeNull();
});

test("an error named __proto__ is counted like any other, and the number of names is limited", () => {
  const names = ["__proto__", ...Array.from({ length: 499 }, (_, i) => `e${i} again`)];
  const { errors } = measurePerformance(
    history(names.map((error, i) => w(2 * i, 2 * i + 1, i, { type: "fail", error }))),
  );
  expect(Object.keys(errors)).toHaveLength(101);
  expect(Object.keys(errors)).toContain("__proto__");
  expect(errors["(other)"]).toBe(400);
});
