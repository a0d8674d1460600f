/**
 * The policy of a gate and of a campaign. Pure.
 *
 * `next-job.ts` chooses the share that runs next, and `evidence.ts` says what the records prove.
 */

import type { PickedTrial } from "../core/trial.js";
import { drawTrial } from "../plan/shares.js";
import {
  type ClusterTest,
  countProgress,
  findTimeLeft,
  findTrialTime,
  type Job,
  listDefects,
  type Policy,
  type SearchProgress,
  type SearchState,
} from "../search/policy.js";
import { type JobLabel, listClusterRecords, listTrialRecords } from "../record/records.js";
import { AGE_MAX_MS } from "../search/search.js";
import { excuse, judgeSearch, listLacks, nameLack, type SearchVerdict } from "../search/evidence.js";
import { chooseJob, isNeeded, type ShareState } from "../search/next-job.js";
import { findOvertime } from "../search/overtime.js";
import type { SubjectShare, TrialShare } from "../search/shares.js";

export interface GatePlan {
  readonly shares: readonly SubjectShare[];
  /** For so long the clusters draw trials. Afterwards only what a pass lacks goes on. */
  readonly forMs: number;
  /** Whether the first violation ends the search. Default: no. */
  readonly failFast?: boolean;
  /** Whether each cluster is the only one that the database can have. Default: no. */
  readonly isAttached?: boolean;
  /** As `goesOn` of `ShareState`. Default: no. */
  readonly isCampaign?: boolean;
}

export const createGatePolicy = (plan: GatePlan): Policy<SearchVerdict> => ({
  next(state) {
    // A database that was already running stays as broken as it is.
    if (state.hasViolation && plan.isAttached) return null;

    const label = chooseJob({ ...describeShares(plan, state), goesOn: plan.isCampaign });
    return label && createJob(label, plan, state);
  },

  isObsolete({ suspected }, state) {
    if (findTimeLeft(state, plan.forMs) > 0) return false;

    // Nothing that its clusters could still show would let a failed campaign pass. A gate waits only
    // for a limit that could prove a further defect.
    return plan.isCampaign === true
      ? listClusterRecords(state.records).some(({ status }) => status === "invalid")
      : suspected !== undefined && listDefects(state.records).includes(suspected);
  },

  judge: (records) => judgeSearch(plan.shares, records),
});

/** The state of a search, in the terms by which `chooseJob` divides its time. */
export function describeShares({ shares, forMs }: GatePlan, state: SearchState): ShareState {
  const { records, asking, others } = state;
  return {
    shares,
    records,
    running: others.flatMap(({ job, tookMs, hasNoPlace }) =>
      job === null ? [] : { job, tookMs, isParked: hasNoPlace },
    ),
    others: others.length,
    leftMs: findTrialTime(state, forMs),
    subject: asking?.subject ?? null,
    isFirst: asking?.isStarting,
  };
}

/** Gives the job with this label its test, its trial and its time limit. */
export function createJob(label: JobLabel, plan: GatePlan, state: SearchState): Job {
  const share = plan.shares.find(({ name }) => name === label.share)!;
  const { subject, group } = share;

  if ("draw" in share) {
    const drawTest = (): ClusterTest => {
      const { resolved, command } = share.draw(label.number, findTimeLeft(state, plan.forMs));
      // After a violation a real cluster may be broken, so a new one is more useful.
      return { resolved, controls: { command, failFast: !resolved.test.simulated } };
    };
    return { label, subject, group, drawTest };
  }

  // The seed of a cluster draws its requests. A simulated one has a single job, and what that shows
  // must not depend on the order in which the clusters start.
  const drawTest = (cluster: number): ClusterTest => {
    const { test } = share.resolved;
    const seed = (test.seed + (test.simulated ? label.number : cluster)) % 2 ** 32;
    return { resolved: { ...share.resolved, test: { ...test, seed } } };
  };
  return { label, subject, group, drawTest, drawTrial: () => pickTrial(label, share, plan, state) };
}

/** The time limit of a trial is never shorter than this. */
const LIMIT_MIN_MS = 1000;

function pickTrial(
  label: JobLabel,
  { resolved, own, group }: TrialShare,
  plan: GatePlan,
  state: SearchState,
): PickedTrial {
  // The limit of a simulated trial would be in virtual time, and its steps must not depend on others.
  if (resolved.test.simulated) return { trial: drawTrial(resolved, own, label), leftMs: 0 };

  const failover = listTrialRecords(state.records).findLast(
    (one) => one.failover?.state === "known" && one.group === group,
  )?.failover;
  const trial = drawTrial(resolved, own, { ...label, failover });
  const limitMs = Math.min(AGE_MAX_MS, Math.max(LIMIT_MIN_MS, findTimeLeft(state, plan.forMs)));
  const runsToEnd = isNeeded(label) && !label.endsInTime;
  return {
    trial: runsToEnd ? trial : { ...trial, limitMs },
    failover,
    // With `failFast`, the command is to end as soon as a limit is over.
    leftMs: plan.failFast ? 0 : limitMs,
  };
}

/** What a pass could do without is still missing while a cluster tries it once more. */
export function describeProgress({ shares, forMs }: GatePlan, state: SearchState): SearchProgress {
  const tried = state.others.flatMap(({ job }) => (job && isNeeded(job) ? job.share : []));
  const lacks = listLacks(shares, state.records).filter(
    (lack) => excuse(lack) === null || tried.includes(lack.share),
  );
  const progress = { ...countProgress(state, forMs), missing: [...new Set(lacks.map(nameLack))] };

  const hasFailed = progress.defects > 0;
  // After a failure, only the first trial of each share is still due.
  const due = lacks.filter((lack) => !hasFailed || (lack.kind === "situation" && lack.isUntouched));
  const lacking = shares.filter(({ name }) => due.some(({ share }) => share === name));
  const overtime = findOvertime({ all: shares, lacking }, state, progress.leftMs);
  if (overtime === undefined) return progress;
  return {
    ...progress,
    overtime: hasFailed ? { ...overtime, reasons: ["more defects"] } : overtime,
  };
}
