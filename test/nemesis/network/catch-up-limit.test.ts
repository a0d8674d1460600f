import { expect, test } from "vitest";
import { CatchUpLimit } from "../../../nemesis/network/catch-up-limit.js";

test("a catch-up passes up to the limit, which may fall into a message", () => {
  const limit = new CatchUpLimit(1000, [() => 0]);
  expect([600, 400, 50].map((bytes) => limit.admit(bytes))).toEqual([600, 400, 0]);
  expect(new CatchUpLimit(1000, [() => 0]).admit(5000)).toBe(1000);
});

test("heartbeats that another node gets too never reach the limit", () => {
  let toOther = 0;
  const limit = new CatchUpLimit(500, [() => toOther, () => 0]);
  for (let beat = 0; beat < 1000; beat++) {
    toOther += 200;
    expect(limit.admit(200)).toBe(200);
  }
});

test("what the others got before a catch-up began does not put its limit off", () => {
  let toOther = 0;
  const limit = new CatchUpLimit(500, [() => toOther]);
  toOther += 100_000;
  expect(limit.admit(2000)).toBe(500);
});
