/** What a trial or a cluster of a search is worth. Every policy, page and count asks here. Pure. */

import { addTo } from "../../../checker/base/lists.js";
import type { Validity } from "../../../checker/verdict.js";
import { isReadBack } from "../../core/trial.js";
import type { ClusterRecord, Sign } from "./cluster.js";
import { listEndedClusters, listTrialRecords, type SearchRecord } from "./records.js";
import type { TrialRecord } from "./trial.js";

/**
 * Says what the history of a cluster means to a policy. To a gate and to reruns, that is its verdict. To a
 * sweep, a violation is a result like any other.
 */
export type Judge = (cluster: ClusterRecord) => {
  readonly status: Validity;
  readonly because: string;
  /** Set if it is invalid only for defects that the suite accepts. */
  readonly isKnown?: boolean;
};

const BY_VERDICT: Judge = (cluster) => cluster;

/**
 * - passed, failed: it has that verdict.
 * - known: it has failed, but only with defects that the suite accepts.
 * - undecided: it has none, which a repetition on another cluster can make up for.
 * - suspect: it has none, and nothing makes up for that.
 * - stopped: it says nothing about the store.
 */
export type Standing = "passed" | "failed" | "known" | "undecided" | "suspect" | "stopped";

export interface WeighedCluster {
  readonly record: ClusterRecord;
  readonly standing: Standing;
  /** The reason that the judge has given. */
  readonly because: string;
  readonly trials: readonly TrialRecord[];
}

/**
 * - counts: it was read back, and the final check of its cluster has found nothing in it.
 * - unchecked: it was read back without a finding, but its cluster has had no final check.
 * - cut-short: it has ended early, for no reason that speaks against the store.
 * - shows-defect: its cluster has ended with it, and has a violation.
 * - doubtful: its cluster has no verdict, or the store had stopped serving in it.
 * - open: its cluster has ended with it, and nothing is known of that.
 */
export type Worth = "counts" | "unchecked" | "cut-short" | "shows-defect" | "doubtful" | "open";

export interface WeighedTrial {
  readonly record: TrialRecord;
  readonly worth: Worth;
  /** Undefined if its cluster has no record: it still runs, or its process was killed. */
  readonly cluster: WeighedCluster | undefined;
}

export interface Weighed {
  readonly trials: readonly WeighedTrial[];
  readonly clusters: readonly WeighedCluster[];
}

export function weighRecords(records: readonly SearchRecord[], judge = BY_VERDICT): Weighed {
  const trials = listTrialRecords(records);
  const byCluster = new Map<number, TrialRecord[]>();
  for (const trial of trials) addTo(byCluster, trial.cluster, trial);

  const clusters = listEndedClusters(records).map((record): WeighedCluster => {
    const own = byCluster.get(record.cluster) ?? [];
    const judged = judge(record);
    return {
      record,
      standing: findStanding(record, judged, own),
      because: judged.because,
      trials: own,
    };
  });
  const byNumber = new Map(clusters.map((one) => [one.record.cluster, one]));

  const weighed = trials.map((record): WeighedTrial => {
    const cluster = byNumber.get(record.cluster);
    return { record, worth: weigh(record, cluster), cluster };
  });
  return { trials: weighed, clusters };
}

function findStanding(
  { end }: ClusterRecord,
  { status, isKnown = false }: ReturnType<Judge>,
  trials: readonly TrialRecord[],
): Standing {
  if (end.kind === "stopped") return "stopped";
  if (status !== "unknown" && !isKnown) return status === "valid" ? "passed" : "failed";

  // A known defect makes up for nothing else that the cluster has shown.
  if ("sign" in end || trials.some((trial) => trial.end === "no-takeover")) return "suspect";
  return isKnown ? "known" : "undecided";
}

function weigh(trial: TrialRecord, cluster: WeighedCluster | undefined): Worth {
  const standing = cluster?.standing ?? "stopped";
  if (standing === "undecided" || standing === "suspect") return "doubtful";
  if (standing === "failed" && trial === cluster?.trials.at(-1)) return "shows-defect";
  if (standing !== "stopped") return isReadBack(trial.end) ? "counts" : "cut-short";

  if (trial.end === "waiting" || trial.end === "no-takeover") return "doubtful";
  if (trial.isLast === true) return "open";
  return isReadBack(trial.end) ? "unchecked" : "cut-short";
}

/** The clusters that have one of these standings. */
export const selectClusters = (
  { clusters }: Weighed,
  ...standings: readonly Standing[]
): readonly WeighedCluster[] => clusters.filter(({ standing }) => standings.includes(standing));

/** Whether the history of a cluster has decided anything. Only then do its figures add to those of a result. */
export const hasVerdict = ({ status }: Pick<ClusterRecord, "status">): boolean =>
  status !== "unknown";

/** Whether the history of a cluster has a violation that counts. One that was stopped may have one too. */
export function hasViolation(cluster: ClusterRecord, judge = BY_VERDICT): boolean {
  const { status, isKnown = false } = judge(cluster);
  return status === "invalid" && !isKnown;
}

/** Whether a run with only known defects has still tested all that its trials were for. */
export const isWhollyTested = (
  trials: readonly Pick<TrialRecord, "end">[],
  sign: Sign | null,
): boolean => trials.length > 0 && trials.every(({ end }) => isReadBack(end)) && sign === null;
