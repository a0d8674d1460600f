/** Turns the options of a sweep into its settings and their tests. Starts nothing. */

import { randomInt } from "node:crypto";
import { formatOptions, normalizeOptions, splitSettings } from "../../config/options.js";
import { configureCluster } from "../../config/resolve-test.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { TestSpec } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { readVersionOfKvtest } from "../../core/version.js";
import { integer, parseValue } from "../../option.js";
import { findMode, MODE_NAMES, MODES } from "../../reference/modes/modes.js";
import { REFERENCE } from "../../reference/reference.js";
import { DEFAULT_STORE_NODES } from "../../reference/settings.js";
import { WORKLOADS } from "../../workload/presets.js";
import { addRefutations, equalizeTrials } from "./same-trials.js";
import {
  combineSettings,
  type Databases,
  formatArguments,
  formatSetting,
  isAboutFaults,
  loadDatabases,
  parseValues,
  readAxes,
  resolveSetting,
  SETTINGS_MAX,
  type Setting,
  toOptions,
} from "./settings.js";
import type { Described } from "./summary.js";
import { joinOptions, type SweepPlan } from "./sweep-plan.js";

/** The options of `kvtest sweep` as text, by their names in camel case. */
export interface SweepFlags {
  readonly runs?: string;
  readonly seed?: string;
  readonly db?: string;
  readonly [flag: string]: unknown;
}

/** Repeated values hide stale reads, so sweeps use distinct values by default. */
export const WORKLOAD = "unique-register";
/**
 * The default number of keys. With few keys, writes replace each other. That hides lost writes, and
 * lets a slow write share the reply of a fast one.
 */
export const KEYS = "50";
/** A sweep has faults by default, because quorums matter only while some nodes are unreachable. */
export const DEFAULT_FAULTS = ["partition", "kill"];
/**
 * The default rate of real processes. At the rate of a run, the nodes of a small store wait for the
 * cores that they share, and all settings seem equally slow. Simulated nodes share nothing.
 */
export const RATE = "100";
export const JOBS_MAX = 64;
export const PROBLEMS_MAX = 20;

/** A setting of the plan, with the test that it stands for. */
export interface ResolvedSetting extends Described {
  readonly resolved: ResolvedTest;
  readonly config: TestSpec;
}

export interface PreparedSweep {
  readonly databases: Databases;
  /** A plan without an id has no folder yet. */
  readonly plan: SweepPlan | Omit<SweepPlan, "format" | "id" | "startedAt">;
  readonly tests: readonly ResolvedSetting[];
  readonly mayRepeat: boolean;
}

/**
 * Plans a new sweep from the options, and logs the defaults that it adds. `args` are the same options
 * as words of a command line.
 * @throws UsageError with all problems
 */
export async function planSweep(
  flags: SweepFlags,
  args: readonly string[],
  log: (line: string) => void,
): Promise<PreparedSweep> {
  const problems: string[] = [];
  const repeat = requireInteger("--runs", flags.runs ?? "1", 10_000);
  const seed =
    flags.seed === undefined
      ? randomInt(2 ** 31)
      : requireInteger("--seed", flags.seed, 2 ** 32 - 1, 0);

  const databases = await loadDatabases(
    (flags.db ?? REFERENCE).split(",").map((db) => ({ db: db.trim() })),
  );
  const hasOwnKeys = [...databases.values()].some(
    ({ options }) => "keys" in splitSettings(options).workload,
  );
  const hasOwnWorkload = [...databases.values()].some(
    (loaded) =>
      (loaded.workload ??
        loaded.options["workload"] ??
        configureCluster(loaded, 0, [])?.database.workloads) !== undefined,
  );

  const isReference = (flags.db ?? REFERENCE) === REFERENCE;
  const usual = isReference ? chooseUsualSweep(flags) : {};
  const usesDefaultWorkload = !hasOwnWorkload && flags["workload"] === undefined;
  const read = readAxes(
    {
      ...(usesDefaultWorkload && { workload: WORKLOAD }),
      ...(isReference && chooseNodeCount(flags)),
      ...usual,
      ...readOptionsOfFile(databases),
      ...flags,
    },
    problems,
  );
  const { axes } = read;
  const defaults = Object.entries({
    ...(usesDefaultWorkload && !hasOwnKeys && { "set workload.keys": KEYS }),
    ...(isReference && chooseCommonOperations(flags)),
  });
  const shared: Setting = {
    ...Object.fromEntries(defaults.filter(([field]) => !axes.some(({ flag }) => flag === field))),
    ...read.fixed,
  };
  const settingCount = axes.reduce((product, { values }) => product * values.length, 1);
  if (settingCount > SETTINGS_MAX) {
    problems.push(`${settingCount} settings: more than ${SETTINGS_MAX}`);
  }
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const settings = combineSettings(axes);
  const faults = chooseDefaultFaults(databases, { fixed: shared, settings, seed });
  const load = chooseDefaultRate(databases, { fixed: shared, settings, seed });
  const fixed = { ...shared, ...faults, ...load };
  const trials = equalizeTrials(databases, { fixed, settings, seed });
  const runs = addRefutations(databases, { fixed, settings, trials, seed });
  const tests = resolveSettings(databases, { ...runs, fixed, seed }, problems);
  if (problems.length > 0) {
    throw new UsageError("invalid options:", problems.slice(0, PROBLEMS_MAX));
  }

  if (Object.keys(usual).length > 0) {
    log(`no setting has several values, so adding ${formatArguments(usual)}`);
  }
  if (axes.length === 0) {
    log("there is only one setting; to compare several, add a range such as --set NAME=1..3");
  }
  if ("nemesis" in faults) {
    log(`no fault is named, so adding --nemesis ${faults["nemesis"].replaceAll(",", "+")}`);
  }
  if ("rate" in load) log(`no rate is named, so adding --rate ${RATE}`);

  const given = [
    ...args,
    ...formatOptions(toOptions(usual)),
    ...(flags.seed === undefined ? ["--seed", String(seed)] : []),
  ];
  const command = ["npx kvtest sweep", ...given.map(quoteArgument)].join(" ");
  const plan = {
    version: readVersionOfKvtest(),
    command,
    fixed,
    axes: axes.map(({ flag }) => flag),
    ...runs,
    repeat,
    seed,
  };
  return { plan, databases, tests, mayRepeat: flags.runs === undefined };
}

/**
 * The table and the recommendation read these options from the plan. So if the sweep has a single
 * database, they are copied there from its file.
 */
function readOptionsOfFile(databases: Databases) {
  const [only, ...others] = databases.values();
  const { expect, rate, simulate } = only!.options;
  return others.length === 0 ? { expect, rate, simulate } : {};
}

/**
 * Chooses the usual settings of the mode if the user names nothing to compare. Given options stay.
 */
function chooseUsualSweep(flags: SweepFlags): Setting {
  const { mode = "leader", nodes, hosts, set } = flags;
  const usual = MODE_NAMES.filter((name) => name === findMode(mode)).map(
    (name) => MODES[name].sweep,
  )[0];
  const isComparing = readAxes(flags, []).axes.some(({ flag }) => !isAboutFaults(flag));
  const count = Number(nodes ?? usual?.nodes);
  if (usual === undefined || isComparing || !(count > 1)) return {};

  const { database } = splitSettings(normalizeOptions({ set }, () => undefined));
  const isCustomized = hosts !== undefined || Object.keys(database).length > 0;
  if (isCustomized) return {};

  const axes = usual.axes(count);
  if (Object.keys(axes).some((option) => option in flags)) return {};
  const usualOptions = { nodes: String(count), ...axes };
  return Object.fromEntries(Object.entries(usualOptions).filter(([option]) => !(option in flags)));
}

/**
 * The default faults that every setting can have. Nothing is added if the user, or the file of a
 * database, names faults.
 */
function chooseDefaultFaults(
  databases: Databases,
  { fixed, settings, seed }: Pick<SweepPlan, "fixed" | "settings" | "seed">,
): Setting {
  const loaded = [...databases.values()];
  const isNamed = [fixed, ...settings, ...loaded.map(({ options }) => options)].some((options) =>
    ["nemesis", "faults", "trials"].some((name) => name in options),
  );
  if (isNamed) return {};

  const possible = DEFAULT_FAULTS.filter((nemesis) =>
    settings.every(
      (setting) => resolveSetting(databases, { ...fixed, ...setting, nemesis }, seed).ok,
    ),
  );
  return possible.length === 0 ? {} : { nemesis: possible.join() };
}

/** Nothing is added to a simulation, or if the user or a definition names a rate. */
function chooseDefaultRate(
  databases: Databases,
  { fixed, settings, seed }: Pick<SweepPlan, "fixed" | "settings" | "seed">,
): Setting {
  const needsRate = settings.every((setting) => {
    const resolved = resolveSetting(databases, { ...fixed, ...setting }, seed);
    if (!resolved.ok) return false;

    const { test, loaded, database } = resolved.value;
    return !test.simulated && (loaded.options["rate"] ?? database.defaults["rate"]) === undefined;
  });
  return needsRate ? { rate: RATE } : {};
}

/**
 * Turns compare-and-set off unless it is atomic in all compared modes, so that all settings run the
 * same operations.
 */
function chooseCommonOperations({
  mode = "leader",
  workload = WORKLOAD,
  set,
}: SweepFlags): Setting {
  const hasCas = String(workload)
    .split(",")
    .every((name) => WORKLOADS.get(name)?.options["cas"] !== undefined);
  const settings = splitSettings(normalizeOptions({ set }, () => undefined)).workload;
  if (!hasCas || "mix" in settings) return {};
  const modes =
    typeof mode === "string" ? mode.split(",").map((name) => findMode(name.trim())) : [];
  return MODE_NAMES.some((name) => modes.includes(name) && MODES[name].cas !== "atomic")
    ? { "set workload.cas": "off" }
    : {};
}

/** Chooses a larger cluster if a write quorum needs more followers than the default cluster has. */
function chooseNodeCount({ mode = "leader", nodes, writeQuorum }: SweepFlags): {
  readonly nodes?: string;
} {
  if (findMode(mode) !== "leader" || nodes !== undefined || typeof writeQuorum !== "string") {
    return {};
  }
  const values = parseValues(writeQuorum, false);
  const largestQuorum =
    "problem" in values
      ? 0
      : Math.max(0, ...values.map(Number).filter((value) => !Number.isNaN(value)));
  return largestQuorum < DEFAULT_STORE_NODES ? {} : { nodes: String(largestQuorum + 1) };
}

export function requireInteger(flag: string, text: string, max: number, min = 1): number {
  const problems: string[] = [];
  const value = parseValue(flag, text, integer({ min, max }), problems);
  if (value === undefined) throw new UsageError("invalid options:", problems);
  return value;
}

/** Resolves the test of each setting. Appends each problem once, for the first setting that has it. */
export function resolveSettings(
  databases: Databases,
  plan: Pick<SweepPlan, "fixed" | "settings" | "trials" | "seed">,
  problems: string[],
): readonly ResolvedSetting[] {
  const known = new Set<string>();
  return plan.settings.flatMap((setting, i) => {
    const parsed = resolveSetting(databases, joinOptions(plan, i), plan.seed);
    if (parsed.ok) {
      const { test, database } = parsed.value;
      return {
        resolved: parsed.value,
        config: test,
        database: test.database.title ?? test.database.name,
        guarantees: database.guarantees(test.nemesis.faults),
        sparesNodes: database.tolerance.withoutFaults?.includes("kill-all"),
      };
    }
    for (const problem of parsed.problems) {
      if (!known.has(problem)) problems.push(`${problem} (${formatSetting(setting)})`);
      known.add(problem);
    }
    return [];
  });
}
