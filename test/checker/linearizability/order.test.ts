import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { columnsOf } from "../../../checker/history/operation-columns.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { findsOrder } from "../../../checker/linearizability/order.js";
import { registersIn } from "../../../checker/linearizability/register-history.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { bruteForce, operationsOf, randomEvents } from "./random.js";

test("every order found is legal, and if there is one, it is nearly always found", () => {
  const seen = { found: 0, missed: 0, none: 0 };
  const histories = drawn((draw, shorten) =>
    randomEvents(draw, {
      processes: 4,
      operations: shorten(8),
      values: 2,
      cas: true,
      info: 0.2,
      fail: 0.1,
      wrong: 0.2,
    }),
  );
  forAll(histories, rounds(4000), (events) => {
    const legal = bruteForce(operationsOf(events));
    const found = registersIn(columnsOf(pairEvents(events))).every(findsOrder);
    if (found) expect(legal).toBe(true);
    const whenNotFound = legal ? "missed" : "none";
    seen[found ? "found" : whenNotFound]++;
  });
  expect(seen.none).toBeGreaterThan(rounds(400));
  expect(seen.found).toBeGreaterThan(rounds(400));
  expect(seen.missed).toBeLessThan(seen.found / 20);
});

test("the search for an order gives up after a few steps per operation", () => {
  // Twenty concurrent writes have too many orders to try all of them. The last read rules out every
  // one.
  const n = 20;
  const ops = Array.from({ length: n }, (_, i) => i);
  const events: OpEvent[] = [];
  const push = (process: number, type: OpEvent["type"], f: string, value: number | null): void => {
    events.push({ index: events.length, time: 0, process, type, f, key: null, value });
  };
  for (const i of ops) push(i, "invoke", "write", i % 2);
  for (const i of ops.toReversed()) {
    push(n, "invoke", "read", null);
    push(n, "ok", "read", i % 3 === 0 ? 1 : 0);
  }
  push(n, "invoke", "read", null);
  push(n, "ok", "read", 5);
  for (const i of ops) push(i, "ok", "write", i % 2);
  expect(registersIn(columnsOf(pairEvents(events))).map(findsOrder)).toEqual([false]);
});
