/** Which trials a test gets. */

import { expect, test } from "vitest";
import { createPlan } from "../../src/config/choose-plan.js";
import { findStatedFailover } from "../../src/core/database.js";
import type { ResolvedTest } from "../../src/core/resolved-test.js";
import { dropRepeated, estimateDuration, listFaults } from "../../src/core/trial.js";
import { drawIntervals } from "../../src/maelstrom/schedule.js";
import {
  listKnownFaults,
  listProblems,
  listWaits,
  planReference,
  toFailover,
  unfoldPlan,
} from "../config/plan-test.js";
import { longTest } from "../support/long-tests.js";
import { shortenLists } from "../support/wording.js";
import { planStore } from "./plan-store.js";

/** The trials of a run whose baseline has this leader, besides the measurement. */
function unfold(resolved: ResolvedTest, leader: string | null = null, ms: number | null = 1000) {
  const failover = { ...(findStatedFailover(resolved.database) ?? toFailover(ms)), nodes: [] };
  const { trials, untested } = createPlan(resolved).arrange!({ leader, failover });
  return { trials, untested: [...untested, ...(resolved.test.nemesis.omitted ?? [])] };
}

const listNames = (resolved: ResolvedTest, leader?: string): readonly string[] =>
  unfold(resolved, leader).trials.map(({ name }) => name);
const listUntested = (resolved: ResolvedTest): readonly string[] =>
  unfold(resolved).untested.map(({ what, why }) => `${what}: ${why}`);

longTest("the seed varies the order and the timing of the trials, but not which there are", () => {
  for (const options of [
    { nemesis: "partition", trials: "all" },
    { nemesis: "kill,pause", mode: "raft", trials: "all" },
    { trials: "all" },
  ]) {
    const plans = Array.from(
      { length: 20 },
      (_, seed) => unfold(planReference(options, seed)).trials,
    );
    const orders = plans.map((trials) => trials.map(({ name }) => name));
    expect(new Set(orders.map((names) => names.toSorted().join())).size).toBe(1);
    expect(new Set(orders.map((names) => names.join())).size).toBeGreaterThan(10);
    expect(new Set(plans.map((trials) => listWaits(trials[0]!)[1]!.limitMs)).size).toBeGreaterThan(
      10,
    );
  }
});

test.each(["0.5s", "3s", "15s", "5m"])(
  "a run of %s with partitions and kills isolates and kills the leader",
  async (timeLimit) => {
    const resolved = planReference({ nemesis: "partition,kill", timeLimit });
    const { trials } = await unfoldPlan(resolved);

    // The time limit shortens no trial, and only keeps further ones from beginning.
    const ofSuite = unfold(planReference({ nemesis: "partition,kill", timeLimit: "1h" })).trials;
    expect(trials.slice(0, 2).map(({ name }) => name)).toEqual(["leader isolated", "leader down"]);
    expect(trials.slice(0, 2).map(listWaits)).toEqual(ofSuite.slice(0, 2).map(listWaits));
    expect(estimateDuration(trials)).toBeGreaterThanOrEqual(resolved.test.timeLimitMs);
    expect(estimateDuration(trials.slice(1, -1))).toBeLessThan(resolved.test.timeLimitMs);
  },
);

test("trials that did not begin are listed, and time that is left gets drawn faults", async () => {
  const short = await unfoldPlan(planReference({ nemesis: "partition" }));
  const skipped = short.untested.find(({ what }) => what === "long partition of leader")!;
  expect(skipped.isOptIn).toBe(true);
  expect(skipped.why).toMatchInlineSnapshot(`"no time; add --trials all"`);

  const long = await unfoldPlan(planReference({ nemesis: "partition", timeLimit: "2m" }));
  expect([long.untested, long.trials.at(-1)!.name]).toEqual([[], "partition"]);
});

test("more nodes do not mean more trials, which aim at the nodes on which keys depend", async () => {
  const unfoldWith = async (nodes: number) =>
    (
      await unfoldPlan(await planStore({}, { trials: "all", nodes }), {
        failover: { state: "known", ms: 1000, nodes: ["n4"] },
      })
    ).trials;
  const trials = await unfoldWith(9);
  const waiting = trials.filter(({ subject, aims }) => subject && aims?.includes("all-served"));

  expect(trials).toHaveLength((await unfoldWith(5)).length);
  expect(new Set(waiting.map(({ subject }) => subject))).toEqual(new Set(["n4"]));
});

test("without a leader, the whole plan hits every node, and says which faults the store does not promise to survive", async () => {
  const resolved = await planStore({});
  const names = listNames(resolved);
  for (const node of ["n1", "n2", "n3"]) {
    for (const what of ["down", "isolated", "paused"]) {
      expect(names).toContain(`${node} ${what}`);
    }
  }
  expect([names[0], names.at(-1)]).toEqual(["no fault", "restart after many writes"]);
  expect(names.filter((name) => name === "all nodes killed")).toHaveLength(3);
  expect(listUntested(resolved)[0]).toMatchInlineSnapshot(
    `"power-failure: list them under \`survives\` in the definition"`,
  );
  expect(resolved.test.workload.name).toBe("unique-register");
});

test("a store that keeps its data in memory never loses more than a minority", async () => {
  const resolved = await planStore({ withoutFaults: ["kill-all"] });
  for (const trial of unfold(resolved).trials) {
    const killed = listFaults([trial]).flatMap(({ fault }) =>
      fault.f === "kill" ? fault.who : [],
    );
    expect(new Set(killed).size).toBeLessThan(2);
  }
  expect(
    listUntested(resolved).find((line) => line.startsWith("all nodes killed")),
  ).toMatchInlineSnapshot(`"all nodes killed: the definition lists it under \`withoutFaults\`"`);
});

test("a single node gets only the trials that need no other", async () => {
  const resolved = await planStore({}, { trials: "all", nodes: 1 });
  expect(resolved.test.nemesis.faults.toSorted()).toEqual(["kill", "pause"]);
});

test("a fault that the database promises to survive is a trial", async () => {
  expect(listNames(await planStore({ survives: ["wipe"] }))).toContain("wipe");
});

test("users choose trials by name, and leave some out", () => {
  const choose = (trials: unknown) => listNames(planReference({ nodes: 3, trials })).toSorted();
  expect(choose("leader isolated")).toEqual(["leader isolated"]);
  expect(choose("paused")).toEqual(["leader paused", "one follower paused"]);
  expect(choose(["all nodes", "not killed"])).toEqual([
    "all nodes down",
    "all nodes stopped",
    "power failure of all nodes",
  ]);
  expect(choose("not all nodes")).toEqual(
    choose("all").filter((name) => !name.includes("all nodes")),
  );
  expect(listUntested(planReference({ trials: "not slow" }))).toContain("slow links: not selected");
});

test.each([
  { trials: "leeder" },
  { trials: "not all" },
  { trials: "all", faults: "at 1s kill n1" },
])("%j is refused", (options) => {
  expect(listProblems(options).map(shortenLists)).toMatchSnapshot();
});

test("with an interval, the faults are one trial, and a fault of each kind begins in every interval", () => {
  const trial = drawIntervals(planReference({ nemesis: "partition,kill", timeLimit: "10s" }), 2000);
  const begins = trial.actions.flatMap((action, i) => {
    const atMs = estimateDuration([{ ...trial, actions: trial.actions.slice(0, i) }]);
    return action.kind === "inject" ? `${action.fault.f} ${Math.floor(atMs / 2000)}` : [];
  });
  expect(begins).toEqual([0, 1, 2, 3, 4].flatMap((turn) => [`partition ${turn}`, `kill ${turn}`]));
});

test("a kind with settings is drawn from them", () => {
  const faults = listKnownFaults(
    planReference({ nemesis: "partition", set: "partition.patterns=bridge" }),
  );
  expect(new Set(faults.map(({ fault }) => fault.f === "partition" && fault.pattern))).toEqual(
    new Set(["bridge"]),
  );
});

test("a leader that only the baseline finds gets the trials of a leader, and without one every node gets them", async () => {
  const resolved = await planStore({}, { trials: "long partition" });
  expect(listNames(resolved, "n2").toSorted()).toEqual([
    "long partition of leader",
    "long partition of one follower",
  ]);
  expect(listNames(resolved).toSorted()).toEqual(
    ["n1", "n2", "n3"].map((node) => `long partition of ${node}`),
  );
  const byRole = await planStore({}, { trials: "leader paused" });
  expect([listNames(byRole, "n2"), listNames(byRole).toSorted()]).toEqual([
    ["leader paused"],
    ["n1 paused", "n2 paused", "n3 paused"],
  ]);
});

longTest(
  "every trial that a result names can be chosen, although only the baseline finds the leader",
  async () => {
    for (const name of listNames(await planStore({}), "n2")) {
      expect(listNames(await planStore({}, { trials: name }), "n2")).toContain(name);
    }
  },
);

test("a store without elections gets no trial about them", async () => {
  const resolved = await planStore({});
  const countWaits = ({ trials }: ReturnType<typeof unfold>) =>
    trials.filter(({ aims }) => aims?.includes("failover")).length;

  expect(countWaits(unfold(resolved, "n1"))).toBeGreaterThan(0);
  expect([countWaits(unfold(resolved, "n1", null)), countWaits(unfold(resolved))]).toEqual([0, 0]);
});

test("a cluster that shares the plan runs what it is given, and rests in a long partition", async () => {
  const resolved = await planStore({}, { trials: "long partition of n3" });
  const given = [...unfold(resolved).trials];
  const pickTrial = async () => given.shift() ?? null;
  const { trials } = await unfoldPlan(resolved, {
    failover: { state: "known", ms: 1000 },
    pickTrial,
  });

  expect(trials.map(({ name }) => name)).toEqual(["long partition of n3"]);
  expect(trials[0]!.actions[0]).toEqual({ kind: "load", load: { requests: "few" } });
  expect(trials[0]!.actions.slice(4, 9)).toEqual([
    { kind: "sleep", ms: 1000 },
    { kind: "load", load: { requests: "none" } },
    { kind: "sleep", ms: 8000 },
    { kind: "load", load: { requests: "few" } },
    { kind: "sleep", ms: 1000 },
  ]);
});

test("a node misses as many writes as its database needs for a snapshot, and the trial has time for them", async () => {
  const resolved = await planStore({ writesUntilSnapshot: 20_000 });
  const catchingUp = unfold(resolved).trials.filter(({ name }) =>
    /many writes|catches up/.test(name),
  );
  const waits = catchingUp.flatMap(listWaits).filter(({ count, limitMs }) => count && limitMs);
  expect(new Set(waits.map(({ count }) => count))).toEqual(new Set([20_000]));
  expect(Math.min(...waits.map(({ limitMs }) => limitMs!))).toBeGreaterThan(100_000);
});

test("a suite leaves the short outages to walks, unless it has no elections or they are asked for", async () => {
  const hasShortOutage = async (trials: string, failoverMs: number | null = 1000) =>
    dropRepeated(unfold(await planStore({}, { trials }), "n1", failoverMs).trials).some(
      ({ name }) => name === "leader isolated",
    );

  expect(await hasShortOutage("all")).toBe(false);
  expect(await hasShortOutage("all", null)).toBe(true);
  expect(await hasShortOutage("not walk")).toBe(true);
  expect(await hasShortOutage("walk, leader isolated")).toBe(true);
});

test("a long partition has its whole time after the cut, however long that takes", async () => {
  const { trials } = unfold(await planStore({}, { trials: "long partition of n3" }));

  expect(trials[0]!.actions.slice(2, 4)).toEqual([
    { kind: "inject", fault: expect.anything(), id: expect.any(String) },
    { kind: "sleep", ms: 10_000 },
  ]);
});
