/** Chooses what a free cluster of a sweep does next. Pure. */

import { sortBy, sumBy } from "es-toolkit";
import type { CheckName } from "../../checker/judge.js";
import { chooseJob, isNeeded, type SearchState, USUAL_TRIAL_MS } from "../gate/next-job.js";
import {
  type Job,
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
} from "../search/records.js";
import { nameShare, type PlannedSetting, SHARES } from "./plan.js";
import { isOfSurvival, reviewRecords } from "./rows.js";

/**
 * The next job: first the figures of all settings, then their runs under load, and then walks. Real
 * latencies need the machine to themselves, but a cluster that is parked disturbs nobody.
 */
export function chooseSweepJob(
  settings: readonly PlannedSetting[],
  state: SearchState,
): Job | null {
  const { simulated } = settings[0]!.resolved.test;
  for (const stage of [SHARES.figures, SHARES.load]) {
    const names = settings.map((setting) => nameShare(setting, stage));
    const isBusy = state.running.some(
      ({ job, isParked }) => names.includes(job.share) && (simulated || !isParked),
    );
    const job = isBusy && !simulated ? null : chooseWholeRun(names, state);
    if (isBusy || job !== null) return job;
  }
  return chooseWalk(settings, state);
}

/** The settings take turns, so that a slow phase of the machine hits all alike. */
function chooseWholeRun(names: string[], { shares, records, running }: SearchState): Job | null {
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
  const [first] = sortBy(due, ["number"]);
  return first ? { share: first.share, number: first.number } : null;
}

/** A setting that cannot be recommended gets this much of the time of one that can. */
const REFUTED_WEIGHT = 0.25;

/**
 * The next walk. Each setting proposes the job that a gate of its own would run. What a row still lacks
 * comes first, and the rest of the time goes to the setting that is furthest behind. A setting that
 * is refuted needs no pass, so after that time its real nodes only show how many of them may be down.
 */
function chooseWalk(settings: readonly PlannedSetting[], state: SearchState): Job | null {
  const offers = settings.flatMap((setting) => {
    const isOwn = state.subject === String(setting.index);
    const { shares, records, missed, failure, undecided } = reviewRecords(setting, state.records);
    if ((state.isFirst && !isOwn) || failure || undecided) return [];

    const isOpen = listOpenChecks(setting, state.records).length > 0;
    const running = state.running.filter(({ job }) =>
      shares.some(({ name }) => name === job.share),
    );
    const job = chooseJob({
      ...state,
      shares,
      records,
      running,
      leftMs: isOpen ? state.leftMs : 0,
      subject: isOwn ? state.subject : null,
    });
    if (job === null) return [];

    const isOver = state.leftMs <= 0 && !setting.resolved.test.simulated;
    const endsInTime = missed !== undefined && !isOfSurvival(setting, job);
    if (endsInTime && isOver) return [];

    const usedMs =
      sumBy(listTrialRecords(records), ({ tookMs }) => tookMs) +
      sumBy(running, ({ tookMs }) => Math.max(USUAL_TRIAL_MS, tookMs)) +
      (isOwn ? 0 : USUAL_TRIAL_MS);
    // A cluster stays with its setting for as long as that lacks something, since a start takes time.
    const rank = isNeeded(job) ? Number(!isOwn) : 2;
    return { job: { ...job, endsInTime }, rank, use: usedMs / (missed ? REFUTED_WEIGHT : 1) };
  });
  return sortBy(offers, ["rank", "use"])[0]?.job ?? null;
}

/** The checks of a setting that no run has violated yet. Its next cluster expects only these. */
export function listOpenChecks(
  setting: PlannedSetting,
  records: readonly SearchRecord[],
): readonly CheckName[] {
  const { violated } = reviewRecords(setting, records);
  const all = new Set([...setting.resolved.test.expectedChecks, ...setting.goal, ...setting.shown]);
  return [...all].filter((check) => !violated.some(({ checker }) => checker === check));
}
