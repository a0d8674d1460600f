/**
 * The folder of a sweep: its plan and the list of finished runs. A resumed sweep writes to the
 * folder, which may come from somebody else, so a folder with links in it is refused.
 */

import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { errorMessage } from "../../../checker/base/text.js";
import { readInput } from "../../core/inputs.js";
import { hideInOptions } from "../../core/secrets.js";
import { createDirectory, formatRunId, writeJson } from "../../directory/create-run.js";
import { REFERENCE } from "../../reference/reference.js";
import { readResults } from "../../search/results-file.js";
import { formatArguments, type Setting } from "./settings.js";

export const SWEEP_FILES = {
  plan: "plan.json",
  /** One line per finished run, in order of completion. */
  done: "done.jsonl",
  /** Contains the folders of the runs. */
  runs: "runs",
  summary: "sweep.json",
  page: "sweep.html",
  /** The first chart of the page: write latency, or throughput with `--rate max`. */
  chart: "chart.svg",
} as const;

const settingSchema = z.record(z.string().regex(/^(?:[A-Za-z]+|set [\w.-]+)$/), z.string());

const planSchema = z.object({
  format: z.literal(1),
  id: z.string(),
  version: z.string(),
  startedAt: z.string(),
  /** The command line that repeats the sweep. */
  command: z.string(),
  /** The flags of all runs. */
  fixed: settingSchema,
  /** The flags with several values. */
  axes: z.array(z.string()).readonly(),
  settings: z.array(settingSchema).min(1).readonly(),
  /** For each setting, the options that give it the same trials as the others. Default: none. */
  trials: z
    .array(z.record(z.string().regex(/^(?:trials|nemesis)$/), z.string()))
    .readonly()
    .optional(),
  /**
   * For each setting, null if its runs measure it. Otherwise it repeats the setting with this index,
   * and its runs only look for violations. Default: all measure.
   */
  refutes: z.array(z.int().nonnegative().nullable()).readonly().optional(),
  /**
   * Runs per setting. Run n of every setting uses seed + n, so that settings are compared with the
   * same random draws.
   */
  repeat: z.int().positive(),
  seed: z.int().nonnegative(),
});

export type SweepPlan = Readonly<z.output<typeof planSchema>>;

const taskSchema = z.object({
  /** The index of its setting in the plan. */
  setting: z.int().nonnegative(),
  /** Which of the runs of that setting it is, from 0. */
  repeat: z.int().nonnegative(),
});

/** One run of the plan. */
export type SweepTask = Readonly<z.output<typeof taskSchema>>;

const finishedTask = <Result>(result: z.ZodType<Result>) =>
  taskSchema.extend({
    /** Its folder within `runs/`; null if the run was simulated, or the folder was not kept. */
    dir: z
      .string()
      .regex(/^[\w+][\w.+-]*$/)
      .nullable(),
    tookMs: z.number(),
    /** What was kept of the run; null if it failed, for the reason in `error`. */
    result: result.nullable(),
    /** Beside a result, it says why the run broke off after it had proven a violation. */
    error: z.string().exactOptional(),
  });

export type FinishedTask<Result = unknown> = Readonly<
  z.output<ReturnType<typeof finishedTask<Result>>>
>;

/** Creates the folder of a new sweep in `out`, and writes its plan. */
export function createSweep(
  out: string,
  draft: Omit<SweepPlan, "format" | "id" | "startedAt">,
): { dir: string; plan: SweepPlan } {
  const startedAt = new Date();
  const id = createDirectory(
    out,
    formatRunId(startedAt, ["sweep", ...draft.axes.map((axis) => axis.replace(/^set /, ""))]),
  );
  const dir = join(out, id);
  mkdirSync(join(dir, SWEEP_FILES.runs));

  const whole: SweepPlan = { format: 1, id, startedAt: startedAt.toISOString(), ...draft };
  writePlan(dir, whole);
  return { dir, plan: whole };
}

export const writePlan = (dir: string, plan: SweepPlan): void =>
  writeJson(join(dir, SWEEP_FILES.plan), hideInOptions(plan));

/** Returns a problem if the folder does not contain a sweep. */
export function readPlan(dir: string): SweepPlan | { readonly problem: string } {
  const file = join(dir, SWEEP_FILES.plan);
  if (!existsSync(file)) return { problem: `${file}: no such file` };

  const unsafe = readdirSync(dir, { withFileTypes: true }).find(
    (entry) => !entry.isFile() && !entry.isDirectory(),
  );
  if (unsafe !== undefined) {
    return { problem: `${join(dir, unsafe.name)}: expected a regular file or a directory` };
  }

  try {
    const parsed = planSchema.safeParse(JSON.parse(readInput(file)));
    if (parsed.success) return parsed.data;
    const issues = parsed.error.issues.map(({ path, message }) => `${path.join(".")}: ${message}`);
    return { problem: `${file}: ${issues.join("; ")}` };
  } catch (error) {
    return { problem: `${file}: ${errorMessage(error)}` };
  }
}

/**
 * Reads the finished tasks with results of this form. Skips damaged lines. If a task was repeated,
 * the last result counts. A run that broke off stays in the list, so that its violation is not lost.
 */
export function readFinished<Result>(
  dir: string,
  result: z.ZodType<Result>,
): readonly FinishedTask<Result>[] {
  const file = join(dir, SWEEP_FILES.done);
  if (!existsSync(file)) return [];

  const byTask = new Map<string, FinishedTask<Result>>();
  for (const line of readResults(file, finishedTask(result)).lines) {
    if (line === undefined) continue;
    const hasBrokenOff = line.result !== null && line.error !== undefined;
    byTask.set(hasBrokenOff ? `${taskId(line)} ${line.dir}` : taskId(line), line);
  }
  return [...byTask.values()];
}

export const findTaskSeed = ({ seed }: SweepPlan, { repeat }: SweepTask): number =>
  (seed + repeat) % 2 ** 32;

/** The command that repeats one run of the plan. */
export function formatTaskCommand(plan: SweepPlan, task: SweepTask): string {
  const seed = String(findTaskSeed(plan, task));
  const options = { db: REFERENCE, ...joinOptions(plan, task.setting), seed };
  return `npx kvtest run ${formatArguments(options)}`;
}

/**
 * Whether each client sends its next operation at once. Otherwise the throughput is only the rate
 * that was asked for.
 */
export const isClosedLoop = ({ fixed }: Pick<SweepPlan, "fixed">): boolean =>
  fixed["rate"] === "max";

/** Whether the runs of the setting with this index measure its speed and availability. */
export const isMeasuring = ({ refutes }: Pick<SweepPlan, "refutes">, index: number): boolean =>
  (refutes?.[index] ?? null) === null;

const taskId = ({ setting, repeat }: SweepTask): string => `${setting} ${repeat}`;

/**
 * Lists the runs that have not ended, including failed ones. Repetitions are the outer loop, so that
 * an interrupted sweep covers every setting, and a temporarily slow machine affects all settings
 * alike.
 */
export function remainingTasks(
  { settings, repeat }: SweepPlan,
  done: readonly FinishedTask[],
): readonly SweepTask[] {
  const finished = new Set(
    done.filter(({ result, error }) => result !== null && error === undefined).map(taskId),
  );
  return Array.from({ length: repeat }, (_, n) =>
    settings.map((__, setting) => ({ setting, repeat: n })),
  )
    .flat()
    .filter((task) => !finished.has(taskId(task)));
}

/** All options of the setting with this index. */
export const joinOptions = (
  { fixed, settings, trials }: Pick<SweepPlan, "fixed" | "settings" | "trials">,
  index: number,
): Setting => ({ ...fixed, ...settings[index], ...trials?.[index] });
