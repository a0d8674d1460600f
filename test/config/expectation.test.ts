import { expect, test } from "vitest";
import { type Limit, parseExpectation } from "../../src/core/expectation.js";

const limitOf = (text: string): Limit => {
  const parsed = parseExpectation(text);
  if (parsed.kind !== "limit") throw new Error(JSON.stringify(parsed));
  return parsed;
};

test("the name of a check is parsed as a check", () => {
  expect(parseExpectation(" linearizable ")).toEqual({
    kind: "check",
    text: "linearizable",
    check: "linearizable",
  });
  expect(parseExpectation("bank")).toMatchObject({ kind: "check", check: "bank" });
});

test("limits are parsed with unit, kind of operation and period", () => {
  expect(limitOf("p99 < 50ms during partition")).toEqual({
    kind: "limit",
    text: "p99 < 50ms during partition",
    metric: "p99",
    f: null,
    comparison: "<",
    bound: 50,
    during: "partition",
  });
  expect(limitOf("p95 of reads <= 1.5 s outside faults")).toMatchObject({
    f: "read",
    bound: 1500,
    during: "calm",
  });
  expect(limitOf("max of cas<2m")).toMatchObject({
    metric: "max",
    f: "cas",
    bound: 120_000,
    during: null,
  });
  expect(limitOf("stale reads < 1 %")).toMatchObject({ metric: "stale reads", bound: 0.01 });
  expect(limitOf("availability > 99.5% during faults")).toMatchObject({
    bound: 0.995,
    during: "faults",
  });
  expect(limitOf("throughput >= 200/s")).toMatchObject({ comparison: ">=", bound: 200 });
  expect(limitOf("downtime < 1s").metric).toBe("outage");
  expect(limitOf("outage of writes < 1s during kill")).toMatchObject({
    f: "write",
    during: "kill",
  });
  expect(limitOf("lost writes = 0")).toMatchObject({ comparison: "=", bound: 0 });
  expect(limitOf("converges within 5s")).toMatchObject({
    metric: "converges within",
    comparison: "<=",
    bound: 5000,
  });
  expect(limitOf("outage < 2s")).toMatchObject({ metric: "outage", bound: 2000 });
});

test("other texts are rejected with the accepted form", () => {
  for (const [text, why] of [
    ["linearisable", "expected a check"],
    ["", "expected a check"],
    ["p99", "expected a check"],
    ["speed < 3 ms", 'unknown metric "speed"'],
    ["p99 < 3", '"3" (expected a time'],
    ["p99 < 3 parsecs", "expected a time"],
    ["stale reads < 200 %", "expected a share"],
    ["lost writes = 1.5", "expected an integer"],
    ["p99 < 3ms during lunch", '"during lunch"'],
    ["stale reads < 1 % during partition", "measured over the whole run"],
    ["stale reads of writes < 1 %", 'expected "of reads" or nothing'],
    ["p99 < 3ms outside partition", "outside faults"],
    ["p99 < 1.2.3ms", "expected a time"],
  ] as const) {
    const parsed = parseExpectation(text);
    expect(parsed.kind === "problem" ? parsed.problem : parsed, text).toContain(why);
  }
});
