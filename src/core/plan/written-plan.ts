/**
 * Plans whose trials are all known before the run: a schedule that a user wrote, or the trials of
 * an earlier run. Pure.
 */

import type { TimedFault } from "../../../nemesis/fault.js";
import {
  estimateDuration,
  findNeeds,
  type Instruction,
  isPlainWalk,
  NO_FAULT,
  needsSyncs,
  type Plan,
  type Trial,
} from "../trial.js";
import { wait } from "./cast.js";

export const createWrittenPlan = (trials: readonly Trial[]): Plan => ({
  known: trials,
  needs: {
    ...findNeeds(trials),
    ...(trials.every(isPlainWalk) && { isPlain: true }),
    ...(trials.some(needsSyncs) && { followsSyncs: true }),
  },
  async *trials() {
    yield* trials;
    return [];
  },
});

/** A schedule is one trial. Its times count from the first operation, so it has no warm-up. */
export const wrapSchedule = (faults: readonly TimedFault[], forMs: number): Trial => ({
  name: faults.length === 0 ? NO_FAULT : "scheduled faults",
  purpose: "named",
  actions: toInstructions(faults, forMs),
});

/** Turns faults with times into instructions that take `lengthMs` in all. */
export function toInstructions(
  faults: readonly TimedFault[],
  lengthMs: number,
): readonly Instruction[] {
  const actions: Instruction[] = [];
  let nowMs = 0;
  for (const { id, atMs, fault, ...timing } of faults.toSorted((a, b) => a.atMs - b.atMs)) {
    if (atMs >= lengthMs) break;
    if (atMs > nowMs) actions.push(wait(atMs - nowMs));
    actions.push({ kind: "inject", fault, id, ...timing });
    nowMs = atMs;
  }
  return [...actions, wait(lengthMs - nowMs)];
}

/** The trials that are expected to begin within the time limit. */
export const limitTime = (trials: readonly Trial[], timeLimitMs: number): readonly Trial[] =>
  trials.filter((_, i) => estimateDuration(trials.slice(0, i)) < timeLimitMs);

/** Returns a function that names the faults f1, f2 and so on, across all trials that it gets. */
export function createNumbering(prefix = "f"): (trial: Trial) => Trial {
  let count = 0;
  const ids = new Map<string, string>();
  const rename = (instruction: Instruction): Instruction => {
    if (instruction.kind === "revert") {
      return { ...instruction, id: ids.get(instruction.id) ?? instruction.id };
    }
    if (instruction.kind !== "inject") return instruction;

    ids.set(instruction.id, `${prefix}${++count}`);
    return { ...instruction, id: `${prefix}${count}` };
  };
  return (trial) => ({ ...trial, actions: trial.actions.map(rename) });
}

/**
 * A fault that waits for a write begins after half of its time at the latest, because there may be
 * no write.
 */
export const limitWriteWait = (fault: TimedFault): TimedFault =>
  fault.after === "write" ? { ...fault, withinMs: Math.floor(fault.forMs / 2) } : fault;
