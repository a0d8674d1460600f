/**
 * Traits: what a walk can have or lack, such as a restart. A defect that shows far more often with one has
 * it as its trigger (Groce et al., "Help, help, I'm being suppressed!", ISSRE 2013).
 */

import { FAULT_KINDS } from "../../nemesis/fault-kinds.js";
import { stopsNodes } from "../../nemesis/schedule/draw-faults.js";
import { FAILED_SYNC, POWER_FAILURE, SLOW_DISK } from "./trial.js";

export const RESTART = "restart";
/** Two writes of one key were open at the same time, and both succeeded. */
export const COMPETING_CLIENTS = "competing-clients";
/** A node was away for ten seconds. */
export const LONG_ABSENCE = "long-absence";

/** Nearly every walk has a partition, and a kill is one way to restart. */
const NO_TRAITS = ["partition", "kill", "action"];

/** The traits of a fault whose effect `listEffects` names so. An action is a trait under its own name. */
export const listTraitsOfEffect = (effect: string): readonly string[] => [
  ...(effect === POWER_FAILURE || stopsNodes(effect) ? [RESTART] : []),
  ...(NO_TRAITS.includes(effect) ? [] : [effect.replaceAll(" ", "-")]),
];

/** All traits that the walks of a database with these actions may have. */
export const listPossibleTraits = (actions: readonly string[] = []): readonly string[] => [
  ...new Set([
    RESTART,
    COMPETING_CLIENTS,
    LONG_ABSENCE,
    ...[POWER_FAILURE, SLOW_DISK, FAILED_SYNC, ...FAULT_KINDS, ...actions].flatMap(
      listTraitsOfEffect,
    ),
  ]),
];

const PHRASES = new Map([
  [RESTART, "a restart"],
  [COMPETING_CLIENTS, "competing clients"],
  [LONG_ABSENCE, "a long absence"],
  ["power-failure", "a power failure"],
  ["slow-disk", "a slow disk"],
  ["failed-sync", "a failed sync"],
  ["pause", "a pause"],
  ["delay", "a delay"],
  ["upgrade", "an upgrade"],
  ["new-address", "a new address"],
]);

/** The words that follow "with" or "without". */
export const describeTrait = (trait: string): string => PHRASES.get(trait) ?? trait;

/** A defect that a suite accepts. A failed test prints such an entry, with what it has seen. */
export interface KnownDefect {
  /** Its name, as a failed test prints it, such as `lost-writes`. */
  readonly defect: string;
  /** The kinds of violation that it accepts, such as `stale read`. Default: all with that name. */
  readonly kinds?: readonly string[];
  /** For a crash: the places that it accepts, each the first frames of a stack, such as `recover < main`. Default: any. */
  readonly places?: readonly string[];
  /** The most writes that may be lost at once, in a row or of those between two faults, or all. Default: any number. */
  readonly maxLost?: number | "all";
  /** The trait without which a failure of that name is a new defect, such as `restart`. Default: none is new. */
  readonly trigger?: string;
  /** For people, such as the address of its issue. */
  readonly note?: string;
}
