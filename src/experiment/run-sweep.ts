/** Executes the remaining runs of a sweep, several in parallel. */

import { basename, join } from "node:path";
import { UsageError } from "../core/usage-error.js";
import { resolveFaultSchedule } from "../spec/faults.js";
import type { EvaluationResult } from "./evaluations.js";
import { type RunRequest, withRunner } from "./runner.js";
import { selectDatabase } from "./settings.js";
import {
  appendFinished,
  type FinishedTask,
  parseTaskSetting,
  runArguments,
  SWEEP_FILES,
  type SweepPlan,
  type SweepTask,
} from "./sweep-plan.js";

export interface RunSweepOptions {
  readonly dir: string;
  readonly plan: SweepPlan;
  readonly tasks: readonly SweepTask[];
  /** Whether simulated runs get a folder with a report too. Default: false. */
  readonly withReports?: boolean;
  /** Number of runs in parallel. */
  readonly jobs: number;
  /** If aborted, runs in progress are stopped and not recorded. */
  readonly signal: AbortSignal;
  readonly onEnd: (done: FinishedTask<EvaluationResult<"figures">>) => void;
}

/** Resolves when all runs have finished or the signal was aborted. No process is left then. */
export function runSweep(options: RunSweepOptions): Promise<void> {
  const { dir, tasks, jobs, signal, onEnd } = options;
  const queue = [...tasks];
  return withRunner({ label: dir, jobs, signal }, async (run) => {
    const takeTasks = async (): Promise<void> => {
      for (let task = queue.shift(); task !== undefined; task = queue.shift()) {
        const began = performance.now();
        const ended = await run(toRequest(options, task), "figures");
        if (ended === null) return;
        // The run has a result already, which a failed repetition must not replace.
        if (options.withReports === true && ended.result === null) continue;
        const done = {
          ...task,
          tookMs: Math.round(performance.now() - began),
          dir: ended.dir === null ? null : basename(ended.dir),
          result: ended.result,
          ...(ended.error !== null && { error: ended.error }),
        };
        appendFinished(dir, done);
        onEnd(done);
      }
    };
    await Promise.all(Array.from({ length: jobs }, takeTasks));
  });
}

function toRequest({ dir, plan, withReports = false }: RunSweepOptions, task: SweepTask): RunRequest {
  const { simulate, db = "reference", faults = null, allowVacuous } = { ...plan.fixed, ...plan.settings[task.setting] };
  // A file may export code, which cannot be sent to the workers that simulate.
  // Recording messages would distort the latencies that a sweep measures.
  if (simulate === undefined || db !== "reference" || withReports)
    return {
      args: [
        "run",
        ...selectDatabase(runArguments(plan, task)),
        "--messages",
        "none",
        "--out",
        join(dir, SWEEP_FILES.runs),
      ],
    };
  const planned = resolveFaultSchedule(parseTaskSetting(plan, task), faults);
  if (!planned.ok) throw new UsageError("invalid faults:", planned.problems);
  return { ...planned.value, allowVacuous: allowVacuous !== undefined };
}
