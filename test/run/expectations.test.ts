/** What a run asks for and waits for, so that its answers are decided and not guessed. */

import { expect, test } from "vitest";
import { measurePerformance } from "../../checker/run/performance.js";
import { describeTrialService } from "../../checker/run/performance-text.js";
import { listTrials } from "../../checker/run/run-record.js";
import { planReference } from "../config/plan-test.js";
import { longTest } from "../support/long-tests.js";
import { runInMemory } from "./in-memory.js";

const simulate = (options: Parameters<typeof planReference>[0]) =>
  runInMemory(planReference({ simulate: true, nodes: 3, rate: 100, timeLimit: 2, ...options }));

const GOSSIP = { mode: "gossip", faults: "at 500ms kill n1 for 1s", expect: "converges" };

test("by default, a store that repairs itself every 30 s gets the time for that", async () => {
  const { verdict, history } = await simulate({ ...GOSSIP, set: { "anti-entropy": 30_000 } });
  expect(verdict.status, verdict.because).toBe("valid");
  expect(history.run!.at(-1)!.time).toBeGreaterThan(15e9);
});

test.each([
  ["converges", /within 6\d\.\d s \(the default; to wait longer, expect "converges within 2m"\)/],
  ["converges within 20s", /within 2\d\.\d s \(the limit of "converges within"\)/],
])("with --expect %s, a wait that runs out says whose limit it was", async (expected, words) => {
  const { verdict } = await simulate({ ...GOSSIP, expect: expected });
  expect([verdict.status, verdict.because]).toEqual(["invalid", expect.stringMatching(words)]);
});

longTest(
  "a workload is judged by its own check, unless the user expects something else",
  async () => {
    const weak = {
      workload: "counter",
      set: { isolation: "read-committed" },
      rate: 1000,
      timeLimit: 1,
      replicationDelay: "5..20",
    };
    expect((await simulate(weak)).verdict.status).toBe("invalid");
    expect((await simulate({ ...weak, expect: "converges" })).verdict.status).toBe("valid");
  },
);

longTest(
  "in every trial at an ordinary rate, every node gets writes of keys that nothing overwrites",
  async () => {
    const { history } = await simulate({
      mode: "abd",
      nemesis: "partition",
      timeLimit: 4,
      rate: 400,
    });
    const writes = history.operations.filter(({ f, key }) => f !== "read" && key?.startsWith("o"));

    expect(new Set(writes.map(({ key }) => key)).size).toBe(writes.length);
    for (const { from, to } of listTrials(history)) {
      const own = writes.filter(({ invoked }) => from < invoked && invoked < to);
      expect(new Set(own.map(({ node }) => node)).size).toBe(3);
    }
  },
);

test.each([1, 2, 3, 4])(
  "at a low rate, a dead majority is never called available (seed %i)",
  async (seed) => {
    const faults = "at 4s kill n1,n2 for 700ms";
    const { history } = await simulate({ mode: "abd", rate: 3, timeLimit: 8, faults, seed });
    const { read, write } = measurePerformance(history);
    expect(describeTrialService(read!.trials, write!.trials)).not.toContain("yes");
  },
);

longTest.each([10, 100])(
  "at %i operations a second, writes that only a wiped node had count as lost",
  async (rate) => {
    const { verdict } = await simulate({
      mode: "gossip",
      rate,
      timeLimit: 8,
      faults: "at 1s isolate n1 for 5s; at 5s wipe n1 for 500ms",
      expect: "lost writes = 0",
    });
    expect(verdict.lostWrites!.count).toBeGreaterThan(0);
  },
);
