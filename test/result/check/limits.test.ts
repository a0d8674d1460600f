import { expect, test } from "vitest";
import type { CheckerName } from "../../../checker/checker-names.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { judgeHistory, type RunVerdict } from "../../../checker/judge.js";
import { createLimitChecker, judgeWithoutLimits } from "../../../src/result/check/limits.js";
import { call, fault, type Line, note, toHistory } from "../../checker/run/complete-run.js";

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
    expectedChecks: [],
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
  expect(measure("outage of writes < 21ms")).toEqual([true, 0]);
  expect(measure("outage of writes < 20ms")).toEqual([false, 20]);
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

const NOTHING_FOUND = { verdicts: [], lostWrites: null };

const decide = (text: string, found: Partial<RunVerdict>) =>
  createLimitChecker(text).check(history, { ...NOTHING_FOUND, ...found }).status;

const withDetails = (checker: CheckerName, details: object): Partial<RunVerdict> => ({
  verdicts: [{ checker, status: "valid", because: "", witness: [], details }],
});

test.each([
  ["<", "valid invalid invalid"],
  ["<=", "valid valid invalid"],
  ["=", "invalid valid invalid"],
  [">=", "invalid valid valid"],
  [">", "invalid invalid valid"],
])("%s decides values below, at and above the bound", (comparison, statuses) => {
  const judgeCount = (count: number) =>
    decide(`lost writes ${comparison} 1`, { lostWrites: { count, possibly: 0 } });
  expect([0, 1, 2].map(judgeCount).join(" ")).toBe(statuses);
});

test("writes that may be lost leave a limit undecided if they could exceed it", () => {
  const lostWrites = { count: 1, possibly: 1 };
  expect(decide("lost writes <= 1", { lostWrites })).toBe("unknown");
  expect(decide("lost writes <= 2", { lostWrites })).toBe("valid");
});

test.each([
  [500, 900, "valid"],
  [500, 1500, "unknown"],
  [500, null, "unknown"],
  [1200, 1500, "invalid"],
  [1200, null, "invalid"],
])(
  "replicas that differ at %s ms and agree at %s ms are %s for 1 s",
  (differedForMs, timeToAgreeMs, status) => {
    expect(
      decide("converges within 1s", withDetails("converges", { differedForMs, timeToAgreeMs })),
    ).toBe(status);
  },
);

test("a limit on staleness needs reads, but no stale one", () => {
  const afterReads = (reads: number) => withDetails("fresh", { reads, staleForMs: null });
  expect(decide("staleness < 1s", afterReads(1))).toBe("valid");
  expect(decide("staleness < 1s", afterReads(0))).toBe("unknown");
  expect(decide("staleness < 1s", {})).toBe("unknown");
});

test("a timeout confirms a lower bound", () => {
  expect(measure("max of reads > 50ms")).toEqual([true, 60]);
  expect(measure("max of reads >= 50ms")).toEqual([true, 60]);
});

test("a limit that holds for writes stays undecided if it is so for reads", () => {
  expect(measure("max < 5s")).toEqual([null, 60]);
});

const checkLines = (text: string, ...pieces: readonly (readonly Line[])[]) =>
  createLimitChecker(text).check(toHistory(...pieces), NOTHING_FOUND);

test("a compare-and-set counts as a write, and a kind that was not sent is not missed", () => {
  for (const text of ["max of writes < 1s", "max of cas < 1s", "max < 1s"]) {
    expect(checkLines(text, call("n1", "cas", [1, 2])).status, text).toBe("valid");
  }
});

test.each([
  [["ok", "fail", "info"], 1, 1 / 4],
  [["ok"], 1, 1 / 2],
  [["ok", "fail"], 0, 0],
  [["ok", "info"], 0, 0],
])(
  "unsent operations are a share of all that were due: %s and %i unsent",
  (types, unsent, value) => {
    const pieces = [
      note("start", { load: { clients: 1, timeLimitMs: 1000, rate: 10 } }),
      ...types.map((type) => call("n1", "cas", [1, 2], type)),
      note("unsent", [[2 * types.length - 1, 0, unsent]]),
    ];
    expect(checkLines("unsent of writes < 1 %", ...pieces).details).toEqual({ value });
    expect(checkLines("unsent of cas < 1 %", ...pieces).status).toBe("unknown");
  },
);

test("a missed limit is no proof, and neither is a violation of what was not expected", () => {
  const options = { checkers: [createLimitChecker("max < 1ms")], allowUntested: true };
  const missed = judgeHistory(history, { ...options, expectedChecks: [] });
  expect([missed.status, judgeWithoutLimits(missed)]).toEqual(["invalid", "valid"]);
  expect(judgeWithoutLimits(judgeHistory(history, { ...options, expectedChecks: ["fresh"] }))).toBe(
    "invalid",
  );
});

test("a check is not accepted as a limit", () => {
  expect(() => createLimitChecker("linearizable")).toThrowErrorMatchingInlineSnapshot(
    `[Error: "linearizable" is a check, not a limit]`,
  );
});

test("a history without times decides no limit, and neither does a period without operations", () => {
  const write = call("n1", "write", 1);
  expect(
    checkLines(
      "availability > 1 %",
      write.map((line) => ({ ...line, time: 0 })),
    ).status,
  ).toBe("unknown");

  const start = note("start", { load: { clients: 1, timeLimitMs: 1000, rate: 10 } });
  const pieces = [start, write, fault("f1", "begin"), fault("f1", "end"), write];
  expect(checkLines("unsent < 1 % during kill", ...pieces).status).toBe("unknown");
});

/** Writes take 200 ms: `+` succeeds and `-` fails. Each bracket of the two faults takes 100 ms. */
const PIECES: Record<string, readonly Line[]> = {
  "+": call("n1", "write", 1),
  "-": call("n1", "write", 1, "fail"),
  "(": fault("f1", "begin"),
  ")": fault("f1", "end"),
  "[": fault("f2", "begin", "pause"),
  "]": fault("f2", "end", "pause"),
};

test.each([
  ["+(-)+[-]--+", "< 500ms", "invalid", 600],
  ["+(-)+[-]--+", "< 1s during faults", "valid", 600],
  ["+(-)+[-]--+", "< 500ms during kill", "valid", 200],
  ["+(-)+[-]--", "< 1s", "unknown", 400],
  ["+(-)-[-]+", "< 1s", "unknown", 300],
  ["+(-[-)-]+", "< 1s", "valid", 200],
  ["+(+)+", "< 1s", "valid", 0],
  ["+()", "< 1s", "unknown", null],
])("in the run %s, a recovery %s is %s", (picture, bound, status, value) => {
  const pieces = picture.split("").map((sign) => PIECES[sign]!);
  expect(checkLines(`recovery ${bound}`, ...pieces)).toMatchObject({ status, details: { value } });
});

test("an undecided limit says whether times or faults are missing", () => {
  const write = call("n1", "write", 1);
  const timeless = write.map((line) => ({ ...line, time: 0 }));
  expect(checkLines("recovery < 1s", timeless).because).toMatchInlineSnapshot(
    `"the history has no times"`,
  );
  expect(checkLines("recovery < 1s", write).because).toMatchInlineSnapshot(`"there was no fault"`);
});
