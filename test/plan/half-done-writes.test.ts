import { expect, test } from "vitest";
import { runResolvedTest } from "../../src/harness/run-test.js";
import { planReference } from "../config/plan-test.js";

test.each([
  ["quorum", "invalid"],
  ["abd", "valid"],
  ["raft", "valid"],
])("with half-done writes, the majorities of %s are %s", async (mode, status) => {
  const resolved = planReference({
    simulate: true,
    mode,
    nodes: 3,
    rate: 20,
    workload: "unique-register",
    nemesis: "kill,delay",
    trials: "half-done writes",
    expect: "linearizable",
  });
  const { verdict } = await runResolvedTest(resolved, { out: null });
  expect(verdict.status, verdict.because).toBe(status);
});
