/** Which trials a test gets. */

import { expect, test } from "vitest";
import { loadDatabase } from "../../src/config/load.js";
import { type PlannedTest, withOptions } from "../../src/config/loaded-test.js";
import { requirePlan } from "../../src/config/plan.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { findStatedFailover } from "../../src/core/database.js";
import { sharePlan } from "../../src/plan/standard-plan.js";
import { listFaults, sumDurations, type Trial, dropRepeated } from "../../src/core/trial.js";
import { listKnownFaults, listProblems, planReference } from "../config/plan-test.js";

/** The trials of a run whose baseline has this leader, and what it leaves out. */
function unfold(
  planned: PlannedTest,
  leader: string | null = null,
  failoverMs: number | null = 1000,
) {
  const plan = createPlan(planned).trials({
    leader,
    failover: findStatedFailover(planned.database) ?? { ms: failoverMs },
  });
  const trials: Trial[] = [];
  for (let next = plan.next(); ; next = plan.next({ steps: [], elapsedMs: 0 })) {
    if (next.done === true) {
      return { trials, untested: [...next.value, ...(planned.test.nemesis.omitted ?? [])] };
    }
    trials.push(next.value);
  }
}

const listNames = (planned: PlannedTest, leader?: string): readonly string[] =>
  unfold(planned, leader).trials.map(({ name }) => name);
const listUntested = (planned: PlannedTest): readonly string[] =>
  unfold(planned).untested.map(({ what, why }) => `${what}: ${why}`);

async function planStore(
  definition: object,
  options: object = { trials: "all" },
  seed = 1,
): Promise<PlannedTest> {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const start = { command: "store", args: ["{port}", "{data}", "{peers}"] };
  const loaded = await loadDatabase({ name: "store", start, http, ...definition }, ".");
  if (!loaded.ok) throw new Error(loaded.problems.join("; "));
  return requirePlan(withOptions(loaded.value, { network: "links", ...options }), seed);
}

test("the seed varies the order and the timing of the trials, but not which there are", () => {
  for (const options of [
    { nemesis: "partition" },
    { nemesis: "kill,pause", mode: "raft" },
    { trials: "all" },
  ]) {
    const plans = Array.from({ length: 20 }, (_, seed) => planReference(options, seed));
    expect(new Set(plans.map((one) => listNames(one).toSorted().join())).size).toBe(1);
    expect(new Set(plans.map((one) => listNames(one).join())).size).toBeGreaterThan(10);
    expect(new Set(plans.map((one) => listKnownFaults(one)[0]?.atMs)).size).toBeGreaterThan(10);
  }
});

test.each(["0.5s", "3s", "15s", "5m"])(
  "a run of %s with partitions and kills isolates and kills the leader",
  (timeLimit) => {
    const planned = planReference({ nemesis: "partition,kill", timeLimit });
    expect(listNames(planned)).toEqual(expect.arrayContaining(["leader isolated", "leader down"]));
    const { trials } = unfold(planned);
    expect(sumDurations(trials)).toBe(planned.test.timeLimitMs);
    for (const { faults, forMs } of trials.flatMap(({ steps }) => steps)) {
      for (const fault of faults) expect(fault.atMs + fault.forMs).toBeLessThanOrEqual(forMs);
    }
  },
);

test("trials that do not fit into the time are listed, and time that is left gets drawn faults", () => {
  expect(listUntested(planReference({ nemesis: "partition" }))).toContain(
    "long partition of leader: no time; add --trials all",
  );
  const long = planReference({ nemesis: "partition", timeLimit: "2m" });
  expect([listUntested(long), listNames(long)]).toEqual([
    [],
    expect.arrayContaining(["partition"]),
  ]);
});

test("without a leader, the whole plan hits every node, and says which faults the store does not promise to survive", async () => {
  const planned = await planStore({});
  const names = listNames(planned);
  for (const node of ["n1", "n2", "n3"]) {
    for (const what of ["down", "isolated", "paused"]) {
      expect(names).toContain(`${node} ${what}`);
    }
  }
  expect([names[0], names.at(-1)]).toEqual(["no fault", "restart after many writes"]);
  expect(names.filter((name) => name === "all nodes killed")).toHaveLength(3);
  expect(listUntested(planned)).toContain(
    "power-failure: to test them, list them under campaign.withFaults in the definition of the database",
  );
  expect(planned.test.workload.name).toBe("unique-register");
});

test("a store that keeps its data in memory never loses more than a minority", async () => {
  const planned = await planStore({ campaign: { withoutFaults: ["kill-all"] } });
  for (const trial of unfold(planned).trials) {
    const killed = listFaults([trial]).flatMap(({ fault }) =>
      fault.f === "kill" ? fault.who : [],
    );
    expect(new Set(killed).size).toBeLessThan(2);
  }
  expect(listUntested(planned)).toContain(
    "all nodes killed: the definition lists it under campaign.withoutFaults",
  );
});

test("a single node gets only the trials that need no other", async () => {
  const planned = await planStore({}, { trials: "all", nodes: 1 });
  expect(planned.test.nemesis.faults.toSorted()).toEqual(["kill", "pause"]);
});

test("a fault that the database promises to survive is a trial", async () => {
  expect(listNames(await planStore({ campaign: { withFaults: ["wipe"] } }))).toContain("wipe");
});

test("users choose trials by name, and leave some out", () => {
  const choose = (trials: unknown) => listNames(planReference({ nodes: 3, trials })).toSorted();
  expect(choose("leader isolated")).toEqual(["leader isolated"]);
  expect(choose("paused")).toEqual(["leader paused", "one follower paused"]);
  expect(choose(["all nodes", "not killed"])).toEqual(["all nodes stopped"]);
  expect(choose("not all nodes")).toEqual(
    choose("all").filter((name) => !name.includes("all nodes")),
  );
  expect(listUntested(planReference({ trials: "not slow" }))).toContain(
    "slow links: the test runs only some trials",
  );
});

test.each([
  [
    { trials: "leeder" },
    /^invalid value for --trials: "leeder" \(expected all, or a part of: no fault, leader isolated/,
  ],
  [{ trials: "not all" }, /^--trials not all leaves no trial/],
  [{ trials: "all", random: true }, /^--trials all cannot be combined with --random/],
  [{ trials: "all", faults: "at 1s kill n1" }, /^--faults .* cannot be combined with --trials all/],
])("%j is refused", (options, problem) => {
  expect(listProblems(options)).toEqual(expect.arrayContaining([expect.stringMatching(problem)]));
});

test("with an interval, the faults are one trial, and a fault of each kind begins in every interval", () => {
  const planned = planReference({
    nemesis: "partition,kill",
    nemesisInterval: "2s",
    timeLimit: "10s",
  });
  const steps = unfold(planned).trials.map((trial) =>
    trial.steps.map(({ faults }) => faults.map(({ fault }) => fault.f).join()),
  );
  expect(steps).toEqual([Array.from({ length: 5 }, () => "partition,kill")]);
});

test("a kind with settings is drawn from them", () => {
  const faults = listKnownFaults(
    planReference({ nemesis: "partition", set: "partition.shapes=bridge" }),
  );
  expect(new Set(faults.map(({ fault }) => fault.f === "partition" && fault.shape))).toEqual(
    new Set(["bridge"]),
  );
});

test("a leader that only the baseline finds gets the trials of a leader, and without one every node gets them", async () => {
  const planned = await planStore({}, { trials: "long partition" });
  expect(listNames(planned, "n2").toSorted()).toEqual([
    "long partition of leader",
    "long partition of one follower",
  ]);
  expect(listNames(planned).toSorted()).toEqual(
    ["n1", "n2", "n3"].map((node) => `long partition of ${node}`),
  );
  const byRole = await planStore({}, { trials: "leader paused" });
  expect([listNames(byRole, "n2"), listNames(byRole).toSorted()]).toEqual([
    ["leader paused"],
    ["n1 paused", "n2 paused", "n3 paused"],
  ]);
});

test("every trial that a result names can be chosen, although only the baseline finds the leader", async () => {
  for (const name of listNames(await planStore({}), "n2")) {
    expect(listNames(await planStore({}, { trials: name }), "n2")).toContain(name);
  }
});

test("churn uses only the kinds of the test, and waits for writes where a leader can be replaced", () => {
  const listChurn = (nemesis: string) =>
    unfold(planReference({ mode: "raft", nodes: 3, nemesis, trials: "churn" })).trials;
  const listKinds = (trials: readonly Trial[]) =>
    new Set(listFaults(trials).map(({ fault }) => fault.f));

  expect(listKinds(listChurn("pause"))).toEqual(new Set(["pause"]));
  expect(listKinds(listChurn("pause,partition"))).toEqual(new Set(["pause", "partition"]));
  expect(
    listChurn("kill,pause")
      .flatMap(({ steps }) => steps)
      .filter(({ until }) => until === undefined),
  ).toEqual([]);
});

test("a store without elections gets no trial about them", async () => {
  const planned = await planStore({});
  const countWaits = ({ trials }: ReturnType<typeof unfold>) =>
    trials.flatMap(({ steps }) => steps).filter(({ until }) => typeof until === "string").length;

  expect(countWaits(unfold(planned, "n1"))).toBeGreaterThan(0);
  expect([countWaits(unfold(planned, "n1", null)), countWaits(unfold(planned))]).toEqual([0, 0]);
});

test("a cluster that shares the plan measures the failover once, and restarts all nodes after its trials", async () => {
  const wanted = ["one follower isolated", "one follower down"];
  const pick = async (trials: readonly Trial[]): Promise<number | null> => {
    const index = trials.findIndex(
      ({ name, measuresFailover }) => measuresFailover || wanted.includes(name),
    );
    if (index < 0) return null;
    if (!trials[index]!.measuresFailover) wanted.splice(wanted.indexOf(trials[index]!.name), 1);
    return index;
  };
  const plan = createPlan(await planStore({}));
  const listing = sharePlan(plan, pick).trials({ leader: "n1" });
  const run: Trial[] = [];
  for (let next = await listing.next(); next.done !== true; ) {
    run.push(next.value);
    const failover = next.value.measuresFailover && { ms: 6000 };
    next = await listing.next({ steps: [], failover, elapsedMs: 0 });
  }
  expect([run.length, run[0]!.name, run[3]!.name]).toEqual([
    4,
    "leader away until the others go on",
    "all nodes killed",
  ]);
  expect(listFaults(run.slice(1, 3)).map(({ forMs }) => forMs)).toEqual([9000, 9000]);
});

test("a node misses as many writes as its database needs for a snapshot, and the trial has time for them", async () => {
  const planned = await planStore({ campaign: { writesUntilSnapshot: 20_000 } });
  const catchingUp = unfold(planned).trials.filter(({ name }) =>
    /many writes|catches up/.test(name),
  );
  const waiting = catchingUp.flatMap(({ steps }) =>
    steps.filter(({ until }) => typeof until === "number"),
  );
  expect(new Set(waiting.map(({ until }) => until))).toEqual(new Set([20_000]));
  expect(Math.min(...waiting.map(({ forMs }) => forMs))).toBeGreaterThan(100_000);
});

test.each([
  [0, []],
  [1000, [expect.stringContaining("only 250 of 1,250 writes")]],
])(
  "a trial that lacks %i of its many writes adds %j to what was not tested",
  async (missingWrites, reasons) => {
    const plan = createPlan(await planStore({}, { trials: "misses many writes" })).trials({
      leader: null,
    });
    plan.next();
    const end = plan.next({
      steps: [{ failoverMs: null, effective: ["kill"], missingWrites }],
      elapsedMs: 1,
    });
    expect(
      end.done === true &&
        end.value.filter(({ what }) => what.includes("many writes")).map(({ why }) => why),
    ).toEqual(reasons);
  },
);

test("a gate leaves the short outages to churn, unless it has no elections or they are asked for", async () => {
  const hasShortOutage = async (trials: string, failoverMs: number | null = 1000) =>
    dropRepeated(unfold(await planStore({}, { trials }), "n1", failoverMs).trials).some(
      ({ name }) => name === "leader isolated",
    );

  expect(await hasShortOutage("all")).toBe(false);
  expect(await hasShortOutage("all", null)).toBe(true);
  expect(await hasShortOutage("not churn")).toBe(true);
  expect(await hasShortOutage("churn, leader isolated")).toBe(true);
});

test("a long partition has its whole time after the cut, however long that takes", async () => {
  const { trials } = unfold(await planStore({}, { trials: "long partition of n3" }));

  expect(trials[0]!.steps).toMatchObject([{ until: 0, thenMs: 10_000 }]);
});

test("a short run says how slow a failover it has not waited for, unless the time is stated", async () => {
  const listRemarks = async (campaign: object) =>
    createPlan(await planStore({ campaign }, { nemesis: "kill" })).arrange!({ leader: "n1" })
      .untested.map(({ what }) => what)
      .join();

  expect(await listRemarks({})).toMatch(/failovers of more than 3/);
  expect(await listRemarks({ failoverMs: 1000 })).not.toContain("failovers");
});
