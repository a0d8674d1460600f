/** Which trials a test gets. */

import { expect, test } from "vitest";
import { loadDatabase } from "../../src/config/load.js";
import { type PlannedTest, requirePlan, withOptions } from "../../src/config/plan.js";
import { splitIntoTrials } from "../../src/run/trial.js";
import { listProblems, planReference } from "./plan-test.js";

const listNames = (planned: PlannedTest): readonly string[] => splitIntoTrials(planned).map(({ name }) => name);
const listUntested = ({ schedule }: PlannedTest): readonly string[] =>
  (schedule.untested ?? []).map(({ what, why }) => `${what}: ${why}`);

async function planStore(definition: object, options: object = { trials: "all" }, seed = 1): Promise<PlannedTest> {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const start = { command: "store", args: ["{port}", "{data}", "{peers}"] };
  const loaded = await loadDatabase({ name: "store", start, http, ...definition }, ".");
  if (!loaded.ok) throw new Error(loaded.problems.join("; "));
  return requirePlan(withOptions(loaded.value, { network: "links", ...options }), seed);
}

test("the seed varies the order and the timing of the trials, but not which there are", () => {
  for (const options of [{ nemesis: "partition" }, { nemesis: "kill,pause", mode: "raft" }, { trials: "all" }]) {
    const plans = Array.from({ length: 20 }, (_, seed) => planReference(options, seed));
    expect(new Set(plans.map((one) => listNames(one).toSorted().join())).size).toBe(1);
    expect(new Set(plans.map((one) => listNames(one).join())).size).toBeGreaterThan(10);
    expect(new Set(plans.map(({ schedule }) => schedule.faults[0]?.atMs)).size).toBeGreaterThan(10);
  }
});

test.each(["0.5s", "3s", "15s", "5m"])(
  "a run of %s with partitions and kills isolates and kills the leader",
  (timeLimit) => {
    const planned = planReference({ nemesis: "partition,kill", timeLimit });
    expect(listNames(planned)).toEqual(expect.arrayContaining(["leader isolated", "leader down"]));
    const trials = splitIntoTrials(planned);
    expect(trials.reduce((ms, { forMs }) => ms + forMs, 0)).toBe(planned.test.timeLimitMs);
    for (const { faults, forMs } of trials)
      for (const fault of faults) expect(fault.atMs + fault.forMs).toBeLessThan(forMs);
  },
);

test("trials that do not fit into the time are listed, and time that is left gets random faults", () => {
  expect(listUntested(planReference({ nemesis: "partition" }))).toContain("n3 isolated: no time; add --trials all");
  const long = planReference({ nemesis: "partition", timeLimit: "2m" });
  expect([listUntested(long), listNames(long)]).toEqual([[], expect.arrayContaining(["random faults"])]);
});

test("without a leader, the whole plan hits every node, and says which faults the store does not promise to survive", async () => {
  const planned = await planStore({});
  const names = listNames(planned);
  for (const node of ["n1", "n2", "n3"])
    for (const what of ["down", "isolated", "paused", "cannot send", "cannot receive"])
      expect(names).toContain(`${node} ${what}`);
  expect([names[0], names.at(-1)]).toEqual(["no fault", "restart after many writes"]);
  expect(names.filter((name) => name === "all nodes killed")).toHaveLength(3);
  expect(listUntested(planned)).toContain("power-failure: not promised in campaign.withFaults");
  expect(planned.test.workload.name).toBe("unique-register");
});

test("a store that keeps its data in memory never loses more than a minority", async () => {
  const planned = await planStore({ campaign: { withoutFaults: ["kill-all"] } });
  for (const { faults } of splitIntoTrials(planned))
    expect(faults.flatMap(({ fault }) => (fault.f === "kill" ? fault.who : [])).length).toBeLessThan(2);
  expect(listUntested(planned)).toContain("all nodes killed: excluded by campaign.withoutFaults");
});

test("a single node gets only the trials that need no other", async () => {
  const planned = await planStore({}, { trials: "all", nodes: 1 });
  expect(planned.test.nemesis.faults.toSorted()).toEqual(["kill", "pause"]);
});

test("a fault that the database promises to survive is a trial", async () => {
  expect(listNames(await planStore({ campaign: { withFaults: ["wipe"] } }))).toContain("wipe");
});

test("users choose trials by name, leave some out, and add their own", () => {
  const choose = (trials: unknown) => listNames(planReference({ nodes: 3, trials })).toSorted();
  expect(choose("leader isolated")).toEqual(["leader isolated"]);
  expect(choose("paused, two down: at 0s kill n1,n2 for 1s")).toEqual([
    "leader paused",
    "one follower paused",
    "two down",
  ]);
  expect(choose(["all nodes", "not killed", { mine: "at 1s pause n2 for 1s" }])).toEqual(["all nodes stopped", "mine"]);
  expect(choose("not all nodes")).toEqual(choose("all").filter((name) => !name.includes("all nodes")));
  expect(listUntested(planReference({ trials: "not slow" }))).toContain("slow links: left out by --trials");
});

test.each([
  [
    { trials: "leeder" },
    /^invalid value for --trials: "leeder" \(expected all, or a part of: no fault, leader isolated/,
  ],
  [{ trials: "not all" }, /^--trials not all leaves no trial/],
  [{ trials: "mine: at 0s kill n9 for 1s" }, /^trial "mine": .*n9/],
  [{ trials: "mine: at 0s kill n1" }, /^trial "mine": kill has no end/],
  [{ trials: "all", nemesis: "kill", target: "all" }, /^--trials cannot be combined with --target all/],
  [{ trials: "all", faults: "at 1s kill n1" }, /^--trials cannot be combined with --faults/],
])("%j is refused", (options, problem) => {
  expect(listProblems(options)).toEqual(expect.arrayContaining([expect.stringMatching(problem)]));
});

test("faults are drawn as one trial if an option or a setting says how", () => {
  for (const more of [{ nemesisInterval: "1s" }, { target: "leader" }, { set: "partition.shapes=bridge" }])
    expect(listNames(planReference({ nemesis: "partition", ...more }))).toEqual(["scheduled faults"]);
});
