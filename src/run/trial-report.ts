/** Says what a trial has shown, as the plain data that a search keeps. */

import { union } from "es-toolkit";
import { blameMachine } from "../../checker/run/machine.js";
import { hasFailedOver, type Outage } from "../../checker/run/outages.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { countSituations, listSituationsByTrial } from "../../checker/run/situations.js";
import {
  hasUpgrades,
  isDamagingWalk,
  type ServiceWithout,
  type Trial,
  type TrialEnd,
  type TrialReport,
} from "../core/trial.js";
import { findBlocked } from "./failover.js";
import { servesEveryKey } from "./probe-keys.js";
import { type Run } from "./run-context.js";
import type { EndedTrial, TrialOutcome } from "./trial-source.js";

/** `isRerun` is as in `PickedTrial`. */
export async function reportTrial(
  run: Run,
  ended: EndedTrial,
  isRerun: boolean,
): Promise<TrialReport> {
  const { trial, outcome, effects, traits, failover, canGoOn } = ended;
  const end = canGoOn && !outcome.isCut ? nameReadBackEnd(outcome) : "cut";
  return {
    situations: isRerun ? listSettled(run) : undefined,
    effects,
    traits,
    aim: countAim(run, trial, outcome),
    failover,
    ...(trial.purpose === "survival" && (await describeServices(run, outcome))),
    end: hasLostFailover(run, trial, outcome) ? "no-takeover" : end,
    // A rerun would count as a pass at once, although it could not have shown every defect.
    isLast: !canGoOn || (isRerun && run.agreement.isLacking) || isUsedUp(run, trial),
  };
}

/**
 * Whether the cluster can show nothing more. It ends at its first violation that is not accepted, so that
 * the trial which caused it is the last one.
 */
const isUsedUp = ({ endTrials, changes, baseline, checks }: Run, trial: Trial): boolean =>
  endTrials.aborted ||
  hasUpgrades(trial) ||
  isDamagingWalk(trial) ||
  changes.hasRiskedData ||
  baseline.failover?.state === "blocked" ||
  checks.hasViolation() ||
  checks.hasShownKnown;

export const nameReadBackEnd = ({ hasStalled }: TrialOutcome): TrialEnd =>
  hasStalled ? "stalled" : "whole";

/** The report of the last trial of a series, with what the earlier ones have gone through. */
export const joinReports = (reports: readonly TrialReport[]): TrialReport =>
  reports.reduce((earlier, later) => ({
    ...later,
    effects: union(earlier.effects, later.effects),
    situations: union(earlier.situations ?? [], later.situations ?? []),
    end: later.end === "whole" ? earlier.end : later.end,
    isLast: earlier.isLast || later.isLast,
  }));

/** The situations that the latest trial went through, and those that the definition rules out. */
function listSettled(run: Run): readonly string[] {
  const soFar = run.checks.readHistory();
  if (!soFar) return [];

  const ruledOut = countSituations(soFar)?.situations.filter(({ isRuledOut }) => isRuledOut) ?? [];
  return [...listSituationsByTrial(soFar).at(-1)!, ...ruledOut.map(({ id }) => id)];
}

/** Says what the probes of the outages have found, unless something else may have blocked a key. */
async function describeServices(
  run: Run,
  { outages, hasStalled, starvedShare }: TrialOutcome,
): Promise<Pick<TrialReport, "services" | "aim">> {
  const blocked = outages.find((outage) => describeService(outage)[0]?.blocked);
  // A walk also ends if keys are blocked between two outages, and then has not tried the rest.
  let obstacle = hasStalled ? "some writes failed with all nodes up" : null;
  if (blocked) obstacle = await findOtherCause(run, blocked, starvedShare);
  if (obstacle === null) return { services: outages.flatMap(describeService) };
  return { aim: { name: "every key was tried", count: 0, obstacle } };
}

/** Why keys may have been blocked in this outage, other than for the nodes that were away. */
async function findOtherCause(
  run: Run,
  outage: Outage,
  starvedShare?: number,
): Promise<string | null> {
  const ofMachine = blameMachineFor(run, outage, starvedShare);
  if (ofMachine !== null) return ofMachine;

  // The control: the nodes are back, and the probe keys have not been written since.
  const kind = describeService(outage)[0]!.blocked!;
  return (await servesEveryKey(run, kind))
    ? null
    : `some ${kind}s also failed after the nodes were back`;
}

function blameMachineFor(run: Run, outage: Outage, starvedShare?: number): string | null {
  const { to, fromMs, toMs } = outage;
  const soFar = run.checks.readHistory();
  const record = soFar && readRunRecord(soFar);
  const wait = { index: to, time: 1e6 * toMs, waitedMs: toMs - fromMs, starvedShare };
  return (record && blameMachine(record, wait)?.why) ?? null;
}

/** As in `TrialEnd`. Before its first takeover, the followers of a cluster may not be able to vote yet. */
function hasLostFailover(run: Run, trial: Trial, outcome: TrialOutcome): boolean {
  const blocked = findBlocked(trial, outcome);
  return (
    blocked !== undefined &&
    run.tracker.timeline.outages.some(hasFailedOver) &&
    blameMachineFor(run, blocked, outcome.starvedShare) === null
  );
}

/** The list is empty if the probes have not tried every key. */
function describeService({ nodes, keys, lastKeys }: Outage): readonly ServiceWithout[] {
  if (keys.blocked.length > 0) return [{ nodes, blocked: "write" }];

  const reads = lastKeys.find(({ kind }) => kind === "read");
  if (reads === undefined || keys.served.length === 0) return [];
  return [{ nodes, blocked: reads.blocked.length > 0 ? "read" : null }];
}

/** How often the cluster has been in the situation at which the trial aims, if there is one. */
function countAim(run: Run, { aims = [] }: Trial, { untested }: TrialOutcome): TrialReport["aim"] {
  const soFar = aims.length > 0 && run.checks.readHistory();
  const found = soFar && countSituations(soFar)?.situations.find(({ id }) => id === aims[0]);
  if (!found) return undefined;

  // What the trial had to leave out is an obstacle too. A try with other nodes may not meet it.
  const { name, count, obstacle, isRuledOut } = found;
  return { name, count, obstacle: obstacle ?? untested[0]?.why ?? null, isRuledOut };
}
