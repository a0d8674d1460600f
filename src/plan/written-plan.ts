/**
 * Plans whose trials are all known before the run: a schedule that a user wrote, or the trials of
 * an earlier run. Pure.
 */

import type { TimedFault } from "../../nemesis/fault.js";
import {
  changeFaults,
  findNeeds,
  listFaults,
  NO_FAULT,
  type Plan,
  type Step,
  type Trial,
} from "../core/trial.js";

export const createWrittenPlan = (trials: readonly Trial[]): Plan => ({
  known: trials,
  needs: findNeeds(trials),
  *trials() {
    yield* trials;
    return [];
  },
});

/** A schedule is one trial. Its times count from the first operation, so it has no warm-up. */
export const wrapSchedule = (faults: readonly TimedFault[], forMs: number): Trial => ({
  name: faults.length === 0 ? NO_FAULT : "scheduled faults",
  steps: [{ faults, forMs }],
  warmUpWrites: 0,
});

/** Cuts off the steps, and the faults in them, that would begin after the time limit. */
export function limitTime(trials: readonly Trial[], timeLimitMs: number): readonly Trial[] {
  let leftMs = timeLimitMs;
  const shorten = (step: Step): readonly Step[] => {
    const forMs = Math.min(step.forMs, leftMs);
    leftMs -= forMs;
    return forMs <= 0
      ? []
      : [{ ...step, forMs, faults: step.faults.filter(({ atMs }) => atMs < forMs) }];
  };
  return trials
    .map((trial) => ({ ...trial, steps: trial.steps.flatMap(shorten) }))
    .filter(({ steps }) => steps.length > 0)
    .map(renameIfCalm);
}

/** Renames a trial that has lost all its faults, because its name describes those faults. */
export const renameIfCalm = (trial: Trial): Trial =>
  listFaults([trial]).length > 0 ? trial : { ...trial, name: NO_FAULT };

/** Returns a function that numbers the faults f1, f2 and so on, across all trials that it gets. */
export function createNumbering(): (trial: Trial) => Trial {
  let count = 0;
  return (trial) => changeFaults(trial, (fault) => ({ ...fault, id: `f${++count}` }));
}

/**
 * A fault that waits for a write begins after half of its time at the latest, because there may be
 * no write.
 */
export const limitWriteWait = (fault: TimedFault): TimedFault =>
  fault.after === "write" ? { ...fault, withinMs: Math.floor(fault.forMs / 2) } : fault;
