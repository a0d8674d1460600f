/** Gives all settings of a sweep the same trials, and enough to show their differences. Pure. */

import { WALK } from "../../../checker/run/run-record.js";
import { createPlan } from "../../config/choose-plan.js";
import { PLAN_OPTIONS } from "../../config/options.js";
import { HALF_DONE_WRITES, MAJORITY_LOST } from "../../plan/named-trials.js";
import { REFERENCE } from "../../reference/reference.js";
import { type Databases, isAboutFaults, resolveSetting, type Setting } from "./settings.js";
import type { SweepPlan } from "./sweep-plan.js";

/**
 * Which trials begin within a time limit depends on the cluster and on its speed. So each setting
 * gets the option `trials`: all that one of them is expected to have, as far as all of them can
 * have those. Settings with other faults or another time limit are meant to differ.
 */
export function equalizeTrials(
  databases: Databases,
  { fixed, settings, seed }: Pick<SweepPlan, "fixed" | "settings" | "seed">,
): readonly Setting[] {
  const listFamilies = (setting: Setting): readonly string[] =>
    planFamilies(databases, { ...fixed, ...setting }, seed);

  const isGiven = (option: string, setting: Setting): boolean =>
    option in
    { ...databases.get(setting["db"] ?? fixed["db"] ?? REFERENCE)?.options, ...fixed, ...setting };

  const chooseTrials = (group: readonly Setting[]): string => {
    // Settings that survive the loss of one node differ only once a majority is gone.
    const inOrder = isGiven("timeLimit", group[0]!)
      ? []
      : listFamilies({ ...group[0], timeLimit: "1h" });
    const more = inOrder.slice(0, inOrder.indexOf(MAJORITY_LOST) + 1);
    const expected = group.flatMap(listFamilies);
    if (expected.length === 0) return "";

    const wanted = [...new Set([...expected, ...more])].sort();
    const possible = group.map((setting) => listFamilies({ ...setting, trials: "all" }));
    return wanted
      .filter((family) => possible.every((families) => families.includes(family)))
      .join();
  };

  const chosen = new Map<string, string>();
  return settings.map((setting): Setting => {
    if (PLAN_OPTIONS.some((option) => isGiven(option, setting))) return {};
    const group = nameGroup(setting);
    if (!chosen.has(group)) {
      chosen.set(group, chooseTrials(settings.filter((other) => nameGroup(other) === group)));
    }
    const trials = chosen.get(group)!;
    return trials === "" ? {} : { trials };
  });
}

/**
 * Scripts under load measure a setting, but they miss violations that need a rare order of events.
 * So each setting whose trials kvtest has chosen is listed once more, with trials that try to refute
 * what the first run has left standing. They have a cluster of their own, because walks need a relay
 * between the nodes, which would add to the latencies.
 */
export function addRefutations(
  databases: Databases,
  plan: Required<Pick<SweepPlan, "fixed" | "settings" | "trials" | "seed">>,
): Pick<SweepPlan, "settings" | "trials" | "refutes"> {
  const { fixed, settings, trials, seed } = plan;

  const chooseOptions = (setting: Setting): Setting | undefined => {
    const resolved = resolveSetting(databases, { ...fixed, ...setting }, seed);
    if (!resolved.ok) return undefined;

    const { test, database } = resolved.value;
    const delay = database.tolerance.withoutFaults?.includes("delay") ? [] : ["delay"];
    const nemesis = [...new Set([...test.nemesis.faults, ...delay])].join();
    const choices: Setting[] = [
      { nemesis, trials: `${WALK},${HALF_DONE_WRITES}` },
      { trials: WALK },
    ];
    return choices.find(
      (one) => resolveSetting(databases, { ...fixed, ...setting, ...one }, seed).ok,
    );
  };

  const added = settings.flatMap((setting, index) => {
    const options = "trials" in trials[index]! && chooseOptions(setting);
    return options ? { setting, index, options } : [];
  });
  return {
    settings: [...settings, ...added.map(({ setting }) => setting)],
    trials: [...trials, ...added.map(({ options }) => options)],
    refutes: [...settings.map(() => null), ...added.map(({ index }) => index)],
  };
}

/** Lists the families of the standard trials that a setting would have. */
function planFamilies(databases: Databases, setting: Setting, seed: number): readonly string[] {
  const resolved = resolveSetting(databases, setting, seed);
  const plan = resolved.ok ? createPlan(resolved.value) : null;
  const trials =
    plan?.kind === "standard" ? plan.known.filter((trial) => !trial.measuresFailover) : [];
  return trials.map(({ name, family = name }) => family);
}

/** Returns the same text for settings that are meant to have the same trials. */
const nameGroup = (setting: Setting): string =>
  JSON.stringify(
    Object.entries(setting).filter(([field]) => isAboutFaults(field) || field === "timeLimit"),
  );
