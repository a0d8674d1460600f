/** Builds a walk again from a trial that has run, with the requests that it has sent. Pure. */

import type { Instruction, Trial } from "../trial.js";
import type { WalkStep } from "../walk.js";
import type { SentRequest } from "../workload/generator.js";
import type { PlanInput } from "./cast.js";
import { buildWalk, changesVersion, findStep, renameNodes } from "./walk.js";
import { createNumbering } from "./written-plan.js";

/** How a repetition differs from its walk. */
export interface WalkChange {
  /** The positions of the steps that stay, in ascending order. Default: all. */
  readonly places?: readonly number[];
  /** Each node takes the part of the node that is so many places before it. Default: 0. */
  readonly turn?: number;
  /** As in `Walk`. Default: as it was. */
  readonly isSlow?: boolean;
  /** Replaces fields of each step. */
  readonly step?: Partial<WalkStep>;
}

/** Returns any other trial than a walk as it is. The repetition aims at no situation. */
export function repeatWalk(trial: Trial, input: PlanInput, change: WalkChange = {}): Trial {
  const { walk } = trial;
  if (walk === undefined) return trial;

  const { nodes } = input.test;
  const { places = [...walk.steps.keys()], turn = 0, isSlow = walk.isSlow } = change;
  const rename = (node: string): string => nodes[(nodes.indexOf(node) + turn) % nodes.length]!;
  const steps = places.map((place) =>
    renameNodes({ ...walk.steps[place]!, ...change.step }, rename),
  );
  const rebuilt = buildWalk(input, { ...walk, steps, isSlow });

  const recorded = listRecorded(trial);
  const slots = nameSlots(rebuilt, (step) => places[step]!);
  const actions = rebuilt.actions.map((instruction, position): Instruction => {
    const same = recorded.get(slots[position]!);
    return same && "request" in instruction ? { ...instruction, same } : instruction;
  });
  return createNumbering()({ ...rebuilt, name: trial.name, purpose: trial.purpose, actions });
}

/** The requests of a trial by their slots. Those that it has sent replace those that it was given. */
function listRecorded(trial: Trial): ReadonlyMap<string, readonly SentRequest[]> {
  const slots = nameSlots(trial, (step) => step);
  const entries = trial.actions.flatMap((instruction, position) => {
    const requests = trial.sent?.[position] ?? ("same" in instruction ? instruction.same : null);
    return requests ? [[slots[position]!, requests] as const] : [];
  });
  return new Map(entries);
}

/**
 * Gives each instruction a name that stays when other steps are left out, such as "step 3, send write,
 * the first". `toPlace` gives the position that a step had in the walk that is repeated.
 */
function nameSlots(trial: Trial, toPlace: (step: number) => number): readonly string[] {
  const counts = new Map<string, number>();
  return trial.actions.map((instruction, position) => {
    const step = findStep(trial, position);
    const request = "request" in instruction ? instruction.request : "";
    const name = `${step === null ? "start" : toPlace(step)} ${instruction.kind} ${request}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return `${name} ${counts.get(name)}`;
  });
}

/**
 * A step ends after a time, so a slower election or a later answer would look like a fix. A slow copy
 * waits for both. A cluster can change its version only once, so a walk that does so has no such copy.
 */
export const hasSlowCopy = ({ walk }: Trial): boolean => walk?.steps.some(changesVersion) === false;

/** These trials, and then a slow copy of each of their walks. */
export function addSlowWalks(trials: readonly Trial[], input: PlanInput): readonly Trial[] {
  const slow = trials.filter(hasSlowCopy).map((one) => repeatWalk(one, input, { isSlow: true }));
  return [...trials, ...slow.map(createNumbering("slow"))];
}
