/** Gives all settings of a sweep the same trials, and enough to show their differences. Pure. */

import { PLAN_OPTIONS } from "../../config/options.js";
import { createPlan } from "../../config/choose-plan.js";
import { MAJORITY_LOST } from "../../plan/scripts.js";
import { type Databases, isAboutFaults, planSetting, type Setting } from "./settings.js";
import type { SweepPlan } from "./sweep-plan.js";

/** The time limits that are tried if the default is too short, in seconds. */
const LONGER_LIMITS = ["20", "25", "30", "40", "50", "60"];

/**
 * Settings that survive the loss of one node differ only once a majority is gone. So the time limit
 * grows until every setting that can have that trial has room for it. Nothing is added if the user,
 * or the file of a database, names a time limit or the trials.
 */
export function chooseTimeLimit(
  databases: Databases,
  { fixed, settings, seed }: Pick<SweepPlan, "fixed" | "settings" | "seed">,
): Setting {
  const given = [fixed, ...settings, ...[...databases.values()].map(({ options }) => options)];
  const isNamed = (name: string): boolean => given.some((options) => name in options);
  if (["timeLimit", ...PLAN_OPTIONS].some(isNamed)) return {};

  const losesMajority = (setting: Setting, limit: Setting): boolean =>
    planFamilies(databases, { ...fixed, ...setting, ...limit }, seed).includes(MAJORITY_LOST);
  const limits: readonly Setting[] = [{}, ...LONGER_LIMITS.map((timeLimit) => ({ timeLimit }))];
  const canLoseMajority = settings.filter((setting) => losesMajority(setting, limits.at(-1)!));
  return limits.find((limit) => canLoseMajority.every((setting) => losesMajority(setting, limit)))!;
}

/**
 * Which trials fit into a time limit depends on the cluster: one with a leader needs two to take
 * one node down, and one without needs a trial for each node. If settings differ in this way, each
 * gets `trials`: all that one of them would have had, as far as all of them can have those.
 * Settings with other faults or another time limit are meant to differ.
 */
export function equalizeTrials(
  databases: Databases,
  { fixed, settings, seed }: Pick<SweepPlan, "fixed" | "settings" | "seed">,
): readonly Setting[] {
  const listFamilies = (setting: Setting): readonly string[] =>
    planFamilies(databases, { ...fixed, ...setting }, seed);

  // The result is empty if the settings of the group already have the same trials.
  const chooseTrials = (group: readonly Setting[]): string => {
    const own = group.map(listFamilies);
    const wanted = [...new Set(own.flat())].sort();
    if (own.every((families) => wanted.every((family) => families.includes(family)))) return "";
    const possible = group.map((setting) => listFamilies({ ...setting, trials: "all" }));
    return wanted
      .filter((family) => possible.every((families) => families.includes(family)))
      .join();
  };

  const chosen = new Map<string, string>();
  return settings.map((setting) => {
    if (PLAN_OPTIONS.some((option) => option in fixed || option in setting)) return setting;
    const group = nameGroup(setting);
    if (!chosen.has(group)) {
      chosen.set(group, chooseTrials(settings.filter((other) => nameGroup(other) === group)));
    }
    const trials = chosen.get(group)!;
    return trials === "" ? setting : { ...setting, trials };
  });
}

/** Lists the families of the trials that a setting would have. */
function planFamilies(databases: Databases, setting: Setting, seed: number): readonly string[] {
  const planned = planSetting(databases, setting, seed);
  return planned.ok ? createPlan(planned.value).known.map(({ name, family = name }) => family) : [];
}

/** Returns the same text for settings that are meant to have the same trials. */
const nameGroup = (setting: Setting): string =>
  JSON.stringify(
    Object.entries(setting).filter(([field]) => isAboutFaults(field) || field === "timeLimit"),
  );
