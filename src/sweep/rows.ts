/** The row of a setting, for `sweep.json`, the page and the terminal. It depends on its own records only. Pure. */

import { meanBy, sumBy, uniqBy } from "es-toolkit";
import type { Untested } from "../../checker/run/completion.js";
import type { LatencyValue, OperationKind } from "../../checker/run/performance-details.js";
import { toValidity, type Validity } from "../../checker/verdict.js";
import type { Setting } from "../config/axes.js";
import { parseExpectation } from "../core/expectation.js";
import type { Guarantees } from "../core/guarantees.js";
import type { ServiceWithout } from "../core/trial.js";
import { joinScores, LOST, type Score, STALE } from "../diagnosis/scorecard.js";
import { findUntestedPromise } from "../gate/conclusion.js";
import { judgeSearch } from "../gate/evidence.js";
import {
  type ClusterRecord,
  type JobLabel,
  keepSettled,
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
  type Speed,
} from "../search/records.js";
import { nameShare, type PlannedSetting, SHARES } from "./plan.js";

/** A row of the scorecard, for all runs of a setting. `isExpected` says whether it is part of the goal. */
export interface Property extends Score {
  /** What rules out a violation. It is null if nothing does, or if a run has refuted that. */
  readonly guarantee: string | null;
  /** The guarantee that a run has refuted, if there is one. */
  readonly broken?: string;
  /** The folder of a run that violates it. */
  readonly example?: string;
}

/** How many nodes may be down while the others read and write every key that is tried. */
interface Survival {
  readonly count: number;
  /** The node without which they do not, although they do without any other. */
  readonly except?: string;
  /** What each outage has shown. */
  readonly tried: readonly ServiceWithout[];
}

export interface SettingSummary {
  /** Such as `R=2 W=2`. */
  readonly name: string;
  /** The options in which the settings differ. */
  readonly setting: Setting;
  /** What its quorums count, such as `2 followers and the leader`; empty if that is unknown. */
  readonly meaning: string;
  /** Valid if it has met the goal and kept the promises of the database, with all that a pass needs. */
  readonly status: Validity;
  /** Why it is not valid; otherwise empty. */
  readonly because: string;
  /** Whether that is a crash or a hang, which no column shows. */
  readonly hasFailed: boolean;
  readonly properties: readonly Property[];
  /** The share of stale reads under the load without faults. Like the next three, it is null if it was not measured. */
  readonly staleShare: number | null;
  readonly read: Speed | null;
  readonly write: Speed | null;
  readonly survives: Survival | null;
  /** What has kept the latest walk from showing how many nodes may be down, if anything has. */
  readonly obstacle?: string | null;
  /** The reads on which `staleShare` rests. */
  readonly reads: { readonly stale: number; readonly total: number };
  /** Whether the machine was too busy while the latencies were measured. */
  readonly wasBusy: boolean;
  /** A sentence on what its guarantees rest on, if they need anything special. */
  readonly assumes?: string;
  readonly untested: readonly Untested[];
  /** The folders of the runs that were kept. */
  readonly dirs: readonly string[];
}

const listScores = ({ summary }: ClusterRecord): readonly Score[] =>
  summary?.outline.scorecard ?? [];
const listViolated = (cluster: ClusterRecord): readonly Score[] =>
  listScores(cluster).filter(({ status }) => status === "invalid");
const violates = (cluster: ClusterRecord, name: string): boolean =>
  listViolated(cluster).some((score) => score.name === name);

/** Whether a setting must pass this check, which is then not only there for the table. */
const isNeeded = ({ shown }: PlannedSetting, { isExpected, checker }: Score): boolean =>
  isExpected && !shown.some((check) => check === checker);

/**
 * Reads the records of one setting as evidence. A cluster also expects what only the table needs, and
 * ends at a violation of that too. So its status here says only whether its trials count.
 */
export function reviewRecords(setting: PlannedSetting, all: readonly SearchRecord[]) {
  const own = all.filter((record) => record.group === setting.index);
  const raw = listClusterRecords(own);
  const violated = raw.flatMap(listViolated);
  const isOpen = (score: Score): boolean =>
    score.status === "unknown" &&
    isNeeded(setting, score) &&
    !violated.some(({ name }) => name === score.name);

  const clusters = raw.map((cluster): ClusterRecord => {
    const { summary, whole } = cluster;
    const isMeasuring = whole?.share === nameShare(setting, SHARES.figures);
    const open = isMeasuring ? undefined : listScores(cluster).find(isOpen);
    const doubt = summary
      ? (summary.problem?.because ?? (open && `A run left "${open.name}" open: ${open.detail}.`))
      : cluster.because;
    return { ...cluster, status: doubt === undefined ? "valid" : "unknown", because: doubt ?? "" };
  });

  // The first violation of a kind may cut its cluster short. Its trials are then simply made again.
  const isFirstToRefute = (i: number): boolean =>
    listViolated(raw[i]!).some(({ name }) => raw.findIndex((one) => violates(one, name)) === i);
  const dropped = clusters.filter(({ status }, i) => status === "unknown" && isFirstToRefute(i));
  const wholes = clusters.filter(({ whole }) => whole !== undefined);
  const shares = setting.shares.filter((share) => !("draw" in share));
  const trials = listTrialRecords(own).filter((trial) =>
    shares.some(({ name }) => name === trial.share),
  );
  const records = [...trials, ...clusters.filter(({ whole }) => whole === undefined)].filter(
    (record) => !dropped.some(({ cluster }) => cluster === record.cluster),
  );

  // Groups are worth a try only after each node was away alone, which also shows how long to wait.
  const isEachTried =
    listTried(setting, own, SHARES.oneDown).length === setting.resolved.test.nodes.length;
  return {
    /** The shares and the records of its search, without the whole runs. */
    shares: shares.filter(
      ({ name }) => isEachTried || name !== nameShare(setting, SHARES.moreDown),
    ),
    records,
    wholes,
    violated,
    /** Why it cannot be recommended, whatever else it shows. */
    missed: violated.find((score) => isNeeded(setting, score)),
    failure: raw.find(({ summary }) => summary?.problem?.status === "invalid")?.summary?.problem,
    /** A whole run that says why walks would be in vain, as when the nodes do not start. */
    undecided: wholes.find((one) => one.status === "unknown" && listViolated(one).length === 0),
  };
}

/** Whether the job is a walk that shows how many nodes may be down with this setting. */
export const isOfSurvival = (setting: PlannedSetting, { share }: JobLabel): boolean =>
  [SHARES.oneDown, SHARES.moreDown].some((name) => share === nameShare(setting, name));

/** The outages of the latest walk of this share that could be judged. Its cluster need not have ended. */
const listTried = (setting: PlannedSetting, records: readonly SearchRecord[], name: string) =>
  listTrialRecords(records).findLast(
    ({ share, isWhole, services }) => isWhole && services && share === nameShare(setting, name),
  )?.services ?? [];

/** Returns null until it is known how many nodes may be down. */
function findSurvival(setting: PlannedSetting, records: readonly SearchRecord[]): Survival | null {
  const { length } = setting.resolved.test.nodes;
  const singles = listTried(setting, records, SHARES.oneDown);
  const groups = listTried(setting, records, SHARES.moreDown);
  const tried = [...singles, ...groups];

  const stop = singles.findIndex(({ blocked }) => blocked);
  if (stop >= 0 && stop < length - 1) return { count: 0, tried };
  if (singles.length < length || (length > 2 && groups.length === 0)) return null;

  const count = 1 + groups.filter(({ blocked }) => !blocked).length;
  return { count, except: singles[stop]?.nodes[0], tried };
}

export function summarizeSetting(
  setting: PlannedSetting,
  all: readonly SearchRecord[],
): SettingSummary {
  const { resolved, values, goal, guarantees } = setting;
  const raw = listClusterRecords(all).filter((record) => record.group === setting.index);
  // A cluster that was interrupted counts only for its violations.
  const { shares, records, wholes, missed, failure } = reviewRecords(setting, keepSettled(all));
  // The figures were measured, whatever became of the run afterwards.
  const measuring = wholes.filter(
    ({ whole, summary }) => summary && whole!.share === nameShare(setting, SHARES.figures),
  );

  const search = shares.length > 0 ? judgeSearch(shares, records) : null;
  const planned = sumBy(setting.shares, ({ count = 0 }) => count);
  const isUnfinished =
    wholes.length < planned ||
    search?.missing?.nextStep === "the-run-was-interrupted" ||
    (missed && search?.missing);
  const lack = [
    failure && "It was not tested further after its failure.",
    wholes.find(({ status }) => status === "unknown")?.because,
    isUnfinished ? "The sweep ended before it was tested." : undefined,
    search?.status === "unknown" ? (search.missing ?? search.deciding[0])?.because : undefined,
  ]
    .find((text) => text !== undefined)
    ?.replaceAll(`of ${nameShare(setting, "")}`, "of ");

  const counted = [...listClusterRecords(records), ...wholes].filter(
    (one) => one.status === "valid" && !measuring.includes(one),
  );
  const properties = uniqBy(raw.flatMap(listScores), ({ name }) => name).map((first): Property => {
    const { name, checker } = first;
    const isExpected =
      goal.length > 0 ? goal.some((check) => check === checker) : isNeeded(setting, first);
    const promise = findGuarantee(first, guarantees);
    const refuting = raw.filter((one) => violates(one, name));
    if (refuting.length > 0) {
      const example = refuting.find(({ summary }) => summary?.dir)?.summary?.dir ?? undefined;
      return {
        ...joinScores(name, refuting.map(listScores)),
        isExpected,
        guarantee: null,
        broken: promise,
        example,
      };
    }

    // What a cluster has left open because it ended at a violation is for the others to say.
    const rows = counted
      .filter((one) =>
        listScores(one).some(
          (score) =>
            score.name === name && (score.status === "valid" || one.summary!.proven !== "invalid"),
        ),
      )
      .map(listScores);
    const score = joinScores(name, rows);
    const known = { isExpected, guarantee: promise ?? null };
    if (lack === undefined && rows.length > 0) return { ...score, ...known };

    // What has held so far is shown, but the walks that are missing may still refute it.
    const answer = score.status === "valid" ? `${score.answer}?` : "?";
    const detail = lack ?? "no run with faults has decided it";
    return { name, checker, status: "unknown", answer, detail, ...known };
  });

  const expected = properties.filter(({ isExpected }) => isExpected);
  const open = expected.find(({ status }) => status === "unknown");
  const doubt = [
    lack,
    findUntestedPromise(resolved)?.because,
    open && `${open.name}: ${open.detail}.`,
    expected.length === 0 ? "Nothing is expected of it; add --expect." : undefined,
  ].find((text) => text !== undefined);
  const violated = missed && (expected.find(({ status }) => status === "invalid") ?? missed);
  const against = failure?.because ?? (violated && `A run violated "${violated.name}".`);

  const { among = 0, total = 0 } = joinScores(STALE, measuring.map(listScores));
  const untested = [...setting.untested, ...(search?.untested ?? [])].map(({ what, why }) => ({
    what: [what.replace(nameShare(setting, ""), "")],
    why,
  }));
  return {
    name: setting.name,
    setting: values,
    meaning: Object.keys(values)
      .flatMap((key) => guarantees.meanings?.[key]?.value ?? [])
      .join(", "),
    status: toValidity({ isViolated: against !== undefined, isUndecided: doubt !== undefined }),
    because: against ?? doubt ?? "",
    hasFailed: failure !== undefined,
    properties,
    staleShare: total >= READS_MIN ? among / total : null,
    reads: { stale: among, total },
    read: joinSpeeds(measuring, "read"),
    write: joinSpeeds(measuring, "write"),
    survives: findSurvival(setting, all),
    obstacle: listTrialRecords(all).findLast((one) => isOfSurvival(setting, one))?.aim?.obstacle,
    wasBusy: measuring.some(({ summary }) => summary!.figures?.wasBusy),
    assumes: guarantees.assumes,
    untested: [
      ...untested,
      ...(counted.find((one) => one.summary!.proven === "valid")?.summary!.outline.untested ?? []),
    ],
    dirs: raw.flatMap(({ summary }) => summary?.dir ?? []),
  };
}

/** As many reads as a median needs. With fewer, a share is not given. */
const READS_MIN = 10;

/** The means of the runs. Returns null if one of them has too few operations for a median. */
function joinSpeeds(clusters: readonly ClusterRecord[], kind: OperationKind): Speed | null {
  const speeds = clusters.flatMap(({ summary }) => summary!.figures?.[kind] ?? []);
  if (speeds.length === 0 || speeds.some(({ p50 }) => p50.hasFewSamples)) return null;

  const join = (name: "p50" | "p99"): LatencyValue => ({
    ms: meanBy(speeds, (speed) => speed[name].ms),
    isLowerBound: speeds.some((speed) => speed[name].isLowerBound),
    hasFewSamples: speeds.some((speed) => speed[name].hasFewSamples),
  });
  return {
    p50: join("p50"),
    p99: join("p99"),
    throughput: meanBy(speeds, ({ throughput }) => throughput),
    mediansMs: speeds.flatMap(({ mediansMs }) => mediansMs),
  };
}

/** A promise that one setting has broken is worth nothing for the others. */
export const isGuaranteed = ({ guarantee }: Property, all: readonly SettingSummary[]): boolean =>
  guarantee !== null &&
  !all.some(({ properties }) => properties.some(({ broken }) => broken === guarantee));

const findGuarantee = (score: Score, guarantees: Guarantees): string | undefined => {
  const needed = findNeeded(score);
  return needed === null || needed === "limit" ? undefined : guarantees[needed];
};

/**
 * Returns the guarantee that implies a property, "limit" if a measurement is enough, or null if
 * kvtest knows no such guarantee.
 */
export function findNeeded({
  name,
  checker,
}: Score): "fresh" | "durable" | "linearizable" | "limit" | null {
  if (name === STALE) return "fresh";
  if (name === LOST) return "durable";

  const expected = parseExpectation(name);
  if (expected.kind === "limit") {
    if (expected.metric === "lost writes") return "durable";
    const isAboutStaleness = expected.metric === "stale reads" || expected.metric === "staleness";
    return isAboutStaleness && expected.bound === 0 ? "fresh" : "limit";
  }

  // Linearizability implies every model of registers.
  return checker === "linearizable" || checker === "consistency" ? "linearizable" : null;
}
