/** Made-up records and states of a search, in which a test sets only what matters to it. */

import type { ClusterState, SearchState } from "../../../src/search/pool/policy.js";
import type { ClusterRecord } from "../../../src/search/record/cluster.js";
import type { JobLabel, TrialRecord } from "../../../src/search/record/trial.js";

/** By default, a whole trial of the share "usual" that aims at its situation. */
export const recordTrial = (cluster: number, more: Partial<TrialRecord> = {}): TrialRecord => ({
  kind: "trial",
  cluster,
  share: "usual",
  number: 0,
  purpose: "situation",
  tookMs: 1000,
  effects: [],
  end: "whole",
  ...more,
});

export const recordCluster = (
  cluster: number,
  status: ClusterRecord["status"],
  more: Partial<ClusterRecord> = {},
): ClusterRecord => ({
  kind: "cluster",
  cluster,
  end: { kind: "judged" },
  status,
  because: `Cluster ${cluster} is ${status}.`,
  neighbours: 8,
  ...more,
});

/** By default, a cluster of the first subject that has just begun this job. */
export const describeCluster = (
  job: JobLabel | null,
  more: Partial<ClusterState> = {},
): ClusterState => ({
  number: 0,
  subject: "0",
  job,
  tookMs: 0,
  isStarting: false,
  isParked: false,
  place: "held",
  ...more,
});

/** By default, a search that is about to start its first cluster. */
export const describeSearch = (more: Partial<SearchState> = {}): SearchState => ({
  records: [],
  asking: null,
  others: [],
  elapsedMs: 0,
  startMs: 0,
  hasViolation: false,
  ...more,
});
