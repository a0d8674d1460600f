import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { checkEcho } from "../../../checker/workload/echo.js";
import { checkEventualCounter } from "../../../checker/workload/eventual-counter.js";
import { checkEventualSet } from "../../../checker/workload/eventual-set.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { call, type Line, note, toHistory } from "../run/complete-run.js";
import { generateHistory, historyOf, VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

const done = (process: number, f: string, value: Json, result: Json) =>
  [
    [process, "invoke", f, value],
    [process, "ok", f, result],
  ] as const;

test("echo: a reply with another value is invalid, a missing reply is not", () => {
  const right = done(0, "echo", "a", "a");
  const lost = [
    [1, "invoke", "echo", "b"],
    [1, "info", "echo", null],
  ] as const;
  expect(checkEcho(historyOf([...right, ...lost])).status).toBe("valid");
  const verdict = checkEcho(historyOf([...right, ...done(2, "echo", "b", "a")]));
  expect(verdict.status).toBe("invalid");
  expect(verdict.because).toMatchInlineSnapshot(
    `"1 of 2 replies had another value than the request: a node returned "a" for "b""`,
  );
  expect(checkEcho(historyOf(lost)).status).toBe("unknown");
});

test("echo: invalid exactly if some reply differs, and such a reply is shown", () => {
  const histories = drawn((draws, shorten) =>
    generateHistory({
      draws,
      operations: shorten(6),
      request: (value) => ({ f: "echo", value }),
      apply: ({ value }) => (draws() < 0.15 ? -1 : value),
    }),
  );
  const isEchoed = ({ operations }: History): boolean =>
    operations.every(({ type, value, result }) => type !== "ok" || value === result);

  const answers = new VerdictCounts();
  forAll(histories, rounds(2000), (history) => {
    const { status } = checkEcho(history);
    answers.add(status);
    expect(status === "invalid").toBe(!isEchoed(history));
    if (status === "invalid") expectCompleteProof(history, { name: "echo" }, isEchoed);
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(200));
});

test("eventual-set: stale reads are valid, a node that never catches up is not", () => {
  const behind = [
    ...done(0, "add", 1, 1),
    ...done(1, "read", null, []),
    ...done(0, "read", null, [1]),
  ];
  expect(checkEventualSet(historyOf([...behind, ...done(1, "read", null, [1])])).status).toBe(
    "valid",
  );
  // Complete reads of other processes do not help.
  const never = [
    ...done(0, "add", 1, 1),
    ...done(1, "read", null, []),
    ...done(0, "read", null, [1]),
  ];
  expect(checkEventualSet(historyOf(never))).toMatchObject({
    status: "invalid",
    because: "client 1 never got 1 element (1)",
  });
});

test("eventual-set: phantom and duplicate elements are invalid", () => {
  expect(
    checkEventualSet(historyOf([...done(0, "broadcast", 1, 1), ...done(0, "read", null, [1, 7])]))
      .status,
  ).toBe("invalid");
  expect(
    checkEventualSet(historyOf([...done(0, "broadcast", 1, 1), ...done(0, "read", null, [1, 1])]))
      .status,
  ).toBe("invalid");
});

/** Additions, some with an unknown outcome, then two reads. The second is sometimes wrong. */
const COUNTERS = drawn((draws, shorten) => {
  let sum = 0;
  const adds = Array.from({ length: shorten(6) }, (_, process) => {
    const delta = Math.floor(draws() * 11) - 5;
    const outcome = draws();
    if (outcome < 0.7 || draws() < 0.5) sum += outcome < 0.9 ? delta : 0;
    let end: "ok" | "fail" | "info" = "fail";
    if (outcome < 0.7) end = "ok";
    else if (outcome < 0.9) end = "info";

    return [
      [process, "invoke", "add", delta],
      [process, end, "add", delta],
    ] as const;
  });
  const wrong = draws() < 0.5 ? Math.floor(draws() * 5) : 0;
  return historyOf([
    ...adds.flat(),
    ...done(10, "read", null, sum),
    ...done(11, "read", null, sum + wrong),
  ]);
});

/** Tries all subsets of the additions with an unknown outcome. */
const isPossible = ({ operations }: History): boolean => {
  const deltas = (type: string) =>
    operations.filter((op) => op.f === "add" && op.type === type).map((op) => Number(op.value));
  const sure = deltas("ok").reduce((a, b) => a + b, 0);
  const unsure = deltas("info");
  const sums = Array.from({ length: 2 ** unsure.length }, (_, choice) =>
    unsure.reduce((sum, delta, i) => sum + ((choice >> i) & 1) * delta, sure),
  );
  return operations
    .filter(({ f, type }) => f === "read" && type === "ok")
    .every(({ result }) => sums.includes(Number(result)));
};

test("eventual-counter: invalid exactly if no subset of the unknown additions explains a final read", () => {
  const answers = new VerdictCounts();
  forAll(COUNTERS, rounds(3000), (history) => {
    const { status } = checkEventualCounter(history);
    answers.add(status);
    const [first, second] = history.operations.slice(-2);
    const ifPossible = first!.result === second!.result ? "valid" : "unknown";
    expect(status).toBe(isPossible(history) ? ifPossible : "invalid");
    if (status === "invalid") {
      expectCompleteProof(history, { name: "eventual-counter" }, isPossible);
    }
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(300));
});

test("eventual-counter: earlier reads may be too low, but not above everything that was added", () => {
  const end = done(0, "read", null, 3);
  expect(
    checkEventualCounter(historyOf([...done(0, "read", null, 0), ...done(0, "add", 3, 3), ...end]))
      .status,
  ).toBe("valid");
  expect(
    checkEventualCounter(historyOf([...done(0, "read", null, 3), ...done(0, "add", 3, 3), ...end]))
      .status,
  ).toBe("invalid");
});

test("eventual-counter: an earlier read may lack additions, but not a part of one", () => {
  const judge = (early: number): string => {
    const adds = [...done(0, "add", 2, 2), ...done(0, "add", 5, 5)];
    const reads = [...done(0, "read", null, early), ...done(0, "read", null, 7)];
    return checkEventualCounter(historyOf([...adds, ...reads])).status;
  };
  expect([0, 2, 3, 5].map(judge)).toEqual(["valid", "valid", "invalid", "valid"]);
});

const read = (node: string, result: Json) => call(node, "read", result);

test.each([
  ["set", checkEventualSet, read("n2", []), read("n2", [1, 7])],
  ["counter", checkEventualCounter, read("n2", 0), read("n2", 8)],
])(
  "a node of a %s that is behind is accused only if the run got to its end",
  (_, check, behind, impossible) => {
    const start = [note("start", { serving: ["n1", "n2"] }), call("n1", "add", 1)];
    const judge = (...rest: (readonly Line[])[]) => check(toHistory(...start, ...rest)).status;
    const interrupted = note("end", { interrupted: true });

    expect(judge(behind)).toBe("unknown");
    expect(judge(behind, interrupted)).toBe("unknown");
    expect(judge(note("final"), behind, interrupted)).toBe("unknown");

    expect(judge(note("final"), behind, note("final-reads"), interrupted)).toBe("invalid");
    expect(judge(note("final"), behind, note("end", { interrupted: false }))).toBe("invalid");
    expect(judge(impossible, interrupted)).toBe("invalid");
  },
);
