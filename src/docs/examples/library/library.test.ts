import { runSuite, runSweep, runTest } from "kvtest";
import "kvtest/vitest";
import { expect, test, vi } from "vitest";

vi.setConfig({ testTimeout: 600_000 });

const store = { database: "reference", mode: "quorum", nodes: 3, simulate: true } as const;

test("a read quorum of 1 misses writes", async () => {
  const result = await runTest({ ...store, readQuorum: 1, nemesis: "partition", timeLimit: "5s" });
  expect(result.checks.fresh?.details.stale).toBeGreaterThan(0);
});

test("a read quorum of 2 does not", async () => {
  const { recommended } = await runSweep({ ...store, rate: 100, compare: { readQuorum: [1, 2] } });
  expect(recommended?.values).toEqual({ readQuorum: 2 });
  expect(recommended?.scores.fresh?.count).toBe(0);
});

test("the gate passes", async () => {
  expect(await runSuite("gate.yaml")).toBeValid();
});
