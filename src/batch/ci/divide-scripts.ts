/** Divides the scripts of a test among the machines of `--shard`. Pure. */

import { minBy } from "es-toolkit";
import { addTo } from "../../../checker/base/lists.js";
import {
  dropRepeated,
  estimateDuration,
  listSharedTrials,
  type Plan,
  type Trial,
} from "../../core/trial.js";

const familyOf = ({ name, family = name }: Trial): string => family;

/**
 * Gives the longest family to the part with the least work, and so on. The first of `parts` also
 * gets a test that cannot be divided, which has no `arrange`. The result does not depend on the seed,
 * because the machines may draw different ones.
 */
export function divideScripts(arrange: Plan["arrange"], parts: readonly number[]) {
  // No cluster runs yet, so the plans with and without a leader must both be divided.
  const plans = ["leader", null].map((leader) =>
    listSharedTrials(arrange?.({ leader }).trials ?? []),
  );
  const work = parts.map((part) => ({ part, seconds: 0 }));
  const owners = new Map<string, number>();

  for (const trials of [...plans.map(dropRepeated), ...plans]) {
    const families = new Map<string, Trial[]>();
    for (const trial of trials.filter((one) => !one.isWalk && !one.measuresFailover)) {
      if (!owners.has(familyOf(trial))) addTo(families, familyOf(trial), trial);
    }

    const longestFirst = [...families]
      .map(([family, own]) => ({ family, seconds: Math.ceil(estimateDuration(own) / 1000) }))
      .toSorted((a, b) => b.seconds - a.seconds || (a.family < b.family ? -1 : 1));
    for (const { family, seconds } of longestFirst) {
      const least = minBy(work, (share) => share.seconds)!;
      least.seconds += seconds;
      owners.set(family, least.part);
    }
  }

  const partOf = (trial: Trial): number => owners.get(familyOf(trial)) ?? parts[0]!;
  const hasWork = (part: number): boolean =>
    part === parts[0] || plans.flat().some((trial) => trial.isWalk ?? partOf(trial) === part);
  return { partOf, hasWork };
}
