/** Chooses what a free cluster of a search does next. Pure. */

import { minBy, sumBy } from "es-toolkit";
import { SLOW_DISK } from "../core/trial.js";
import { listJobs, listTrialRecords, type SearchRecord } from "../record/records.js";
import { isNeeded, type JobLabel } from "../record/trial.js";
import { type Judge, selectClusters, weighRecords } from "../record/weigh.js";
import { type Lack, listLacks, type SearchShare, waive } from "./evidence.js";
import { type ClusterState, countRoom } from "./policy.js";

/** How the shares of a search stand when a cluster asks for a job. */
export interface ShareState {
  readonly shares: readonly SearchShare[];
  readonly records: readonly SearchRecord[];
  /** Default: a cluster is judged by its verdict. */
  readonly judge?: Judge;
  /** The jobs of the other clusters, for how long they have had them, and whether they only wait. */
  readonly running: readonly {
    readonly job: JobLabel;
    readonly tookMs: number;
    readonly place?: ClusterState["place"];
  }[];
  /** The number of other clusters, with those that start or end. */
  readonly others: number;
  /** For how much longer a trial could run that began now. It is 0 once the time is over. */
  readonly leftMs: number;
  /** The subject of the cluster that asks, or null if the job is for a new one. */
  readonly subject: string | null;
  /** Set if that cluster has just started. It then gets no job that would make it end unused. */
  readonly isFirst?: boolean;
  /** Whether the search uses its time even if its verdict is unknown, and no more after a failure, as a campaign does. */
  readonly goesOn?: boolean;
}

/** In less time, a walk would hardly get beyond its first step. */
export const TRIAL_MIN_MS = 2000;
/**
 * What a trial usually takes. One that runs counts for at least this long, so that the clusters which
 * ask at the same moment get different shares. It is also what a change of the subject is taken to cost.
 */
export const USUAL_TRIAL_MS = 10_000;
/**
 * How often something that a pass lacks is tried. The last try waits until the machine is quiet, and
 * is left out if the database itself was in the way.
 */
const TRIES = 3;

/**
 * Returns the next job, or null if there is none. What a pass lacks comes first, in a short walk or in a
 * drawn one that is likely to have it. The rest of the time goes to the share that is furthest behind.
 * If the job has another subject than the cluster, that cluster ends, and a new one asks again.
 */
export function chooseJob(state: ShareState): JobLabel | null {
  const { shares, records, running, leftMs, subject, isFirst = false, goesOn = false } = state;
  if (subject === null && state.others >= countRoom(records)) return null;

  const trials = listTrialRecords(records);
  // A job whose cluster was killed has left no record, so its number is given out again.
  const jobs = [...listJobs(records), ...running.map(({ job }) => job)];
  const number = (share: string): number => {
    const taken = new Set(jobs.filter((job) => job.share === share).map((job) => job.number));
    let free = 0;
    while (taken.has(free)) free++;
    return free;
  };

  // A second cluster without a verdict settles that there is no pass. After a violation, the search
  // goes on for further defects.
  const lacks = listLacks(shares, records, state.judge);
  const isDoubted = lacks.some(({ kind, tries }) => kind === "verdict" && tries > 0);
  const isViolated = selectClusters(weighRecords(records, state.judge), "failed").length > 0;
  if (isDoubted && !isViolated && !goesOn) return null;

  // Each share then still gets its first trial, so that one defect hides no other.
  const hasFailed = isDoubted || isViolated;
  const timed = shares.filter(
    ({ name, share, count }) => share > 0 && (count === undefined || number(name) < count),
  );
  const isOver = leftMs < TRIAL_MIN_MS || timed.length === 0;
  if (goesOn && hasFailed && isOver) return null;

  const isDue = (lack: Lack): boolean => {
    if (hasFailed) return lack.kind === "situation" && lack.isUntouched;
    if (lack.kind === "effect" && lack.effect === SLOW_DISK) return lack.tries === 0;
    return lack.tries < (isOver && waive(lack) === null ? TRIES : TRIES - 1);
  };
  // The first walk of a share may be a drawn one, which can still bring all that is lacking.
  const isTaken = ({ share }: Lack): boolean =>
    running.some(({ job }) => job.share === share && (isNeeded(job) || job.number === 0));
  const due = lacks.filter((lack) => isDue(lack) && !isTaken(lack));

  const isOwn = (share: string): boolean =>
    subject === null || shares.some((one) => one.name === share && one.subject === subject);
  const first = due.find(({ share }) => isOwn(share)) ?? (isFirst ? undefined : due[0]);
  if (first?.kind === "verdict") {
    const { share, number: same, purpose, effect, isShort } = first.job;
    return { share, number: same, purpose, effect, isShort, isRepeated: true };
  }

  const draw = (share: string): JobLabel => {
    const isLacking = lacks.some((lack) => lack.share === share && lack.kind === "situation");
    return { share, number: number(share), purpose: isLacking ? "candidate" : undefined };
  };
  if (first !== undefined) {
    const share = shares.find(({ name }) => name === first.share)!;
    const hasTime = !isOver && timed.includes(share);
    if (share.isDrawnFirst && hasTime && number(share.name) === 0) return draw(share.name);

    // What a single step has missed, such as an action on a node that was down, gets the steps of a whole walk.
    const isShort = share.hasShortWalk === true && first.tries === 0;
    const own = due.filter((lack) => lack.share === share.name);
    return {
      share: share.name,
      number: number(share.name),
      purpose: first.kind,
      effect: own.find((lack) => lack.kind === "effect")?.effect,
      ...(isShort && { isShort }),
    };
  }
  if (isOver) return null;

  const measureUse = ({ name, share }: SearchShare): number => {
    const endedMs = sumBy(trials, (one) => (one.share === name ? one.tookMs : 0));
    const runningMs = sumBy(running, ({ job, tookMs }) =>
      job.share === name ? Math.max(USUAL_TRIAL_MS, tookMs) : 0,
    );
    return (endedMs + runningMs + (isOwn(name) ? 0 : USUAL_TRIAL_MS)) / share;
  };
  const behind = minBy(
    timed.filter(({ name }) => !isFirst || isOwn(name)),
    measureUse,
  );
  return behind === undefined ? null : draw(behind.name);
}
