/**
 * A situation may be missed by chance, and a replica may not have been ready to take over. So a trial
 * may get a second chance, and the replica some time.
 */

import { countSituations, LONG_MS, listMissed } from "../../checker/run/situations.js";
import { wait } from "../core/plan/cast.js";
import { createNumbering } from "../core/plan/written-plan.js";
import { insertInstruction, isWalk, type Trial } from "../core/trial.js";
import { describeBlocked, findBlocked } from "./failover.js";
import { readBack } from "./read-back.js";
import { type Run } from "./run-context.js";
import { runTrial } from "./run-trial.js";
import type { NextTrial, TrialOutcome } from "./trial-source.js";

/** Runs a trial, and once more if it has missed its aim. `position` counts the trials of the run from 1. */
export async function runWithSecondChance(
  run: Run,
  { trial, givesUpEarly }: NextTrial,
  position: number,
): Promise<TrialOutcome> {
  const outcome = await (givesUpEarly ? tryFirstTakeover : runTrial)(run, trial);
  const stuck = findBlocked(trial, outcome);
  const hasMissed = outcome.hasRecovered && (stuck !== undefined || hasMissedAim(run, trial));
  if (!hasMissed || !(await readBack(run, trial, outcome))) return outcome;

  if (stuck) {
    run.observer.note(
      `kvtest: ${describeBlocked(stuck)}, so the trial runs once more. If the database has no failover, "failover: never" in its definition says so.`,
    );
  }
  const later = stuck ? insertInstruction(trial, 0, wait(LONG_MS)) : trial;
  return runTrial(run, createNumbering(`t${position}f`)(later));
}

/** Of the usual limit of nine failovers, this leaves time for an election that ends in a tie. */
const FIRST_TAKEOVER_SHARE = 1 / 3;

/**
 * In a new cluster, the followers may not be able to vote yet, and then no wait helps. So the first
 * takeover is given up early. That decides nothing, because the second chance has the whole time.
 */
async function tryFirstTakeover(run: Run, trial: Trial): Promise<TrialOutcome> {
  const actions = trial.actions.map((instruction) =>
    instruction.kind === "await-takeover" && instruction.limitMs !== undefined
      ? { ...instruction, limitMs: Math.ceil(FIRST_TAKEOVER_SHARE * instruction.limitMs) }
      : instruction,
  );
  const outcome = await runTrial(run, { ...trial, actions });
  // A repetition of this run gets the limits of the plan.
  return { ...outcome, actions: trial.actions.slice(0, outcome.actions.length) };
}

/** Whether a situation at which the trial aims has not come about, although nothing is in its way. */
function hasMissedAim(run: Run, trial: Trial): boolean {
  const { aims = [] } = trial;
  const soFar = aims.length > 0 && !isWalk(trial) && run.checks.readHistory();
  return listMissed(soFar ? countSituations(soFar) : null).some(({ id }) =>
    aims.some((aim) => aim === id),
  );
}
