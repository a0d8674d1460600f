/** A trial records only what it has seen: who led, and whether the cluster went on without it. */

import { expect, test } from "vitest";
import type { ClusterClients } from "../../src/core/database.js";
import type { Step, Trial } from "../../src/core/trial.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { planReference } from "../config/plan-test.js";
import { simulateEvents, type SimulationSettings } from "../reference/simulate.js";

const SMALL = { simulate: true, nodes: 3, rate: 60, concurrency: 9, timeout: "5s" };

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
    steps: [{ ...pause("n3"), until: "service" }],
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
});
