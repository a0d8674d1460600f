import { expect, test } from "vitest";
import { equalizeTrials } from "../../src/batch/sweep/same-trials.js";
import { loadDatabases, resolveSetting, type Setting } from "../../src/batch/sweep/settings.js";
import { createPlan } from "../../src/config/choose-plan.js";

const databases = await loadDatabases([{}]);
const SHORT = { simulate: "", nemesis: "partition", timeLimit: "11" };

const equalize = (settings: readonly Setting[], fixed: Setting = SHORT) =>
  equalizeTrials(databases, { fixed, settings, seed: 1 }).map((trials, i) => ({
    ...settings[i],
    ...trials,
  }));

function listFamilies(setting: Setting): readonly string[] {
  const resolved = resolveSetting(databases, { ...SHORT, ...setting }, 1);
  if (!resolved.ok) throw new Error(resolved.problems.join());
  return [
    ...new Set(
      createPlan(resolved.value)
        .known.filter((trial) => !trial.measuresFailover)
        .map(({ name, family = name }) => family),
    ),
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
  ["have no faults", [{ mode: "raft" }, { mode: "quorum" }], { simulate: "" }],
  ["name their trials", [{ mode: "raft" }, { mode: "quorum" }], { ...SHORT, trials: "isolated" }],
])("settings that %s are not changed", (_, settings, fixed) => {
  expect(equalize(settings, fixed)).toEqual(settings);
});

const QUORUM = { simulate: "", mode: "quorum", nemesis: "partition,kill" };
const SIZES = [{ nodes: "3" }, { nodes: "5" }];

test("unless a time limit is given, the clusters lose their majority", () => {
  const losesMajority = (fixed: Setting) =>
    equalize(SIZES, fixed).map(({ trials }) => trials!.includes("majority lost"));

  expect(losesMajority(QUORUM)).toEqual([true, true]);
  expect(losesMajority({ ...QUORUM, timeLimit: "5" })).toEqual([false, false]);
});

test.each<[Setting, Setting]>([
  [{ timeLimit: "3" }, { timeLimit: "20" }],
  [{ nemesis: "kill" }, { nemesis: "partition" }],
])("the settings %j and %j keep their own trials", (...settings) => {
  expect(equalize(settings).map(listFamilies)).toEqual(settings.map(listFamilies));
});
