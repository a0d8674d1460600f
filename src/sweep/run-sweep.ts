/**
 * Runs a sweep and writes its page. First each setting is measured while it has the machine to itself,
 * and then one search runs over all settings.
 */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { once, pick, takeWhile } from "es-toolkit";
import { findDetails } from "../../checker/checks.js";
import { isEvidence } from "../../checker/judge.js";
import type { KindFigures } from "../../checker/run/performance-details.js";
import { wasMachineBusy } from "../../checker/run/performance-text.js";
import { formatArguments, SWEEP_FILES } from "../config/axes.js";
import { type RunObserver, SILENT_OBSERVER } from "../core/observer.js";
import { writeFileAtomically, writeJson } from "../directory/create-run.js";
import { CLUSTERS_DIR } from "../directory/files.js";
import { updateIndex } from "../directory/update-index.js";
import type { SubjectShare } from "../gate/shares.js";
import { requireResourcesOfAll } from "../harness/requirements.js";
import { renderSvgFile } from "../report/chart/svg-chart.js";
import type { FinishedRun } from "../run/result.js";
import { WHOLE } from "../search/parts.js";
import {
  keepSettled,
  listClusterRecords,
  type RunSummary,
  type SearchRecord,
  type Speed,
} from "../search/records.js";
import { openSuiteResults } from "../search/results-file.js";
import { runSearch, type SearchProgress } from "../search/search.js";
import { summarizeRun } from "../search/summary.js";
import { limitJobs, withRunner } from "../search/workers.js";
import { listSweepCharts, renderSweep } from "./page.js";
import { nameShare, type PlannedSweep, SHARES } from "./plan.js";
import { chooseSweepJob, listOpenChecks } from "./policy.js";
import { reportSweep, type SweepReport } from "./report.js";
import { reviewRecords } from "./rows.js";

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
export async function runPlannedSweep(plan: PlannedSweep, controls: SweepControls) {
  const { settings, seed, isSimulated } = plan;
  const { out, signal, observer } = controls;
  await requireResourcesOfAll(
    settings.map(({ resolved }) => resolved),
    observer.note,
  );

  const { dir, header, earlier, append } = openSuiteResults(out, "sweep", {
    file: plan.fixed["db"] ?? "sweep",
    seed,
    part: WHOLE,
    options: [formatArguments(plan.fixed), `--for ${plan.forMs}ms --runs ${plan.runs}`],
    tests: settings.map((one) => ({
      ...one,
      expect: one.resolved.test.expectedChecks,
      expected: "valid",
      unknown: "fail",
    })),
  });
  if (earlier !== null) observer.note(`continuing the results in ${dir}`);
  const clusters = join(dir, CLUSTERS_DIR);
  mkdirSync(clusters, { recursive: true });

  const records: SearchRecord[] = [...(earlier?.records ?? [])];
  const report = (): SweepReport =>
    reportSweep(plan, { records, startedAt: header.startedAt, interrupted: signal.aborted });
  const onAbort = (): void => controls.onInterrupted?.(report());
  signal.addEventListener("abort", onAbort);

  const limits = await Promise.all(settings.map(({ resolved }) => limitJobs(resolved, plan.jobs)));
  const shares = settings.flatMap((setting) => setting.shares);
  const isOfWalk = (record: SearchRecord): boolean =>
    "share" in record && shares.some((one) => one.name === record.share && !("draw" in one));
  const hasResults = () => listClusterRecords(records).some(({ summary }) => summary);
  const showFigures = once(
    () => hasResults() && !signal.aborted && controls.onMeasured?.(report()),
  );
  // The share of the run that has the machine to itself.
  let alone: SubjectShare | null = null;

  const { mistake } = await withRunner({ label: dir, signal }, (runner) =>
    runSearch({
      shares,
      choose: (state) => chooseSweepJob(settings, state),
      jobs: limits.includes(1) ? 1 : limits[0]!,
      // The time counts from the end of the last whole run before the walks.
      get forMs() {
        const first = listClusterRecords(takeWhile(records, (record) => !isOfWalk(record)));
        return (first.at(-1)?.endedMs ?? 0) + plan.forMs;
      },
      out: clusters,
      signal,
      failFast: false,
      isAttached: false,
      earlier: records,
      summarize: summarizeWithFigures,
      observer: pick(observer, ["warning", "note"]),
      onProgress(progress) {
        if (alone !== null) return;
        const missing = progress.settings.map((index) => settings[index]!.name);
        controls.onProgress?.({ ...progress, missing });
      },
      onRecord(record) {
        records.push(record);
        append(record);
      },
      runCluster(resolved, given, share) {
        const setting = settings[share.setting!]!;
        const isWhole = "draw" in share;
        if (share.name !== nameShare(setting, SHARES.figures)) showFigures();
        alone = isWhole && !isSimulated ? share : null;
        if (alone) controls.onRun?.(`${setting.name} (${setting.index + 1} of ${settings.length})`);

        // A cluster ends at its first violation, so it must not expect what is known to fail.
        const open = listOpenChecks(setting, isWhole ? [] : keepSettled(records));
        const test = {
          ...resolved.test,
          expectedChecks: open.length > 0 ? open : resolved.test.expectedChecks,
        };

        // Replicas that differ are waited for, which takes time only if they are real.
        const { violated } = reviewRecords(setting, records);
        const hasDiverged = violated.some(({ checker }) => checker === "converges");

        // A run that was parked no longer says what the command does.
        const ifAlone = () => (alone === share ? observer : SILENT_OBSERVER);
        return runner.run(
          { ...resolved, test },
          {
            ...given,
            out: clusters,
            failFast: false,
            isAdditional: true,
            measured: isSimulated ? {} : { hasDiverged },
            // Recording messages would add to the latencies.
            messages: alone ? "none" : undefined,
            observer: {
              ...(alone && observer),
              ...pick(given.observer!, ["eventLoopLag", "waiting", "trialEnded"]),
              phase: (...state) => ifAlone().phase(...state),
              waitContinues: (...wait) => ifAlone().waitContinues(...wait),
              note: (text) => given.observer!.note!(`${text} (${setting.name})`),
              violation: undefined,
              warning: (text) =>
                observer.warning(settings.length > 1 ? `${setting.name}: ${text}` : text),
            },
          },
          true,
        );
      },
    }),
  ).finally(() => signal.removeEventListener("abort", onAbort));

  // A mistake of only some settings may be due to their values, and the others are still compared.
  if (mistake !== null && !hasResults()) throw mistake;
  if (!signal.aborted) append({ kind: "end" });

  observer.phase("done", dir);
  const ended = report();
  writeJson(join(dir, SWEEP_FILES.summary), ended);
  writeFileAtomically(join(dir, SWEEP_FILES.page), await renderSweep(ended, dir));
  const [chart] = listSweepCharts(ended);
  if (chart !== undefined) {
    writeFileAtomically(join(dir, SWEEP_FILES.chart), await renderSvgFile(chart));
  }
  updateIndex(out, observer);
  return { dir, report: ended };
}

/** What a sweep keeps of a run. It measures nothing itself: the figures are those of the verdict. */
function summarizeWithFigures(run: FinishedRun): RunSummary {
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
  const details = findDetails(verdicts, "statistics");
  return {
    ...summarizeRun(run),
    problem: worst && { status: worst.status, because: worst.because },
    figures: details
      ? {
          read: selectSpeed(details.read),
          write: selectSpeed(details.write),
          wasBusy: wasMachineBusy(details),
        }
      : undefined,
  };
}

function selectSpeed(figures: KindFigures | null): Speed | null {
  if (!figures?.latency) return null;

  const { p50, p99 } = figures.latency;
  const mediansMs = figures.windows.map(({ latency }) => Number(latency.p50.ms.toPrecision(3)));
  return { p50, p99, throughput: figures.throughput ?? 0, mediansMs };
}
