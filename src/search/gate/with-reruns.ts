/**
 * Gives the reruns of each defect a share of a gate's time, so that a gate that has failed usually ends
 * with short stories and their baselines. Pure.
 */

import { minBy, sumBy } from "es-toolkit";
import { TRIAL_MIN_MS, USUAL_TRIAL_MS } from "../pool/next-job.js";
import { findTrialTime, type Job, type Policy, type SearchState } from "../pool/policy.js";
import type { ClusterRecord } from "../record/cluster.js";
import { listClusterRecords, listTrialRecords } from "../record/records.js";
import { isNeeded, type JobLabel } from "../record/trial.js";
import { hasViolation } from "../record/weigh.js";
import {
  createRerunPolicy,
  isOfReruns,
  isRerun,
  nameRerunShare,
  type RerunPlan,
} from "../rerun/policy.js";

/**
 * From the first failure on, the reruns of all defects together get a third of the clusters' time, and
 * the search for further ones the rest. What one of them does not want goes to the others. The slow first
 * trials of the shares are outside of that account, or no time would be left for the walks that show triggers.
 *
 * @param listPlans gives the reruns of the defects that are known so far
 */
export const addReruns = (search: Policy, listPlans: () => readonly RerunPlan[]): Policy => ({
  next(state) {
    const { asking } = state;
    const plans = extendTime(listPlans(), state).filter(
      ({ forMs }) => findTrialTime(state, forMs) >= TRIAL_MIN_MS,
    );
    const offers = [
      {
        job: search.next(leaveOutReruns(state)),
        isOwn: (label: JobLabel) => !isRerun(label) && !isNeeded(label),
        share: 2,
      },
      ...plans.map((plan) => ({
        job: createRerunPolicy(plan).next(state),
        isOwn: ({ share }: JobLabel) => share === nameRerunShare(plan),
        share: 1 / plans.length,
      })),
    ].flatMap(({ job, ...offer }) => (job === null ? [] : { job, ...offer }));

    // A job with another subject costs the start of a cluster. One that has just started must not end unused.
    const needsStart = ({ subject }: Job): boolean => asking !== null && subject !== asking.subject;
    const possible = offers.filter(({ job }) => !(asking?.isStarting && needsStart(job)));

    // The job counts as given, so that no share gets ahead. Once the time is over, nothing may hold up those first trials.
    const isOver = listPlans().every(({ forMs }) => findTrialTime(state, forMs) < TRIAL_MIN_MS);
    const behind = minBy(
      possible,
      ({ job, isOwn, share }) =>
        (measureUse(state, isOwn) + USUAL_TRIAL_MS) / share +
        (needsStart(job) ? USUAL_TRIAL_MS : 0),
    );
    return (isOver ? possible[0] : behind)?.job ?? null;
  },

  isObsolete: (cluster, state) =>
    search.isObsolete(cluster, leaveOutReruns(state)) ||
    extendTime(listPlans(), state).some((plan) =>
      createRerunPolicy(plan).isObsolete(cluster, state),
    ),
});

/** While first trials keep a gate beyond its time, the reruns use the clusters that would be idle. */
function extendTime(plans: readonly RerunPlan[], { others }: SearchState): readonly RerunPlan[] {
  const isKept = others.some(({ job }) => job !== null && isNeeded(job));
  return isKept ? plans.map((plan) => ({ ...plan, forMs: Infinity })) : plans;
}

/** The state as the search for defects sees it. A cluster that makes reruns only takes up room. */
export const leaveOutReruns = (state: SearchState): SearchState => ({
  ...state,
  records: state.records.filter((record) => !isOfReruns(record)),
  others: state.others.map((other) =>
    other.job && isRerun(other.job) ? { ...other, job: null } : other,
  ),
});

/**
 * The time that some jobs have had since the first failure, as `chooseJob` counts it. A rerun that fails
 * uses up its cluster, so the time in which their clusters have started and ended counts too.
 */
function measureUse({ records, others }: SearchState, isOwn: (job: JobLabel) => boolean): number {
  const failed = records.findIndex((one) => one.kind === "cluster" && hasViolation(one));
  const later = records.slice(failed + 1);
  const trials = listTrialRecords(records);
  const measureOverhead = ({ cluster, first, tookMs = 0 }: ClusterRecord): number => {
    const inTrialsMs = sumBy(trials, (trial) => (trial.cluster === cluster ? trial.tookMs : 0));
    return first !== undefined && isOwn(first) ? Math.max(0, tookMs - inTrialsMs) : 0;
  };
  const running = others.filter(({ job }) => job !== null && isOwn(job));
  return (
    sumBy(listTrialRecords(later).filter(isOwn), ({ tookMs }) => tookMs) +
    sumBy(listClusterRecords(later), measureOverhead) +
    sumBy(running, ({ tookMs }) => Math.max(USUAL_TRIAL_MS, tookMs))
  );
}
