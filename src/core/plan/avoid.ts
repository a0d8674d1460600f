/** The shares of a search that goes around some traits. Pure. */

import { COMPETING_CLIENTS, LONG_ABSENCE, listTraitsOfEffect } from "../traits.js";
import { FAILED_SYNC, POWER_FAILURE, SLOW_DISK } from "../trial.js";
import type { PlanInput } from "./cast.js";
import { LOAD, listShares, type Share } from "./shares.js";

/** The traits that are no fault, with the shares that are made of them. */
const SHARES_OF_TRAIT = new Map([
  [COMPETING_CLIENTS, ["busy", "disk", "waiting", LOAD]],
  [LONG_ABSENCE, ["long"]],
  ["slow-disk", ["partial"]],
]);

/** Returns the test without the faults that have these traits, and those of its shares that lack them too. */
export function avoidTraits(
  input: PlanInput,
  traits: readonly string[],
): { readonly input: PlanInput; readonly shares: readonly Share[] } {
  const isAvoided = (effect: string): boolean =>
    listTraitsOfEffect(effect).some((trait) => traits.includes(trait));
  const dropped = [
    ...(isAvoided(POWER_FAILURE) ? ["damage"] : []),
    ...(isAvoided(SLOW_DISK) || isAvoided(FAILED_SYNC) ? ["disk"] : []),
  ];

  const { test } = input;
  const faults = test.nemesis.faults.filter((kind) => !isAvoided(kind) && !dropped.includes(kind));
  const narrowed = { ...input, test: { ...test, nemesis: { ...test.nemesis, faults } } };
  const names = [...traits.flatMap((trait) => SHARES_OF_TRAIT.get(trait) ?? []), ...dropped];
  return {
    input: narrowed,
    shares: listShares(narrowed).filter(({ name }) => !names.includes(name)),
  };
}
