/** Keeps most walks of a gate away from the defects that it knows, so that those hide no others. Pure. */

import { difference, intersection, sumBy, uniq } from "es-toolkit";
import { avoidTraits } from "../../core/plan/avoid.js";
import { COMPETING_CLIENTS, type KnownDefect } from "../../core/traits.js";
import { chooseJob, type ShareState, TRIAL_MIN_MS, USUAL_TRIAL_MS } from "../pool/next-job.js";
import type { ClusterState } from "../pool/policy.js";
import type { SubjectShare } from "../pool/shares.js";
import { listTrialRecords, type SearchRecord } from "../record/records.js";
import { isNeeded, type JobLabel } from "../record/trial.js";
import { groupFailures } from "../record/triggers.js";
import { selectClusters, weighRecords } from "../record/weigh.js";

/**
 * The share of the time of the drawn walks in which they still have every trait, because other defects may
 * need them too. It is a share of time and not of clusters, since a defect soon ends each cluster that has its
 * trigger. Behind a known defect, no other gate will look until that is fixed.
 */
const FULL_SHARE = { known: 1 / 3, found: 1 / 6 };

/** A cluster that has had a trigger can run no walk without it, so it may go on until this many times that share. */
const OVERSHOOT = 1.5;

/** A suspected trait is left out until so many times as many walks have lacked it as have had it. */
const CONTROLS_PER_WALK = 2;

/**
 * What a search has learnt, or the suite states: the traits to do without, those to test by doing without
 * them, and the signatures after which a cluster goes on.
 */
export function listDetours(
  records: readonly SearchRecord[],
  known: readonly KnownDefect[],
): Required<Pick<JobLabel, "avoids" | "suspects" | "accepted">> {
  const groups = groupFailures(records, known);
  const avoids = uniq([
    ...known.map(({ trigger }) => trigger),
    ...groups.map(({ trigger }) => trigger?.trait),
  ]).filter((trait) => trait !== undefined);
  const suspects = groups
    .flatMap((group) => group.suspects)
    .filter((one) => one.without.trials < CONTROLS_PER_WALK * one.with.trials)
    .map(({ trait }) => trait);

  // Competing clients are no fault. Nothing is learnt about them from clusters that go on.
  const needingNoFault = groups.filter(
    (group) =>
      !group.trigger &&
      !group.suspects.some(({ trait }) => trait === COMPETING_CLIENTS) &&
      group.sightings.some(({ failure }) => failure.proofFaults.length === 0),
  );
  return {
    avoids,
    suspects: difference(uniq(suspects), avoids),
    accepted: uniq([
      ...known.flatMap(({ defect, trigger }) => (trigger === undefined ? defect : [])),
      ...needingNoFault.map(({ signature }) => signature),
    ]),
  };
}

/** As `chooseJob`. A test of a campaign is drawn with every trait. */
export function chooseJobAround(
  state: Omit<ShareState, "shares"> & { readonly shares: readonly SubjectShare[] },
  asking: Pick<ClusterState, "number"> | null,
  known: readonly KnownDefect[],
): JobLabel | null {
  const chosen = chooseJob(state);
  if (chosen === null) return null;

  // A restart in one walk can lose what the next one reads, so a cluster lacks a trait for its whole life.
  const had = listTrialRecords(state.records)
    .filter(({ cluster }) => cluster === asking?.number)
    .flatMap(({ traits = [] }) => traits);
  const { accepted, ...detours } = listDetours(state.records, known);
  const suspects = difference(detours.suspects, had);
  const avoids = [...detours.avoids, ...suspects];
  const label = (job: JobLabel, traits: readonly string[] = []): JobLabel => ({
    ...job,
    ...(traits.length > 0 && { avoids: traits, suspects: intersection(suspects, traits) }),
    ...(accepted.length > 0 && { accepted }),
  });

  if (avoids.length === 0) return label(chosen);

  if (isNeeded(chosen) || (chosen.purpose === "candidate" && chosen.number === 0)) {
    // A pass needs every fault, but competing clients are none.
    const hasFailed = selectClusters(weighRecords(state.records, state.judge), "failed").length > 0;
    const spared = hasFailed ? avoids : intersection(avoids, [COMPETING_CLIENTS]);
    const share = state.shares.find(({ name }) => name === chosen.share)!;
    return label(chosen, isPossible(share, spared) ? spared : []);
  }

  const isTainted = avoids.some((one) => had.includes(one));
  const due = known.some(({ trigger }) => trigger) ? FULL_SHARE.known : FULL_SHARE.found;
  if (measureFullShare(state) < due * (isTainted ? OVERSHOOT : 1)) return label(chosen);

  const shares = state.shares.map((one) => (isPossible(one, avoids) ? one : { ...one, share: 0 }));
  const around = chooseJob({ ...state, shares });
  if (around === null) return label(chosen);

  const isDrawn = state.shares.some((share) => share.name === around.share && "own" in share);
  return isTainted && isDrawn ? null : label(around, avoids);
}

/** The share of the time of the drawn walks that those without a detour have had. It is 0 before the first. */
function measureFullShare({ records, running }: Pick<ShareState, "records" | "running">): number {
  // A cluster that only waits for the store has given up its place, and searches nothing.
  const uses = [
    ...listTrialRecords(records).map((job) => ({
      job,
      ms: job.end === "waiting" ? Math.min(USUAL_TRIAL_MS, job.tookMs) : job.tookMs,
    })),
    ...running.map(({ job, tookMs, place }) => ({
      job,
      ms: place === "given up" ? USUAL_TRIAL_MS : Math.max(TRIAL_MIN_MS, tookMs),
    })),
  ].filter(({ job }) => !isNeeded(job) && !job.isKept);
  const fullMs = sumBy(uses, ({ job, ms }) => (job.avoids === undefined ? ms : 0));
  return fullMs === 0 ? 0 : fullMs / sumBy(uses, ({ ms }) => ms);
}

/** Whether the share can do without these traits. */
const isPossible = (share: SubjectShare, traits: readonly string[]): boolean =>
  !("own" in share) ||
  avoidTraits(share.resolved, traits).shares.some(({ name }) => name === share.own.name);
