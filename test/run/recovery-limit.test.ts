/** The rule for how long a store may take to serve again. */

import { expect, test } from "vitest";
import { readRunRecord } from "../../checker/run/run-record.js";
import { inject, REVERT_ALL, wait } from "../../src/core/plan/cast.js";
import { computeRecoveryLimit, type RecoveryFacts } from "../../src/run/wait-for.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import { longTest } from "../support/long-tests.js";
import { CALM, runAilingStore } from "./ailing-store.js";
import { type Mirror, runMirror } from "./virtual-mirror.js";

const USUAL: RecoveryFacts = {
  readyWithinMs: 0,
  firstStartMs: 500,
  failoverMs: 2000,
  longestCutMs: 0,
  allowedMs: 2000,
};

test.each<[string, Partial<RecoveryFacts>, number]>([
  ["a start and three failovers", {}, 36],
  ["the longest partition besides", { longestCutMs: 5000 }, 41],
  ["what the definition allows for a start", { readyWithinMs: 120_000 }, 126],
  ["twice the first start", { firstStartMs: 35_000 }, 76],
  ["no minutes after one slow failover", { failoverMs: 15_000 }, 75],
  ["what the test expects", { allowedMs: 90_000 }, 90],
])("the limit has %s", (_, facts, seconds) => {
  expect(computeRecoveryLimit({ ...USUAL, ...facts })).toBe(1000 * seconds);
});

test.each([
  [{}, "invalid"],
  [{ readyWithin: "2m" }, "valid"],
])("a store that is back after 50 s, with the fields %j, is %s", async (fields, status) => {
  const { summary } = await runAilingStore({
    fails: ({ isAfter }) => isAfter("read", 50),
    fields,
    options: { recoveryTimeout: undefined },
  });
  expect(summary).toMatch(new RegExp(`^${status}:`));
});

longTest("nodes that exchange their writes only now and then have a minute to agree", async () => {
  // Only the first requests, which try the definition, reach the other nodes at once.
  const spreads = (key: string): boolean => key.includes("probeP");
  const judge = async (exchangeMs: number) =>
    (await runMirror({ spreads, exchangeMs }, {}, {}, [CALM])).verdict.status;

  expect([await judge(50_000), await judge(200_000)]).toEqual(["valid", "invalid"]);
});

longTest("replicas that show two values in turn make no progress, and have diverged", async () => {
  let dumped = 0;
  // The reads of one key at n1 reach two copies in turn, and both differ from those of the other nodes.
  const dumps: Mirror["dumps"] = ({ name }, own) => {
    if (name !== "n1") return own;
    const [key] = Object.keys(own).filter((one) => !one.includes("probe"));
    return key === undefined ? own : { ...own, [key]: 1e6 + (dumped++ % 2) };
  };
  const { verdict, run } = await runMirror({ dumps }, {}, {}, [CALM]);

  expect(verdict.status).toBe("invalid");
  expect(run.find(({ f }) => f === "replicas")!.value).toMatchObject({ outcome: "stalled" });
});

longTest.each([
  ["stays short if the verdict is certain", "linearizable", 8, []],
  ["is parked if the verdict is open", "converges", 148, ["diverged replicas"]],
])(
  "after an outage of 70 s, the wait for replicas that differ %s",
  async (_, model, seconds, parked) => {
    const spreads = (key: string): boolean => key.includes("probe");
    const actions = [wait(500), inject({ f: "pause", who: ["n3"] }), wait(70_000), REVERT_ALL];
    const suspected: unknown[] = [];
    const observer = { waiting: (pattern?: string) => void suspected.push(pattern) };
    const options = { expect: model, rate: "5" };
    const { dir } = await runMirror({ spreads }, {}, options, [{ ...CALM, actions }], { observer });

    const [first] = readRunRecord(await readRecordedHistory(dir))!.waits;
    expect(first!.waitedMs / 1000).toBeGreaterThanOrEqual(seconds);
    expect(first!.waitedMs / 1000).toBeLessThan(seconds + 10);
    expect(suspected).toEqual(parked);
  },
);
