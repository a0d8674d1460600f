/**
 * Runs a sweep and writes its page. First each setting is measured while it has the machine to itself,
 * and then one search runs over all settings.
 */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { once, pick, sumBy } from "es-toolkit";
import { findDetails } from "../../../checker/checks.js";
import { isEvidence } from "../../../checker/judge.js";
import type { KindFigures } from "../../../checker/run/performance-details.js";
import { wasMachineBusy } from "../../../checker/run/performance-text.js";
import type { CheckResult } from "../../../checker/verdict.js";
import { formatArguments } from "../../config/axes.js";
import { type RunObserver, SILENT_OBSERVER } from "../../core/observer.js";
import type { Scorecard } from "../../result/diagnosis/scorecard.js";
import { nameSignature } from "../../result/diagnosis/signature.js";
import { CLUSTERS_DIR } from "../../result/directory/files.js";
import { requireResourcesOfAll } from "../../run/placement/requirements.js";
import { IN_BACKGROUND } from "../../run/placement/run-controls.js";
import type { FinishedRun } from "../../run/result.js";
import type { Job, SearchProgress } from "../pool/policy.js";
import { recoverRecords } from "../pool/resume.js";
import { runSearch } from "../pool/search.js";
import { limitJobs, withRunner } from "../pool/workers.js";
import type { ClusterSummary, RequestCount, Speed } from "../record/cluster.js";
import { listClusterRecords, type SearchRecord } from "../record/records.js";
import { openResultsFile } from "../record/results-file.js";
import { summarizeRun } from "../record/summary.js";
import { CommonLoad } from "./common-load.js";
import { SWEEP_RESULTS } from "./files.js";
import { describeScope, listRecords, type SweepLine } from "./parts.js";
import { nameShare, type PlannedSweep, type SettingScope, SHARES } from "./plan.js";
import { createSweepPolicy, describeProgress, runsAlone } from "./policy.js";
import { reportSweep, type SweepReport } from "./report.js";
import { isMeasuring } from "./review.js";
import { type WrittenSweep, writeSweep } from "./write-sweep.js";

export interface SweepControls {
  /** The directory that gets the folder of the sweep. */
  readonly out: string;
  readonly signal: AbortSignal;
  /** Gets the warnings of all runs, and the progress of those that have the machine to themselves. */
  readonly observer: RunObserver;
  /** Called when such a run begins, with words such as `W=2 (2 of 5)`. */
  readonly onRun?: (title: string) => void;
  /** Gets the table once all settings are measured. */
  readonly onMeasured?: (report: SweepReport) => void;
  readonly onProgress?: (progress: SearchProgress) => void;
  /** Gets the table as soon as the signal is aborted, while the clusters still stop. */
  readonly onInterrupted?: (report: SweepReport) => void;
}

/** @throws UsageError if this machine cannot run the tests, or no setting runs because of a mistake */
export async function runPlannedSweep(
  plan: PlannedSweep,
  controls: SweepControls,
): Promise<WrittenSweep> {
  const { settings, seed } = plan;
  const { out, signal, observer } = controls;
  await requireResourcesOfAll(
    settings.map(({ resolved }) => resolved),
    observer.note,
  );

  const { dir, header, earlier, append, finish } = openResultsFile<SweepLine>(out, SWEEP_RESULTS, {
    file: plan.fixed["db"] ?? "sweep",
    seed,
    part: plan.part,
    note: observer.note,
    options: [formatArguments(plan.fixed), `--for ${plan.forMs}ms --runs ${plan.runs}`],
    tests: settings.map((one) => ({
      ...one,
      expect: one.resolved.test.expectedChecks,
      expected: "valid",
      unknown: "fail",
    })),
  });
  append({ kind: "scope", scope: describeScope(plan) });
  const clusters = join(dir, CLUSTERS_DIR);
  mkdirSync(clusters, { recursive: true });

  const records: SearchRecord[] = listRecords(earlier?.lines ?? []);
  const recovered = await recoverRecords({
    out: clusters,
    judged: listClusterRecords(records).map(({ summary }) => summary?.dir),
    records,
    shares: settings.flatMap(({ shares }) => shares),
    summarize: summarizeWithFigures,
  });
  // A cluster that has ended no walk has no record that names its setting.
  for (const record of recovered.filter(({ group }) => group !== undefined)) {
    records.push(record);
    append(record);
  }

  const report = (): SweepReport =>
    reportSweep(plan, {
      records,
      startedAt: header.startedAt,
      commit: header.commit,
      interrupted: signal.aborted,
    });
  const onAbort = (): void => controls.onInterrupted?.(report());
  signal.addEventListener("abort", onAbort);

  const limits = await Promise.all(settings.map(({ resolved }) => limitJobs(resolved, plan.jobs)));
  const hasResults = () => listClusterRecords(records).some(({ summary }) => summary);
  const showFigures = once(
    () => hasResults() && !signal.aborted && controls.onMeasured?.(report()),
  );
  const load = new CommonLoad();
  // The job that has the machine to itself.
  let alone: Job | null = null;
  const warned = new Set<string>();

  /** Shows the progress of a cluster while it has the machine to itself, and names its setting. */
  const observeCluster = (job: Job, ofSearch: Partial<RunObserver>): Partial<RunObserver> => {
    const setting = settings[job.group!]!;
    // A run that was parked no longer says what the command does.
    const ifAlone = () => (alone === job ? observer : SILENT_OBSERVER);
    return {
      ...(alone && observer),
      ...pick(ofSearch, ["eventLoopLag", "waiting", "trialEnded"]),
      phase(...state) {
        ofSearch.phase!(...state);
        ifAlone().phase(...state);
      },
      waitContinues: (...wait) => ifAlone().waitContinues(...wait),
      note: (text) => ofSearch.note!(`${text} (${setting.name})`),
      violation: undefined,
      warning(text) {
        // Most warnings are about the store, and would come again for each of its settings.
        if (warned.has(text)) return;
        warned.add(text);
        observer.warning(settings.length > 1 ? `${text} (first with ${setting.name})` : text);
      },
    };
  };

  const { mistake } = await withRunner({ label: dir, signal, comparesLatencies: true }, (runner) =>
    runSearch({
      policy: createSweepPolicy(plan),
      jobs: limits.includes(1) ? 1 : limits[0]!,
      out: clusters,
      signal,
      failFast: false,
      earlier: records,
      summarize: summarizeWithFigures,
      observer: pick(observer, ["warning", "note"]),
      onTick(state) {
        if (alone === null) controls.onProgress?.(describeProgress(plan, state));
      },
      onRecord(record) {
        records.push(record);
        append(record);
        const why = explainEarlyEnd(settings[record.group!]!, record);
        // With one setting, the sweep ends now and says the same.
        if (why !== undefined && settings.length > 1) observer.warning(why);
      },
      runCluster(planned, given, job) {
        const setting = settings[job.group!]!;
        if (job.label.share !== nameShare(setting, SHARES.figures)) showFigures();
        alone = runsAlone(job, plan) ? job : null;
        if (alone) controls.onRun?.(describeRun(plan, job));

        const own: Partial<RunObserver> = {
          ...observeCluster(job, given.observer!),
          ...(planned.test.nemesis.lightLoad && {
            measured: (found) => load.note(setting.values, found),
          }),
        };
        const { resolved, baseline } = load.fit(setting.values, planned);
        const measured = { ...given.measured, baseline };
        return runner.run(
          resolved,
          { ...given, measured, out: clusters, ...IN_BACKGROUND, observer: own },
          { mayShareWorker: true },
        );
      },
    }),
  ).finally(() => signal.removeEventListener("abort", onAbort));

  // A mistake of only some settings may be due to their values, and the others are still compared.
  if (mistake !== null && !hasResults()) throw mistake;
  if (!signal.aborted) finish();

  observer.phase("done", dir);
  return writeSweep(report(), dir, controls);
}

/** Says that a setting is left out, if this is the record of a measurement in which it did not run. */
function explainEarlyEnd(setting: SettingScope, record: SearchRecord): string | undefined {
  const hasNotRun = record.kind === "cluster" && isMeasuring(setting, record) && !record.summary;
  return hasNotRun
    ? `${setting.name} cannot be tested, so it is left out: ${record.because}`
    : undefined;
}

/** Such as `W=2 (2 of 5)`, or `W=2 (2 of 5), round 1 of 3`. */
function describeRun({ settings, runs }: PlannedSweep, { group, label }: Job): string {
  const setting = settings[group!]!;
  const hasRounds = runs > 1 && label.share === nameShare(setting, SHARES.figures);
  const round = hasRounds ? `, round ${label.number + 1} of ${runs}` : "";
  return `${setting.name} (${setting.index + 1} of ${settings.length})${round}`;
}

/** What a sweep keeps of a run. It measures nothing itself: the figures are those of the verdict. */
function summarizeWithFigures(run: FinishedRun): ClusterSummary {
  const { verdicts, expectedChecks } = run.verdict;
  // A run that has nothing left to refute is evidence like any other.
  const lacking = verdicts.filter(
    (one) =>
      isEvidence(one) &&
      one.status !== "valid" &&
      one.checker !== "expected" &&
      expectedChecks.includes(one.checker),
  );
  const worst = lacking.find(({ status }) => status === "invalid") ?? lacking[0];
  const [finding] = worst?.findings ?? [];

  const details = findDetails(verdicts, "statistics");
  const summary = summarizeRun(run);
  return {
    ...summary,
    outline: {
      ...summary.outline,
      scorecard: withdrawExcused(summary.outline.scorecard, verdicts),
    },
    problem: worst && {
      status: worst.status,
      because: worst.because,
      signature: finding && nameSignature(finding),
    },
    figures: details
      ? {
          read: selectSpeed(details.read),
          write: selectSpeed(details.write),
          wasBusy: wasMachineBusy(details),
          requests: countRequests([details.read, details.write].filter((kind) => kind !== null)),
        }
      : undefined,
  };
}

/**
 * If kvtest itself may have destroyed data, the violations of that run are no longer expected, and prove
 * nothing about its setting.
 */
export function withdrawExcused(scorecard: Scorecard, verdicts: readonly CheckResult[]): Scorecard {
  const excuse = verdicts.find(
    ({ checker, details }) => checker === "expected" && details !== null,
  );
  if (excuse === undefined) return scorecard;

  return scorecard.map((score) => {
    const { name, checker, status, isExpected } = score;
    const open = { name, checker, isExpected, status: "unknown", answer: "?" } as const;
    return status === "invalid" && !isExpected ? { ...open, detail: excuse.because } : score;
  });
}

/** A compare-and-set that finds another value, or a transaction that meets a conflict, has not failed. */
const countRequests = (kinds: readonly KindFigures[]): RequestCount => ({
  failed: sumBy(kinds, ({ fail, rejected, info }) => fail - rejected + info),
  total: sumBy(kinds, ({ ok, fail, info }) => ok + fail + info),
});

function selectSpeed(figures: KindFigures | null): Speed | null {
  if (!figures?.latency) return null;

  const { p50, p99 } = figures.latency;
  const mediansMs = figures.windows.map(({ latency }) => Number(latency.p50.ms.toPrecision(3)));
  return { p50, p99, throughput: figures.throughput ?? 0, mediansMs };
}
