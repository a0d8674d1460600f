/** Reads the records of one setting as evidence, for its next job and for its row. Pure. */

import { groupBy, minBy } from "es-toolkit";
import { isReadBack, type ServiceWithout } from "../../core/trial.js";
import type { Score } from "../../result/diagnosis/scorecard.js";
import type { SearchShare } from "../pool/evidence.js";
import { type ClusterRecord, type ClusterSummary, isAbandonedWait } from "../record/cluster.js";
import {
  listClusterRecords,
  listEndedClusters,
  listTrialRecords,
  type SearchRecord,
} from "../record/records.js";
import type { JobLabel } from "../record/trial.js";
import { type Judge, selectClusters, type WeighedCluster, weighRecords } from "../record/weigh.js";
import { nameShare, type SettingScope, SHARES } from "./plan.js";

/** In a merged sweep, a record also has the number of its part. */
export type SweepRecord = SearchRecord & { readonly part?: number };

/** Each part has chosen its jobs by its own records only. */
const splitByPart = <One extends SweepRecord>(
  records: readonly One[],
): readonly (readonly One[])[] => Object.values(groupBy(records, ({ part = 0 }) => part));

/** What the records say about one setting. */
export interface Review {
  /** The shares of its walks that are due. */
  readonly shares: readonly SearchShare[];
  /** The records of its walks, and of their clusters. */
  readonly records: readonly SearchRecord[];
  /** Says whether the trials of a cluster count. */
  readonly judge: Judge;
  /** The clusters that have run a whole test. */
  readonly wholeRuns: readonly WeighedCluster[];
  /** The violations for which it cannot be recommended, whatever else it shows. */
  readonly missed: readonly Score[];
  /** Its first crash or hang. */
  readonly failure: ClusterSummary["problem"];
  /** The cluster that has shown it. */
  readonly failed: ClusterRecord | undefined;
  /** A whole run that says why walks would be in vain, as when the nodes do not start. */
  readonly undecided: WeighedCluster | undefined;
}

/** How many nodes may be down while the others read and write every key that is tried. */
export interface Survival {
  readonly count: number;
  /** The node without which they do not, although they do without any other. */
  readonly except?: string;
  /** What each outage has shown. */
  readonly tried: readonly ServiceWithout[];
}

export const listScores = ({ summary }: ClusterRecord): readonly Score[] =>
  summary?.outline.scorecard ?? [];
const listViolated = (cluster: ClusterRecord): readonly Score[] =>
  listScores(cluster).filter(({ status }) => status === "invalid");
export const violates = (cluster: ClusterRecord, name: string): boolean =>
  listViolated(cluster).some((score) => score.name === name);

/** Whether a setting must pass this check, which is then not only there for the table. */
export const isNeeded = ({ shown }: SettingScope, { isExpected, checker }: Score): boolean =>
  isExpected && !shown.some((check) => check === checker);

/** The clusters of this setting. What one has violated stays so, even if it was stopped later. */
export const listClusters = (
  { index }: SettingScope,
  records: readonly SearchRecord[],
): readonly ClusterRecord[] => listEndedClusters(records).filter(({ group }) => group === index);

/** The scores that the runs of this setting have violated. */
export const listViolations = (
  setting: SettingScope,
  records: readonly SearchRecord[],
): readonly Score[] => listClusters(setting, records).flatMap(listViolated);

/** Whether the cluster has run the load without faults that gives the figures of this setting. */
export const isMeasuring = (setting: SettingScope, { whole }: ClusterRecord): boolean =>
  whole?.share === nameShare(setting, SHARES.figures);

/**
 * A cluster also expects what only the table needs, and ends at a violation of that too. So the judge
 * of a review says only whether its trials count.
 */
export function reviewRecords(setting: SettingScope, all: readonly SearchRecord[]): Review {
  const own = all.filter((record) => record.group === setting.index);
  const violated = listViolations(setting, own);
  const judge: Judge = (cluster) => {
    const doubt = findDoubt(setting, cluster, violated);
    return { status: doubt === undefined ? "valid" : "unknown", because: doubt ?? "" };
  };
  const clusters = listClusterRecords(own);

  const shares = setting.shares.filter(({ count }) => count === undefined);
  const trials = listTrialRecords(own).filter((trial) =>
    shares.some(({ name }) => name === trial.share),
  );
  const cutShort = splitByPart(clusters).flatMap((ofPart) => listCutShort(ofPart, judge));
  const records = [
    ...trials,
    ...listEndedClusters(own).filter(({ whole }) => whole === undefined),
  ].filter((record) => !cutShort.some(({ cluster }) => cluster === record.cluster));

  const wholeRuns = weighRecords(
    clusters.filter(({ whole }) => whole !== undefined),
    judge,
  ).clusters;
  const failed = clusters.find(({ summary }) => summary?.problem?.status === "invalid");
  return {
    shares: shares.filter((share) => isDue(setting, share, own)),
    records,
    judge,
    wholeRuns,
    missed: violated.filter((score) => isNeeded(setting, score)),
    failure: failed?.summary!.problem,
    failed,
    undecided: wholeRuns.find(
      ({ standing, record }) => standing !== "passed" && listViolated(record).length === 0,
    ),
  };
}

/** What the crash or the hang of a cluster has in common with others of its kind. */
export const nameFailure = ({ summary }: ClusterRecord): string =>
  summary!.problem!.signature ?? summary!.problem!.because;

/** Says why the trials of a cluster do not count, if they do not. `violated` is what any run has refuted. */
function findDoubt(
  setting: SettingScope,
  cluster: ClusterRecord,
  violated: readonly Score[],
): string | undefined {
  const { summary, because } = cluster;
  if (summary === undefined || isAbandonedWait(cluster)) return because;
  if (summary.problem !== undefined) return summary.problem.because;
  if (isMeasuring(setting, cluster)) return undefined;

  const open = listScores(cluster).find(
    (score) =>
      score.status === "unknown" &&
      isNeeded(setting, score) &&
      !violated.some(({ name }) => name === score.name),
  );
  return open && `A run left "${open.name}" open: ${open.detail}.`;
}

/** The first violation of a kind may cut its cluster short. Its trials are then simply made again. */
function listCutShort(clusters: readonly ClusterRecord[], judge: Judge): readonly ClusterRecord[] {
  const isFirstToRefute = (cluster: ClusterRecord): boolean =>
    listViolated(cluster).some(
      ({ name }) => clusters.find((one) => violates(one, name)) === cluster,
    );
  // But no violation takes back a wait that was in vain.
  const undecided = selectClusters(weighRecords(clusters, judge), "undecided");
  return undecided.map(({ record }) => record).filter(isFirstToRefute);
}

/** Groups are worth a try only after each node was away alone, which also shows how long to wait. */
const isDue = (
  setting: SettingScope,
  share: SearchShare,
  records: readonly SearchRecord[],
): boolean =>
  share.name !== nameShare(setting, SHARES.moreDown) ||
  listTried(setting, records, SHARES.oneDown).length === setting.nodeCount;

/** Whether the job is a walk that shows how many nodes may be down with this setting. */
export const isOfSurvival = (setting: SettingScope, { share }: JobLabel): boolean =>
  [SHARES.oneDown, SHARES.moreDown].some((name) => share === nameShare(setting, name));

/**
 * The outages of the latest walk of this share that could be judged. Its cluster need not have ended.
 * If parts disagree, the one counts whose service stopped first.
 */
function listTried(
  setting: SettingScope,
  records: readonly SearchRecord[],
  name: string,
): readonly ServiceWithout[] {
  const walks = listTrialRecords(records).filter(
    (trial) => isReadBack(trial.end) && trial.services && trial.share === nameShare(setting, name),
  );
  const latest = splitByPart(walks).map((own) => own.at(-1)!.services!);
  return minBy(latest, (services) => services.filter(({ blocked }) => !blocked).length) ?? [];
}

/** Returns null until it is known how many nodes may be down. */
export function findSurvival(
  setting: SettingScope,
  records: readonly SearchRecord[],
): Survival | null {
  const { nodeCount } = setting;
  const singles = listTried(setting, records, SHARES.oneDown);
  const groups = listTried(setting, records, SHARES.moreDown);
  const tried = [...singles, ...groups];

  const stop = singles.findIndex(({ blocked }) => blocked);
  if (stop >= 0 && stop < nodeCount - 1) return { count: 0, tried };
  if (singles.length < nodeCount || (nodeCount > 2 && groups.length === 0)) return null;

  const count = 1 + groups.filter(({ blocked }) => !blocked).length;
  return { count, except: singles[stop]?.nodes[0], tried };
}
