/**
 * Executes the remaining runs of a sweep.
 *
 * The runs that measure come first. Real ones take turns, so that no neighbour's load is in their
 * latencies, but one that waits for its replicas gives way to the next. The runs that only look for
 * violations follow side by side, first those of the settings that may still be recommended.
 */

import { basename, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { formatList } from "../../../checker/base/text.js";
import type { Learned, RunObserver } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { UsageError } from "../../core/usage-error.js";
import { followMachine, watchRoom } from "../../search/machine.js";
import { openResults } from "../../search/results-file.js";
import { Scheduler } from "../../search/scheduler.js";
import type { EvaluationResult } from "../evaluations.js";
import { limitJobs, type Runner, type RunRequest } from "../runner.js";
import { runFigures } from "./figures.js";
import { missesGoal } from "./properties.js";
import { type Databases, resolveSetting } from "./settings.js";
import type { SettingSummary, SweepSummary } from "./summary.js";
import {
  type FinishedTask,
  findTaskSeed,
  formatTaskCommand,
  isMeasuring,
  joinOptions,
  readFinished,
  SWEEP_FILES,
  type SweepPlan,
  type SweepTask,
} from "./sweep-plan.js";

export interface RunTasksOptions {
  readonly runner: Runner;
  readonly dir: string;
  readonly plan: SweepPlan;
  readonly databases: Databases;
  readonly tasks: readonly SweepTask[];
  /** Summarizes the runs so far, which decide the walks. Default: all tasks run, in their order. */
  readonly summarize?: () => SweepSummary;
  readonly log?: (line: string) => void;
  /** Whether simulated runs get a folder with a report too. Default: false. */
  readonly withReports?: boolean;
  /** Number of runs in parallel, or null for as many as disturb no measurement. */
  readonly jobs: number | null;
  /** If aborted, runs in progress are stopped and not recorded. */
  readonly signal: AbortSignal;
  /** Receives the progress of the runs that have not given way. */
  readonly observer?: Partial<RunObserver>;
  /** Called whenever the runs in progress change. */
  readonly onRunning?: (progress: SweepProgress) => void;
  /**
   * `leftMs` estimates the time until the other runs of the same kind have ended: those that measure,
   * or the walks. One kind says nothing about the time of the other.
   */
  readonly onEnd?: (done: FinishedTask<EvaluationResult<"figures">>, leftMs: number | null) => void;
}

interface SweepProgress {
  readonly running: readonly SweepTask[];
  /** The runs that have given way while they wait for their replicas. */
  readonly waiting: readonly SweepTask[];
  readonly ended: number;
}

/**
 * Resolves when all runs have finished or the signal was aborted.
 * @throws UsageError if no run has a result, and one has shown a mistake, such as a request that does not fit
 */
export async function runTasks(options: RunTasksOptions): Promise<void> {
  const { dir, plan, tasks, summarize, signal, log } = options;
  const sweep = new RunningSweep(options);
  await sweep.run(tasks.filter(({ setting }) => isMeasuring(plan, setting)));
  if (signal.aborted) return;

  // A mistake of only some settings may be due to their values, and the others are still compared.
  const hasResult = readFinished(dir, runFigures).some(({ result }) => result !== null);
  if (sweep.mistake !== undefined && !hasResult) throw sweep.mistake;

  const planned = tasks.filter(({ setting }) => !isMeasuring(plan, setting));
  if (summarize === undefined) return sweep.run(planned);

  const { settings } = summarize();
  const chosen = chooseWalks(planned, settings);
  const leftOut = settings.filter(({ walks }) => walks === "left out").map(({ name }) => name);
  if (chosen.length > 0) {
    log?.('walks, which are many outages in a row, now try to refute each "yes"');
  }
  if (leftOut.length > 0) {
    log?.(`no walks for ${formatList(leftOut)}, which cannot be recommended anyway`);
  }
  await sweep.run(chosen);
}

/** Keeps the walks that are due. Those of the settings that may be recommended come first. */
export function chooseWalks(
  tasks: readonly SweepTask[],
  settings: readonly SettingSummary[],
): readonly SweepTask[] {
  const findRow = ({ setting }: SweepTask): SettingSummary =>
    settings.find(({ indexes }) => indexes.includes(setting))!;
  const rank = (task: SweepTask): number => {
    const { properties, invalid } = findRow(task);
    return missesGoal(properties) ? 2 : Number(invalid !== null);
  };
  return tasks.filter((task) => findRow(task).walks === "due").sort((a, b) => rank(a) - rank(b));
}

/** For how long a run has had a place, which it lacks while it gives way. */
interface Effort {
  ms: number;
  hasEnded: boolean;
}

/**
 * Expects each run to need its place for as long as those that have ended did. Returns null if no run
 * is left, or if all that are left have taken longer already.
 */
export function estimateTimeLeft(efforts: readonly Effort[], places: number): number | null {
  const ended = efforts.filter(({ hasEnded }) => hasEnded);
  const meanMs = ended.reduce((sum, { ms }) => sum + ms, 0) / ended.length;
  const restsMs = efforts
    .filter(({ hasEnded, ms }) => !hasEnded && ms < meanMs)
    .map(({ ms }) => meanMs - ms);
  if (restsMs.length === 0) return null;

  const longestMs = restsMs.reduce((a, b) => Math.max(a, b));
  return Math.max(longestMs, restsMs.reduce((a, b) => a + b) / places);
}

class RunningSweep {
  /** The first mistake of the user with which a run has ended. */
  mistake: UsageError | undefined;
  readonly #options: RunTasksOptions;
  readonly #append: (line: object) => void;
  /** How late the timers of each run in progress are, or null while its cluster starts. */
  readonly #lateMs = new Map<SweepTask, number | null>();
  readonly #waiting = new Set<SweepTask>();
  /** What the runs of each setting have shown, so that its walks need not wait for it again. */
  readonly #learned = new Map<number, Learned>();
  #efforts = new Map<SweepTask, Effort>();
  /** The runs that had a place at the last report, and its time. */
  #reported: { running: readonly SweepTask[]; atMs: number } = { running: [], atMs: 0 };
  #ended = 0;

  constructor(options: RunTasksOptions) {
    this.#options = options;
    this.#append = openResults(join(options.dir, SWEEP_FILES.done));
  }

  /** Either all of the tasks measure, or none does. */
  async run(tasks: readonly SweepTask[]): Promise<void> {
    const { dir, plan, jobs, signal } = this.#options;
    let mayOverlap = jobs === null;
    for (const task of tasks) {
      const resolved = mayOverlap && this.#plan(task);
      mayOverlap =
        resolved && !resolved.test.simulated && (await limitJobs(resolved, null)) === null;
    }
    const measures = tasks.every(({ setting }) => isMeasuring(plan, setting));

    const scheduler = new Scheduler(jobs ?? 1, signal);
    const queue = [...tasks];
    this.#efforts = new Map(tasks.map((task) => [task, { ms: 0, hasEnded: false }]));
    const hasRoom = watchRoom(dir);
    const takeTask = (): SweepTask | undefined =>
      this.#waiting.size === 0 || hasRoom(this.#lateMs.size) ? queue.shift() : undefined;

    const listLags = () =>
      this.#lateMs.size === scheduler.places ? [...this.#lateMs.values()] : null;
    const stopFollowing =
      mayOverlap && !measures ? followMachine(scheduler, { dir, listLags }) : null;

    await scheduler
      .run(takeTask, (task, stepAside, comeBack) => {
        const giveWay = async (ms: number): Promise<void> => {
          this.#waiting.add(task);
          this.#report();
          stepAside();
          await setTimeout(ms);
          await comeBack();
          this.#waiting.delete(task);
          this.#report();
        };
        return this.#runTask(task, scheduler, mayOverlap && measures ? giveWay : undefined);
      })
      .finally(() => stopFollowing?.());
  }

  async #runTask(
    task: SweepTask,
    scheduler: Scheduler,
    giveWay: RunRequest["giveWay"],
  ): Promise<void> {
    const { signal, withReports, observer, onEnd } = this.#options;
    const began = performance.now();
    const learned: Learned = {};
    const request: RunRequest = {
      ...this.#toRequest(task),
      giveWay,
      observer: {
        ...observer,
        progress: (counts) => {
          if (!this.#waiting.has(task)) observer?.progress?.(counts);
        },
        waitContinues: (what, timeoutMs) => {
          if (!this.#waiting.has(task)) observer?.waitContinues?.(what, timeoutMs);
        },
      },
      onLateness: (ms) => this.#lateMs.set(task, ms),
      onLearned: (facts) => Object.assign(learned, facts),
    };

    this.#lateMs.set(task, null);
    this.#report();
    const ended = await this.#options.runner.evaluate(request, "figures");
    this.#lateMs.delete(task);
    this.#waiting.delete(task);
    this.#ended++;
    this.#efforts.get(task)!.hasEnded = true;
    this.#report();

    // A run that was cut short has a result if it has found a violation. Its figures lack the
    // later trials, so they cannot be compared with those of other settings.
    if (ended === null || signal.aborted) return;
    // A repetition for its report has a result already, which a failure must not replace.
    if (withReports === true && (ended.error ?? ended.brokeOff) !== undefined) return;

    if (ended.result !== null) this.#learned.set(task.setting, learned);
    this.mistake ??= ended.mistake;

    const done = {
      ...task,
      tookMs: Math.round(performance.now() - began),
      dir: ended.dir === null ? null : basename(ended.dir),
      result: ended.result,
      error: ended.error ?? ended.brokeOff,
    };
    this.#append(done);
    onEnd?.(done, estimateTimeLeft([...this.#efforts.values()], scheduler.places));
  }

  #report(): void {
    const atMs = performance.now();
    for (const task of this.#reported.running) {
      this.#efforts.get(task)!.ms += atMs - this.#reported.atMs;
    }

    const running = [...this.#lateMs.keys()].filter((task) => !this.#waiting.has(task));
    this.#reported = { running, atMs };
    this.#options.onRunning?.({ running, waiting: [...this.#waiting], ended: this.#ended });
  }

  #plan(task: SweepTask): ResolvedTest {
    const { plan, databases } = this.#options;
    const resolved = resolveSetting(
      databases,
      joinOptions(plan, task.setting),
      findTaskSeed(plan, task),
    );
    if (!resolved.ok) throw new UsageError("invalid faults:", resolved.problems);
    return resolved.value;
  }

  /** What the measuring runs have shown about the setting that this task tries to refute. */
  #recall(task: SweepTask): RunRequest["kept"] {
    const { dir, plan } = this.#options;
    const measured = plan.refutes?.[task.setting] ?? null;
    if (measured === null) return null;

    const hasDiverged = readFinished(dir, runFigures)
      .filter(({ setting }) => setting === measured)
      .flatMap(({ result }) => result?.scorecard ?? [])
      .some(({ checker, status }) => checker === "converges" && status === "invalid");
    return { learned: this.#learned.get(measured), hasDiverged };
  }

  #toRequest(task: SweepTask): RunRequest {
    const { dir, plan, withReports = false } = this.#options;
    const test = this.#plan(task);
    if (test.test.simulated === true && !withReports) return { test, kept: null };

    // Recording messages would distort the latencies that a sweep measures.
    return {
      test,
      kept: {
        // A simulation depends only on its seed, so that its command repeats it exactly.
        ...(!test.test.simulated && this.#recall(task)),
        out: join(dir, SWEEP_FILES.runs),
        command: formatTaskCommand(plan, task),
        messages: "none",
      },
    };
  }
}
