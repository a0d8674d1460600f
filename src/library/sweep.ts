/** The library's form of `kvtest sweep`. */

import { join } from "node:path";
import { isUndefined, mapValues, omit, omitBy, pick, pickBy } from "es-toolkit";
import { invalidValue } from "../../checker/base/text.js";
import type { Validity } from "../../checker/verdict.js";
import type { DrawnKind } from "../../nemesis/schedule/draw-faults.js";
import { type Setting, SWEPT_OPTIONS, toOptions } from "../config/axes.js";
import { reportUnusedFields } from "../config/load.js";
import type { CheckedName, DatabaseName, SettingsOf, WorkloadName } from "../config/names.js";
import { formatOptions, normalizeOptions } from "../config/options.js";
import type { Test } from "../config/test.js";
import { completeObserver } from "../core/observer.js";
import { formatValue, type Given, type GivenOptions } from "../core/option.js";
import { UsageError } from "../core/usage-error.js";
import { SWEEP_FILES } from "../result/directory/files.js";
import type { PlannedSweep } from "../search/sweep/plan.js";
import type { SweepReport } from "../search/sweep/report.js";
import type { SettingSummary } from "../search/sweep/rows.js";
import type { SweepControls } from "../search/sweep/run-sweep.js";
import { makeCall } from "./calls.js";
import { type CallOptions, requireKnownOptions, requireObject, requireUnits } from "./options.js";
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
  /** The kinds of faults. Default: those of a gate. */
  readonly nemesis?: DrawnKind | "all" | "none" | readonly DrawnKind[];
};

/** These options apply to all settings, so a comma in them separates nothing. */
const COMMON_OPTIONS = [
  "expect",
  "simulate",
  "allowUntested",
  "nemesis",
  "trials",
  "faults",
] as const;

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
  readonly compare: Lists<Omit<SweptOptions<string>, "set" | (typeof COMMON_OPTIONS)[number]>> & {
    readonly set?: Lists<SettingsOf<NoInfer<Name>>>;
  };
  /** The seed of the first run of each setting. Default: a random one. */
  readonly seed?: number;
}

/** How `runSweep` runs the settings. */
export interface RunSweepOptions extends CallOptions {
  /** How long the search runs, such as "2m". Default: "1m", or "0s" if simulated. */
  readonly for?: string;
  /** How often each setting is measured. Default: 3, or 1 if simulated. */
  readonly runs?: number;
  /** The number of clusters of the search. Default: as many as the machine has room for. */
  readonly jobs?: number;
  /** Runs one of several parts, such as "1/3". Each tests all settings, and `kvtest sweep --merge` joins them. Default: all. */
  readonly shard?: `${number}/${number}`;
}

/** A row of the table. Its scores are the sums of all runs of the setting. */
export interface SettingResult
  extends Scored,
    Pick<
      SettingSummary,
      "name" | "status" | "because" | "staleShare" | "read" | "write" | "requests" | "survives"
    > {
  /** Its values from `compare`, by the names of their options or settings. */
  readonly values: { readonly [name: string]: unknown };
  /** Its run directories, for `inspectRun`. Of the runs that ended alike, only a few are kept. */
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
  /** The folder of the sweep. If it was interrupted, the same call continues it. */
  readonly dir: string;
  /** The path of the page with the table and the charts. */
  readonly page: string;
  /** What went wrong without changing a verdict. */
  readonly warnings: readonly string[];
}

/**
 * Compares settings, as `kvtest sweep` does. It measures each setting for a few seconds, and then
 * runs one search over all of them. Resolves for every verdict.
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
/** @internal The command line has planned the sweep, and prints its whole table. */
export function runSweep(
  plan: PlannedSweep,
  options: RunSweepOptions,
  controls: Partial<SweepControls>,
): Promise<SweepResult & { readonly report: SweepReport }>;
export async function runSweep(
  sweep: Sweep<string> | PlannedSweep,
  options: RunSweepOptions = {},
  controls?: Partial<SweepControls>,
): Promise<SweepResult> {
  requireObject(sweep);
  const { out = "runs" } = options;
  const caller = "databases" in sweep ? "command line" : "program";
  return makeCall(options, caller, async ({ observer, warnings, createSignal }) => {
    const { plan, compared = {} } =
      "databases" in sweep ? { plan: sweep } : await prepareSweep(sweep, options, observer.warning);
    const signal = createSignal();

    // Every file with a definition imports the library, and most need no sweeps.
    const { runPlannedSweep } = await import("../search/sweep/run-sweep.js");
    const { dir, report } = await runPlannedSweep(plan, { out, signal, observer, ...controls });

    const { status, title, sentences, setting, isGuaranteed } = report.recommendation;
    const settings = report.settings.map((row) => describeSetting(row, compared));
    return {
      ...(controls && { report }),
      status,
      because: [title, ...sentences].join("\n"),
      settings,
      recommended: status === "valid" ? settings[setting!]! : null,
      isGuaranteed: status === "valid" && isGuaranteed,
      interrupted: signal.aborted,
      dir,
      page: join(dir, SWEEP_FILES.page),
      warnings: [...warnings],
    };
  });
}

async function prepareSweep(
  sweep: Sweep<string>,
  options: RunSweepOptions,
  warn: (text: string) => void,
) {
  requireKnownOptions(options, ["for", "runs", "jobs", "shard"]);
  requireUnits(sweep);
  requireUnits({ database: sweep.database, ...sweep.compare });
  const { given, compared } = readSweep(sweep);

  const { planSweep } = await import("../search/sweep/plan.js");
  const flags = {
    ...given,
    for: options.for,
    runs: options.runs?.toString(),
    shard: options.shard,
  };
  const plan = await planSweep(
    { ...flags, jobs: options.jobs, out: options.out },
    formatOptions(flags),
    completeObserver(options.observer).note,
  );
  for (const loaded of plan.databases.values()) reportUnusedFields(loaded, warn);
  return { plan, compared };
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
  for (const name of COMMON_OPTIONS.filter((one) => one in compared)) {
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

  const { set, ...rest } = fixed;
  const given = {
    db: String(database),
    seed: seed?.toString(),
    ...writeAll(omit(rest, COMMON_OPTIONS), omit(compared, ["set"])),
    ...omitBy(pick(fixed, COMMON_OPTIONS), isUndefined),
    set: writeAll(set, compared.set),
  };
  if (problems.length > 0) throw new UsageError("invalid sweep:", problems);
  return { given, compared };
}

const describeSetting = (row: SettingSummary, compared: GivenOptions): SettingResult => ({
  ...pick(row, [
    "name",
    "status",
    "because",
    "staleShare",
    "read",
    "write",
    "requests",
    "survives",
    "dirs",
  ]),
  values: findValues(row.setting, compared),
  ...nameScores(row.properties),
});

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
