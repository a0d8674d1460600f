/** A trial records only what it has seen: who led, and whether the cluster went on without it. */

import { expect, test } from "vitest";
import type { ClusterClients } from "../../src/core/database.js";
import type { Step, Trial } from "../../src/core/trial.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { planReference } from "../config/plan-test.js";
import { simulateEvents, type SimulationSettings } from "../reference/simulate.js";

// With sessions, a client sends nothing while it waits for a reply.
const SMALL = {
  expect: "causal",
  simulate: true,
  nodes: 3,
  rate: 60,
  concurrency: 9,
  timeout: "5s",
};

const pause = (node: string): Step => ({
  faults: [{ id: "f1", atMs: 500, forMs: 1000, fault: { f: "pause", who: [node] } }],
  forMs: 2500,
});

/** Returns a function that gives the value of the first event with some name. */
async function runTrial(mode: string, trial: Trial, wrap?: SimulationSettings["wrap"]) {
  const planned = { ...planReference({ ...SMALL, mode }), written: [trial] };
  // With `prepare` there is no baseline, which would take most of the time.
  const events = await simulateEvents(planned, { wrap, prepare() {} });
  return (name: string) => events.find(({ f }) => f === name)?.value;
}

test("a leader counts as hit if it was found, and not if it was guessed", async () => {
  const trial: Trial = { name: "leader paused", hasRoles: true, steps: [pause("leader")] };

  const led = await runTrial("raft", trial);
  expect(led("trial")).toMatchObject({ cast: { role: "leader", isConfirmed: true } });
  const { cast } = led("trial") as { cast: { node: string } };
  expect(led("pause")).toMatchObject({ nodes: [cast.node] });

  const other = await runTrial("raft", {
    ...trial,
    subject: "follower",
    steps: [pause("follower")],
  });
  const follower = ["n1", "n2", "n3"].findLast((node) => node !== cast.node);
  expect(other("trial")).toMatchObject({ cast: { node: follower, isConfirmed: true } });

  const leaderless = await runTrial("abd", trial);
  expect(leaderless("trial")).toMatchObject({ cast: { node: "n1", isConfirmed: false } });
});

/** All clients use n1, and get the replies to their writes only at the next of these times. */
const replyAt =
  (timesMs: readonly number[]): SimulationSettings["wrap"] =>
  (clients, history, time): ClusterClients => ({
    ...clients,
    serving: "leader",
    open(_, mapping) {
      const client = (clients.openDirect ?? clients.open)("n1", mapping);
      return {
        nodeFor: () => "n1",
        close: () => client.close(),
        async invoke(op) {
          const completion = await client.invoke(op);
          const nowMs = history.now() / 1e6;
          const dueMs = timesMs.find((ms) => op.f === "write" && ms > nowMs) ?? nowMs;
          await sleepUntil(time.nowMs() + dueMs - nowMs, new AbortController().signal, time);
          return completion;
        },
      };
    },
  });

test("only writes that begin and end during a fault show a failover", async () => {
  const trial: Trial = {
    name: "n3 away",
    warmUpWrites: 0,
    steps: [{ ...pause("n3"), until: "failover" }],
  };

  const stalled = await runTrial("abd", trial, replyAt([200, 400, 700, 1700]));
  expect(stalled("failover")).toEqual({ ms: null });

  const serving = await runTrial("abd", trial, replyAt([700, 1400]));
  expect(serving("failover")).toEqual({ ms: expect.closeTo(900, -2) });
});

test("the trial of the leader hits the node that leads, whichever that is", async () => {
  const trial: Trial = { name: "leader paused", hasRoles: true, steps: [pause("leader")] };
  const leaders = new Set<unknown>();

  for (const seed of [1, 2, 3]) {
    const planned = { ...planReference({ ...SMALL, mode: "raft", seed }), written: [trial] };
    const events = await simulateEvents(planned, { prepare() {} });
    const fault = events.find(({ f }) => f === "pause")!;
    const leader = events.slice(0, fault.index).findLast(({ f }) => f === "leader")!.value;
    expect(events.find(({ f }) => f === "trial")!.value).toMatchObject({ cast: { node: leader } });
    expect(fault.value).toMatchObject({ nodes: [leader] });
    leaders.add(leader);
  }
  expect(leaders.size).toBeGreaterThan(1);
});

test("a fault that waits for a write begins, and lasts for as many writes as it asks for", async () => {
  const faults = pause("n3").faults.map((one) => ({ ...one, after: "write" as const }));
  const trial: Trial = { name: "n3 misses writes", steps: [{ faults, forMs: 2500, until: 5 }] };
  const planned = { ...planReference({ ...SMALL, mode: "abd" }), written: [trial] };
  const events = await simulateEvents(planned, { prepare() {} });

  const [begin, end] = events.filter(({ f }) => f === "pause");
  const during = events.slice(begin!.index, end!.index);
  expect(
    during.filter(({ f, type }) => f === "write" && type === "ok").length,
  ).toBeGreaterThanOrEqual(5);
  expect((end!.time - begin!.time) / 1e6).toBeLessThan(900);
  expect(events.filter(({ f }) => f === "failover")).toEqual([]);
});

const awaitFailover = (...who: string[]): Step => ({
  faults: [{ id: who.join(), atMs: 200, forMs: 1500, fault: { f: "pause", who } }],
  forMs: 1700,
  until: "failover",
  isAfterRecovery: true,
});

test("the slowest step is the measured failover, and one in vain shows that there is none", async () => {
  const measure = async (mode: string, ...steps: Step[]) =>
    (
      await runTrial(mode, {
        name: "away",
        hasRoles: mode === "raft" || undefined,
        measuresFailover: true,
        steps,
      })
    )("measured");

  const { ms } = (await measure("raft", awaitFailover("follower"), {
    ...awaitFailover("leader"),
    timeoutMs: 50,
  })) as { ms: number };
  expect(ms).toBeGreaterThan(150);
  expect(ms).toBeLessThan(1500);
  expect(await measure("abd", awaitFailover("n1"), awaitFailover("n1", "n2"))).toEqual({
    ms: null,
    waitedMs: 1500,
  });
  expect(await measure("abd", { faults: [], forMs: 100, until: "failover" })).toBeUndefined();
});

test("no further outage follows one in which the other nodes did not go on", async () => {
  const kill: Step = {
    forMs: 200,
    isAfterRecovery: true,
    faults: [{ id: "last", atMs: 0, forMs: 100, fault: { f: "kill", who: ["n3"] } }],
  };
  const goesOn = async (first: Step) =>
    (await runTrial("abd", { name: "churn", steps: [first, kill] }))("kill") !== undefined;
  const stalled = awaitFailover("n1", "n2");

  expect(await goesOn(stalled)).toBe(false);
  expect(await goesOn({ ...stalled, until: "election" })).toBe(true);
  expect(await goesOn({ ...stalled, until: undefined })).toBe(true);

  const links = [{ from: "n1", to: "n2" }];
  const delay = {
    id: "slow",
    atMs: 0,
    forMs: 1,
    fault: { f: "delay", links, latencyMs: 9 },
  } as const;
  expect(await goesOn({ faults: [delay], forMs: 1, until: 1 }), "no node was away").toBe(true);
});

test("beside a slow disk, only a write that was quicker than the disk triggers a kill", async () => {
  const killBeside = async (delayMs: number) => {
    const faults: Step["faults"] = [
      {
        id: "f1",
        atMs: 0,
        forMs: 900,
        fault: { f: "disk", who: ["n1"], failure: { kind: "slow", on: "write", delayMs } },
      },
      {
        id: "f2",
        atMs: 200,
        forMs: 100,
        after: "write",
        withinMs: 500,
        fault: { f: "kill", who: ["n1"] },
      },
    ];
    return (await runTrial("abd", { name: "crash", steps: [{ faults, forMs: 1000 }] }))("kill");
  };

  expect(await killBeside(100)).toHaveProperty("after", "write");
  expect(await killBeside(0.1)).not.toHaveProperty("after");
});

test("a trial waits for a slow election before it gives out its roles, and records the next one", async () => {
  const faults = pause("leader").faults.map((one) => ({ ...one, forMs: 60_000 }));
  const trial: Trial = {
    name: "churn",
    hasRoles: true,
    steps: [{ faults, forMs: 60_000, until: 1 }],
  };
  const slow = {
    mode: "raft",
    rate: 2,
    set: { "election-timeout": "12000..20000", heartbeat: 2000 },
  };

  const events = await simulateEvents(
    { ...planReference({ ...SMALL, ...slow }), written: [trial] },
    { prepare() {} },
  );

  expect(events.find(({ f }) => f === "trial")!.value).toMatchObject({
    cast: { isConfirmed: true },
  });
  expect(events.find(({ f }) => f === "failover")!.value).toEqual({ ms: expect.any(Number) });
});

test("a leader that several steps in a row kill stays down, and counts as the leader in each", async () => {
  const kill = (id: string, until: number): Step => ({
    faults: [{ id, atMs: 0, forMs: 3000, fault: { f: "kill", who: ["leader"] } }],
    forMs: 3000,
    until,
    thenMs: 20,
    overlapMs: 0,
  });
  const trial: Trial = {
    name: "churn",
    hasRoles: true,
    steps: [kill("f1", 0), kill("f2", 0), kill("f3", 1)],
  };
  const planned = { ...planReference({ ...SMALL, mode: "raft" }), written: [trial] };
  const events = await simulateEvents(planned, { prepare() {} });

  expect(events.filter(({ f }) => f === "absence").map(({ value }) => value)).toMatchObject(
    ["f1", "f2", "f3"].map((fault) => ({ fault, how: "down", isLeader: true })),
  );
});

test("if one node misses replies, only its clients are impatient", async () => {
  const fault = { f: "delay", links: [{ from: "n1", to: "n3" }], latencyMs: 500 } as const;
  const step = { faults: [{ id: "f1", atMs: 0, forMs: 1000, fault }], forMs: 1000, timeoutMs: 50 };
  const impatient = new Set<string>();

  await runTrial("abd", { name: "late replies", steps: [step] }, (clients) => ({
    ...clients,
    open(home, mapping) {
      const client = clients.open(home, mapping);
      return {
        nodeFor: () => home,
        close: () => client.close(),
        invoke(op) {
          if (op.timeoutMs !== undefined) impatient.add(home);
          return client.invoke(op);
        },
      };
    },
  }));
  expect([...impatient]).toEqual(["n3"]);
});
