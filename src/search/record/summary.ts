/** What a search keeps of each run, and how it tells several runs as one. */

import { groupBy, isEqual, sortBy, sumBy, uniqBy } from "es-toolkit";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import { findDetails } from "../../../checker/checks.js";
import { joinAssertions } from "../../../checker/run/assertions.js";
import { joinBlockedKeys } from "../../../checker/run/blocked-keys.js";
import { type Excuse, excuseOnce, joinIfAny } from "../../../checker/run/excuses.js";
import { findForm } from "../../../checker/run/log-form.js";
import { joinGaps } from "../../../checker/run/partial-service.js";
import { sumReached } from "../../../checker/run/situations.js";
import { sumOutcomes } from "../../../checker/run/tested.js";
import type { Validity } from "../../../checker/verdict.js";
import { chooseCommand } from "../../core/test-spec.js";
import type { KnownDefect } from "../../core/traits.js";
import { judgeWithoutLimits } from "../../result/check/limits.js";
import {
  type Baseline,
  countTrials,
  createDefect,
  type Defect,
  describeDefects,
  type Failure,
  listDistinct,
  type SuiteViolation,
  showDefects,
  summarizeFailure,
} from "../../result/diagnosis/defects.js";
import {
  describeLogged,
  joinTitles,
  listGaps,
  NO_FAULTS,
  type Outline,
  outlineVerdict,
} from "../../result/diagnosis/outline.js";
import { joinWorkloads } from "../../result/diagnosis/scorecard.js";
import { sortByHarm } from "../../result/diagnosis/signature.js";
import { countTabulated } from "../../result/diagnosis/trial-table.js";
import { listLatencies } from "../../result/report/test-history.js";
import type { FinishedRun } from "../../run/result.js";
import { compareWithKnown } from "./acceptance.js";
import type { ClusterRecord, ClusterSummary } from "./cluster.js";
import { listObservations } from "./known.js";
import { listEndedClusters, type SearchRecord } from "./records.js";
import { explainDefect, type JudgedCluster, measureStory } from "./stories.js";
import { type FailureGroup, listSightings, type Sighting } from "./triggers.js";
import { hasVerdict } from "./weigh.js";

export function summarizeRun(run: FinishedRun): ClusterSummary {
  const { dir, config, verdict, violations } = run;
  const proven = judgeWithoutLimits(verdict);
  return {
    dir,
    command: chooseCommand(config, proven),
    rerun: proven === "invalid" ? config.rerun : undefined,
    workload: config.workload.name,
    proven,
    outline: outlineVerdict(run),
    findings: violations.map(summarizeFailure),
    trials: countTabulated(run.table),
    outcomes: findDetails(verdict.verdicts, "tested")?.outcomes,
    latencies: listLatencies(verdict),
    logged: describeLogged(verdict),
    hasRecovered: findDetails(verdict.verdicts, "completed")?.recovered !== false,
  };
}

/** What `joinClusters` needs of the record of a cluster. */
type Joined = Pick<ClusterRecord, "status" | "because" | "first" | "whole" | "summary">;

const listSummaries = (clusters: readonly Joined[]): readonly ClusterSummary[] =>
  clusters.flatMap(({ summary }) => summary ?? []);

/** Several clusters, described as one run. */
export interface JoinedClusters {
  /** The defects of all clusters, the most harmful first. */
  readonly defects: readonly Defect[];
  /** The first violation of each of those. */
  readonly violations: readonly SuiteViolation[];
  /** Those defects in full, as lines. */
  readonly details: readonly string[];
  /** The run directory that has found the first defect, or else one with the verdict; null if none was kept. */
  readonly dir: string | null;
  /** The run directories that the other clusters have kept. */
  readonly otherDirs: readonly string[];
  /** The command that repeats the run in `dir`. */
  readonly command: string;
  /** The verdict without the limits. */
  readonly verdict: Validity;
  /** The failures that nodes have logged, in a sentence for each cluster that has any. */
  readonly logged: readonly string[];
  readonly outline: Outline;
}

/** Those clusters, with the verdict of their test. */
export interface Conclusion extends JoinedClusters {
  readonly status: Validity;
  readonly because: string;
}

/** What the reruns of a search add to its clusters. */
export interface RerunResults {
  /** The clusters that have made reruns. They give stories and further defects, but add to no count. */
  readonly clusters: readonly Joined[];
  /** What was measured for each failure that has reruns, by `locateFailure`. */
  readonly baselines: ReadonlyMap<string, Baseline | null>;
}

/** The folder in which the reruns of a failure are saved. */
export const locateFailure = (dir: string | null, signature: string): string =>
  `${dir}/${signature}`;

/** How the failures of a test are grouped into defects. */
interface Grouping {
  /** Default: there were none. */
  readonly reruns?: RerunResults;
  /** Default: the suite accepts no defect. */
  readonly known?: readonly KnownDefect[];
  /** Default: those of one signature are one defect. */
  readonly groups?: readonly FailureGroup[];
}

/**
 * Describes the clusters of a test as one run. `deciding` are those on which the verdict rests, and one
 * of them must have a summary. Drawn
 * tests promise different things, so those that have passed add only to the counts.
 */
export function joinClusters(
  all: readonly Joined[],
  deciding: readonly Joined[],
  grouping: Grouping = {},
): JoinedClusters {
  const detailed = deciding.filter(({ whole, status }) => !whole || status !== "valid");
  const described = detailed.length > 0 ? detailed : deciding.slice(0, 1);
  const counted = all.filter((one) => hasVerdict(one) || deciding.includes(one));
  const scored = listSummaries(counted.filter((one) => !one.whole || described.includes(one)));

  const found = findDefects(all, listSummaries(described), grouping);
  const defects = found.map(({ defect }) => defect);
  const runs = listSummaries(described);
  const first = found.find(({ run }) => runs.includes(run))?.run;
  // In a pass, some runs may have known defects.
  const { dir, command, proven, outline } =
    first ?? sortBy(runs, [(run) => Number(run.dir === null), (run) => run.findings.length])[0]!;
  const expected = [...new Set(runs.flatMap((run) => run.outline.expected))];
  const titles = defects.map(({ name, title }) => ({ signature: name, title }));
  const title = joinTitles(titles) || expected.join(", ");

  const drawn = all.filter(({ whole }) => whole !== undefined);
  const workloads = new Set(listSummaries(drawn).map(({ workload }) => workload));
  const ofDrawn = `${formatCount(drawn.length, "random test")} with ${formatCount(workloads.size, "workload")}; `;
  const undecided = drawn.filter((one) => !counted.includes(one));
  const untested = undecided.slice(0, 1).map(({ because, summary }) => ({
    what: [`${formatNumber(undecided.length)} of the random tests`],
    why: `no verdict, as in ${summary?.command ?? "one that did not start"}: ${because}`,
  }));

  // A cluster that goes around a known defect may have had no fault, while others have.
  const reached = sumReached(listSummaries(counted).map((run) => run.outline.reached));
  const gaps = runs
    .flatMap((run) => run.outline.untested)
    .filter((gap) => reached === null || !isEqual(gap, NO_FAULTS));

  const outlines = listSummaries(all).map((run) => run.outline);

  return {
    dir,
    command: defects[0]?.command ?? command,
    verdict: proven,
    defects,
    violations: found.map(({ violation }) => violation),
    details: describeDefects(showDefects(defects)),
    otherDirs: scored.flatMap((run) => (run.dir === dir ? [] : (run.dir ?? []))),
    // What the nodes have logged counts even if the trials of their cluster do not.
    logged: [...new Set(all.flatMap(({ summary }) => summary?.logged ?? []))],
    outline: {
      ...outline,
      title: outline.reason === "" ? title : outline.title,
      expected,
      failures: undefined,
      notes: joinNotes(listSummaries(all)),
      excuses: joinIfAny(listSummaries(all).flatMap((run) => run.outline.excuses ?? [])),
      reached,
      assertions: joinAssertions(outlines.flatMap((one) => one.assertions ?? [])),
      serviceGaps: joinGaps(outlines.flatMap((one) => one.serviceGaps ?? [])),
      blocked: joinBlockedKeys(outlines.flatMap((one) => one.blocked ?? [])),
      scorecard: joinWorkloads(scored),
      untested: listGaps([...untested, ...gaps]),
      replies: Object.fromEntries(runs.flatMap((run) => Object.entries(run.outline.replies ?? {}))),
      outcomes:
        (drawn.length > 0 ? ofDrawn : "") +
        sumOutcomes(listSummaries(counted).map((run) => run.outcomes)),
    },
  };
}

/**
 * All that was excused in the clusters of a search, whatever has become of them. That includes those that
 * did not start, if another one did.
 */
export function sumExcuses(records: readonly SearchRecord[]): readonly Excuse[] | undefined {
  const clusters = listEndedClusters(records);
  const runs = listSummaries(clusters);
  const failedStarts = clusters
    .filter(({ end }) => end.kind === "not-started" && runs.length > 0)
    .map(({ because }) => excuseOnce("first-start", because.replaceAll(/\s+/g, " ")));
  return joinIfAny([...runs.flatMap(({ outline }) => outline.excuses ?? []), ...failedStarts]);
}

/**
 * The clusters of a search mostly say the same, with other keys or addresses. That most operations have
 * failed is said once, and only if it is true of all clusters together.
 */
function joinNotes(runs: readonly ClusterSummary[]): readonly string[] {
  const counts = runs.flatMap(({ outcomes }) => outcomes ?? []);
  const haveMostFailed =
    sumBy(counts, ({ ok, rejected, fail, info }) => fail + info - ok - rejected) > 0;
  const ofFailures = runs.flatMap(({ outline }) => outline.failures ?? []);
  const shown = haveMostFailed || runs.length === 1 ? ofFailures[0] : undefined;

  const notes = runs.flatMap(({ outline }) => outline.notes ?? []);
  return uniqBy(
    notes.filter((note) => note === shown || !ofFailures.includes(note)),
    findForm,
  );
}

interface FoundDefect {
  readonly defect: Defect;
  /** The run with which its reruns are saved, or else the first that has shown it. */
  readonly run: ClusterSummary;
  readonly violation: SuiteViolation;
}

/** Makes a defect of each group of the `failed` runs, and of each further signature that reruns have shown. */
function findDefects(
  all: readonly Joined[],
  failed: readonly ClusterSummary[],
  { reruns = { clusters: [], baselines: new Map() }, known = [], groups }: Grouping,
): readonly FoundDefect[] {
  const judged = listSummaries([...all, ...reruns.clusters].filter(hasVerdict));
  const trials = sumBy(listSummaries(all), (run) => run.trials);
  const groupBySignature = (runs: readonly ClusterSummary[]): readonly FailureGroup[] => {
    const unknown = listSightings(runs, known);
    return Object.entries(groupBy(unknown, ({ failure }) => failure.violation.signature)).map(
      ([signature, sightings]) => ({ signature, sightings, suspects: [], without: [], trials }),
    );
  };
  const counted = groups ?? groupBySignature(failed);
  const further = groupBySignature(listSummaries(reruns.clusters)).filter(
    ({ signature }) => !counted.some((one) => one.signature === signature),
  );

  const describe = (group: FailureGroup, earlier: readonly FoundDefect[]): FoundDefect => {
    const { signature: name, sightings, trigger, without } = group;
    const locate = ({ run }: Sighting): string => locateFailure(run.dir, name);
    // The story, the report and the line to reproduce it are those of one failure, or of its reruns.
    const chosen = sortBy(sightings, [
      (one) => -(reruns.baselines.get(locate(one))?.hits ?? -1),
      (one) => Number(!reruns.baselines.has(locate(one))),
      (one) => Number(one.run.dir === null),
      (one) => measureStory(one.failure.text),
    ])[0]!;
    const { run, failure, place } = chosen;
    const repeated = reruns.clusters.filter(
      ({ first }) => (first?.repeats ?? locate(chosen)) === locate(chosen),
    );
    const telling = [run, ...listSummaries(repeated)];
    // The reruns of its other failures most likely have the same defect.
    const isOfOtherReruns = (one: ClusterSummary): boolean =>
      reruns.clusters.some(({ summary }) => summary === one) &&
      one.findings.some(({ violation }) => violation.signature === name);
    const ofReruns = listSightings(listSummaries(repeated), known).filter(
      (one) => one.failure.violation.signature === name,
    );
    const own = [
      ...sightings,
      ...ofReruns.filter((one) => !sightings.some((it) => it.run === one.run)),
    ];
    const compared = [
      // The story must be that of the new failure, also if its run has a known one with that name.
      ...own.map((one) => toJudgedCluster(one.run, (failure) => one.failures.includes(failure))),
      ...judged.filter(({ findings }) => findings.length === 0).map((one) => toJudgedCluster(one)),
    ];

    const others = judged.filter(
      (one) =>
        one.findings.length > 0 && !own.some((it) => it.run === one) && !isOfOtherReruns(one),
    );

    const among = without.length > 0 ? group.trials : trials;
    const defect = createDefect({
      name,
      ...explainDefect(name, compared, {
        telling: telling.map(({ dir }) => dir),
        others: others.map((one) => toJudgedCluster(one)),
      }),
      count: counted.includes(group) ? sumBy(sightings, (one) => countTrials(one.failures)) : 0,
      trials: sightings.every((one) => one.run.trials === 0) ? 0 : among,
      ...(trigger && { trigger }),
      ...compareWithKnown(known, {
        name,
        trigger: trigger?.trait,
        found: sightings.flatMap(({ failures }) => failures),
        repeated: ofReruns.flatMap(({ failures }) => failures),
        beside: earlier.flatMap((one) => one.defect.entries ?? []),
      }),
      ...(without.length > 0 && { without }),
      run,
      place,
      baseline: reruns.baselines.get(locate(chosen)),
    });
    return { defect, run, violation: { ...failure.violation, dir: run.dir } };
  };

  const names = sortByHarm([...counted, ...further].map(({ signature }) => signature));
  const sorted = sortBy([...counted, ...further], [({ signature }) => names.indexOf(signature)]);
  const found: FoundDefect[] = [];
  for (const group of sorted) found.push(describe(group, found));
  return found;
}

/** @param isPreferred chooses among the failures with one signature. Default: the most harmful is taken. */
export const toJudgedCluster = (
  { dir, logForms, findings }: ClusterSummary,
  isPreferred: (failure: Failure) => boolean = () => true,
): JudgedCluster => ({
  dir,
  logForms,
  failures: listDistinct(findings).map((first) => {
    const { signature } = first.violation;
    const alike = findings.filter(({ violation }) => violation.signature === signature);
    const { violation, text, traits, seenMs } = alike.find(isPreferred) ?? first;
    return {
      signature,
      title: violation.title,
      text,
      ...(traits && { traits }),
      observations: alike.flatMap(listObservations),
      seenMs,
    };
  }),
});

/** A campaign may have thousands of clusters, and the reason of each has its own figures. */
const REASONS_MAX = 20;

/** Gives each reason a line, so that those of two clusters do not read as one story. */
export const joinReasons = (verdicts: readonly { readonly because: string }[]): string =>
  [...new Set(verdicts.map(({ because }) => because))].slice(0, REASONS_MAX).join("\n");
