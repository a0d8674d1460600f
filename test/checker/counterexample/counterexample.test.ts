import { expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { bruteForce, operationsOf, randomEvents } from "../linearizability/random.js";

const ROUNDS = rounds(3000);

/**
 * Checks a part of a history by brute force. Incomplete: it has a read, but no operation that wrote
 * its value.
 */
function judge(part: readonly Operation[]): "legal" | "illegal" | "incomplete" {
  const written = new Set<unknown>([null]);
  for (const op of part) {
    if (op.f !== "read") {
      written.add(op.f === "cas" ? (op.value as [unknown, unknown])[1] : op.value);
    }
  }
  const incomplete = part.some(
    (op) =>
      op.f !== "write" &&
      !written.has(op.f === "cas" ? (op.value as [unknown, unknown])[0] : op.result),
  );
  if (incomplete) return "incomplete";
  return bruteForce(part) ? "legal" : "illegal";
}

test("counterexamples of random histories are illegal, made of real operations, and small", () => {
  const sizes: number[] = [];
  let minimal = 0;
  const histories = drawn((draw, shorten) =>
    randomEvents(draw, {
      processes: 4,
      operations: shorten(10),
      values: oneOf(draw, [2, 3, "distinct"]),
      cas: oneOf(draw, [false, true]),
      info: 0.1,
      fail: 0.05,
      wrong: 0.15,
    }),
  );
  forAll(histories, ROUNDS, (events) => {
    const operations = operationsOf(events);
    const verdict = checkLinearizable(pairEvents(events));
    if (verdict.status !== "invalid") return;
    const [found] = verdict.details.counterexamples;
    const part = operations.filter((op) =>
      found!.operations.some((shown) => shown.invoked === op.invoked),
    );
    expect(part.length).toBe(found!.operations.length);
    expect(bruteForce(part), "still not linearizable").toBe(false);
    expect(verdict.witness).toEqual(
      part
        .flatMap((op) => (op.completed === null ? [op.invoked] : [op.invoked, op.completed]))
        .sort((a, b) => a - b),
    );
    // Minimal: without any one operation, the rest is legal or incomplete. It can be illegal only
    // if the counterexample has to show every possible source of a value.
    const rests = part.map((op) => judge(part.filter((other) => other !== op)));
    if (rests.every((rest) => rest !== "illegal")) minimal++;
    sizes.push(part.length);
  });
  sizes.sort((a, b) => a - b);
  // Many histories are invalid, and most counterexamples are short.
  expect(sizes.length).toBeGreaterThan(ROUNDS / 5);
  expect(sizes[Math.floor(sizes.length / 2)]).toBeLessThanOrEqual(4);
  expect(minimal / sizes.length).toBeGreaterThan(0.9);
});

test("a stale read after a long chain of cas has a small counterexample", () => {
  let process = 0;
  const events: OpEvent[] = [];
  const push = (f: string, value: Json, result: Json = value): void => {
    for (const type of ["invoke", "ok"] as const) {
      events.push({
        index: events.length,
        time: 0,
        process,
        type,
        f,
        key: "k",
        value: type === "ok" ? result : value,
      });
    }
    process = (process + 1) % 3;
  };
  push("write", 0);
  for (let n = 0; n < 300; n++) push("cas", [n, n + 1]);
  push("read", null, 299);
  const verdict = checkLinearizable(pairEvents(events));
  expect(verdict.because).toBe(
    "key k: client 1 read 299 after client 0's cas from 299 to 300 had overwritten 299",
  );
  expect(verdict.details.counterexamples[0]?.operations).toHaveLength(3);
});
