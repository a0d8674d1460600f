/** Reads the schedule for `--faults FILE`, written by hand or saved by a run. */

import { existsSync } from "node:fs";
import { basename, dirname } from "node:path";
import { readScript, type TimedFault } from "../../nemesis/index.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/schedule.js";
import type { ScriptOptions } from "../../nemesis/schedule/script.js";
import type { ParseResult } from "../core/test-spec.js";
import { readInput } from "../core/inputs.js";
import { isDirectory, RUN_FILES } from "../run/files.js";
import { readConfig, readFaultSchedule } from "../run/run-directory.js";
import type { Plan } from "./trials.js";

/** Whether the value of `--faults` is the schedule itself, such as "at 2s kill leader for 1s". */
export const isStatement = (faults: string): boolean => /^at\s/i.test(faults);

/** The trials of the run that `path` names; null: it names none, or one without trials. `timeLimitMs`: null for that of the run. */
export function readRecordedPlan(
  path: string,
  nodes: readonly string[],
  timeLimitMs: number | null,
): ParseResult<Plan> | null {
  const dir = basename(path) === RUN_FILES.faults ? dirname(path) : path;
  const config = !isStatement(path) && isDirectory(dir) ? readConfig(dir) : null;
  const schedule = config?.ok === true ? readFaultSchedule(dir, { nodes }) : null;
  if (config?.ok !== true || schedule === null) return null;
  if (!schedule.ok) return schedule;
  if (schedule.value.trials === undefined) return null;
  return { ok: true, value: { schedule: schedule.value, timeLimitMs: timeLimitMs ?? config.value.timeLimitMs } };
}

/** A file, a run's folder with a faults.json in it, or statements. Problems carry the file and the line. */
export function readFaultsFile(path: string, options: ScriptOptions): ParseResult<readonly TimedFault[]> {
  if (isStatement(path)) {
    const script = readScript(path, options);
    if (script.ok) return { ok: true, value: script.faults };
    return { ok: false, problems: script.problems.map(({ text }) => `--faults: ${text}`) };
  }
  const hint = DRAWN_KINDS.some((kind) => kind === path.split(",")[0])
    ? ` (for kinds of faults, use --nemesis ${path})`
    : "";
  if (!existsSync(path)) return { ok: false, problems: [`--faults ${path}: no such file${hint}`] };
  if (isDirectory(path)) {
    const schedule = readFaultSchedule(path, options);
    return schedule.ok ? { ok: true, value: schedule.value.faults } : schedule;
  }
  const script = readScript(readInput(path), options);
  if (script.ok) return { ok: true, value: script.faults };
  return { ok: false, problems: script.problems.map(({ line, text }) => `${path}:${line}: ${text}`) };
}
