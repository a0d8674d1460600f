/**
 * Validates the flags of `kvtest check` before anything is read or checked, and reports all
 * problems.
 */

import { existsSync } from "node:fs";
import { isObject } from "../../../checker/base/json.js";
import { isTooDeep, TOO_DEEP } from "../../../checker/base/nesting.js";
import { parseExactJson } from "../../../checker/base/numbers.js";
import { errorMessage, invalidValue } from "../../../checker/base/text.js";
import type { LinearizableOptions } from "../../../checker/check-linearizable.js";
import { type Initial, parseInitial } from "../../../checker/history/initial.js";
import type { RecordFunction } from "../../../checker/history/record-map.js";
import { TIME_UNITS, type TimeUnit } from "../../../checker/history/time-units.js";
import { readExpected } from "../../core/expectation.js";
import { readInput } from "../../core/inputs.js";
import type { RunConfig } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { importUserModule } from "../../core/user-module.js";
import { isDirectory } from "../directory/files.js";
import { isRunDirectory } from "../directory/history-file.js";
import { type CheckSubject, parseCheckSubject, type SubjectFlags } from "./check-subject.js";
import { readModel } from "./load-model.js";

export interface CheckFlags extends SubjectFlags {
  readonly json?: boolean;
  readonly html?: string;
  readonly verbose?: boolean;
  readonly allowUntested?: boolean;
  readonly map?: string;
  readonly timeUnit?: string;
  readonly availability?: string;
}

/** Options that were not given are null, or absent if they are passed on to other functions. */
export interface CheckCommandOptions {
  /** What is checked. If it is null, the content of the file decides. */
  readonly subject: CheckSubject | null;
  /** The initial values of registers, or null for the default. */
  readonly initial: Initial | null;
  readonly map: RecordFunction | undefined;
  readonly timeUnit: TimeUnit | undefined;
  readonly availability: number | undefined;
  readonly search: Pick<LinearizableOptions, "stepsMax" | "model" | "onViolation">;
  /** The configuration of the run, if `path` is a run directory; otherwise null. */
  readonly run: RunConfig | null;
}

export type Warn = (line: string) => void;

/** @throws UsageError with all problems */
export async function readCheckOptions(
  path: string,
  flags: CheckFlags,
  warn: Warn,
): Promise<CheckCommandOptions> {
  const problems: string[] = [];
  if (path !== "-" && !existsSync(path)) problems.push(`${path}: no such file or directory`);
  const run = isRunDirectory(path) ? await readRun(path, problems, warn) : null;
  const stepsMax = readStepsMax(flags.stepsMax, problems);
  const model = await readModel(flags, problems);

  const isKnown = run !== null || flags.workload !== undefined || flags.model !== undefined;
  const subject = isKnown ? parseCheckSubject(flags, run, null, problems) : null;
  if (!isKnown && flags.expect !== undefined) readExpected(flags.expect, false, problems);

  const map = await loadMap(flags.map, problems);
  const timeUnit = readTimeUnit(flags.timeUnit, path, problems);
  const availability = readAvailability(flags.availability, problems);
  const initial = readInitial(flags.initial, problems);
  if (problems.length > 0) throw new UsageError("cannot check this history:", problems);

  const onViolation = () =>
    warn("no order explains the operations as they were read; looking for a small counterexample");
  const search = {
    // A run or an expectation may allow a history that is not linearizable.
    ...(run === null && flags.expect === undefined ? { onViolation } : {}),
    ...(stepsMax === null ? {} : { stepsMax }),
    ...(model === null ? {} : { model }),
  };
  return {
    subject,
    map,
    timeUnit,
    availability,
    initial,
    search,
    run,
  };
}

/** Reads `--availability`: a share from 0 to 1, or "total" for 1. */
function readAvailability(text: string | undefined, problems: string[]): number | undefined {
  if (text === undefined) return undefined;

  const share = Number(text.replace("total", "1").trim() || "none");
  if (!(share >= 0 && share <= 1)) {
    problems.push(invalidValue("--availability", text, "expected total, or a number from 0 to 1"));
  }
  return share;
}

/**
 * Reads `--initial`: a JSON value, "observed", or a file with an object of values by key. Anything
 * else is a string.
 */
function readInitial(text: string | undefined, problems: string[]): Initial | null {
  if (text === undefined) return null;
  const isFile = text !== "observed" && existsSync(text);
  try {
    const initial = isFile ? readInitialFile(text) : parseInitial(text);
    if ("value" in initial && isTooDeep(initial.value)) throw new RangeError(TOO_DEEP);
    return initial;
  } catch (error) {
    problems.push(`--initial${isFile ? ` ${text}` : ""}: ${errorMessage(error)}`);
    return null;
  }
}

function readInitialFile(file: string): Initial {
  const expected = "expected a file with a JSON object (key -> value)";
  if (isDirectory(file)) throw new TypeError(expected);

  let values: unknown;
  try {
    values = parseExactJson(readInput(file));
  } catch (error) {
    throw error instanceof SyntaxError ? new SyntaxError(`${expected}: ${error.message}`) : error;
  }
  if (!isObject(values)) throw new TypeError(expected);
  if (isTooDeep(values)) throw new RangeError(TOO_DEEP);
  return { kind: "by key", values };
}

export const TIME_UNIT_OPTION = [
  "--time-unit <unit>",
  `the unit of the times in a file: ${TIME_UNITS.join(", ")}`,
] as const;

/** Reads `--time-unit` for the history at `path`, and adds what is wrong with it to `problems`. */
export function readTimeUnit(
  text: string | undefined,
  path: string,
  problems: string[],
): TimeUnit | undefined {
  if (text === undefined) return undefined;

  const unit = TIME_UNITS.find((known) => known === text);
  if (unit === undefined) {
    problems.push(invalidValue("--time-unit", text, `expected one of ${TIME_UNITS.join(", ")}`));
  } else if (isRunDirectory(path)) {
    problems.push("--time-unit: has no effect on a run, whose times are in nanoseconds");
  }
  return unit;
}

export const MAP_OPTION = [
  "--map <module>",
  "a function from a record of the file to an operation; kvtest prints one to fill in",
] as const;

/** Loads the function of `--map`, and adds what is wrong with it to `problems`. */
export async function loadMap(
  file: string | undefined,
  problems: string[],
): Promise<RecordFunction | undefined> {
  if (file === undefined) return undefined;

  let why = "expected a file such as map.mjs, with a function as its default export";
  try {
    const all: unknown = existsSync(file) ? await importUserModule(file, "all") : null;
    const { default: map = all, end, header }: { [name: string]: unknown } = Object(all);
    if (end !== undefined && typeof end !== "function") {
      why = `its export "end" is ${JSON.stringify(end)}, expected a function`;
    } else if (header !== undefined && typeof header !== "boolean") {
      why = `its export "header" is ${JSON.stringify(header)}, expected true or false`;
    } else if (typeof map === "function") {
      // The cast is safe, because every result of the functions is checked.
      return Object.assign((record: never) => map(record), { end, header }) as RecordFunction;
    }
  } catch (error) {
    why = errorMessage(error).split("\n")[0]!;
  }
  problems.push(invalidValue("--map", file, why));
  return undefined;
}

function readStepsMax(text: string | undefined, problems: string[]): number | null {
  if (text === undefined) return null;
  const steps = text.trim() === "" ? Number.NaN : Number(text);
  if (!Number.isSafeInteger(steps) || steps < 1) {
    // An unusual value is quoted, so that an empty one is visible.
    const shown = /^[\w.-]+$/.test(text) ? text : JSON.stringify(text);
    problems.push(`--steps-max ${shown}: expected a positive integer`);
  }
  return steps;
}

async function readRun(dir: string, problems: string[], warn: Warn): Promise<RunConfig | null> {
  // Loaded on demand, because validating a configuration takes longer to load than checking most
  // histories.
  const { findHistory, readConfig, readTrials } = await import("../directory/run-directory.js");

  const config = readConfig(dir);
  const schedule = config.ok ? readTrials(dir, config.value) : config;
  const wrong = [schedule, findHistory(dir)].flatMap((read) => (read.ok ? [] : read.problems));
  problems.push(...wrong.map((problem) => `${dir} is not a run's folder: ${problem}`));
  if (!config.ok || !schedule.ok || wrong.length > 0) return null;

  const { describeChangedHistory } = await import("../directory/fingerprint.js");
  const changed = describeChangedHistory(dir);
  if (changed !== null) warn(changed);
  return config.value;
}
