/** What a search keeps of each run, and how it tells several runs as one. */

import { sortBy, uniqBy } from "es-toolkit";
import { formatCount, formatNumber } from "../../checker/base/text.js";
import { findDetails } from "../../checker/checks.js";
import { sumReached } from "../../checker/run/situations.js";
import { sumOutcomes } from "../../checker/run/tested.js";
import type { Validity } from "../../checker/verdict.js";
import { judgeWithoutLimits } from "../check/limits.js";
import { chooseCommand } from "../core/test-spec.js";
import {
  type DescribedDefects,
  describeDefects,
  formatDefect,
  summarizeDefect,
} from "../diagnosis/defect-summary.js";
import {
  describeLogged,
  hasWrongAnswer,
  joinTitles,
  type Outline,
  outlineVerdict,
} from "../diagnosis/outline.js";
import { joinWorkloads } from "../diagnosis/scorecard.js";
import { contrastClusters } from "../directory/log-contrast.js";
import type { FinishedRun } from "../run/result.js";
import type { ClusterRecord, RunSummary } from "./records.js";

export function summarizeRun(run: FinishedRun): RunSummary {
  const { dir, config, verdict, violations } = run;
  const proven = judgeWithoutLimits(verdict);
  return {
    dir,
    command: chooseCommand(config, proven),
    workload: config.workload.name,
    proven,
    outline: outlineVerdict(run),
    findings: violations.map(summarizeDefect),
    outcomes: findDetails(verdict.verdicts, "tested")?.outcomes,
    logged: describeLogged(verdict),
    hasStalled: findDetails(verdict.verdicts, "completed")?.recovered === false,
  };
}

/** What `joinClusters` needs of the record of a cluster. */
type Joined = Pick<ClusterRecord, "status" | "because" | "whole" | "summary">;

const listSummaries = (clusters: readonly Joined[]): readonly RunSummary[] =>
  clusters.flatMap(({ summary }) => summary ?? []);

/** Several clusters, described as one run. */
export interface JoinedClusters extends DescribedDefects {
  /** The run directory with the worst verdict; null if none was kept. */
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

/**
 * Describes the clusters of a test as one run. `deciding` are those on which the verdict rests, and one
 * of them must have a summary. A defect that several have found is described once, with the
 * lines that only the logs of failed clusters have. Drawn tests promise
 * different things, so those that have passed add only to the counts.
 */
export function joinClusters(all: readonly Joined[], deciding: readonly Joined[]): JoinedClusters {
  const detailed = deciding.filter(({ whole, status }) => !whole || status !== "valid");
  const described = detailed.length > 0 ? detailed : deciding.slice(0, 1);
  const counted = all.filter((one) => one.status !== "unknown" || deciding.includes(one));
  const scored = listSummaries(counted.filter((one) => !one.whole || described.includes(one)));

  // A wrong answer comes before a crash or a hang, and then the shortest story, if its folder was kept.
  const sorted = sortBy(listSummaries(described), [
    ({ dir }) => Number(dir === null),
    ({ outline }) => Number(!hasWrongAnswer(outline)),
    ({ findings }) => findings[0] && formatDefect(findings[0]).length,
  ]);
  const { dir, command, proven, outline } = sorted[0]!;
  const findings = uniqBy(
    sorted.flatMap((run) => run.findings.map((one) => ({ ...one, run }))),
    ({ name }) => name,
  ).map((one) => ({ ...one, text: contrastClusters(one.text, one.run, listSummaries(all)) }));
  const expected = [...new Set(sorted.flatMap((run) => run.outline.expected))];
  const title = joinTitles(findings) || expected.join(", ");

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
    command,
    verdict: proven,
    ...describeDefects(findings, command),
    otherDirs: scored.flatMap((run) => (run.dir === dir ? [] : (run.dir ?? []))),
    // What the nodes have logged counts even if the trials of their cluster do not.
    logged: [...new Set(all.flatMap(({ summary }) => summary?.logged ?? []))],
    outline: {
      ...outline,
      title: outline.reason === "" ? title : outline.title,
      expected,
      reached: sumReached(listSummaries(counted).map((run) => run.outline.reached)),
      scorecard: joinWorkloads(scored),
      untested: [...untested, ...sorted.flatMap((run) => run.outline.untested)],
      replies: Object.fromEntries(
        sorted.flatMap((run) => Object.entries(run.outline.replies ?? {})),
      ),
      outcomes:
        (drawn.length > 0 ? ofDrawn : "") +
        sumOutcomes(listSummaries(counted).map((run) => run.outcomes)),
    },
  };
}

/** A campaign may have thousands of clusters, and the reason of each has its own figures. */
const REASONS_MAX = 20;

export const joinReasons = (verdicts: readonly { readonly because: string }[]): string =>
  [...new Set(verdicts.map(({ because }) => because))].slice(0, REASONS_MAX).join(" ");
