/**
 * The records of a search: one for each trial, and one for each cluster. They are plain data, and the
 * lines of `results.jsonl`. What runs next and the verdict both follow from them alone.
 */

import { type ClusterRecord, isStopped } from "./cluster.js";
import type { JobLabel, TrialRecord } from "./trial.js";

export const RESULTS_FILE = "results.jsonl";

export type SearchRecord = TrialRecord | ClusterRecord;

export const listTrialRecords = (records: readonly SearchRecord[]): readonly TrialRecord[] =>
  records.filter((record) => record.kind === "trial");

/** The clusters that have ended by themselves, or have shown something before they were stopped. */
export const listClusterRecords = (records: readonly SearchRecord[]): readonly ClusterRecord[] =>
  listEndedClusters(records).filter((cluster) => !isStopped(cluster));

/** A later record of a cluster replaces an earlier one, as when a failed start proves to be a defect. */
export function listEndedClusters(records: readonly SearchRecord[]): readonly ClusterRecord[] {
  const all = records.filter((record) => record.kind === "cluster");
  return [...new Map(all.map((record) => [record.cluster, record])).values()];
}

/** The jobs that have ended. A whole test may be listed once more for each of its trials. */
export const listJobs = (records: readonly SearchRecord[]): readonly JobLabel[] =>
  records.flatMap((record) => (record.kind === "trial" ? record : listWholeJob(record)));

const listWholeJob = (cluster: ClusterRecord): readonly JobLabel[] =>
  cluster.whole === undefined || isStopped(cluster) ? [] : [cluster.whole];

/**
 * Leaves out the trials of the clusters that were stopped or killed before their verdict. The record of a
 * stopped cluster stays, because what was excused in it is still shown.
 */
export function keepSettled(records: readonly SearchRecord[]): readonly SearchRecord[] {
  const numbers = new Set(listClusterRecords(records).map(({ cluster }) => cluster));
  return records.filter(({ kind, cluster }) => kind === "cluster" || numbers.has(cluster));
}

/**
 * Joins the records of several searches, such as the parts of one on several machines, so that they can
 * be judged as one. Each search has numbered its clusters and jobs from 0, and so gets numbers of its own.
 */
export function joinSearches(
  searches: readonly (readonly SearchRecord[])[],
): readonly SearchRecord[] {
  return searches.flatMap((records, index) => {
    const renumber = (number: number): number => number * searches.length + index;
    return records.map((record): SearchRecord => {
      const cluster = renumber(record.cluster);
      if (record.kind === "trial") return { ...record, cluster, number: renumber(record.number) };

      const whole = record.whole && { ...record.whole, number: renumber(record.whole.number) };
      return { ...record, cluster, whole };
    });
  });
}
