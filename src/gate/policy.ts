/**
 * The policy of a gate and of a campaign. Pure.
 *
 * `search/next-job.ts` chooses the share that runs next, and `search/evidence.ts` says what the records prove.
 */

import type { KnownDefect } from "../core/traits.js";
import { acceptKnown } from "../record/known.js";
import { isNeeded } from "../record/trial.js";
import { groupFailures } from "../record/triggers.js";
import { selectClusters, weighRecords } from "../record/weigh.js";
import { listLacks, nameLack, waive } from "../search/evidence.js";
import { findOvertime } from "../search/overtime.js";
import {
  countProgress,
  findTimeLeft,
  type Policy,
  type SearchProgress,
  type SearchState,
} from "../search/policy.js";
import { createJob, describeShares, type SharePlan } from "../search/share-jobs.js";
import { chooseJobAround } from "./go-around.js";

export interface GatePlan extends SharePlan {
  /** Whether each cluster is the only one that the database can have. Default: no. */
  readonly isAttached?: boolean;
  /** As `goesOn` of `ShareState`. Default: no. */
  readonly isCampaign?: boolean;
  /** The defects that the suite accepts. Default: none. */
  readonly known?: readonly KnownDefect[];
}

export const createGatePolicy = (plan: GatePlan): Policy => ({
  next(state) {
    // A database that was already running stays as broken as it is.
    if (state.hasViolation && plan.isAttached) return null;

    const { shares, known = [], isCampaign: goesOn } = plan;
    const judge = acceptKnown(known);
    const label = chooseJobAround(
      { ...describeShares(plan, state), shares, judge, goesOn },
      state.asking,
      known,
    );
    return label && createJob(label, plan, state);
  },

  isObsolete({ suspected }, state) {
    if (findTimeLeft(state, plan.forMs) > 0) return false;

    // Nothing that its clusters could still show would let a failed campaign pass. A gate waits only
    // for a limit that could prove a further defect.
    return plan.isCampaign === true
      ? selectClusters(weighRecords(state.records, acceptKnown(plan.known)), "failed").length > 0
      : groupFailures(state.records, plan.known).some(({ signature }) => signature === suspected);
  },
});

/** What a pass could do without is still missing while a cluster tries it once more. */
export function describeProgress(
  { shares, forMs, known }: GatePlan,
  state: SearchState,
): SearchProgress {
  const tried = state.others.flatMap(({ job }) => (job && isNeeded(job) ? job.share : []));
  const lacks = listLacks(shares, state.records, acceptKnown(known)).filter(
    (lack) => waive(lack) === null || tried.includes(lack.share),
  );
  const progress = {
    ...countProgress(state, forMs),
    defects: groupFailures(state.records, known).length,
    missing: [...new Set(lacks.map(nameLack))],
  };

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
