/** Chooses what a free cluster of a search does next. Pure. */

import { minBy, sumBy } from "es-toolkit";
import { SLOW_DISK } from "../../core/trial.js";
import { listJobs, listTrialRecords, type SearchRecord } from "../record/records.js";
import { isNeeded, type JobLabel } from "../record/trial.js";
import { type Judge, selectClusters, weighRecords } from "../record/weigh.js";
import { type Lack, listLacks, type SearchShare, TRIES, waive } from "./evidence.js";
import { type ClusterState, countRoom } from "./policy.js";
import { isSearchBehind, type JobUse } from "./search-half.js";

/** How the shares of a search stand when a cluster asks for a job. */
export interface ShareState {
  readonly shares: readonly SearchShare[];
  readonly records: readonly SearchRecord[];
  /** Default: a cluster is judged by its verdict. */
  readonly judge?: Judge;
  /** The jobs of the other clusters, for how long they have had them, and whether they only wait. */
  readonly running: readonly (JobUse & { readonly place?: ClusterState["place"] })[];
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
 * Returns the next job, or null if there is none. The search gets it if that would otherwise have less than
 * half of the machine. Then comes what a pass lacks, in the order of the shares. The rest of the time goes to
 * the share that is furthest behind.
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
  // Of whole tests and kept walks, any one is all that a pass needs.
  const isCounted = (share: string): boolean =>
    shares.some(({ name, count }) => name === share && count !== undefined);
  const isTaken = ({ share }: Lack): boolean =>
    running.some(({ job }) => job.share === share && (isNeeded(job) || isCounted(share)));
  const isOwn = (share: string): boolean =>
    subject === null || shares.some((one) => one.name === share && one.subject === subject);
  const isPossible = (share: string): boolean => !isFirst || isOwn(share);

  const uses = [
    ...trials.map((trial) => ({ ...trial, job: trial })),
    ...running.map((one) => ({ ...one, tookMs: Math.max(USUAL_TRIAL_MS, one.tookMs) })),
  ];
  // The next trial counts as given, so that a small share does not begin before the large ones have had their part.
  const measureUse = ({ name, share }: SearchShare): number => {
    const usedMs = sumBy(uses, ({ job, tookMs }) => (job.share === name ? tookMs : 0));
    return (usedMs + (isOwn(name) ? 1 : 2) * USUAL_TRIAL_MS) / share;
  };
  const drawAmong = (candidates: readonly SearchShare[]): JobLabel | null => {
    const possible = isOver ? [] : candidates.filter(({ name }) => isPossible(name));
    const share = minBy(possible, measureUse)?.name;
    if (share === undefined) return null;

    const isLacking = lacks.some((lack) => lack.share === share && lack.kind === "situation");
    return { share, number: number(share), purpose: isLacking ? "candidate" : undefined };
  };
  const ofSearch = drawAmong(timed.filter(({ isSearch }) => isSearch));
  if (ofSearch !== null && isSearchBehind(uses, shares)) return ofSearch;

  // A cluster keeps its subject if it can. A new one takes a subject that no other works through, for which
  // one would otherwise have to end. The optional walks keep their order.
  const findSubject = (share: string) => shares.find(({ name }) => name === share)?.subject;
  const busy = running.filter(({ job }) => isNeeded(job)).map(({ job }) => findSubject(job.share));
  const savesStart = ({ share }: Lack): boolean =>
    subject === null ? !busy.includes(findSubject(share)) : isOwn(share);
  const due = lacks.filter((lack) => isDue(lack) && !isTaken(lack) && isPossible(lack.share));
  const pressing = due.filter(({ isOptional }) => !isOptional);
  const first = pressing.find(savesStart) ?? pressing[0] ?? due[0];
  if (first === undefined) return drawAmong(timed);

  const share = shares.find(({ name }) => name === first.share)!;
  return aimAt(first, share, due, number(share.name));
}

/** The job that is to bring about what is lacking. It takes another effect of its share along if one is due. */
function aimAt(lack: Lack, share: SearchShare, due: readonly Lack[], number: number): JobLabel {
  if (lack.kind === "verdict") {
    const { share: name, number: same, purpose, effect, isShort } = lack.job;
    return { share: name, number: same, purpose, effect, isShort, isRepeated: true };
  }

  // What a single step has missed, such as an action on a node that was down, gets the steps of a whole walk.
  const isShort = share.hasShortWalk === true && lack.tries === 0;
  const own = due.filter((one) => one.share === share.name);
  return {
    share: share.name,
    number,
    purpose: lack.kind,
    effect: own.find((one) => one.kind === "effect")?.effect,
    ...(isShort && { isShort }),
    ...(lack.isOptional && { endsInTime: true }),
  };
}
