/** What a search keeps of each run, and how it tells several runs as one. */

import { sortBy, sumBy, uniqBy } from "es-toolkit";
import { formatCount, formatNumber } from "../../checker/base/text.js";
import { findDetails } from "../../checker/checks.js";
import type { Untested } from "../../checker/run/completion.js";
import { type Excuse, excuseOnce, joinIfAny } from "../../checker/run/excuses.js";
import { findForm } from "../../checker/run/log-form.js";
import { sumReached } from "../../checker/run/situations.js";
import { sumOutcomes } from "../../checker/run/tested.js";
import type { Validity } from "../../checker/verdict.js";
import { judgeWithoutLimits } from "../check/limits.js";
import { chooseCommand } from "../core/test-spec.js";
import {
  type Baseline,
  countTrials,
  createDefect,
  type Defect,
  describeDefects,
  listDistinct,
  type SuiteViolation,
  summarizeFailure,
} from "../diagnosis/defects.js";
import { describeLogged, joinTitles, type Outline, outlineVerdict } from "../diagnosis/outline.js";
import { joinWorkloads } from "../diagnosis/scorecard.js";
import { sortByHarm } from "../diagnosis/signature.js";
import { countTabulated } from "../diagnosis/trial-table.js";
import type { FinishedRun } from "../run/result.js";
import type { ClusterRecord, RunSummary } from "./cluster.js";
import { listEndedClusters, type SearchRecord } from "./records.js";
import { explainDefect, type JudgedCluster } from "./stories.js";

export function summarizeRun(run: FinishedRun): RunSummary {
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
    logged: describeLogged(verdict),
    hasRecovered: findDetails(verdict.verdicts, "completed")?.recovered !== false,
  };
}

/** What `joinClusters` needs of the record of a cluster. */
type Joined = Pick<ClusterRecord, "status" | "because" | "whole" | "summary">;

const listSummaries = (clusters: readonly Joined[]): readonly RunSummary[] =>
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

/** What the reruns of a search add to its clusters. */
export interface RerunResults {
  /** The clusters that have made reruns. They give stories and further defects, but add to no count. */
  readonly clusters: readonly Joined[];
  /** By the signature of their defect. */
  readonly baselines: ReadonlyMap<string, SavedBaseline>;
}

/** Where the reruns of a defect are saved, and what they have measured. */
export interface SavedBaseline {
  /** The directory of the run that has found the defect. */
  readonly dir: string;
  readonly baseline: Baseline | null;
}

const NO_RERUNS: RerunResults = { clusters: [], baselines: new Map() };

/**
 * Describes the clusters of a test as one run. `deciding` are those on which the verdict rests, and one
 * of them must have a summary. Drawn
 * tests promise different things, so those that have passed add only to the counts.
 */
export function joinClusters(
  all: readonly Joined[],
  deciding: readonly Joined[],
  reruns = NO_RERUNS,
): JoinedClusters {
  const detailed = deciding.filter(({ whole, status }) => !whole || status !== "valid");
  const described = detailed.length > 0 ? detailed : deciding.slice(0, 1);
  const counted = all.filter((one) => one.status !== "unknown" || deciding.includes(one));
  const scored = listSummaries(counted.filter((one) => !one.whole || described.includes(one)));

  const found = findDefects(all, listSummaries(described), reruns);
  const defects = found.map(({ defect }) => defect);
  const runs = listSummaries(described);
  const first = found.find(({ run }) => runs.includes(run))?.run;
  const { dir, command, proven, outline } =
    first ?? runs.find((run) => run.dir !== null) ?? runs[0]!;
  const expected = [...new Set(runs.flatMap((run) => run.outline.expected))];
  const titles = defects.map(({ name, title }) => ({ signature: name, title }));
  const title = joinTitles(titles) || expected.join(", ");

  const drawn = all.filter(({ whole }) => whole !== undefined);
  const workloads = new Set(listSummaries(drawn).map(({ workload }) => workload));
  const ofDrawn = `${formatCount(drawn.length, "drawn test")} with ${formatCount(workloads.size, "workload")}; `;
  const undecided = drawn.filter((one) => !counted.includes(one));
  const untested = undecided.slice(0, 1).map(({ because, summary }) => ({
    what: [`${formatNumber(undecided.length)} of the drawn tests`],
    why: `no verdict, as in ${summary?.command ?? "one that did not start"}: ${because}`,
  }));

  return {
    dir,
    command: defects[0]?.command ?? command,
    verdict: proven,
    defects,
    violations: found.map(({ violation }) => violation),
    details: describeDefects(defects),
    otherDirs: scored.flatMap((run) => (run.dir === dir ? [] : (run.dir ?? []))),
    // What the nodes have logged counts even if the trials of their cluster do not.
    logged: [...new Set(all.flatMap(({ summary }) => summary?.logged ?? []))],
    outline: {
      ...outline,
      title: outline.reason === "" ? title : outline.title,
      expected,
      notes: joinNotes(listSummaries(all)),
      excuses: joinIfAny(listSummaries(all).flatMap((run) => run.outline.excuses ?? [])),
      reached: sumReached(listSummaries(counted).map((run) => run.outline.reached)),
      scorecard: joinWorkloads(scored),
      untested: sortBy<Untested>(
        [...untested, ...runs.flatMap((run) => run.outline.untested)],
        [({ isLargest }) => Number(!isLargest)],
      ),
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

/** The clusters of a search mostly say the same, with other keys or addresses. */
const joinNotes = (runs: readonly RunSummary[]): readonly string[] =>
  uniqBy(
    runs.flatMap(({ outline }) => outline.notes ?? []),
    findForm,
  );

interface FoundDefect {
  readonly defect: Defect;
  /** The run with which its reruns are saved, or else the first that has shown it. */
  readonly run: RunSummary;
  readonly violation: SuiteViolation;
}

/** Groups the failures of the `failed` runs and of the reruns by their signatures. */
function findDefects(
  all: readonly Joined[],
  failed: readonly RunSummary[],
  reruns: RerunResults,
): readonly FoundDefect[] {
  const judged = listSummaries(
    [...all, ...reruns.clusters].filter((one) => one.status !== "unknown"),
  );
  const sightings = [...failed, ...listSummaries(reruns.clusters)].flatMap((run) =>
    listDistinct(run.findings).map(({ violation }, place) => ({ run, violation, place })),
  );
  const firsts = uniqBy(sightings, ({ violation }) => violation.signature);

  return sortByHarm(firsts.map(({ violation }) => violation.signature)).map((name) => {
    const measured = reruns.baselines.get(name);
    const own = sightings.filter((one) => one.violation.signature === name);
    const { run, violation, place } = own.find((one) => one.run.dir === measured?.dir) ?? own[0]!;
    const baseline = measured?.baseline ?? null;
    const isOfStarts = own.every((one) => one.run.trials === 0);
    const defect = createDefect({
      name,
      ...explainDefect(name, judged.map(toJudgedCluster)),
      count: sumBy(failed, ({ findings }) => countTrials(findings, name)),
      trials: isOfStarts ? 0 : sumBy(listSummaries(all), ({ trials }) => trials),
      run,
      place,
      baseline,
    });
    return { defect, run, violation: { ...violation, dir: run.dir } };
  });
}

export const toJudgedCluster = ({ dir, logForms, findings }: RunSummary): JudgedCluster => ({
  dir,
  logForms,
  failures: listDistinct(findings).map(({ violation: { signature, title }, text }) => ({
    signature,
    title,
    text,
  })),
});

/** A campaign may have thousands of clusters, and the reason of each has its own figures. */
const REASONS_MAX = 20;

/** Gives each reason a line, so that those of two clusters do not read as one story. */
export const joinReasons = (verdicts: readonly { readonly because: string }[]): string =>
  [...new Set(verdicts.map(({ because }) => because))].slice(0, REASONS_MAX).join("\n");
