/** The row of a setting, for `sweep.json`, the page and the terminal. It depends on its own records only. Pure. */

import { sortBy, sumBy, uniqBy } from "es-toolkit";
import { formatList } from "../../../checker/base/text.js";
import type { Untested } from "../../../checker/run/completion.js";
import type { Excuse } from "../../../checker/run/excuses.js";
import { toValidity, type Validity } from "../../../checker/verdict.js";
import type { Setting } from "../../config/axes.js";
import { parseExpectation } from "../../core/expectation.js";
import type { Guarantees } from "../../core/guarantees.js";
import { joinScores, LOST, type Score, STALE } from "../../result/diagnosis/scorecard.js";
import { judgeSearch, type SearchVerdict } from "../pool/evidence.js";
import type { ClusterRecord, RequestCount } from "../record/cluster.js";
import { keepSettled, listTrialRecords, type SearchRecord } from "../record/records.js";
import { sumExcuses } from "../record/summary.js";
import { weighRecords } from "../record/weigh.js";
import { type JoinedSpeed, joinRequests, joinSpeeds } from "./figures.js";
import type { SettingScope, SweepScope } from "./plan.js";
import {
  findSurvival,
  isMeasuring,
  isNeeded,
  isOfSurvival,
  listClusters,
  listScores,
  nameFailure,
  type Review,
  reviewRecords,
  type Survival,
  violates,
} from "./review.js";

export const LINEARIZABLE = "linearizable";

const UNFINISHED = "The sweep ended before it was tested.";

/** A row of the scorecard, for all runs of a setting. `isExpected` says whether it is part of the goal. */
export interface Property extends Score {
  /** What rules out a violation. It is null if nothing does, or if a run has refuted that. */
  readonly guarantee: string | null;
  /** The guarantee that a run has refuted, if there is one. */
  readonly broken?: string;
  /** Set if its status is unknown only because walks are missing: no run so far has violated it. */
  readonly hasHeldSoFar?: boolean;
  /** The folder of a run that violates it. */
  readonly example?: string;
}

/** Something that the runs of a setting have shown, and that keeps it from being recommended. */
export interface Flaw {
  /** The name of a violated property, or the signature of a crash or a hang. */
  readonly name: string;
  /** For a crash or a hang: what happened, as a sentence. */
  readonly failure?: string;
  /** If a checker counts it, as it does stale reads: its share of all that the runs have checked. */
  readonly share?: number;
  /** The folder of a run whose report tells its story. */
  readonly example?: string;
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
  /** The evidence against it: a crash or a hang, then what it violates of the goal, and then of other promises. */
  readonly flaws: readonly Flaw[];
  readonly properties: readonly Property[];
  /** The share of stale reads under the load without faults. Like the next three, it is null if it was not measured. */
  readonly staleShare: number | null;
  readonly read: JoinedSpeed | null;
  readonly write: JoinedSpeed | null;
  readonly survives: Survival | null;
  /** What has kept the latest walk from showing how many nodes may be down, if anything has. */
  readonly obstacle?: string | null;
  /** The reads on which `staleShare` rests. */
  readonly reads: { readonly stale: number; readonly total: number };
  /** The requests of the load without faults. */
  readonly requests: RequestCount;
  /** Whether the machine was too busy while the latencies were measured. */
  readonly wasBusy: boolean;
  /** A sentence on what its guarantees rest on, if they need anything special. */
  readonly assumes?: string;
  readonly untested: readonly Untested[];
  /** What its runs have seen, and did not count against it. Absent if there is nothing. */
  readonly excuses?: readonly Excuse[];
  /** The folders of the runs that were kept. */
  readonly dirs: readonly string[];
}

/** The verdict of a sweep: a row for each setting. The records may be those of several parts. */
export const judgeSweep = (
  { settings }: Pick<SweepScope, "settings">,
  records: readonly SearchRecord[],
): readonly SettingSummary[] => settings.map((setting) => summarizeSetting(setting, records));

/** What the properties of a setting rest on. */
interface Evidence {
  /** All its clusters. One that was stopped counts only for its violations. */
  readonly clusters: readonly ClusterRecord[];
  /** The clusters with faults whose trials count. */
  readonly counted: readonly ClusterRecord[];
  /** What a pass still lacks, if anything. */
  readonly lack: string | undefined;
}

function summarizeSetting(setting: SettingScope, all: readonly SearchRecord[]): SettingSummary {
  const { values, guarantees } = setting;
  const review = reviewRecords(setting, keepSettled(all));
  const { shares, records, judge, wholeRuns } = review;
  const search = shares.length > 0 ? judgeSearch(shares, records, judge) : null;

  // The figures were measured, whatever became of the run afterwards.
  const measuring = wholeRuns
    .map(({ record }) => record)
    .filter((one) => one.summary && isMeasuring(setting, one));
  const counted = [...weighRecords(records, judge).clusters, ...wholeRuns]
    .filter(({ standing, record }) => standing === "passed" && !measuring.includes(record))
    .map(({ record }) => record);
  const clusters = listClusters(setting, all);
  const lack = explainLack(setting, review, search);
  const properties = uniqBy(clusters.flatMap(listScores), ({ name }) => name).map((score) =>
    judgeProperty(setting, score, { clusters, counted, lack }),
  );

  const expected = properties.filter(({ isExpected }) => isExpected);
  const flaws = listFlaws(review, properties, clusters);
  const against = flaws.length === 0 ? undefined : explainFlaws(flaws);
  const doubt = lack ?? setting.untestedPromise ?? explainOpenGoal(expected);
  return {
    name: setting.name,
    setting: values,
    meaning: Object.keys(values)
      .flatMap((key) => guarantees.meanings?.[key]?.value ?? [])
      .join(", "),
    status: toValidity({ isViolated: against !== undefined, isUndecided: doubt !== undefined }),
    because: against ?? doubt ?? "",
    hasFailed: review.failure !== undefined,
    flaws,
    properties,
    ...joinFigures(measuring),
    survives: findSurvival(setting, all),
    obstacle: listTrialRecords(all).findLast((one) => isOfSurvival(setting, one))?.aim?.obstacle,
    assumes: guarantees.assumes,
    untested: listUntested(setting, search, counted),
    excuses: sumExcuses(all.filter(({ group }) => group === setting.index)),
    dirs: clusters.flatMap(({ summary }) => summary?.dir ?? []),
  };
}

/** Says what a pass still lacks, if anything. `search` is null if the setting has no walks. */
function explainLack(
  setting: SettingScope,
  { wholeRuns, missed, failure }: Review,
  search: SearchVerdict | null,
): string | undefined {
  if (failure !== undefined) return "It was not tested further after its failure.";

  const undecided = wholeRuns.find(({ standing }) => standing !== "passed");
  if (undecided !== undefined) return undecided.because;

  const missing = search?.missing;
  const isUnfinished =
    wholeRuns.length < sumBy(setting.shares, ({ count = 0 }) => count) ||
    search?.isUnfinished === true ||
    (missed.length > 0 && missing !== undefined);
  if (isUnfinished) return UNFINISHED;

  return search?.status === "unknown" ? (missing?.because ?? search.doubt) : undefined;
}

/** Joins what all runs say about one row of the scorecard. `first` is that row in one of them. */
function judgeProperty(
  setting: SettingScope,
  first: Score,
  { clusters, counted, lack }: Evidence,
): Property {
  const { name, checker } = first;
  const { goal, guarantees } = setting;
  const isExpected =
    goal.length > 0 ? goal.some((check) => check === checker) : isNeeded(setting, first);
  const promise = findGuarantee(first, guarantees);

  const refuting = clusters.filter((one) => violates(one, name));
  if (refuting.length > 0) {
    const example = refuting.find(({ summary }) => summary?.dir)?.summary?.dir ?? undefined;
    const score = joinScores(name, refuting.map(listScores));
    return { ...score, isExpected, guarantee: null, broken: promise, example };
  }

  const scorecards = counted.filter((one) => speaksOf(one, name)).map(listScores);
  const score = joinScores(name, scorecards);
  const known = { isExpected, guarantee: promise ?? null };
  if (lack === undefined && scorecards.length > 0) return { ...score, ...known };

  // What has held so far is shown, but the walks that are missing may still refute it.
  const hasHeldSoFar = score.status === "valid" || undefined;
  const answer = hasHeldSoFar ? `${score.answer}?` : "?";
  const detail = lack ?? "no run with faults has decided it";
  return { name, checker, status: "unknown", answer, detail, hasHeldSoFar, ...known };
}

/** What a cluster has left open because it ended at a violation is for the others to say. */
const speaksOf = (cluster: ClusterRecord, name: string): boolean =>
  listScores(cluster).some(
    (score) =>
      score.name === name && (score.status === "valid" || cluster.summary!.proven !== "invalid"),
  );

function listFlaws(
  { failed, missed }: Review,
  properties: readonly Property[],
  clusters: readonly ClusterRecord[],
): readonly Flaw[] {
  // A stale read is not linearizable either, which need not be said.
  const names = new Set(missed.map(({ name }) => name));
  if (names.has(STALE)) names.delete(LINEARIZABLE);
  const violated = properties.filter(({ name }) => names.has(name));
  const ofProperties = sortBy(violated, [({ isExpected }) => Number(!isExpected)]).map(
    ({ name, example }) => ({ name, example, share: measureShare(name, clusters) }),
  );
  if (failed === undefined) return ofProperties;

  const { problem, dir } = failed.summary!;
  return [
    { name: nameFailure(failed), failure: problem!.because, example: dir ?? undefined },
    ...ofProperties,
  ];
}

function measureShare(name: string, clusters: readonly ClusterRecord[]): number | undefined {
  const scores = clusters.flatMap(listScores).filter((score) => score.name === name);
  const total = sumBy(scores, (score) => score.total ?? 0);
  return total === 0 ? undefined : sumBy(scores, ({ count = 0 }) => count) / total;
}

/** States evidence against a setting in whole sentences. */
export function explainFlaws(flaws: readonly Flaw[]): string {
  const names = flaws.filter(({ failure }) => failure === undefined).map(({ name }) => `"${name}"`);
  const ofProperties = `${names.length > 1 ? "Runs" : "A run"} violated ${formatList(names)}.`;
  // A failure may end with a line of a log, which has no full stop.
  return [
    ...(names.length > 0 ? [ofProperties] : []),
    ...flaws.flatMap(({ failure }) => failure ?? []),
  ].join(" ");
}

/** Says why the runs do not show that the goal is met, if they do not. */
function explainOpenGoal(expected: readonly Property[]): string | undefined {
  if (expected.length === 0) return "Nothing is expected of it; add --expect.";

  const open = expected.find(({ status }) => status === "unknown");
  return open && `${open.name}: ${open.detail}.`;
}

function listUntested(
  setting: SettingScope,
  search: SearchVerdict | null,
  counted: readonly ClusterRecord[],
): readonly Untested[] {
  const remarks = [...setting.untested, ...(search?.untested ?? [])];
  const passed = counted.find(({ summary }) => summary!.proven === "valid");
  return [
    ...remarks.map(({ what, why }) => ({ what: [what], why })),
    ...(passed?.summary!.outline.untested ?? []),
  ];
}

/** The figures of the runs without faults. */
function joinFigures(
  measuring: readonly ClusterRecord[],
): Pick<SettingSummary, "staleShare" | "reads" | "read" | "write" | "requests" | "wasBusy"> {
  const { among = 0, total = 0 } = joinScores(STALE, measuring.map(listScores));
  const figures = measuring.flatMap(({ summary }) => summary!.figures ?? []);
  return {
    staleShare: total >= READS_MIN ? among / total : null,
    reads: { stale: among, total },
    read: joinSpeeds(figures.flatMap(({ read }) => read ?? [])),
    write: joinSpeeds(figures.flatMap(({ write }) => write ?? [])),
    requests: joinRequests(figures.map(({ requests }) => requests)),
    wasBusy: figures.some(({ wasBusy }) => wasBusy),
  };
}

/** As many reads as a median needs. With fewer, a share is not given. */
const READS_MIN = 10;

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
