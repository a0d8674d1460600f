/** Runs a sweep to its end and writes its page. */

import { join } from "node:path";
import { formatCount } from "../../../checker/base/text.js";
import { writeFileAtomically, writeJson } from "../../directory/create-run.js";
import { updateIndex, updateIndexAbove } from "../../directory/update-index.js";
import { requireLinux } from "../../harness/requirements.js";
import { renderSvgFile } from "../../report/chart/svg-chart.js";
import { countCores } from "../../search/scheduler.js";
import type { EvaluationResult } from "../evaluations.js";
import { type Runner, withRunner } from "../runner.js";
import { type MeasuredRun, runFigures } from "./figures.js";
import { JOBS_MAX, type PreparedSweep, type ResolvedSetting } from "./plan-sweep.js";
import { recommendSetting, type SweepReport } from "./recommendation.js";
import { type RunTasksOptions, runTasks } from "./run-tasks.js";
import type { Databases } from "./settings.js";
import { type FailedRun, summarizeSweep } from "./summary.js";
import { listSweepCharts } from "./sweep-charts.js";
import { renderSweep } from "./sweep-page.js";
import {
  createSweep,
  type FinishedTask,
  isMeasuring,
  readFinished,
  remainingTasks,
  SWEEP_FILES,
  type SweepPlan,
  writePlan,
} from "./sweep-plan.js";

/** Without `--runs`, a simulated setting runs at most this often for the sake of its median. */
const REPEAT_MAX = 5;
/**
 * Simulated runs have no folder. At most this many runs with a violation are repeated to get a
 * report.
 */
const REPORTS_MAX = 20;

/** A series of runs that is about to begin. */
export interface Round {
  readonly plan: SweepPlan;
  readonly dir: string;
  readonly count: number;
  /** Absent if the runs only write reports. */
  readonly rows?: {
    /** The runs that had ended before. */
    readonly earlier: readonly FinishedFigures[];
    readonly summarize: (finished: readonly FinishedFigures[]) => SweepReport;
  };
}

export type FinishedFigures = FinishedTask<EvaluationResult<"figures">>;

export type EndedSweep = Awaited<ReturnType<typeof runPreparedSweep>>;

export interface SweepControls {
  /** The directory that gets the folder of a new sweep. */
  readonly out: string;
  /** The folder of the sweep, if it is resumed. */
  readonly resume?: string;
  /** The number of runs in parallel, or null for the default. */
  readonly jobs: number | null;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
  /** Gets each note about the programs and the settings once. */
  readonly onNote: (text: string) => void;
  readonly warn: (text: string) => void;
  /** Returns what follows the progress of a round. */
  readonly follow: (round: Round) => Pick<RunTasksOptions, "observer" | "onRunning" | "onEnd">;
  /** Called when the runs have ended, before the page is written. */
  readonly onRunsEnded?: () => void;
}

/** @throws UsageError if this machine cannot run the tests, or one turns out to have a mistake */
export async function runPreparedSweep(prepared: PreparedSweep, controls: SweepControls) {
  const { out, resume, signal, onNote, warn } = controls;
  requireLinux(prepared.tests.map(({ resolved }) => resolved));
  const { dir, plan } =
    "id" in prepared.plan ? { dir: resume!, plan: prepared.plan } : createSweep(out, prepared.plan);

  const isSimulated = plan.fixed["simulate"] !== undefined;
  const jobs = controls.jobs ?? (isSimulated ? Math.min(JOBS_MAX, Math.ceil(countCores())) : null);
  const control = {
    ...controls,
    dir,
    jobs,
    mayRepeat: prepared.mayRepeat,
    databases: prepared.databases,
  };
  const report = await withRunner({ label: dir, signal, onNote }, (runner) =>
    runAll(plan, prepared.tests, { ...control, runner }),
  );

  controls.onRunsEnded?.();
  writeJson(join(dir, SWEEP_FILES.summary), report);
  writeFileAtomically(join(dir, SWEEP_FILES.page), await renderSweep(report));
  const [chart] = listSweepCharts(report);
  if (chart !== undefined) {
    writeFileAtomically(join(dir, SWEEP_FILES.chart), await renderSvgFile(chart));
  }
  if (resume === undefined) updateIndex(out, { warning: warn });
  else updateIndexAbove(dir, { warning: warn });
  return { dir, plan, report };
}

interface SweepContext extends SweepControls {
  readonly runner: Runner;
  readonly databases: Databases;
  readonly dir: string;
  /** Whether simulated runs may be added for more samples. */
  readonly mayRepeat: boolean;
}

/**
 * Runs what is left of the plan, adds repetitions if writes are too few, and summarizes all runs.
 */
async function runAll(
  initialPlan: SweepPlan,
  tests: readonly ResolvedSetting[],
  control: SweepContext,
): Promise<SweepReport> {
  const { dir, mayRepeat, signal, log, follow } = control;
  let plan = initialPlan;

  const summarize = (finished = readFinished(dir, runFigures)): SweepReport => {
    // Parallel runs end in any order, which must not change the examples.
    const ended = finished.toSorted((a, b) => a.repeat - b.repeat || a.setting - b.setting);
    const runs = ended.flatMap(
      ({ result, error = "", setting, repeat, dir: folder }): MeasuredRun | FailedRun | [] => {
        const config = tests[setting]?.config;
        if (config === undefined) return [];
        return result === null
          ? { setting, error }
          : { ...result, config, setting, repeat, dir: folder, isPartial: error !== "" };
      },
    );
    const summary = summarizeSweep(plan, tests, runs);
    return { ...summary, recommendation: recommendSetting(summary) };
  };

  while (true) {
    const earlier = readFinished(dir, runFigures);
    const tasks = remainingTasks(plan, earlier);
    await runTasks({
      ...control,
      ...follow({ plan, dir, count: tasks.length, rows: { earlier, summarize } }),
      plan,
      tasks,
      summarize,
    });

    // Add repetitions until each setting has enough writes for its median.
    const { finished, planned } = summarize();
    const needed = readFinished(dir, runFigures)
      .filter((run) => run.repeat === 0 && isMeasuring(plan, run.setting))
      .map(({ result }) => result?.neededRuns ?? 1);
    const repeat = Math.min(REPEAT_MAX, Math.max(...needed));
    const isSimulated = plan.fixed["simulate"] !== undefined;
    const isComplete = !signal.aborted && finished >= planned;
    if (!mayRepeat || !isSimulated || !isComplete || repeat <= plan.repeat) break;
    plan = { ...plan, repeat };
    writePlan(dir, plan);
  }

  // A simulated run with a violation has no folder, so it runs again to write its report.
  const examples = summarize().settings.flatMap(({ properties }) =>
    properties.flatMap(({ example }) => example ?? []),
  );
  const missing = examples
    .filter((example) => example.dir === null)
    .map(({ setting, repeat }) => ({ setting, repeat }));
  const distinct = new Map(missing.map((task) => [JSON.stringify(task), task]));
  const tasks = [...distinct.values()].slice(0, REPORTS_MAX);
  if (tasks.length > 0 && !signal.aborted) {
    log(`writing the reports of ${formatCount(tasks.length, "run")} with a violation`);
  }
  await runTasks({
    ...control,
    ...follow({ plan, dir, count: tasks.length }),
    plan,
    tasks,
    withReports: true,
  });
  return summarize();
}
