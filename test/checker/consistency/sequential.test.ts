import { expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { checkSequential } from "../../../checker/consistency/sequential.js";
import { withInitial } from "../../../checker/history/initial.js";
import type { History } from "../../../checker/history/operation.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { history, r, randomHistory, w } from "../staleness/histories.js";
import { bruteSequential, programs, randomPrograms, type Shape, textOf } from "./programs.js";

const valid = (...texts: readonly string[]): string => checkSequential(programs(...texts)).status;

test("a stale read is sequentially consistent, because real time does not matter", () => {
  const stale = history([
    w(0, 1, 1, { process: 0 }),
    w(2, 3, 2, { process: 0 }),
    r(4, 5, 1, { process: 1 }),
  ]);
  expect(checkLinearizable(stale).status).toBe("invalid");
  expect(checkSequential(stale).status).toBe("valid");
});

test("store buffering: two processes cannot both miss the other's write", () => {
  expect(valid("wx1 ry_", "wy1 rx_")).toBe("invalid");
  expect(valid("wx1 ry_", "wy1 rx1")).toBe("valid");
  expect(valid("wx1 ry1", "wy1 rx1")).toBe("valid");
});

test("message passing: a read that sees the flag sees the message", () => {
  expect(valid("wx1 wy1", "ry1 rx_")).toBe("invalid");
  expect(valid("wx1 wy1", "ry_ rx1")).toBe("valid");
});

test("independent reads of independent writes agree on an order", () => {
  expect(valid("wx1", "wy1", "rx1 ry_", "ry1 rx_")).toBe("invalid");
  expect(valid("wx1", "wy1", "rx1 ry_", "ry1 rx1")).toBe("valid");
});

test("load buffering, and coherence of two writes, as two readers see them", () => {
  expect(valid("ry1 wx1", "rx1 wy1")).toBe("invalid");
  expect(valid("ry_ wx1", "rx1 wy1")).toBe("valid");
  expect(valid("wx1", "wx2", "rx1 rx2", "rx2 rx1")).toBe("invalid");
  expect(valid("wx1", "wx2", "rx1 rx2", "rx1 rx2")).toBe("valid");
});

test("keys cannot be checked separately: each key has an order, but both together do not", () => {
  expect(valid("wx1 rx1", "rx_")).toBe("valid");
  const both = programs("wx1 ry_", "wy1 rx_");
  for (const key of ["x", "y"]) {
    const one = { ...both, operations: both.operations.filter((op) => op.key === key) };
    expect(checkSequential(one).status).toBe("valid");
  }
  expect(checkSequential(both).status).toBe("invalid");
});

test("the reason names the operations", () => {
  const verdict = checkSequential(programs("wx1 ry_", "wy1 rx_"));
  expect(verdict.because).toMatchInlineSnapshot(
    `"No order: client 0's write (#2) precedes its read (#6); client 0's read of key "y" = null (#6) returned the initial value, so it precedes client 1's write of key "y" = 1 (#4); client 1's write (#4) precedes its read (#8); client 1's read of key "x" = null (#8) returned the initial value, so it precedes client 0's write of key "x" = 1 (#2)."`,
  );
  expect(verdict.witness).toEqual([2, 3, 4, 5, 6, 7, 8, 9]);
});

test("a cas reads and writes atomically", () => {
  expect(valid("wx1", "cx1,2", "cx1,3")).toBe("invalid");
  expect(valid("wx1", "cx1,2", "cx2,3")).toBe("valid");
  expect(valid("wx1 wx5", "cx1,2 rx5", "rx1 rx5 rx2")).toBe("invalid");
});

test("an operation of unknown outcome took effect if its value was read, and otherwise may have", () => {
  expect(valid("wx1?", "rx1")).toBe("valid");
  expect(valid("wx1?", "rx_ rx1 rx_")).toBe("invalid");
  expect(valid("wx1?", "rx_ rx_")).toBe("valid");
  expect(valid("wx1 wx1?", "wx2 rx2 rx1", "rx1 rx2")).toBe("valid");
});

test("a read by another operation of unknown outcome does not prove that a write took effect", () => {
  expect(valid("rx_ rx_ cx3,1?", "rx1 wx1", "cx_,1 cx_,3?")).toBe("valid");
});

test("a phantom value is invalid", () => {
  expect(checkSequential(programs("wx1", "rx9"))).toMatchObject({
    status: "invalid",
    witness: [4, 5],
  });
  const failed = history([w(0, 1, 1, { type: "fail" }), r(2, 3, 1, { process: 1 })]);
  expect(checkSequential(failed).details.pattern).toBe("thin air");
});

test("with repeated values, all orders are searched", () => {
  expect(valid("wx1 wx2 wx1", "rx1 rx2 rx1")).toBe("valid");
  expect(valid("wx1 wx2 wx1", "rx1 rx2 rx1 rx2")).toBe("invalid");
  expect(valid("wx1 ry_", "wy1 rx_", "wz1 wz1 rz1")).toBe("invalid");
});

test("siblings and other operations make the verdict unknown, unless the rest has no order", () => {
  const sibling = r(4, 5, 2, { process: 1, siblings: [1, 2] });
  expect(
    checkSequential(history([w(0, 1, 1), w(2, 3, 2), sibling, r(6, 7, 2, { process: 2 })])).status,
  ).toBe("unknown");
  const append = { from: 10, to: 11, f: "append", value: 1, process: 3 };
  expect(checkSequential(history([append, r(12, 13, 1)])).status).toBe("unknown");
  // An operation without a key may have changed every key.
  const verdict = checkSequential(history([{ ...append, key: null }, r(12, 13, 1)]));
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(
    `"No violation found, but 1 read could not be checked: siblings were returned, or operations other than read, write and cas changed the key."`,
  );
});

test("a read may return the initial value of its key", () => {
  const given = programs("rx5 wx1 rx1");
  expect(checkSequential(given).status).toBe("invalid");
  expect(checkSequential(withInitial(given, { kind: "value", value: 5 })).status).toBe("valid");
});

test("all choices are tried if the constraints alone have no cycle", () => {
  // Either x = 1 precedes x = 2 or the reverse, and the same for y. Each of the four combinations
  // has a cycle.
  const gadget = [
    "wx1 wa1",
    "wx2 wc1",
    "wy1 we1",
    "wy2 wg1",
    "ra1 rc1 ry1",
    "ra1 rc1 ry2",
    "re1 rg1 rx1",
  ];
  const verdict = checkSequential(programs(...gadget, "re1 rg1 rx2"));
  expect(verdict.status).toBe("invalid");
  expect(verdict.details.pattern).toBe("no order");
  expect(verdict.because).toMatchInlineSnapshot(
    `"Every order was tried, and none explains these: client 0's write of key "x" = 1 (#2), client 0's write of key "a" = 1 (#18), client 1's write of key "x" = 2 (#4), client 1's write of key "c" = 1 (#20), client 2's write of key "y" = 1 (#6), client 2's write of key "e" = 1 (#22), and 14 more."`,
  );
  // Without one of the four cycles there is an order. To find it, a choice must be reversed.
  for (const last of ["re1 rx2", "rg1 rx2", "rx2"]) expect(valid(...gadget, last)).toBe("valid");
});

test("without reads, and with an exhausted budget, the verdict is unknown", () => {
  expect(valid("wx1", "wx2")).toBe("unknown");
  const late = programs("wx1 wx2", "rx2 ry_ wz1", "rz1 wy1 rx1");
  const verdict = checkSequential(late, { stepsMax: 1 });
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(
    `"Not decided within the budget of 1 steps: the longest order found has 0 of 8 operations."`,
  );
});

const SHAPES: readonly Shape[] = [
  { operations: 8, processes: 3, keys: 2, values: 0, cas: 0.1, info: 0.2, wrong: 0.25 },
  { operations: 9, processes: 4, keys: 3, values: 0, cas: 0, info: 0, wrong: 0.3 },
  { operations: 9, processes: 3, keys: 2, values: 2, cas: 0.15, info: 0.3, wrong: 0.3 },
  { operations: 7, processes: 3, keys: 1, values: 3, cas: 0.3, info: 0.5, wrong: 0.3 },
];

/**
 * Checks a history and verifies the evidence: a valid history has a sequential order, and the
 * operations of a counterexample have none, even if all orders are tried.
 */
const verifyVerdict = (given: History): string => {
  const verdict = checkSequential(given);
  const text = `${verdict.because} ${textOf(given)}`;
  if (verdict.status === "invalid") {
    expect(verdict.witness.length, text).toBeGreaterThan(0);
    const part = given.operations.filter(({ invoked }) => verdict.witness.includes(invoked));
    expect(bruteSequential({ ...given, operations: part }), text).toBe(false);
    expect(verdict.details.counterexample.length, text).toBe(part.length);
  }
  return verdict.status;
};

test.each(SHAPES)("random programs match the definition %#", (shape) => {
  const tally = { valid: 0, invalid: 0, unknown: 0 };
  const histories = drawn((draw, shorten) =>
    randomPrograms(draw, { ...shape, operations: shorten(shape.operations) }),
  );
  forAll(histories, rounds(1200), (given) => {
    const answer = verifyVerdict(given);
    tally[answer as keyof typeof tally]++;
    if (answer === "unknown") {
      expect(given.operations.some(({ f, type }) => type === "ok" && f !== "write")).toBe(false);
    } else expect(answer === "valid").toBe(bruteSequential(given));
  });
  console.log(shape, tally);
  expect(Math.min(tally.valid, tally.invalid)).toBeGreaterThan(rounds(50));
});

test("a linearizable history is sequentially consistent, without a search if values are distinct", () => {
  let linearizable = 0;
  const histories = drawn((draw, shorten) => {
    const isDistinct = oneOf(draw, [true, false]);
    const given = randomHistory(draw, {
      operations: shorten(30),
      processes: 4,
      values: isDistinct ? 0 : 3,
      casShare: 0.1,
      infoShare: 0.05,
      correct: oneOf(draw, [0.95, 1, 1]),
    });
    return { isDistinct, given };
  });
  forAll(histories, rounds(400), ({ isDistinct, given }) => {
    if (
      checkLinearizable(given).status !== "valid" ||
      !given.operations.some(({ f }) => f === "read")
    ) {
      return;
    }
    linearizable++;
    const verdict = checkSequential(given);
    expect(verdict.status, verdict.because).toBe("valid");
    if (isDistinct) expect(verdict.details.steps).toBe(0);
  });
  expect(linearizable).toBeGreaterThan(rounds(100));
});
