/** For how long a search goes on after its time, and why. Pure. */

import { maxBy, sumBy } from "es-toolkit";
import { memoize } from "../../../checker/base/memoize.js";
import { drawTrial } from "../../core/plan/shares.js";
import { estimateDuration, type Instruction, type Trial } from "../../core/trial.js";
import { listTrialRecords, type SearchRecord } from "../record/records.js";
import { isNeeded, type TrialRecord } from "../record/trial.js";
import type { Overtime, SearchState } from "./policy.js";
import type { SubjectShare, TrialShare } from "./shares.js";

interface NeededShares {
  readonly all: readonly SubjectShare[];
  readonly lacking: readonly SubjectShare[];
}

/**
 * The time for which the search will go on, if that is more than `leftMs`. It still needs a trial of each
 * of the `lacking` shares, and waits for its parked clusters.
 */
export function findOvertime(
  { all, lacking }: NeededShares,
  state: SearchState,
  leftMs: number,
): Overtime | undefined {
  const pace = lacking.length === 0 ? 1 : measurePace(all, state.records);
  const times = [estimateTrials(lacking, state, pace), findLongestWait(state)];
  // A limit says little while there is time, because most waits end long before theirs.
  const longer = times.flatMap((one) => (one && leftMs <= (one.isLimit ? 0 : one.ms) ? one : []));
  return maxBy(longer, ({ ms }) => ms);
}

const listDrawn = memoize<TrialShare, Map<string, Trial>>(() => new Map());

/** Each report of the progress asks for the same trials again, and drawing them takes long. */
function recallTrial(share: TrialShare, request: Parameters<typeof drawTrial>[2]): Trial {
  const drawn = listDrawn(share);
  const key = JSON.stringify(request);
  if (!drawn.has(key)) drawn.set(key, drawTrial(share.resolved, share.own, request));
  return drawn.get(key)!;
}

const findFailover = (records: readonly SearchRecord[]): TrialRecord["failover"] =>
  listTrialRecords(records).findLast((one) => one.failover?.state === "known")?.failover;

/** How many times as long as usual the needed trials have taken, with this store on this machine. */
function measurePace(shares: readonly SubjectShare[], records: readonly SearchRecord[]): number {
  const failover = findFailover(records);
  const ended = listTrialRecords(records).flatMap((trial) => {
    const share = shares.find(({ name }) => name === trial.share);
    const hasWaited = trial.end === "late" || trial.end === "waiting";
    if (share === undefined || !("own" in share) || !isNeeded(trial) || hasWaited) return [];

    const drawn = recallTrial(share, { ...trial, failover });
    return { tookMs: trial.tookMs, usualMs: estimateDuration([drawn]) };
  });
  const usualMs = sumBy(ended, (one) => one.usualMs);
  return usualMs === 0 ? 1 : Math.max(1, sumBy(ended, ({ tookMs }) => tookMs) / usualMs);
}

export function findLongestWait({ others }: SearchState): Overtime | undefined {
  const { waitLeftMs = 0, suspected } = maxBy(others, (one) => one.waitLeftMs ?? 0) ?? {};
  const reasons = [suspected === "hang" ? "a possible hang" : "nodes that differ"];
  return waitLeftMs > 0 ? { ms: waitLeftMs, isLimit: true, reasons } : undefined;
}

/**
 * Estimates the time that one needed trial of each of these shares still takes. Once they are all
 * overdue, only the limits of their waits are known. Returns undefined if not even those are left.
 */
function estimateTrials(
  lacking: readonly SubjectShare[],
  { records, others }: SearchState,
  pace: number,
): Overtime | undefined {
  const failover = findFailover(records);
  const jobs = lacking.flatMap((share) => {
    // The waits of a simulation take no real time.
    if (!("own" in share) || share.resolved.test.simulated) return [];

    const running = others.find(({ job }) => job?.share === share.name && isNeeded(job));
    const next = { number: 0, purpose: "situation", isShort: share.hasShortWalk } as const;
    const request = { ...(running?.job ?? next), failover };
    return { trial: recallTrial(share, request), tookMs: running?.tookMs ?? 0 };
  });

  const findTimeLeft = (measure: (trial: Trial) => number): number => {
    const times = jobs.map(({ trial, tookMs }) => Math.max(0, measure(trial) - tookMs));
    return Math.max(...times, sumBy(times, (ms) => ms) / Math.max(1, others.length));
  };
  const reasons = lacking.map(({ name }) => name);
  const usualMs = findTimeLeft((trial) => pace * estimateDuration([trial]));
  if (usualMs > 0) return { ms: usualMs, isLimit: false, reasons };

  const limitMs = findTimeLeft(sumLimits);
  return limitMs > 0 ? { ms: limitMs, isLimit: true, reasons } : undefined;
}

const sumLimits = ({ actions }: Trial): number => sumBy(actions, findLimit);

function findLimit(instruction: Instruction): number {
  if (instruction.kind === "sleep") return instruction.ms;
  if (instruction.kind === "repeat") return instruction.withinMs ?? instruction.limitMs;
  return ("limitMs" in instruction && instruction.limitMs) || 0;
}
