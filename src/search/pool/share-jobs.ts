/** Turns the label that `next-job.ts` has chosen into a job, for a gate or a sweep. Pure. */

import { avoidTraits } from "../../core/plan/avoid.js";
import { drawTrial } from "../../core/plan/shares.js";
import { COMPETING_CLIENTS } from "../../core/traits.js";
import type { PickedTrial } from "../../core/trial.js";
import { listTrialRecords } from "../record/records.js";
import { isNeeded, type JobLabel } from "../record/trial.js";
import { AGE_MAX_MS } from "./cluster.js";
import type { ShareState } from "./next-job.js";
import {
  type ClusterTest,
  findTimeLeft,
  findTrialTime,
  type Job,
  type SearchState,
} from "./policy.js";
import type { SubjectShare, TrialShare } from "./shares.js";

export interface SharePlan {
  readonly shares: readonly SubjectShare[];
  /** For so long the clusters draw trials. Afterwards only what a pass lacks goes on. */
  readonly forMs: number;
  /** The time at which even the trials that a pass needs end their steps. Default: they run to their end. */
  readonly stepsEndMs?: number;
  /** Whether the first violation ends the search. Default: no. */
  readonly failFast?: boolean;
}

/** The state of a search, in the terms by which `chooseJob` divides its time. */
export function describeShares({ shares, forMs }: SharePlan, state: SearchState): ShareState {
  const { records, asking, others } = state;
  return {
    shares,
    records,
    running: others.flatMap(({ job, tookMs, processorMs, place }) =>
      job === null ? [] : { job, tookMs, processorMs, place },
    ),
    others: others.length,
    leftMs: findTrialTime(state, forMs),
    subject: asking?.subject ?? null,
    isFirst: asking?.isStarting,
  };
}

/** Gives the job with this label its test, its trial and its time limit. */
export function createJob(label: JobLabel, plan: SharePlan, state: SearchState): Job {
  const share = plan.shares.find(({ name }) => name === label.share)!;
  const { subject, group } = share;

  if ("pickTrial" in share) {
    const leftMs = plan.failFast ? 0 : Math.min(AGE_MAX_MS, findTimeLeft(state, plan.forMs));
    return {
      label: { ...label, isKept: true, avoids: undefined, suspects: undefined },
      subject,
      drawTest: share.drawTest,
      drawTrial: () => ({
        ...share.pickTrial(label.number),
        accepted: label.accepted,
        leftMs,
        isRerun: true,
      }),
    };
  }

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
  plan: SharePlan,
  state: SearchState,
): PickedTrial {
  const { avoids, accepted } = label;
  const { input, shares } = avoids
    ? avoidTraits(resolved, avoids)
    : { input: resolved, shares: [own] };
  const share = shares.find(({ name }) => name === own.name)!;

  // The limit of a simulated trial would be in virtual time, and its steps must not depend on others.
  if (resolved.test.simulated) return { trial: drawTrial(input, share, label), leftMs: 0 };

  const failover = listTrialRecords(state.records).findLast(
    (one) => one.failover?.state === "known" && one.group === group,
  )?.failover;
  const trial = drawTrial(input, share, { ...label, failover });
  const findLimit = (endMs: number): number =>
    Math.min(AGE_MAX_MS, Math.max(LIMIT_MIN_MS, findTimeLeft(state, endMs)));
  const limitMs = findLimit(plan.forMs);
  const neededEndMs = plan.stepsEndMs ?? (label.endsInTime ? plan.forMs : undefined);
  const endMs = isNeeded(label) ? neededEndMs : plan.forMs;
  return {
    trial: endMs === undefined ? trial : { ...trial, limitMs: findLimit(endMs) },
    failover,
    accepted,
    isSerial: avoids?.includes(COMPETING_CLIENTS),
    // With `failFast`, the command is to end as soon as a limit is over.
    leftMs: plan.failFast ? 0 : limitMs,
  };
}
