/**
 * The policy of a gate and of a campaign. Pure.
 *
 * `search/next-job.ts` chooses the share that runs next, and `search/evidence.ts` says what the records prove.
 */

import type { KnownDefect } from "../../core/traits.js";
import { listLacks, nameLack, waive } from "../pool/evidence.js";
import { TRIAL_MIN_MS, USUAL_TRIAL_MS } from "../pool/next-job.js";
import { findLongestWait } from "../pool/overtime.js";
import {
  countProgress,
  findTimeLeft,
  findTrialTime,
  type Policy,
  type SearchProgress,
  type SearchState,
} from "../pool/policy.js";
import { createJob, describeShares, type SharePlan } from "../pool/share-jobs.js";
import { acceptKnown } from "../record/known.js";
import { listTrialRecords } from "../record/records.js";
import { isNeeded } from "../record/trial.js";
import { groupFailures } from "../record/triggers.js";
import { selectClusters, weighRecords } from "../record/weigh.js";
import { chooseJobAround } from "./go-around.js";
import { findEndOfSteps, STOP_MS } from "./time-limit.js";

export interface GatePlan extends SharePlan {
  /** Whether each cluster is the only one that the database can have. Default: no. */
  readonly isAttached?: boolean;
  /** As `goesOn` of `ShareState`. Default: no. */
  readonly isCampaign?: boolean;
  /** Whether `forMs` is a limit, which only a cluster that seems to hang may exceed. Default: no. */
  readonly isLimited?: boolean;
  /** The defects that the suite accepts. Default: none. */
  readonly known?: readonly KnownDefect[];
}

/** A gate that has failed goes on for at most this share of its time, to finish what may show a further defect. */
const OVERTIME_SHARE = 1 / 4;

/** The time until a gate ends whatever its clusters do. It is infinite while the gate may still pass. */
function findOvertimeLeft({ forMs, known, isLimited }: GatePlan, state: SearchState): number {
  const failed = selectClusters(weighRecords(state.records, acceptKnown(known)), "failed");
  const overtimeMs = isLimited ? STOP_MS : Math.max(USUAL_TRIAL_MS, OVERTIME_SHARE * forMs);
  return failed.length === 0 ? Infinity : findTimeLeft(state, forMs + overtimeMs);
}

/** A store that is slow to recover must end even its drawn walks before the limit. */
function fitToLimit(plan: GatePlan, { records }: SearchState): GatePlan {
  if (!plan.isLimited) return plan;
  const stepsEndMs = findEndOfSteps(plan.forMs, records);
  return { ...plan, forMs: Math.min(plan.forMs, stepsEndMs), stepsEndMs };
}

/**
 * Whether an optional walk would put at risk the walks of this cluster that no pass does without. None of its
 * trials counts if the limit stops it in a read-back, which may take as long as the walk before it.
 */
function risksEvidence({ forMs }: GatePlan, stepsEndMs: number, state: SearchState): boolean {
  const hasEvidence = listTrialRecords(state.records).some(
    (trial) => trial.cluster === state.asking?.number && isNeeded(trial) && !trial.endsInTime,
  );
  return hasEvidence && findTimeLeft(state, stepsEndMs) > forMs + STOP_MS - stepsEndMs;
}

export const createGatePolicy = (plan: GatePlan): Policy => ({
  next(state) {
    // A database that was already running stays as broken as it is.
    if (state.hasViolation && plan.isAttached) return null;
    if (findOvertimeLeft(plan, state) === 0) return null;

    const fitted = fitToLimit(plan, state);
    const { stepsEndMs = Infinity } = fitted;
    if (findTrialTime(state, stepsEndMs) < TRIAL_MIN_MS) return null;

    const { shares, known = [], isCampaign: goesOn } = plan;
    const judge = acceptKnown(known);
    const label = chooseJobAround(
      { ...describeShares(fitted, state), shares, judge, goesOn },
      state.asking,
      known,
    );
    if (label === null || (label.endsInTime && risksEvidence(plan, stepsEndMs, state))) return null;
    return createJob(label, fitted, state);
  },

  isObsolete({ suspected, waitLeftMs = 0, wasSuspected }, state) {
    if (findTimeLeft(state, plan.forMs) > 0) return false;
    if (findOvertimeLeft(plan, state) <= waitLeftMs) return true;
    const isPastLimit = plan.isLimited && findTimeLeft(state, plan.forMs + STOP_MS) === 0;
    if (isPastLimit && !wasSuspected) return true;

    // Nothing that its clusters could still show would let a failed campaign pass. A gate waits only
    // for a limit that could prove a further defect.
    return plan.isCampaign === true
      ? selectClusters(weighRecords(state.records, acceptKnown(plan.known)), "failed").length > 0
      : groupFailures(state.records, plan.known).some(({ signature }) => signature === suspected);
  },
});

/** What a pass could do without is still missing while a cluster tries it once more. */
export function describeProgress(plan: GatePlan, state: SearchState): SearchProgress {
  const { shares, forMs, known } = plan;
  const tried = state.others.flatMap(({ job }) => (job && isNeeded(job) ? job.share : []));
  const lacks = listLacks(shares, state.records, acceptKnown(known)).filter(
    (lack) => waive(lack) === null || tried.includes(lack.share),
  );
  const progress = {
    ...countProgress(state, forMs),
    defects: groupFailures(state.records, known).length,
    missing: [...new Set(lacks.map(nameLack))],
  };

  // How long the missing walks take depends on the store, the machine and their luck, so no time is
  // announced for them. Only a wait has a limit.
  const hasFailed = progress.defects > 0;
  const mayOutlast = lacks.length > 0 && !hasFailed && !plan.isLimited;
  const wait = progress.leftMs === 0 ? findLongestWait(state) : undefined;
  if (wait === undefined) return { ...progress, ...(mayOutlast && { mayOutlast }) };

  const ms = Math.min(wait.ms, findOvertimeLeft(plan, state));
  return { ...progress, overtime: hasFailed ? { ...wait, ms, reasons: ["more defects"] } : wait };
}
