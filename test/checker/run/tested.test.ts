import { expect, test } from "vitest";
import type { FaultEvent, Json } from "../../../checker/history/event.js";
import { checkTested } from "../../../checker/run/tested.js";
import { cas, history, type Line, r, w } from "../staleness/histories.js";

const fault = (
  index: number,
  phase: "begin" | "end",
  value: Json = null,
  id = "f1",
  f = "partition",
): FaultEvent => ({
  index,
  time: index * 1e6,
  process: "nemesis",
  type: "info",
  f,
  phase,
  fault: id,
  value,
});
const effect = { effective: true, evidence: "41 bytes were held" };

test("a run with reads, writes and an effective fault has tested enough", () => {
  const verdict = checkTested(
    history([w(0, 1, 1), r(3, 4, 1)], [fault(2, "begin"), fault(5, "end", effect)]),
    {
      plannedFaults: ["f1"],
    },
  );
  expect(verdict).toEqual({
    checker: "tested",
    role: "evidence",
    status: "valid",
    because: expect.any(String),
    witness: [],
    details: {
      outcomes: { ok: 2, rejected: 0, fail: 0, info: 0 },
      okReads: 1,
      okWrites: 1,
      planned: 1,
      began: 1,
      ended: 1,
      effective: 1,
      overlapped: 1,
      faults: [
        {
          id: "f1",
          f: "partition",
          began: true,
          index: 2,
          ended: true,
          effective: true,
          evidence: "41 bytes were held",
        },
      ],
      reasons: [],
      notes: [],
    },
  });
  expect(verdict.because).toMatchInlineSnapshot(
    `"2 operations succeeded, 0 failed, 0 unknown; 1 operation ran during 1 fault (1 took effect)."`,
  );
});

test("a run without planned faults needs no faults", () => {
  expect(checkTested(history([w(0, 1, 1), r(2, 3, 1)]), { plannedFaults: [] }).status).toBe(
    "valid",
  );
});

test("a cas, or any operation that is neither read nor dump, counts as a write", () => {
  expect(checkTested(history([cas(0, 1, null, 1), r(2, 3, 1)]), { plannedFaults: [] }).status).toBe(
    "valid",
  );
  const append: Line = { from: 0, to: 1, f: "append", value: 1 };
  expect(checkTested(history([append, r(2, 3, [1])]), { plannedFaults: [] }).status).toBe("valid");
  const dump: Line = { from: 0, to: 1, f: "dump", value: {} };
  expect(checkTested(history([dump, r(2, 3, 1)]), { plannedFaults: [] }).status).toBe("unknown");
});

test("a run without ok reads or ok writes is inconclusive", () => {
  const failed = r(2, 3, 1, { type: "fail" });
  const verdict = checkTested(history([w(0, 1, 1), failed]), { plannedFaults: [] });
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(`"no read succeeded."`);
  expect(
    checkTested(history([w(0, null, 1), r(2, 3, 1)]), { plannedFaults: [] }).details.reasons,
  ).toMatchInlineSnapshot(`
    [
      "no write succeeded",
    ]
  `);
  expect(checkTested(history([]), { plannedFaults: [] }).details.reasons).toHaveLength(2);
});

test("if nothing succeeded, the most frequent error is named", () => {
  const refused = ["reset: gone", "crash: HTTP 500", "crash: HTTP 500"].map((error, i): Line => {
    return { ...r(2 * i, 2 * i + 1, null, { type: "fail" }), error };
  });
  expect(
    checkTested(history([w(8, 9, 1), ...refused]), { plannedFaults: [] }).because,
  ).toMatchInlineSnapshot(`"no read succeeded; 2 operations ended with "crash: HTTP 500"."`);
});

test("a planned fault that never began is counted", () => {
  const verdict = checkTested(
    history([w(0, 1, 1), r(3, 4, 1)], [fault(2, "begin"), fault(5, "end", effect)]),
    {
      plannedFaults: ["f1", "f2"],
    },
  );
  expect(verdict.details.reasons).toEqual(["1 planned fault never began"]);
  expect(verdict.status).toBe("unknown");
});

test("a fault without effect is named, with the evidence", () => {
  const end = fault(5, "end", { effective: false, evidence: "0 bytes were held" });
  const verdict = checkTested(history([w(0, 1, 1), r(3, 4, 1)], [fault(2, "begin"), end]), {
    plannedFaults: ["f1"],
  });
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(
    `"the partition at 0.002 s had no effect (0 bytes were held)."`,
  );
});

test("a partition without effect is accepted if another partition took effect, but not if only another kind of fault did", () => {
  const idle = { effective: false, evidence: "0 bytes were held" };
  const runWith = (f: string) =>
    checkTested(
      history(
        [w(0, 1, 1), r(3, 4, 1)],
        [
          fault(2, "begin", null, "f1"),
          fault(5, "end", idle, "f1"),
          fault(6, "begin", null, "f2", f),
          fault(7, "end", effect, "f2", f),
        ],
      ),
      { plannedFaults: ["f1", "f2"] },
    );
  const verdict = runWith("partition");
  expect(verdict.status).toBe("valid");
  expect(verdict.because).toMatchInlineSnapshot(
    `"2 operations succeeded, 0 failed, 0 unknown; 1 operation ran during 2 faults (1 took effect, 1 had no effect)."`,
  );
  expect(runWith("kill").details.reasons).toMatchInlineSnapshot(`
    [
      "the partition at 0.002 s had no effect (0 bytes were held)",
    ]
  `);
});

test("a fault that never ended is named", () => {
  const verdict = checkTested(history([w(0, 1, 1), r(3, 4, 1)], [fault(2, "begin")]), {
    plannedFaults: ["f1"],
  });
  expect(verdict.details.reasons).toMatchInlineSnapshot(`
    [
      "the partition at 0.002 s never ended",
    ]
  `);
});

test("an end event without recorded effect does not make a run inconclusive", () => {
  const verdict = checkTested(
    history([w(0, 1, 1), r(3, 4, 1)], [fault(2, "begin"), fault(5, "end")]),
    {
      plannedFaults: [],
    },
  );
  expect(verdict).toMatchObject({ status: "valid", details: { effective: 0, began: 1 } });
});

test("faults that overlap no operation make a run inconclusive", () => {
  const faults = [fault(2, "begin"), fault(3, "end", effect)];
  const verdict = checkTested(history([w(0, 1, 1), r(4, 5, 1)], faults), {
    plannedFaults: ["f1"],
  });
  expect(verdict.details.reasons).toMatchInlineSnapshot(`
    [
      "no operation overlapped a fault",
    ]
  `);
  // An operation that spans the whole fault overlaps it.
  expect(
    checkTested(history([w(0, 10, 1), r(11, 12, 1)], faults), { plannedFaults: ["f1"] }).status,
  ).toBe("valid");
});

test("at most five faults are named per reason, the others are counted", () => {
  const planned = Array.from({ length: 9 }, (_, i) => `f${i}`);
  const begins = planned.map((id, i) => ({ ...fault(2 + i, "begin"), fault: id }));
  const { reasons } = checkTested(history([w(0, 1, 1), r(20, 21, 1)], begins), {
    plannedFaults: planned,
  }).details;
  expect(reasons).toHaveLength(6);
  expect(reasons[5]).toBe("4 more faults never ended");
});

const counts = (f: string, value: Json) => {
  const one = w(0, 1, 1);
  const { details } = checkTested(history([{ ...one, f, key: null, value }]), {
    plannedFaults: [],
  });
  return [details.okReads, details.okWrites];
};

test("transactions count as reads and writes by their micro-operations, dequeues as both", () => {
  expect(counts("txn", [["r", "x", null]])).toEqual([1, 0]);
  expect(counts("txn", [["append", "x", 1]])).toEqual([0, 1]);
  expect(
    counts("txn", [
      ["add", "x", 1],
      ["r", "x", null],
    ]),
  ).toEqual([1, 1]);
  expect(counts("dequeue", null)).toEqual([1, 1]);
  expect(counts("enqueue", 1)).toEqual([0, 1]);
});

test("a kill tests nothing if every write before it failed or timed out", () => {
  const judge = (first: Line, at: number) =>
    checkTested(
      history(
        [first, w(4, 5, 2), r(7, 8, 2)],
        [fault(at, "begin", null, "f1", "kill"), fault(6, "end", effect, "f1", "kill")],
      ),
      { plannedFaults: ["f1"] },
    );
  for (const type of ["fail", "info"] as const) {
    expect(judge({ ...w(1, 2, 1), type }, 3).because).toContain(
      "none of 1 write succeeded before the kill at 0.003 s",
    );
  }
  expect(judge(w(1, 2, 1), 3).status).toBe("valid");
  expect(judge({ ...w(1, 2, 1), type: "fail" }, 0).status).toBe("valid");
});

test("a kind of fault may be allowed to stay idle, but not if the nodes went around it", () => {
  const judge = (end: Json): string => {
    const pause = [fault(2, "begin", null, "f2", "pause"), fault(6, "end", effect, "f2", "pause")];
    const faults = [pause[0]!, fault(3, "begin"), pause[1]!, fault(7, "end", end)];
    const options = { plannedFaults: ["f1", "f2"], optional: ["partition"] };
    return checkTested(history([w(0, 1, 1), r(4, 5, 1)], faults), options).status;
  };
  expect([judge({ effective: false }), judge({ effective: false, bypassed: true })]).toEqual([
    "valid",
    "unknown",
  ]);
});

const SERVED = [w(0, 1, 1), r(2, 3, 1)];
const fail = (i: number, changes: object) => ({
  ...r(10 + 2 * i, 11 + 2 * i, null, { type: "fail" }),
  error: "no-leader",
  ...changes,
});

test("a kind of operation that never got an answer was not tested, but a rejection is an answer", () => {
  const judge = (error: string | null) =>
    checkTested(history([...SERVED, fail(0, { f: "cas", value: [0, 2], error })]));
  expect(judge("connection refused").because).toMatchInlineSnapshot(
    `"no cas was answered (1 sent; the last ended with "connection refused")."`,
  );
  expect(judge(null).because).toMatch(/succeeded, 1 rejected, 0 failed, 0 unknown/);
});

test("a history in which almost everything failed is no test", () => {
  const judge = (length: number) =>
    checkTested(history([...SERVED, ...Array.from({ length }, (_, i) => fail(i, {}))]));
  expect(judge(100).because).toMatchInlineSnapshot(`"only 2 of 102 operations succeeded."`);
  expect(judge(30).status).toBe("valid");
});

test("a transaction that fails without a reason was not answered", () => {
  const aborted = fail(0, { f: "txn", value: [["w", "x", 1]], error: null });
  expect(checkTested(history([...SERVED, aborted])).because).toMatchInlineSnapshot(
    `"no txn was answered (1 sent)."`,
  );
});

test.each([
  [{ ok: 2, fail: 19, info: 19 }, "valid"],
  [{ ok: 2, fail: 19, info: 20 }, "unknown"],
  [{ ok: 2, fail: 19, info: 20, rejected: 38 }, "unknown"],
  [{ ok: 2, fail: 19, info: 20, rejected: 39 }, "valid"],
  [{ ok: 50, fail: 951 }, "unknown"],
  [{ ok: 50, fail: 951, faultAfter: 50 }, "valid"],
  [{ ok: 49, fail: 951, faultAfter: 49 }, "unknown"],
])("a history with the outcomes %j is %s", (counts, status) => {
  const { ok, fail, info, rejected, faultAfter } = {
    info: 0,
    rejected: 0,
    faultAfter: 1e4,
    ...counts,
  };
  const lines = [
    w(0, 0, 1),
    ...Array<Line>(ok - 1).fill(r(0, 0, 1)),
    ...Array<Line>(fail).fill(r(0, 0, 1, { type: "fail" })),
    ...Array<Line>(info).fill(w(0, 0, 1, { type: "info" })),
    ...Array<Line>(rejected).fill(cas(0, 0, 2, 3, { type: "fail" })),
  ].map((line, i) => ({ ...line, from: 3 * i + 1, to: 3 * i + 2 }));
  expect(checkTested(history(lines, [fault(3 * faultAfter, "begin")])).status).toBe(status);
});

test("a write that never ends overlaps a later crash, and is not known to have failed", () => {
  const crash = [fault(1, "begin", null, "f1", "kill"), fault(2, "end", effect, "f1", "kill")];
  const lines = [w(0, null, 1), w(3, 4, 1), r(5, 6, 1)];
  expect(checkTested(history(lines, crash), { plannedFaults: [] }).status).toBe("valid");
});

test("the rejection of a transaction answers none of its steps", () => {
  const value = [["append", 1, 1]];
  const rejected: Line = { from: 4, to: 5, f: "txn", value, type: "fail", error: "mismatch" };
  expect(checkTested(history([w(0, 1, 1), r(2, 3, 1), rejected])).status).toBe("unknown");
});
