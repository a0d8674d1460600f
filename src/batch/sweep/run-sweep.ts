/** Executes the remaining runs of a sweep, several in parallel. */

import { basename, join } from "node:path";
import type { RunObserver } from "../../core/observer.js";
import { UsageError } from "../../core/usage-error.js";
import type { EvaluationResult } from "../evaluations.js";
import { type Databases, planSetting } from "./settings.js";
import {
  type FinishedTask,
  SWEEP_FILES,
  type SweepPlan,
  type SweepTask,
  findTaskSeed,
  formatTaskCommand,
  joinOptions,
} from "./sweep-plan.js";
import { openResults } from "../results-file.js";
import { type Runner, type RunRequest, withRunner } from "../runner.js";
import { Scheduler } from "../scheduler.js";

export interface RunSweepOptions {
  readonly dir: string;
  readonly plan: SweepPlan;
  readonly databases: Databases;
  readonly tasks: readonly SweepTask[];
  /** Whether simulated runs get a folder with a report too. Default: false. */
  readonly withReports?: boolean;
  /** Number of runs in parallel. */
  readonly jobs: number;
  /** If aborted, runs in progress are stopped and not recorded. */
  readonly signal: AbortSignal;
  /** Receives the progress of all runs. */
  readonly observer?: Partial<RunObserver>;
  /** Called with the runs in progress and the number of ended ones, whenever they change. */
  readonly onRunning?: (running: readonly SweepTask[], ended: number) => void;
  readonly onEnd: (done: FinishedTask<EvaluationResult<"figures">>) => void;
}

/** Resolves when all runs have finished or the signal was aborted. No process is left then. */
export function runSweep(options: RunSweepOptions): Promise<void> {
  const { dir, tasks, jobs, signal, observer, onRunning, onEnd } = options;
  const append = openResults(join(dir, SWEEP_FILES.done));
  const running = new Set<SweepTask>();
  let endedCount = 0;

  const runTask = async (runner: Runner, task: SweepTask): Promise<void> => {
    const began = performance.now();
    running.add(task);
    onRunning?.([...running], endedCount);
    const ended = await runner.evaluate(toRequest(options, task), "figures");
    running.delete(task);
    onRunning?.([...running], ++endedCount);

    // A run that was cut short has a result if it has found a violation. Its figures lack the
    // later trials, so they cannot be compared with those of other settings.
    if (ended === null || signal.aborted) return;
    // A repetition for its report has a result already, which a failure must not replace.
    if (options.withReports === true && ended.result === null) return;

    const done = {
      ...task,
      tookMs: Math.round(performance.now() - began),
      dir: ended.dir === null ? null : basename(ended.dir),
      result: ended.result,
      error: ended.error ?? undefined,
    };
    append(done);
    onEnd(done);
  };

  const queue = [...tasks];
  return withRunner({ label: dir, signal, observer }, (runner) =>
    new Scheduler(jobs, signal).run(
      () => queue.shift(),
      (task) => runTask(runner, task),
    ),
  );
}

function toRequest(
  { dir, plan, databases, withReports = false }: RunSweepOptions,
  task: SweepTask,
): RunRequest {
  const planned = planSetting(databases, joinOptions(plan, task.setting), findTaskSeed(plan, task));
  if (!planned.ok) throw new UsageError("invalid faults:", planned.problems);

  if (planned.value.test.simulated === true && !withReports) {
    return { test: planned.value, kept: null };
  }
  // Recording messages would distort the latencies that a sweep measures.
  return {
    test: planned.value,
    kept: {
      out: join(dir, SWEEP_FILES.runs),
      command: formatTaskCommand(plan, task),
      messages: "none",
    },
  };
}
