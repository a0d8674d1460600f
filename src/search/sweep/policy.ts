/** The policy of a sweep: each setting is measured, and then one search runs over all of them. Pure. */

import { maxBy, sortBy, sumBy, takeWhile } from "es-toolkit";
import type { CheckName } from "../../../checker/judge.js";
import { listLacks } from "../pool/evidence.js";
import { chooseJob, type ShareState, USUAL_TRIAL_MS } from "../pool/next-job.js";
import { findOvertime } from "../pool/overtime.js";
import {
  type ClusterState,
  type ClusterTest,
  countProgress,
  findTimeLeft,
  type Job,
  type Policy,
  type SearchProgress,
  type SearchState,
} from "../pool/policy.js";
import { createJob, describeShares, type SharePlan } from "../pool/share-jobs.js";
import {
  keepSettled,
  listClusterRecords,
  listEndedClusters,
  listTrialRecords,
  type SearchRecord,
} from "../record/records.js";
import { isNeeded, type JobLabel } from "../record/trial.js";
import { nameShare, type PlannedSetting, type PlannedSweep, SHARES } from "./plan.js";
import { listBest } from "./recommendation.js";
import { isOfSurvival, listViolations, nameFailure, reviewRecords } from "./review.js";
import { judgeSweep, type SettingSummary } from "./rows.js";

export const createSweepPolicy = (sweep: PlannedSweep): Policy => ({
  next(state) {
    const plan = planSearch(sweep, state.records);
    const label = chooseSweepJob(sweep.settings, describeShares(plan, state));
    if (label === null) return null;

    const job = createJob(label, plan, state);
    return { ...job, drawTest: (cluster) => fitTest(job.drawTest(cluster), job, sweep, state) };
  },

  isObsolete: (cluster, state) =>
    waitsAfterFailure(cluster, state) || isOverdue(sweep, cluster, state),
});

/** Once a setting has crashed or hung, nobody waits for its other clusters. */
const waitsAfterFailure = (cluster: ClusterState, { records }: SearchState): boolean =>
  cluster.isParked &&
  listClusterRecords(records).some(
    ({ group, summary }) => group === cluster.group && summary?.problem?.status === "invalid",
  );

/**
 * Whether the cluster would keep the sweep beyond its time, although its setting is refuted: it waits for
 * its nodes, or runs a walk that only a pass would need.
 */
function isOverdue(sweep: PlannedSweep, cluster: ClusterState, state: SearchState): boolean {
  const { job, group, isParked } = cluster;
  const setting = sweep.settings[group!]!;
  const share = setting.shares.find(({ name }) => name === job?.share);
  const fillsColumn = job !== null && (isOfSurvival(setting, job) || share?.count !== undefined);
  const goesOn = isParked || (job !== null && isNeeded(job) && !job.endsInTime);
  if (sweep.isSimulated || fillsColumn || !goesOn) return false;

  const isOver = findTimeLeft(state, planSearch(sweep, state.records).forMs) === 0;
  return isOver && reviewRecords(setting, state.records).missed.length > 0;
}

/** The time of a sweep counts from the end of the last whole run before the walks. */
function planSearch(
  { settings, forMs }: PlannedSweep,
  records: readonly SearchRecord[],
): SharePlan {
  const shares = settings.flatMap((setting) => setting.shares);
  const isOfWalk = (record: SearchRecord): boolean =>
    "share" in record && shares.some((one) => one.name === record.share && !("draw" in one));
  const beforeWalks = listClusterRecords(takeWhile(records, (record) => !isOfWalk(record)));
  return { shares, forMs: (beforeWalks.at(-1)?.endedMs ?? 0) + forMs };
}

/** Whether a job has the machine to itself, because its real latencies are measured. */
export const runsAlone = ({ drawTrial }: Job, { isSimulated }: PlannedSweep): boolean =>
  drawTrial === undefined && !isSimulated;

/** Fits the test of a new cluster to what its setting has shown so far. */
function fitTest(
  { resolved }: ClusterTest,
  job: Job,
  sweep: PlannedSweep,
  { records }: SearchState,
): ClusterTest {
  const setting = sweep.settings[job.group!]!;
  // A cluster ends at its first violation, so it must not expect what is known to fail.
  const open = listOpenChecks(setting, job.drawTrial === undefined ? [] : keepSettled(records));
  const expectedChecks = open.length > 0 ? open : resolved.test.expectedChecks;

  // Replicas that differ are waited for, which takes time only if they are real.
  const violated = listViolations(setting, records);
  const hasDiverged = violated.some(({ checker }) => checker === "converges");
  return {
    resolved: { ...resolved, test: { ...resolved.test, expectedChecks } },
    controls: {
      measured: sweep.isSimulated ? {} : { hasDiverged },
      // Recording messages would add to the latencies.
      messages: runsAlone(job, sweep) ? "none" : undefined,
    },
  };
}

/** What is missing are the settings whose clusters still work. A violation is a result here, and no defect. */
export function describeProgress(sweep: PlannedSweep, state: SearchState): SearchProgress {
  const working = state.others.filter(({ job, isParked }) => job !== null && !isParked);
  const missing = new Set(working.map(({ group }) => sweep.settings[group!]!.name));
  const plan = planSearch(sweep, state.records);
  const progress = { ...countProgress(state, plan.forMs), defects: 0, missing: [...missing] };
  const favourite = findFavourite(sweep.settings, describeShares(plan, state));

  // The sweep waits for all that its favourite lacks, and for the needed walks that have begun.
  const overtimes = sweep.settings.flatMap((setting) => {
    const { shares, records, judge } = reviewRecords(setting, state.records);
    const lacks = setting === favourite ? listLacks(shares, records, judge) : [];
    const begun = state.others.flatMap(({ job }) =>
      job && isNeeded(job) && !job.endsInTime ? job : [],
    );
    const lacking = setting.shares.filter(({ name }) =>
      [...lacks, ...begun].some(({ share }) => share === name),
    );
    if (lacking.length === 0 && setting !== favourite) return [];

    const own = state.records.filter(({ group }) => group === setting.index);
    const needed = { all: setting.shares, lacking };
    const overtime = findOvertime(needed, { ...state, records: own }, progress.leftMs);
    return overtime ? { ...overtime, reasons: [setting.name] } : [];
  });
  return { ...progress, overtime: maxBy(overtimes, ({ ms }) => ms) };
}

/**
 * The next job: first the figures of all settings, then their runs under load, and then walks. Real
 * latencies need the machine to themselves, but a cluster that is parked disturbs nobody.
 */
export function chooseSweepJob(
  settings: readonly PlannedSetting[],
  state: ShareState,
): JobLabel | null {
  const { simulated } = settings[0]!.resolved.test;
  // A setting that does not start or has failed would do so again, and one that hangs may be about to.
  const isWorthRunning = (_: string, i: number): boolean => {
    const { failure, undecided } = reviewRecords(settings[i]!, state.records);
    const figures = nameShare(settings[i]!, SHARES.figures);
    const isWaiting = !simulated && state.running.some(({ job }) => job.share === figures);
    return failure === undefined && undecided === undefined && !isWaiting;
  };
  for (const stage of [SHARES.figures, SHARES.load]) {
    const names = settings.map((setting) => nameShare(setting, stage));
    const isBusy = state.running.some(
      ({ job, place }) => names.includes(job.share) && (simulated || place !== "given up"),
    );
    const job = isBusy && !simulated ? null : chooseWholeRun(names.filter(isWorthRunning), state);
    if (isBusy || job !== null) return job;
  }
  return chooseWalk(settings, state);
}

/**
 * The settings take turns, so that a slow phase of the machine hits all alike. Every second round goes
 * backwards, so that a machine which gets ever slower favours none.
 */
function chooseWholeRun(
  names: string[],
  { shares, records, running }: ShareState,
): JobLabel | null {
  const begun = [
    ...listClusterRecords(records).map(({ whole }) => whole),
    ...running.map(({ job }) => job),
  ];
  const due = shares
    .filter(({ name }) => names.includes(name))
    .map(({ name, count = 0 }) => ({
      share: name,
      number: begun.filter((job) => job?.share === name).length,
      count,
    }))
    .filter(({ number, count }) => number < count);
  const [first] = sortBy(due, [
    "number",
    ({ share, number }) => names.indexOf(share) * (number % 2 === 0 ? 1 : -1),
  ]);
  return first ? { share: first.share, number: first.number } : null;
}

/** A setting that cannot be recommended gets this much of the time of one that can. */
const REFUTED_WEIGHT = 0.25;

/**
 * The next walk. Each setting proposes the job that a gate of its own would run. The sweep waits only for
 * the pass of the setting that it will recommend, and for how many nodes of each may be down. So those
 * come first, and it usually ends in time. Then comes what other rows lack, and the rest of the time goes
 * to the setting that is furthest behind.
 */
function chooseWalk(settings: readonly PlannedSetting[], state: ShareState): JobLabel | null {
  const reviews = settings.map((setting) => reviewRecords(setting, state.records));
  // A crash or a hang ends the walks of a setting. If all have the same, only walks can set them apart.
  const failures = new Set(reviews.map(({ failed }) => failed && nameFailure(failed)));
  const shareFailure = settings.length > 1 && failures.size === 1 && !failures.has(undefined);

  const isOver = state.leftMs <= 0 && !settings[0]!.resolved.test.simulated;
  const favourite = findFavourite(settings, state);

  const offers = settings.flatMap((setting, i) => {
    const isOwn = state.subject === String(setting.index);
    const { shares, records, judge, missed, failure, undecided } = reviews[i]!;
    if ((state.isFirst && !isOwn) || (failure && !shareFailure) || undecided) return [];

    const isOpen = listOpenChecks(setting, state.records).length > 0;
    const running = state.running.filter(({ job }) =>
      shares.some(({ name }) => name === job.share),
    );
    const job = chooseJob({
      ...state,
      shares,
      records,
      judge,
      running,
      leftMs: isOpen ? state.leftMs : 0,
      subject: isOwn ? state.subject : null,
      goesOn: shareFailure,
    });
    if (job === null) return [];

    const endsInTime = shareFailure || (missed.length > 0 && !isOfSurvival(setting, job));
    const isAwaited = setting === favourite || isOfSurvival(setting, job);
    if (isOver && (endsInTime || !isAwaited)) return [];

    const usedMs =
      sumBy(listTrialRecords(records), ({ tookMs }) => tookMs) +
      sumBy(running, ({ tookMs }) => Math.max(USUAL_TRIAL_MS, tookMs)) +
      (isOwn ? 0 : USUAL_TRIAL_MS);
    // A cluster stays with its setting for as long as that lacks something, since a start takes time.
    return {
      job: { ...job, endsInTime },
      isDrawn: Number(!isNeeded(job)),
      canWait: Number(isNeeded(job) && !isAwaited),
      needsStart: Number(isNeeded(job) && !isOwn),
      use: usedMs / (missed.length > 0 ? REFUTED_WEIGHT : 1),
    };
  });
  return sortBy(offers, ["isDrawn", "canWait", "needsStart", "use"])[0]?.job ?? null;
}

/**
 * The setting that will be recommended unless its further walks refute it. Undefined if none can be, and
 * in a simulation, whose settings all get their passes.
 */
function findFavourite(
  settings: readonly PlannedSetting[],
  state: ShareState,
): PlannedSetting | undefined {
  if (settings[0]!.resolved.test.simulated) return undefined;

  const rows = judgeSweep({ settings }, state.records);
  const ended = new Set(listEndedClusters(state.records).map(({ cluster }) => cluster));
  const canPass = ({ status }: SettingSummary, i: number): boolean => {
    if (status !== "unknown") return status === "valid";

    const { shares, records, judge, undecided } = reviewRecords(settings[i]!, state.records);
    const isWorking =
      records.some(({ cluster }) => !ended.has(cluster)) ||
      state.running.some(({ job }) => shares.some(({ name }) => name === job.share));
    const alone = { shares, records, judge, running: [], others: 0, leftMs: 0, subject: String(i) };
    return undecided === undefined && (isWorking || chooseJob(alone) !== null);
  };
  const [best] = listBest(rows.filter(canPass), rows);
  return best && settings[rows.indexOf(best)];
}

/** The checks of a setting that no run has violated yet. Its next cluster expects only these. */
function listOpenChecks(
  setting: PlannedSetting,
  records: readonly SearchRecord[],
): readonly CheckName[] {
  const violated = listViolations(setting, records);
  const all = new Set([...setting.resolved.test.expectedChecks, ...setting.goal, ...setting.shown]);
  return [...all].filter((check) => !violated.some(({ checker }) => checker === check));
}
