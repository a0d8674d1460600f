/**
 * Saves what the clusters of a search had shown when their process was interrupted or killed. Such a cluster
 * has no verdict, but its history has every walk that had ended, each with its own read-back.
 */

import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { takeWhile, uniq } from "es-toolkit";
import { SILENT_OBSERVER } from "../../core/observer.js";
import type { FinishedRun } from "../../run/result.js";
import type { ClusterEnd, ClusterRecord, ClusterSummary } from "../record/cluster.js";
import { keepSettled, listTrialRecords, type SearchRecord } from "../record/records.js";
import { summarizeRun } from "../record/summary.js";
import type { TrialRecord } from "../record/trial.js";
import { findSign } from "./cluster.js";
import type { SubjectShare } from "./shares.js";

/** The trials of a cluster that has no verdict. */
export interface OpenCluster {
  /** The name of its folder. */
  readonly folder: string;
  readonly trials: readonly TrialRecord[];
}

/** Lists the clusters that have ended a trial, and whose folders have got no verdict since. Pure. */
export function listOpenClusters(records: readonly SearchRecord[]): readonly OpenCluster[] {
  const trials = listTrialRecords(records);
  const settled = listTrialRecords(keepSettled(records));
  const folders = uniq(trials.flatMap(({ folder }) => folder ?? []));

  return folders
    .filter((folder) => !settled.some((one) => one.folder === folder))
    .map((folder) => {
      // A process that was killed while it saved this cluster has left copies of its trials.
      const own = trials.filter((one) => one.folder === folder);
      return { folder, trials: own.filter(({ cluster }) => cluster === own[0]!.cluster) };
    });
}

/** The trials after which the cluster was read back and asked for another. The others were still running. */
export const listEndedTrials = ({ trials }: OpenCluster): readonly TrialRecord[] =>
  takeWhile(trials, ({ isLast }) => isLast !== true);

/** The verdict that an open cluster gets afterwards, and the trials that it covers. */
export interface LateVerdict extends Pick<ClusterRecord, "end" | "status" | "because" | "summary"> {
  readonly trials: readonly TrialRecord[];
}

/**
 * Returns the records to append to those of the search. Each cluster gets a new number, because its old one
 * may have a record that says that it was interrupted. The time goes on from the latest record. Pure.
 */
export function recordLateVerdicts(
  records: readonly SearchRecord[],
  verdicts: readonly LateVerdict[],
): readonly SearchRecord[] {
  const firstFree = records.reduce((free, { cluster }) => Math.max(free, cluster + 1), 0);
  const endedMs = records.reduce((ms, one) => Math.max(ms, one.endedMs ?? 0), 0);

  return verdicts.flatMap(({ trials, ...verdict }, i): readonly SearchRecord[] => {
    const cluster = firstFree + i;
    const copies = trials.map((trial) => ({ ...trial, cluster }));
    const group = trials[0]?.group;
    return [...copies, { kind: "cluster", cluster, group, neighbours: 0, endedMs, ...verdict }];
  });
}

interface StoppedSearch {
  /** The folder that has those of all clusters of the suite. */
  readonly out: string;
  /** The folders of the clusters that have a record or a result, whichever search they belong to. */
  readonly judged: readonly (string | null | undefined)[];
  /** The records of this search. */
  readonly records: readonly SearchRecord[];
  readonly shares: readonly SubjectShare[];
  /** As in `SearchOptions`. */
  readonly summarize?: (run: FinishedRun) => ClusterSummary;
}

/** Checks the histories of the clusters that have no verdict, and returns the records that they add. */
export async function recoverRecords(search: StoppedSearch): Promise<readonly SearchRecord[]> {
  const { judgeFailedRun, judgeFirstTrials, judgeUnfinishedRun } = await import(
    "../../result/check/judge-run.js"
  );
  const { out, records, shares, summarize = summarizeRun } = search;
  // A drawn test or a kept walk begins again. The reruns of a defect keep their own file.
  const open = listOpenClusters(records).flatMap((cluster) => {
    const share = shares.find(({ name }) => name === cluster.trials[0]!.share);
    return share && "own" in share ? { ...cluster, resolved: share.resolved } : [];
  });
  const options = { allowUntested: false, observer: SILENT_OBSERVER };
  const verdicts: LateVerdict[] = [];
  const describeVerdict = (
    run: Omit<FinishedRun, "interrupted" | "warnings">,
    end: ClusterEnd = { kind: "judged" },
  ): Omit<LateVerdict, "trials"> & { readonly summary: ClusterSummary } => ({
    end,
    status: run.verdict.status,
    because: run.verdict.because,
    summary: summarize({ ...run, interrupted: true, warnings: [] }),
  });

  // A killed process may have recorded a violation or a hang in a history, and not yet in its results.
  const proven: string[] = [];
  for (const folder of listUnjudgedFolders(search)) {
    const dir = join(out, folder);
    const failed = await judgeFailedRun(dir, options);
    const judged = failed ?? (await judgeUnfinishedRun(dir, options));
    const sign = judged && !failed ? findSign(judged) : null;
    if (judged === null || (failed === null && sign === null)) continue;

    const trials = open.find((one) => one.folder === folder)?.trials ?? [];
    const end = sign === null ? undefined : ({ kind: "suspect", sign } as const);
    verdicts.push({ ...describeVerdict({ ...judged, dir }, end), trials });
    proven.push(folder);
  }

  for (const cluster of open.filter(({ folder }) => !proven.includes(folder))) {
    const trials = listEndedTrials(cluster);
    // Some workloads are decided only by their final operations, such as the draining of a queue.
    const { workload, checkers } = cluster.resolved;
    if (trials.length === 0 || workload.final !== undefined) continue;

    const dir = join(out, cluster.folder);
    const judged = await judgeFirstTrials(dir, trials.length, { ...options, checkers });
    if (judged === null) continue;

    // The files in that folder describe the interrupted run, so nothing is to link to them.
    const { summary, ...verdict } = describeVerdict({ ...judged, dir });
    verdicts.push({ ...verdict, summary: { ...summary, dir: null }, trials });
  }
  return recordLateVerdicts(records, verdicts);
}

function listUnjudgedFolders({ out, judged }: StoppedSearch): readonly string[] {
  const names = judged.map((dir) => basename(dir ?? ""));
  return readdirSync(out, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !names.includes(entry.name))
    .map(({ name }) => name);
}
