import { describe, expect, test } from "vitest";
import type { FaultEvent, Json, RunEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { quantile, sortNumbers } from "../../../checker/quantile.js";
import { checkPerformance, measurePerformance } from "../../../checker/run/performance.js";
import {
  describeAvailability,
  describeLag,
  describeUnsent,
  formatLatency,
  summarizeAvailability,
} from "../../../checker/run/performance-text.js";
import { type Limit, parseExpectation } from "../../../src/core/expectation.js";
import { measureLimit } from "../../../src/result/check/limits.js";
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
  const load = { clients: 1, timeLimitMs: 60_000, rate };
  return { ...history(lines), run: [event("start", { load }), event("unsent", unsent)] };
}

const writesOf = (lines: readonly Line[], faults: FaultEvent[] = []) =>
  measurePerformance(history(lines, faults)).write!;
const limitOutage = (given: History, ms: number) =>
  measureLimit(parseExpectation(`outage of writes < ${ms}ms`) as Limit, given, {
    verdicts: [],
    lostWrites: null,
  });
const describeService = (given: History): string =>
  describeAvailability(measurePerformance(given)).replaceAll("\u00a0", " ");

describe("what a history does not show is not measured", () => {
  test("without operations", () => {
    expect(checkPerformance(history([])).details).toEqual({
      span: null,
      read: null,
      write: null,
      faults: [],
      lateMs: 0,
      errors: {},
    });
  });

  test("without times", () => {
    const { operations, ...rest } = history(steady(0, 100));
    const timeless = {
      ...rest,
      operations: operations.map((op) => ({ ...op, invokedTime: 0, completedTime: 0 })),
    };
    const none = {
      durationMs: null,
      throughput: null,
      latency: null,
      availability: null,
      longestOutageMs: null,
    };
    expect(measurePerformance(timeless).write).toMatchObject({ ok: 10, ...none });
    expect(checkPerformance(timeless).because).toMatchInlineSnapshot(
      `"Writes: 10 ok; latency not measured."`,
    );
  });

  test("without due times, or with malformed counts", () => {
    expect(writesOf(steady(0, 100)).unsent).toBeNull();
    expect(measurePerformance(recorded(steady(0, 100), [], null)).write?.unsent).toBeNull();
    expect(measurePerformance(recorded(steady(0, 100), [])).write?.unsent).toBe(0);
    for (const forged of [[[0, 0, 1e15]], [[0, -1, 1]], "many", [[0]]]) {
      expect(measurePerformance(recorded(steady(0, 100), forged)).write?.unsent).toBeNull();
    }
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
  expect(read).toMatchObject({
    ok: 2,
    fail: 0,
    throughput: 20,
    latency: { samples: 2, mean: { ms: 3 } },
  });
  expect(write).toMatchObject({ ok: 2, fail: 1, rejected: 1, latency: { mean: { ms: 7.5 } } });
  expect(errors).toEqual({ mismatch: 1 });
});

describe("latency", () => {
  test("among timeouts is a lower bound, and is marked with too few samples", () => {
    const { latency } = writesOf([
      ...steady(0, 180),
      w(200, 700, 1, TIMEOUT),
      w(701, 1201, 1, TIMEOUT),
    ]);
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
      latency: { samples: 199, p95: { ms: 1000, isLowerBound: true } },
    });
  });
});

describe("an outage", () => {
  test("of writes is not hidden by reads, and has the same length with timeouts, refusals and one long wait", () => {
    const reads = steady(3, 5003, { f: "read", process: 1 });
    for (const down of [
      [w(1000, 2500, 1, TIMEOUT), w(2501, 3999, 1, TIMEOUT), w(4000, 4002, 1, { process: 0 })],
      [...steady(1000, 4000, REFUSED), w(4000, 4002, 1, { process: 0 })],
      [w(1000, 4002, 1, { process: 0 })],
    ]) {
      const given = history(
        [...reads, ...steady(0, 1000), ...down, ...steady(4010, 5000)],
        partition(999, 3998),
      );
      const { read, write } = measurePerformance(given);
      expect([read?.longestOutageMs, write?.longestOutageMs]).toEqual([0, 3002]);
      expect([write?.duringFaults?.longestOutageMs, write?.outsideFaults?.longestOutageMs]).toEqual(
        [2998, 4],
      );
      expect(describeService(given)).toMatchInlineSnapshot(
        `"Writes were unavailable for 3.00 s (the partition at 0.999 s). Reads were always available."`,
      );
    }
  });

  test("is not a time in which nobody asked", () => {
    const lines = [...steady(0, 1000), ...steady(9000, 9100)];
    expect(writesOf(lines).longestOutageMs).toBe(0);
    expect(limitOutage(history(lines), 3).holds).toBe(true);
  });

  test("is any wait beyond the limit, even in a store that is always slow", () => {
    const slow = [0, 400, 800, 4000, 4400].map((from) => w(from, from + 399, 1, { process: 0 }));
    expect(limitOutage(history([...slow, w(1200, 3999, 1, { process: 0 })]), 1000)).toMatchObject({
      holds: false,
      value: 2799,
    });
  });

  test("of writes is not the time in which they could not be sent because reads hung, but that meets no limit", () => {
    const lines = [...steady(0, 1000), r(1000, 3000, 1, { process: 0 }), ...steady(3010, 4000)];
    expect(measurePerformance(recorded(lines, [[1000, 0, 200]])).write).toMatchObject({
      longestOutageMs: 0,
    });
    expect(limitOutage(recorded(lines, [[1000, 0, 200]]), 2012).holds).toBeNull();
    expect(limitOutage(recorded(lines, [[1000, 0, 200]]), 2013).holds).toBe(true);
  });

  test("does not end with a compare-and-set that fails, and includes endless aborts", () => {
    const mismatches = steady(1003, 2003, {
      process: 1,
      f: "cas",
      type: "fail",
      error: "mismatch",
    });
    const around = [...steady(0, 1000), ...steady(2000, 3000)];
    const aborts = steady(1000, 2000, { type: "fail", error: "conflict" });
    expect(
      writesOf([...around, ...mismatches, ...steady(1000, 2000, REFUSED)]).longestOutageMs,
    ).toBe(1002);
    expect(writesOf([...around, ...aborts]).longestOutageMs).toBe(1002);
    expect(limitOutage(history([...around, ...mismatches]), 3).holds).toBe(true);
  });

  test.each(["write", "send"])(
    "includes the time in which every %s is refused, whatever the error is called",
    (f) => {
      const refused = steady(1000, 2000, { f, type: "fail", error: "not-found: no such stream" });
      expect(
        writesOf([...steady(0, 1000, { f }), ...refused, ...steady(2000, 3000, { f })]),
      ).toMatchObject({
        rejected: 0,
        longestOutageMs: 1002,
      });
    },
  );

  test("belongs to its fault, which has a time to recover unless the outage never ends", () => {
    const lines = [
      ...steady(0, 1000),
      ...steady(1000, 2500, REFUSED),
      ...steady(2500, 4000),
      ...steady(4000, 6000, REFUSED),
    ];
    const given = history(lines, [...partition(999, 2000), ...partition(3999, 5000, "f2")]);
    expect(measurePerformance(given).faults.map(({ write }) => write)).toEqual([
      { outageMs: 1502, recoveryMs: 502 },
      { outageMs: 1992, recoveryMs: null },
    ]);
  });

  test("is not called endless if kvtest itself stopped asking", () => {
    const given = history(
      [...steady(0, 1000), ...steady(1000, 2500, REFUSED)],
      partition(999, 2000),
    );
    const quiet: RunEvent = {
      index: 2500,
      time: 2500e6,
      process: "nemesis",
      type: "info",
      f: "quiet",
      phase: "run",
      value: null,
    };

    expect(measurePerformance(given).faults[0]!.write!.recoveryMs).toBeNull();
    expect(measurePerformance({ ...given, run: [quiet] }).faults[0]!.write).toMatchObject({
      recoveryMs: 492,
      isCut: true,
    });
  });

  test("gives no time to recover if a node never came back, however soon the others served", () => {
    const measure = (lines: readonly Line[]) => {
      const exit: RunEvent = {
        index: 1995,
        time: 1995e6,
        process: "nemesis",
        type: "info",
        f: "exit",
        phase: "run",
        value: { node: "n2", state: "starting" },
      };
      const given = history([...steady(0, 3000, { node: "n1" }), ...lines], partition(999, 1999));
      return measurePerformance({ ...given, run: [exit] }).faults[0]!.write!.recoveryMs;
    };

    expect(measure([])).toBeNull();
    expect(measure(steady(2505, 2605, { node: "n2", process: 1 }))).toBeLessThan(1000);
  });

  test("gives no time to recover beyond the next fault", () => {
    const lines = [...steady(0, 1000), ...steady(1000, 4000, REFUSED), ...steady(4000, 6000)];
    const faults = [
      ...partition(999, 2000),
      ...partition(2500, 3000, "f2"),
      ...partition(2800, 3500, "f3"),
    ];
    expect(measurePerformance(history(lines, faults)).faults.map(({ write }) => write)).toEqual([
      { outageMs: 1500, recoveryMs: 500, isCut: true },
      { outageMs: 1502, recoveryMs: 0, isCut: true },
      { outageMs: 1202, recoveryMs: 502 },
    ]);
  });
});

describe("while another key is served and no node is away", () => {
  const withFailures = (toMs: number, more: Partial<Line> = {}): Line[] => [
    ...steady(3, 5003, { key: "other", process: 1, node: "n1" }),
    ...steady(0, 1000, { node: "n1" }),
    ...steady(1000, toMs, { node: "n1", ...REFUSED, ...more }),
  ];

  test("a key that fails for 3 s has an outage, which the limit reads too", () => {
    const lines = [...withFailures(4000), ...steady(4000, 5000, { node: "n1" })];
    expect(writesOf(lines)).toMatchObject({
      longestOutageMs: expect.closeTo(3000, -2),
      isPartial: true,
    });
    expect(limitOutage(history(lines), 2000)).toMatchObject({
      holds: false,
      value: expect.closeTo(3000, -2),
    });
  });

  test("a blocked key that the clients leave does not meet a limit", () => {
    expect(limitOutage(history(withFailures(1500)), 2000).holds).toBeNull();
  });

  test("neither one failure nor a node that serves nothing blocks a key", () => {
    expect(writesOf(withFailures(1010)).isPartial).toBeUndefined();
    expect(writesOf(withFailures(4000, { node: "n2" })).longestOutageMs).toBe(0);
  });
});

test("a database is available as long as one node serves, whatever was not sent", () => {
  const n2 = { process: 1, node: "n2" };
  const lines = [
    w(0, 1, 1, { node: "n1" }),
    ...steady(10, 2010, { node: "n1" }),
    ...steady(13, 1013, n2),
    ...steady(1013, 1513, { ...n2, ...REFUSED }),
    ...steady(1513, 1613, { ...n2, f: "cas", type: "fail", error: "mismatch" }),
  ];
  expect(measurePerformance(recorded(lines, [[1013, 0, 50]])).write).toMatchObject({
    availability: 1,
    longestOutageMs: 0,
    unsent: 50,
    nodes: [
      { name: "n1", availability: 1, longestOutageMs: 0 },
      { name: "n2", availability: 1 - 492 / 2001, longestOutageMs: 492 },
    ],
  });
});

test("a wait that the machine explains is no outage, and gets a warning", () => {
  const run = recorded(
    [...steady(0, 1000), w(1000, 1900, 1, { process: 0 }), ...steady(1910, 3000)],
    [[1000, 0, 90]],
  );
  expect(measurePerformance(run).write?.longestOutageMs).toBe(900);
  expect(describeLag(measurePerformance(run))).toBe("");
  const late = { ...run.run![0]!, f: "late", time: 1900e6, value: { ms: 800 } };
  const busy = measurePerformance({ ...run, run: [...run.run!, late] });
  expect(busy.write).toMatchObject({ availability: 1, longestOutageMs: 0 });
  expect(describeUnsent(busy)).toMatch(/^90 operations /);
  expect(describeLag(busy)).toMatchInlineSnapshot(
    `"This machine was too busy to run kvtest for 800 ms, which adds to the latencies. Lower --rate, or stop other programs."`,
  );
});

test("a delay of kvtest that can change no figure gets no warning", () => {
  const run = recorded(steady(0, 3000), []);
  const warn = (firedMs: number, ms: number): string => {
    const late = { ...run.run![0]!, f: "late", time: firedMs * 1e6, value: { ms } };
    return describeLag(measurePerformance({ ...run, run: [...run.run!, late] }));
  };
  expect(warn(2000, 200)).not.toBe("");
  expect(warn(2000, 20)).toBe("");
  expect(warn(3500, 200)).toBe("");
});

test("the start-up of a run is left out, unless it reaches a fault", () => {
  const run = recorded([...steady(0, 500, REFUSED), ...steady(500, 3000)], []);
  expect(measurePerformance(run)).toMatchObject({
    span: { fromMs: 502 },
    write: { availability: 1, longestOutageMs: 0, fail: 50 },
  });
  expect(measurePerformance({ ...run, faults: partition(400, 450) }).write?.longestOutageMs).toBe(
    502,
  );
});

test("quantiles are by nearest rank, sorted as numbers", () => {
  const ascending = sortNumbers([10, 9, 100, 1]);
  expect([...ascending]).toEqual([1, 9, 10, 100]);
  expect([0, 0.25, 0.5, 0.51, 0.99, 1].map((q) => quantile(ascending, q))).toEqual([
    1, 1, 9, 10, 100, 100,
  ]);
  expect(quantile(new Float64Array(0), 0.5)).toBeNaN();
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

test("a stall that hides the outages of both reads and writes is named once", () => {
  const details = measurePerformance(history(steady(0, 1000)));
  const stalled = { ...details.write!, stall: { availability: 0.1, longestOutageMs: 900 } };
  expect(summarizeAvailability({ ...details, read: stalled, write: stalled })).toBe(
    "The longest downtime is unknown, because kvtest itself was stalled.",
  );
});
