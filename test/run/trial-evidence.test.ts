/** A trial records only what it has seen: who led, and whether the cluster went on without it. */

import { expect, test } from "vitest";
import { isOpEvent } from "../../checker/history/event.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { findFailoverMs, hasFailedOver, listOutages } from "../../checker/run/outages.js";
import { overrideClient } from "../../src/core/client.js";
import {
  awaitWrites,
  inject,
  injectAfterWrite,
  REVERT_ALL,
  wait,
} from "../../src/core/plan/cast.js";
import { createNumbering } from "../../src/core/plan/written-plan.js";
import type { Instruction, Load, Trial } from "../../src/core/trial.js";
import { createJudgeOptions } from "../../src/result/check/judge-options.js";
import { planReference } from "../config/plan-test.js";
import { type SimulationSettings, simulateEvents } from "../store/reference/simulate.js";

// With sessions, a client sends nothing while it waits for a reply.
const SMALL = {
  expect: "causal",
  simulate: true,
  nodes: 3,
  rate: 60,
  concurrency: 9,
  timeout: "5s",
};

const pause = (node: string): readonly Instruction[] => [
  wait(500),
  inject({ f: "pause", who: [node] }),
  wait(1000),
];

/** Returns a function that gives the value of the first event with some name. */
async function runTrial(mode: string, trial: Trial, wrap?: SimulationSettings["wrap"]) {
  const resolved = { ...planReference({ ...SMALL, mode }), written: [trial] };
  // With `prepare` there is no baseline, which would take most of the time.
  const events = await simulateEvents(resolved, { wrap, prepare() {} });
  return (name: string) => events.find(({ f }) => f === name)?.value;
}

test("a leader counts as hit if it was found, and not if it was guessed", async () => {
  const trial: Trial = {
    name: "leader paused",
    purpose: "named",
    hasRoles: true,
    actions: pause("leader"),
  };

  const led = await runTrial("raft", trial);
  expect(led("trial")).toMatchObject({ cast: { role: "leader", isConfirmed: true } });
  const { cast } = led("trial") as { cast: { node: string } };
  expect(led("pause")).toMatchObject({ nodes: [cast.node] });

  const other = await runTrial("raft", {
    ...trial,
    subject: "follower",
    actions: pause("follower"),
  });
  const follower = ["n1", "n2", "n3"].findLast((node) => node !== cast.node);
  expect(other("trial")).toMatchObject({ cast: { node: follower, isConfirmed: true } });

  const leaderless = await runTrial("abd", trial);
  expect(leaderless("trial")).toMatchObject({ cast: { node: "n1", isConfirmed: false } });
});

test("the trial of the leader hits the node that leads, whichever that is", async () => {
  const trial: Trial = {
    name: "leader paused",
    purpose: "named",
    hasRoles: true,
    actions: pause("leader"),
  };
  const leaders = new Set<unknown>();

  for (const seed of [1, 2, 3]) {
    const resolved = { ...planReference({ ...SMALL, mode: "raft", seed }), written: [trial] };
    const events = await simulateEvents(resolved, { prepare() {} });
    const fault = events.find(({ f }) => f === "pause")!;
    const leader = events.slice(0, fault.index).findLast(({ f }) => f === "leader")!.value;
    expect(events.find(({ f }) => f === "trial")!.value).toMatchObject({ cast: { node: leader } });
    expect(fault.value).toMatchObject({ nodes: [leader] });
    leaders.add(leader);
  }
  expect(leaders.size).toBeGreaterThan(1);
});

async function runActions(
  actions: readonly Instruction[],
  options: object = {},
  trial?: Partial<Trial>,
) {
  const written = [createNumbering()({ name: "outages", purpose: "named", actions, ...trial })];
  const events = await simulateEvents({
    ...planReference({ ...SMALL, mode: "abd", ...options }),
    written,
  });
  return { events, find: (name: string) => events.find(({ f }) => f === name) };
}

test("a fault that waits for a write begins, and lasts for as many writes as it asks for", async () => {
  const { events } = await runActions([
    injectAfterWrite({ f: "pause", who: ["n3"] }),
    awaitWrites(5, 2500),
  ]);
  const [begin, end] = events.filter(({ f }) => f === "pause");
  const during = events.slice(begin!.index, end!.index);

  expect(
    during.filter(({ f, type }) => f === "write" && type === "ok").length,
  ).toBeGreaterThanOrEqual(5);
  expect((end!.time - begin!.time) / 1e6).toBeLessThan(900);
});

test("a trial that lacks some of its many writes says so", async () => {
  const { find } = await runActions([
    { kind: "load", load: { requests: "max" } },
    awaitWrites(1),
    awaitWrites(1250, 50),
  ]);
  expect(find("left-out")!.value).toMatchObject({
    untested: [
      {
        what: '1,250 writes in the trial "outages"',
        why: expect.stringMatching(/only \d+ of 1,250 writes/),
      },
    ],
  });
});

const pauseUntil = (until: "takeover" | "time", ...who: string[]): readonly Instruction[] => [
  { kind: "await-recovery" },
  inject({ f: "pause", who }),
  until === "time" ? wait(1500) : { kind: "await-takeover", limitMs: 1500 },
  REVERT_ALL,
];

test("the slowest outage is the measured failover", async () => {
  const actions = ["follower", "leader", "follower"].flatMap((role) =>
    pauseUntil("takeover", role),
  );
  const { events, find } = await runActions(
    actions,
    { mode: "raft" },
    { hasRoles: true, purpose: "failover" },
  );
  const times = listOutages(pairEvents(events)).map(({ keys }) => findFailoverMs(keys)!);

  expect(times.map((ms) => ms > 150)).toEqual([false, true, false]);
  expect((find("measured")!.value as { ms: number }).ms).toBeGreaterThanOrEqual(times[1]!);
});

test.each([
  ["takeover", false],
  ["time", true],
] as const)(
  "after a wait for %s without a majority, further outages follow: %s",
  async (until, goesOn) => {
    const { find } = await runActions([
      ...pauseUntil(until, "n1", "n2"),
      { kind: "await-recovery" },
      inject({ f: "kill", who: ["n3"] }),
    ]);
    expect(find("kill") !== undefined).toBe(goesOn);
  },
);

test("a trial waits for a slow election before it gives out its roles, and records the next one", async () => {
  const slow = {
    mode: "raft",
    rate: 2,
    set: { "election-timeout": "12000..20000", heartbeat: 2000 },
  };
  const { events, find } = await runActions(
    [...pause("leader"), { kind: "await-takeover", limitMs: 60_000 }],
    slow,
    { hasRoles: true },
  );

  expect(find("trial")!.value).toMatchObject({ cast: { isConfirmed: true } });
  const [outage] = listOutages(pairEvents(events));
  expect(hasFailedOver(outage!)).toBe(true);
  expect(outage!.keys.served.filter(({ ms }) => ms < 5000)).toEqual([]);
});

test.each<[Load, string]>([
  [{}, "n1 n2 n3 read write"],
  [{ requests: "none" }, ""],
])("with the load %j, the requests are: %s", async (load, expected) => {
  for (const rate of [60, "max"]) {
    const { events, find } = await runActions(
      [{ kind: "load", load }, wait(500), inject({ f: "pause", who: ["n3"] })],
      { rate },
    );
    const sent = events.slice(0, find("pause")!.index).filter(isOpEvent);
    expect([...new Set(sent.flatMap(({ node, f }) => [node!, f]))].sort().join(" ")).toBe(expected);
  }
});

test("a timeout for one node makes only its clients impatient", async () => {
  const { events } = await runActions([
    { kind: "load", load: { timeout: { ms: 1, at: "n3" } } },
    wait(500),
  ]);
  const late = events.filter(isOpEvent).filter(({ error }) => error?.startsWith("timeout"));
  expect(new Set(late.map(({ process }) => process % 3))).toEqual(new Set([2]));
});

test("beside a slow disk, only a write that was quicker than the disk triggers a kill", async () => {
  const killBeside = async (delayMs: number) => {
    const slowDisk = inject({
      f: "disk",
      who: ["n1"],
      failure: { kind: "slow", on: "write", delayMs },
    });
    const { find } = await runActions([slowDisk, injectAfterWrite({ f: "kill", who: ["n1"] })]);
    return find("kill")!.value;
  };
  expect(await killBeside(100)).toHaveProperty("after", "write");
  expect(await killBeside(0.1)).not.toHaveProperty("after");
});

test("a trial that ends before its first fault, because no probe key is served, is no pass", async () => {
  const resolved = planReference({
    ...SMALL,
    mode: "raft",
    trials: "leader paused",
    recoveryTimeout: 2,
  });
  const events = await simulateEvents(resolved, {
    wrap: (clients) => ({
      ...clients,
      openDirect(node, mapping) {
        const client = clients.open(node, mapping);
        return overrideClient(client, { invoke: (op) => client.invoke({ ...op, timeoutMs: 1 }) });
      },
    }),
  });

  const verdict = judgeHistory(
    pairEvents(events),
    createJudgeOptions(resolved.test, { allowUntested: false }),
  );
  expect(`${verdict.status}: ${verdict.because}`).toMatch(
    /^unknown: .*planned fault.* never began/,
  );
});

test("without probes, an outage in which no write succeeds is no failover", async () => {
  const actions = pauseUntil("takeover", "n1", "n2");
  const find = await runTrial("abd", {
    name: "away",
    aims: ["all-served"],
    purpose: "failover",
    actions,
  });

  expect(find("measured")).toMatchObject({
    state: "blocked",
    blocked: expect.stringMatching(/^writes were still blocked/),
  });
});
