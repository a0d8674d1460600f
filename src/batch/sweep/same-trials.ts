/** Gives all settings of a sweep the same trials. Pure. */

import { PLAN_OPTIONS } from "../../config/options.js";
import { createPlan } from "../../config/choose-plan.js";
import { type Databases, isAboutFaults, planSetting, type Setting } from "./settings.js";
import type { SweepPlan } from "./sweep-plan.js";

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
  const listFamilies = (setting: Setting): readonly string[] => {
    const planned = planSetting(databases, { ...fixed, ...setting }, seed);
    return planned.ok
      ? createPlan(planned.value).known.map(({ name, family = name }) => family)
      : [];
  };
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

const nameGroup = (setting: Setting): string =>
  JSON.stringify(
    Object.entries(setting).filter(([field]) => isAboutFaults(field) || field === "timeLimit"),
  );
