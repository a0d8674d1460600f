/** Which trials a test gets. */

import { expect, test } from "vitest";
import { findStatedFailover } from "../../../src/core/database.js";
import { arrangeTrials } from "../../../src/core/plan/standard-plan.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { estimateDuration, listFaults } from "../../../src/core/trial.js";
import { drawIntervals } from "../../../src/store/maelstrom/schedule.js";
import {
  listKnownFaults,
  listProblems,
  listWaits,
  planReference,
  toFailover,
  unfoldPlan,
} from "../../config/plan-test.js";
import { longTest } from "../../support/long-tests.js";
import { shortenLists } from "../../support/wording.js";
import { planStore } from "./plan-store.js";

/** The trials of a run whose baseline has this leader, besides the measurement. */
function unfold(resolved: ResolvedTest, leader: string | null = null, ms: number | null = 1000) {
  const failover = { ...(findStatedFailover(resolved.database) ?? toFailover(ms)), nodes: [] };
  const { test: spec, database } = resolved;
  const nemesis = { ...spec.nemesis, faults: spec.nemesis.selectedFrom ?? spec.nemesis.faults };
  const input = { test: { ...spec, nemesis }, database };
  const { trials, untested } = arrangeTrials(input, { leader, failover });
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
  "a run of %s with partitions and kills begins without a fault, and isolates and kills the leader",
  async (timeLimit) => {
    const resolved = planReference({ nemesis: "partition,kill", timeLimit });
    const { trials } = await unfoldPlan(resolved);

    // The time limit shortens no trial, and only keeps further ones from beginning.
    const ofSuite = unfold(planReference({ nemesis: "partition,kill", timeLimit: "1h" })).trials;
    const names = ["no fault", "leader isolated", "leader down"];
    expect(trials.slice(0, 3).map(({ name }) => name)).toEqual(names);
    expect(trials.slice(1, 3).map(listWaits)).toEqual(ofSuite.slice(1, 3).map(listWaits));
    expect(estimateDuration(trials)).toBeGreaterThanOrEqual(resolved.test.timeLimitMs);
    expect(estimateDuration(trials.slice(2, -1))).toBeLessThan(resolved.test.timeLimitMs);
  },
);

test("trials that did not begin are listed, and time that is left gets drawn faults", async () => {
  const short = await unfoldPlan(planReference({ nemesis: "partition", timeLimit: "3s" }));
  const skipped = short.untested.find(({ what }) => what === "one follower cannot receive")!;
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
  expect(names[0]).toBe("no fault");
  expect(names).toEqual(expect.arrayContaining(["all nodes down", "majority lost", "slow links"]));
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
    listUntested(resolved).find((line) => line.startsWith("all nodes down")),
  ).toMatchInlineSnapshot(`"all nodes down: the definition lists it under \`withoutFaults\`"`);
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
  expect(choose(["all nodes", "not down"])).toEqual(["power failure of all nodes"]);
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
  const resolved = await planStore({}, { trials: "isolated" });
  expect(listNames(resolved, "n2").toSorted()).toEqual([
    "leader isolated",
    "one follower isolated",
  ]);
  expect(listNames(resolved).toSorted()).toEqual(
    ["n1", "n2", "n3"].map((node) => `${node} isolated`),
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
