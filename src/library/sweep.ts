/** The library's form of `kvtest sweep`. */

import { join } from "node:path";
import { isUndefined, mapValues, omit, omitBy, pickBy } from "es-toolkit";
import { invalidValue } from "../../checker/base/text.js";
import type { Validity } from "../../checker/verdict.js";
import type { DrawnKind } from "../../nemesis/schedule/draw-faults.js";
import type { PreparedSweep } from "../batch/sweep/plan-sweep.js";
import type { EndedSweep, SweepControls } from "../batch/sweep/run-sweep.js";
import { type Setting, SWEPT_OPTIONS, toOptions } from "../batch/sweep/settings.js";
import type { SettingSummary } from "../batch/sweep/summary.js";
import { SWEEP_FILES } from "../batch/sweep/sweep-plan.js";
import { reportUnusedFields } from "../config/load.js";
import type { CheckedName, DatabaseName, SettingsOf, WorkloadName } from "../config/names.js";
import { formatOptions, normalizeOptions } from "../config/options.js";
import type { Test } from "../config/test.js";
import { completeObserver } from "../core/observer.js";
import { UsageError } from "../core/usage-error.js";
import { formatValue, type Given, type GivenOptions } from "../option.js";
import {
  type CallOptions,
  collectWarnings,
  requireKnownOptions,
  requireObject,
  requireUnits,
} from "./options.js";
import { nameScores, type Scored } from "./scores.js";

/** The options of a test that a sweep can set. Code must be in the file of the database. */
type SweptOptions<Name extends string> = Omit<
  Test<never, Name>,
  "database" | "workload" | "nemesis" | "checkers" | "seed" | "endpoints" | "nodeCommand" | "nodes"
> & {
  /** The number of nodes. */
  readonly nodes?: number;
  /** Default: "unique-register" on 50 keys, unless the database has its own. */
  readonly workload?: WorkloadName;
  /** The kinds of faults. Default: partitions and kills. */
  readonly nemesis?: DrawnKind | "all" | "none" | readonly DrawnKind[];
};

type Lists<Values> = {
  readonly [Name in keyof Values]?: readonly Exclude<Values[Name], undefined>[];
};

/** A test in which some options have several values. The other options apply to every setting. */
export interface Sweep<Name extends string = DatabaseName> extends SweptOptions<Name> {
  /** A name or a file, because the processes of the runs load it too. */
  readonly database: CheckedName<Name>;
  /**
   * The values to compare, as in `{ writeQuorum: [1, 2] }` or `{ set: { WRITE_QUORUM: [1, 2] } }`.
   * Every combination is a setting.
   */
  readonly compare: Lists<
    Omit<SweptOptions<string>, "set" | "expect" | "simulate" | "allowUntested">
  > & { readonly set?: Lists<SettingsOf<NoInfer<Name>>> };
  /** The seed of the first run of each setting. Default: a random one. */
  readonly seed?: number;
}

/** How `runSweep` runs the settings. */
export interface RunSweepOptions extends CallOptions {
  /** Runs for each setting. Default: 1, or up to 5 if a simulated median is uncertain. */
  readonly runs?: number;
  /** Runs in parallel. Default: one measures at a time; if simulated, one for each core. */
  readonly jobs?: number;
}

/** A row of the table. Its scores are the sums of all runs of the setting. */
export interface SettingResult
  extends Scored,
    Pick<SettingSummary, "name" | "works" | "unknown" | "walks" | "read" | "write"> {
  /**
   * Its values from `compare`, by the names of their options or settings. Faults are not among them
   * if a row joins the runs with different faults.
   */
  readonly values: { readonly [name: string]: unknown };
  /** Its run directories, for `inspectRun`. Of simulated runs, only some with a violation have one. */
  readonly dirs: readonly string[];
}

/** The result of `runSweep`. */
export interface SweepResult {
  /** Valid if a setting is recommended, invalid if each is refuted, and otherwise unknown. */
  readonly status: Validity;
  /** The recommendation and its reasons, for people. */
  readonly because: string;
  /** All settings. The values of each option keep their order. */
  readonly settings: readonly SettingResult[];
  /**
   * The best setting that meets `expect`, by default that no acknowledged write is lost or missed.
   * Without `expect`, it must also keep the promises of the database. It is null unless the status is valid.
   */
  readonly recommended: SettingResult | null;
  /** Whether theory or the definition promises what is expected. In any case no violation was seen. */
  readonly isGuaranteed: boolean;
  /** Whether the signal stopped the sweep. */
  readonly interrupted: boolean;
  /** The folder of the sweep, which `kvtest sweep --resume` can continue. */
  readonly dir: string;
  /** The path of the page with the table and the charts. */
  readonly page: string;
  /** What went wrong without changing a verdict. */
  readonly warnings: readonly string[];
}

/**
 * Compares settings, as `kvtest sweep` does. One run measures each setting under faults, and another
 * tries to refute it with walks. A real setting takes a minute or two. Resolves for every verdict.
 *
 * @example
 * const { settings } = await runSweep({ database: "redis", compare: { set: { wait: [0, 2] } } });
 * const lostWrites = settings.map(({ scores }) => scores.durable?.count);
 * @throws UsageError with all problems of the sweep or of this machine
 */
export function runSweep<Name extends string = DatabaseName>(
  sweep: Sweep<Name>,
  options?: RunSweepOptions,
): Promise<SweepResult>;
/** @internal The command line has planned the sweep or resumes it, and prints its whole table. */
export function runSweep(
  prepared: PreparedSweep,
  options: RunSweepOptions,
  controls: Partial<SweepControls>,
): Promise<SweepResult & EndedSweep>;
export async function runSweep(
  sweep: Sweep<string> | PreparedSweep,
  options: RunSweepOptions = {},
  controls?: Partial<SweepControls>,
): Promise<SweepResult> {
  requireObject(sweep);
  const { out = "runs", signal = new AbortController().signal, jobs = null } = options;
  const { observer, warnings } = collectWarnings(options.observer);
  const { prepared, compared = {} } =
    "mayRepeat" in sweep
      ? { prepared: sweep }
      : await prepareSweep(sweep, options, observer.warning);

  // Every file with a definition imports the library, and most need no sweeps.
  const { runPreparedSweep } = await import("../batch/sweep/run-sweep.js");
  const ended = await runPreparedSweep(prepared, {
    out,
    signal,
    jobs,
    log: completeObserver(options.observer).note,
    warn: observer.warning,
    onNote: observer.note,
    follow: () => ({ observer }),
    ...controls,
  });

  const { dir, report } = ended;
  const { status, title, sentences, setting, unproven } = report.recommendation;
  const settings = report.settings.map((row) => describeSetting(row, compared, dir));
  return {
    ...(controls && ended),
    status,
    because: [title, ...sentences].join("\n"),
    settings,
    recommended: status === "valid" ? settings[(setting ?? unproven)!]! : null,
    isGuaranteed: status === "valid" && setting !== null,
    interrupted: signal.aborted,
    dir,
    page: join(dir, SWEEP_FILES.page),
    warnings: [...warnings],
  };
}

async function prepareSweep(
  sweep: Sweep<string>,
  options: RunSweepOptions,
  warn: (text: string) => void,
) {
  requireKnownOptions(options, ["runs", "jobs"]);
  requireUnits(sweep);
  requireUnits({ database: sweep.database, ...sweep.compare });
  const { given, compared } = readSweep(sweep);

  const { planSweep, requireInteger, JOBS_MAX } = await import("../batch/sweep/plan-sweep.js");
  requireInteger("--jobs", String(options.jobs ?? 1), JOBS_MAX);
  const flags = { ...given, runs: options.runs?.toString() };
  const prepared = await planSweep(
    flags,
    formatOptions(flags),
    completeObserver(options.observer).note,
  );
  for (const loaded of prepared.databases.values()) reportUnusedFields(loaded, warn);
  return { prepared, compared };
}

/**
 * Writes the values as on the command line, which is how the folder of a sweep records them.
 * @throws UsageError if an option is unknown, or a value has no such form
 */
function readSweep({
  database,
  compare,
  seed,
  ...others
}: {
  readonly database: unknown;
  readonly compare: object;
  readonly seed?: number;
}) {
  const problems: string[] = [];
  const report = (problem: string): void => void problems.push(problem);
  const fixed = normalizeOptions(others, report);
  const compared = normalizeOptions({ ...compare }, report);

  if (typeof database !== "string") report("database: expected a name, or the path of a file");
  for (const name of Object.keys({ ...fixed, ...compared })) {
    if (!(name in SWEPT_OPTIONS)) report(`${name}: a sweep does not have this option`);
  }
  for (const name of ["expect", "simulate", "allowUntested"].filter((one) => one in compared)) {
    report(`compare.${name}: it applies to all settings (expected it beside compare)`);
  }

  const write = (name: string, value: unknown): string => {
    const text = formatValue(value);
    if (text.includes("+")) report(invalidValue(name, text, 'a sweep reads "+" as a comma'));
    return text.replaceAll(",", "+");
  };
  const writeAll = (single: Given = {}, several: Given = {}): Given => ({
    ...mapValues(omitBy(single, isUndefined), (value, name) => write(String(name), value)),
    ...mapValues(several, (values, name) => {
      if (single[name] !== undefined) report(`${name}: is given both in compare and beside it`);
      if (Array.isArray(values) && values.length > 0) {
        return values.map((value) => write(String(name), value)).join();
      }
      return report(`compare: ${name} is ${JSON.stringify(values)} (expected a list of values)`);
    }),
  });

  const { set, expect, simulate, allowUntested, ...rest } = fixed;
  const given = {
    db: String(database),
    seed: seed?.toString(),
    ...writeAll(rest, omit(compared, ["set"])),
    ...omitBy({ expect, simulate, allowUntested }, isUndefined),
    set: writeAll(set, compared.set),
  };
  if (problems.length > 0) throw new UsageError("invalid sweep:", problems);
  return { given, compared };
}

function describeSetting(row: SettingSummary, compared: GivenOptions, dir: string): SettingResult {
  const { name, works, unknown, walks, read, write, properties, folders } = row;
  return {
    name,
    works,
    unknown,
    walks,
    read,
    write,
    values: findValues(row.setting, compared),
    dirs: folders.map((folder) => join(dir, SWEEP_FILES.runs, folder)),
    ...nameScores(properties),
  };
}

/** Finds the values of a setting, which has them as text, as the program gave them. */
function findValues(setting: Setting, compared: GivenOptions): Given {
  const flatten = ({ set, ...options }: GivenOptions): Given => ({ ...options, ...set });
  const lists = flatten(compared);
  const single = pickBy(lists, (values) => [values].flat().length === 1);
  return mapValues(
    { ...mapValues(single, formatValue), ...flatten(toOptions(setting)) },
    (text, name) => [lists[name]].flat().find((value) => formatValue(value) === text) ?? text,
  );
}
