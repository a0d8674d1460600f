/**
 * The records of a search: one for each trial, and one for each cluster. They are plain data, and the
 * lines of `results.jsonl`. What runs next and the verdict both follow from them alone.
 */

import type { Validity } from "../../checker/verdict.js";
import type { TrialReport } from "../core/trial.js";
import type { TrialRequest } from "../plan/shares.js";
import type { RunSummary } from "./summary.js";

export const RESULTS_FILE = "results.jsonl";

/** A trial that a cluster is to run. */
export interface Job extends TrialRequest {
  /** The name of its share, which is unique in the search. */
  readonly share: string;
}

export interface TrialRecord extends Job, Omit<TrialReport, "isLast"> {
  readonly kind: "trial";
  /** The number of its cluster. */
  readonly cluster: number;
  /** How long it took, with its read-back. */
  readonly tookMs: number;
}

export interface ClusterRecord {
  readonly kind: "cluster";
  readonly cluster: number;
  /** The verdict of its history. It is unknown if the cluster failed without one. */
  readonly status: Validity;
  readonly because: string;
  /** Whether it failed because of a mistake of the user, such as a wrong definition. */
  readonly isMistake?: boolean;
  /** The most clusters that ran beside it. */
  readonly neighbours: number;
  /** Absent if the cluster failed. */
  readonly summary?: RunSummary;
}

export type SearchRecord = TrialRecord | ClusterRecord;

export const listTrialRecords = (records: readonly SearchRecord[]): readonly TrialRecord[] =>
  records.filter((record) => record.kind === "trial");

export const listClusterRecords = (records: readonly SearchRecord[]): readonly ClusterRecord[] =>
  records.filter((record) => record.kind === "cluster");
