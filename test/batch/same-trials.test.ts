import { expect, test } from "vitest";
import { chooseTimeLimit, equalizeTrials } from "../../src/batch/sweep/same-trials.js";
import { loadDatabases, planSetting, type Setting } from "../../src/batch/sweep/settings.js";
import { createPlan } from "../../src/config/choose-plan.js";

const databases = await loadDatabases([{}]);
const SHORT = { simulate: "", nemesis: "partition", timeLimit: "11" };

const equalize = (settings: readonly Setting[], fixed: Setting = SHORT) =>
  equalizeTrials(databases, { fixed, settings, seed: 1 });

function listFamilies(setting: Setting): readonly string[] {
  const planned = planSetting(databases, { ...SHORT, ...setting }, 1);
  if (!planned.ok) throw new Error(planned.problems.join());
  return [
    ...new Set(createPlan(planned.value).known.map(({ name, family = name }) => family)),
  ].sort();
}

test("modes with and without a leader get the same trials, and none loses one", () => {
  const modes = [{ mode: "leader" }, { mode: "raft" }, { mode: "quorum" }];
  expect(listFamilies({ mode: "quorum" })).toEqual(["one node isolated"]);
  const all = [
    "one node cannot receive",
    "one node cannot send",
    "one node in a minority",
    "one node isolated",
  ];
  expect(equalize(modes).map(listFamilies)).toEqual([all, all, all]);
});

test("a trial that needs five nodes is left out if a setting has three", () => {
  const [three, five] = equalize([{ nodes: "3" }, { nodes: "5" }]).map(listFamilies);
  expect(listFamilies({ nodes: "5" })).toContain("one node in a minority");
  expect(five).toEqual(three);
});

test.each<[string, readonly Setting[], Setting]>([
  ["have the same trials anyway", [{ writeQuorum: "1" }, { writeQuorum: "2" }], SHORT],
  ["differ in their time limits", [{ timeLimit: "3" }, { timeLimit: "20" }], SHORT],
  ["differ in their faults", [{ nemesis: "kill" }, { nemesis: "partition" }], SHORT],
  ["name their trials", [{ mode: "raft" }, { mode: "quorum" }], { ...SHORT, trials: "isolated" }],
])("settings that %s are not changed", (_, settings, fixed) => {
  expect(equalize(settings, fixed)).toEqual(settings);
});

const QUORUM = { simulate: "", mode: "quorum", nemesis: "partition,kill" };
const SIZES = [{ nodes: "2" }, { nodes: "3" }, { nodes: "5" }];
const chooseLimit = (fixed: Setting) =>
  chooseTimeLimit(databases, { fixed, settings: SIZES, seed: 1 });

test("the time limit grows until every cluster that can lose a majority does", () => {
  const losesMajority = (limit: Setting) =>
    SIZES.map((size) => listFamilies({ ...QUORUM, ...size, ...limit }).includes("majority lost"));
  expect(losesMajority({ timeLimit: "15" })).toEqual([false, false, false]);
  expect(losesMajority(chooseLimit(QUORUM))).toEqual([false, true, true]);
});

test.each<Setting>([{ timeLimit: "5" }, { trials: "isolated" }, { nemesis: "partition" }])(
  "with %j, the time limit is not changed",
  (given) => {
    expect(chooseLimit({ ...QUORUM, ...given })).toEqual({});
  },
);
