/**
 * The reruns of a defect as a policy of a search. Pure.
 *
 * `next-rerun.ts` makes the decisions. This file turns its reruns into jobs, and the records of the
 * search into reruns.
 */

import { pick, sumBy } from "es-toolkit";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import { isReadBack } from "../../core/trial.js";
import type { Failure } from "../../result/diagnosis/defects.js";
import { joinTitles } from "../../result/diagnosis/outline.js";
import { selectSought } from "../../result/diagnosis/sought.js";
import {
  type ClusterState,
  countRoom,
  findTimeLeft,
  type Job,
  type Policy,
  type SearchState,
} from "../pool/policy.js";
import { isAbandonedWait } from "../record/cluster.js";
import { listObservations } from "../record/known.js";
import { listTrialRecords, type SearchRecord } from "../record/records.js";
import { toJudgedCluster } from "../record/summary.js";
import type { JobLabel, TrialRecord } from "../record/trial.js";
import { selectClusters, type WeighedTrial, weighRecords } from "../record/weigh.js";
import { chooseRerun, type DefectState, isObsoleteRerun } from "./next-rerun.js";
import type { Rerun, RerunKind, RerunLog, Variant, Version } from "./reruns.js";
import type { RerunTarget } from "./target.js";

export interface RerunPlan {
  readonly target: RerunTarget;
  /** The reruns of earlier searches, and all versions. */
  readonly earlier: RerunLog;
  /** The version that this search tests. */
  readonly version: Version;
  /** Tells the reruns of this search from those of any other. */
  readonly searchId: string;
  /** In a gate, which may rerun several failures with one signature: as in `JobLabel`. */
  readonly repeats?: string;
  /** As in `DefectState`. */
  readonly countsFirst?: boolean;
  /** The reruns end when the search has run for so long. */
  readonly forMs: number;
}

/** The label of a job that is a rerun. Its share is named after its defect. */
interface RerunLabel extends JobLabel {
  readonly rerun: Variant;
  readonly turn: number;
}

export const isRerun = <Label extends JobLabel>(label: Label): label is Label & RerunLabel =>
  "rerun" in label;

/** Whether the record is about a rerun of any defect, or about a cluster that has started for one. */
export const isOfReruns = (record: SearchRecord): boolean =>
  record.kind === "trial" ? isRerun(record) : record.first !== undefined && isRerun(record.first);

export const nameRerunShare = ({ target, repeats }: RerunPlan): string =>
  `reruns of ${repeats ?? target.shape.signature}`;

/** Only the walk of a power failure needs another cluster than the others. */
const nameSubject = (plan: RerunPlan, kind: RerunKind): string =>
  kind === "power" ? `${nameRerunShare(plan)}, with slow syncs` : nameRerunShare(plan);

const isOwnSubject = (plan: RerunPlan, subject: string): boolean =>
  subject === nameSubject(plan, "count") || subject === nameSubject(plan, "power");

export const createRerunPolicy = (plan: RerunPlan): Policy => ({
  next(state) {
    const { records, asking, others } = state;
    if (findTimeLeft(state, plan.forMs) === 0) return null;
    if (asking === null && others.length >= countRoom(records)) return null;

    const defect = describeDefect(plan, records, others);
    const running = listRunning(plan, state);
    const made = listOwnTrials(plan, records).filter(({ cluster }) => cluster === asking?.number);
    const suspects = listSuspects(plan, state);
    const activity = { running, suspects, made: made.map(({ rerun }) => rerun) };
    const variant = chooseRerun(defect, activity);
    return variant && createJob(plan, variant, defect.log, running);
  },

  isObsolete({ job, subject, isStarting }, state) {
    // That includes a cluster in its final check, which keeps what it has proven.
    if (findTimeLeft(state, plan.forMs) === 0) return isOwnSubject(plan, subject);
    if (job === null || !isOwnRerun(plan, job)) return false;

    // A cluster that is still starting can take any other rerun.
    const defect = describeDefect(plan, state.records, state.others);
    return !isStarting && isObsoleteRerun(defect, job.rerun);
  },
});

/** All that is known about the defect, while the `clusters` still run. */
export function describeDefect(
  plan: RerunPlan,
  records: readonly SearchRecord[],
  clusters: readonly ClusterState[],
): DefectState {
  const { target, earlier, version, countsFirst } = plan;
  const own = listReruns(plan, records, clusters);
  const ids = new Set(own.map(({ id }) => id));
  const reruns = [...earlier.reruns.filter(({ id }) => !ids.has(id)), ...own];
  return { shape: target.shape, log: { versions: earlier.versions, reruns }, version, countsFirst };
}

const isOwnRerun = <Label extends JobLabel>(
  plan: RerunPlan,
  label: Label,
): label is Label & RerunLabel => isRerun(label) && label.share === nameRerunShare(plan);

const listOwnTrials = (
  plan: RerunPlan,
  records: readonly SearchRecord[],
): readonly (TrialRecord & RerunLabel)[] =>
  listTrialRecords(records).filter((trial) => isOwnRerun(plan, trial));

/** The reruns that have no result yet: those that run, and those whose cluster is still being judged. */
function listRunning(plan: RerunPlan, { records, others }: SearchState): readonly Variant[] {
  const judging = listOwnTrials(plan, records).filter(
    (trial) => trial.isLast && others.some(({ number }) => number === trial.cluster),
  );
  const jobs = others.flatMap(({ job }) => (job && isOwnRerun(plan, job) ? job : []));
  return [...judging, ...jobs].map(({ rerun }) => rerun);
}

/** The reruns that are parked. Once one has recovered from that, being parked is no sign of the defect. */
function listSuspects(plan: RerunPlan, { records, others }: SearchState): readonly Variant[] {
  if (listOwnTrials(plan, records).some(({ end }) => end === "late")) return [];

  return others
    .filter(({ suspected }) => suspected === plan.target.shape.signature)
    .flatMap(({ job }) => (job && isOwnRerun(plan, job) ? job.rerun : []));
}

function createJob(
  plan: RerunPlan,
  variant: Variant,
  log: RerunLog,
  running: readonly Variant[],
): Job {
  const { target, version } = plan;
  const { shape, resolved } = target;
  const { kind } = variant;
  const number = log.reruns.length + running.length;

  // The few reruns of a whole trial give each node its turn, beginning with the places that they had.
  const begun = [...log.reruns.filter((rerun) => rerun.version === version.id), ...running];
  const turn =
    kind === "found" || kind === "power"
      ? begun.filter((other) => other.kind === kind).length % shape.turns
      : uniformIndex(draw(resolved.test.seed, number, "turn"), shape.turns);

  const label: RerunLabel = {
    share: nameRerunShare(plan),
    number,
    rerun: variant,
    turn,
    repeats: plan.repeats,
  };
  return {
    label,
    subject: nameSubject(plan, kind),
    drawTest() {
      const test = target.buildTest(kind, number);
      const sought = pick(shape, ["signature", "others", "before"]);
      return { ...test, controls: { ...test.controls, sought } };
    },
    drawTrial() {
      const trials = target.buildTrials(variant, turn);
      return { trial: trials.at(-1)!, earlier: trials.slice(0, -1), isRerun: true };
    },
  };
}

/**
 * The reruns among the records of a search. One that has passed counts at once. One after which its
 * cluster ends has no result while that cluster is among the running `clusters`.
 */
export function listReruns(
  plan: RerunPlan,
  records: readonly SearchRecord[],
  clusters: readonly Pick<ClusterState, "number">[],
): readonly Rerun[] {
  const weighed = weighRecords(addFailedStarts(plan, records));
  const ages = new Map<number, number>();

  return weighed.trials.flatMap(({ record, worth, cluster }) => {
    if (!isOwnRerun(plan, record)) return [];
    const age = ages.get(record.cluster) ?? 0;
    ages.set(record.cluster, age + 1);

    const isRunning = clusters.some(({ number }) => number === record.cluster);
    const isJudging = record.isLast === true && cluster === undefined && isRunning;
    return isJudging ? [] : toRerun(plan, { record, worth, cluster }, age);
  });
}

/**
 * A store that fails before its first trial has still failed, so such a cluster gets a trial that has not
 * begun. Only one that merely did not start may have been disturbed by its neighbours.
 */
function addFailedStarts(
  plan: RerunPlan,
  records: readonly SearchRecord[],
): readonly SearchRecord[] {
  const failed = selectClusters(weighRecords(records), "failed", "suspect", "undecided");
  const unbegun = failed.flatMap(({ record, standing, trials }): readonly TrialRecord[] => {
    const { cluster, first, neighbours } = record;
    const wasDisturbed = standing === "undecided" && neighbours > 0;
    if (!first || !isOwnRerun(plan, first) || trials.length > 0 || wasDisturbed) return [];
    return [{ kind: "trial", cluster, ...first, effects: [], tookMs: 0, end: "cut", isLast: true }];
  });
  return [...records, ...unbegun];
}

export const NO_TAKEOVER =
  'A trial ended early, or no node took over in time. If none should, add "failover: never" to the definition.';

const STILL_WAITING =
  "The store had stopped serving, and the time was over before that proved a hang. A longer --for gives it the time.";

/** @param age the number of reruns that its cluster has made before */
function toRerun(
  { searchId, version, target }: RerunPlan,
  { record, worth, cluster }: WeighedTrial & { readonly record: RerunLabel },
  age: number,
): Rerun {
  const { kind, parts } = record.rerun;
  // A slow copy that has waited in vain has not tested what it is for.
  const end = kind === "slow" && record.end === "stalled" ? "cut" : record.end;
  const isChecked = cluster !== undefined && cluster.standing !== "stopped";
  const rerun: Rerun = {
    id: `${searchId}/${record.cluster}/${age}`,
    version: version.id,
    kind,
    parts,
    turn: record.turn,
    result: "passed",
    because: isReadBack(end) ? undefined : NO_TAKEOVER,
    signatures: [],
    end,
    seen: [...record.effects, ...(record.situations ?? [])],
    age,
    isChecked,
    isLate: false,
    tookMs: record.tookMs,
    clusters: record.clusters ?? 1,
  };

  if (worth === "open") return { ...rerun, result: "stopped", because: undefined };
  if (worth === "doubtful") {
    // Otherwise the reruns that hang would always be those that are stopped, and never count.
    const isAbandoned = !isChecked || isAbandonedWait(cluster.record);
    if (isAbandoned && record.isLast !== true) return { ...rerun, isChecked: false };
    return { ...rerun, result: "unknown", because: isAbandoned ? STILL_WAITING : cluster.because };
  }
  if (!isChecked || record !== cluster.trials.at(-1)) return rerun;

  const { summary, tookMs = 0 } = cluster.record;
  const isSought = (failure: Failure): boolean =>
    selectSought(target.shape, listObservations(failure)).length > 0;
  const run = summary && toJudgedCluster(summary, isSought);
  const overheadMs = Math.max(0, tookMs - sumBy(cluster.trials, (trial) => trial.tookMs));
  const last: Rerun = { ...rerun, overheadMs, run };
  if (worth !== "shows-defect") return last;

  const signatures = [...new Set(summary?.findings.flatMap((failure) => failure.signatures))];
  const titles = joinTitles(run?.failures ?? []);
  const early = isReadBack(end) ? undefined : `It ended early, because ${titles}.`;
  return { ...last, result: "failed", because: early, signatures, isLate: !record.isLast };
}
