import { expect, test } from "vitest";
import { MessageCounter } from "../../../nemesis/network/message-counter.js";

/** `send` delivers a message at a time, and returns whether the links are held after it. */
function createCounter() {
  const state = { nowMs: 0, isHolding: false };
  const counter = new MessageCounter(
    () => state.nowMs,
    (isHolding) => (state.isHolding = isHolding),
  );
  const send = (atMs: number, from = "n1", to = "n2"): boolean => {
    state.nowMs = atMs;
    counter.count(from, to);
    return state.isHolding;
  };
  return { counter, send, state };
}

test("the links are held with the last message of the count, until they are released", async () => {
  const { counter, send, state } = createCounter();
  const held = counter.holdAfter({ count: 3 });

  expect([send(1), send(2, "n3", "n1"), send(3)]).toEqual([false, false, true]);
  expect((await held)?.map(({ from, to }) => `${from} ${to}`)).toEqual(["n1 n2", "n3 n1", "n1 n2"]);
  await counter.holdAfter(null);
  expect(state.isHolding).toBe(false);
});

test("a count that is called off holds nothing", async () => {
  const { counter, send } = createCounter();
  const held = counter.holdAfter({ count: 1 });
  await counter.holdAfter(null);

  expect([send(1), await held]).toEqual([false, null]);
});

test("a count after a silence begins with neither a backlog nor a heartbeat", () => {
  const { counter, send } = createCounter();
  void counter.holdAfter({ count: 2, silenceMs: 100 });

  expect([1, 2, 60, 120, 180].map((atMs) => send(atMs))).not.toContain(true);
  expect([send(400), send(401, "n2", "n1")]).toEqual([false, true]);
});
