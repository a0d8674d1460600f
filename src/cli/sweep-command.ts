/**
 * `kvtest sweep` runs the same test with many settings and compares them.
 *
 * An option with several values is an axis, and the other options are fixed. A setting is one
 * combination of the values of all axes. The plan of a sweep is stored in its directory, so that
 * `--resume` can continue the sweep.
 */

import { join } from "node:path";
import { Command } from "commander";
import { formatCount, toKebabCase, wrap } from "../../checker/base/text.js";
import { type Runner, withRunner } from "../batch/runner.js";
import { countCores } from "../batch/scheduler.js";
import { HIDDEN, hideInOptions } from "../core/secrets.js";
import { PLAIN_VALUE } from "../database/configure.js";
import { isBuiltIn } from "../config/load.js";
import {
  CLUSTER_OPTIONS,
  LOAD_OPTIONS,
  NEMESIS_OPTIONS,
  formatOptions,
  splitSettings,
  normalizeOptions,
} from "../config/options.js";
import { configureCluster } from "../config/resolve-test.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { TestSpec } from "../core/test-spec.js";
import { readVersionOfKvtest } from "../core/version.js";
import type { EvaluationResult } from "../batch/evaluations.js";
import { type MeasuredRun, runFigures } from "../batch/sweep/figures.js";
import { recommendSetting, type SweepReport } from "../batch/sweep/recommendation.js";
import { addRefutations, equalizeTrials } from "../batch/sweep/same-trials.js";
import { runSweep, type RunSweepOptions } from "../batch/sweep/run-sweep.js";
import {
  formatSetting,
  combineSettings,
  SETTINGS_MAX,
  formatSettingShort,
  parseValues,
  type Setting,
  type Databases,
  SWEPT_OPTIONS,
  loadDatabases,
  readAxes,
  planSetting,
  formatArguments,
  toOptions,
  isAboutFaults,
} from "../batch/sweep/settings.js";
import { type Described, type FailedRun, summarizeSweep } from "../batch/sweep/summary.js";
import { listSweepCharts } from "../batch/sweep/sweep-charts.js";
import { renderSweep } from "../batch/sweep/sweep-page.js";
import {
  createSweep,
  type FinishedTask,
  readFinished,
  readPlan,
  SWEEP_FILES,
  type SweepPlan,
  type SweepTask,
  remainingTasks,
  writePlan,
  isMeasuring,
  joinOptions,
} from "../batch/sweep/sweep-plan.js";
import { describeSweep, formatRow, formatSweepTable } from "../batch/sweep/sweep-text.js";
import { integer, parseValue } from "../option.js";
import { REFERENCE } from "../reference/reference.js";
import { findMode, MODE_NAMES, MODES } from "../reference/modes/modes.js";
import { DEFAULT_STORE_NODES } from "../reference/settings.js";
import { escapeInvisible } from "../diagnosis/format.js";
import { renderSvgFile } from "../report/chart/svg-chart.js";
import { writeFileAtomically, writeJson } from "../directory/create-run.js";
import { updateIndex, updateIndexAbove } from "../directory/update-index.js";
import { WORKLOADS } from "../workload/presets.js";
import { requireLinux } from "../harness/requirements.js";
import { EXIT, exitCodeOf, UsageError, warn } from "./exit.js";
import { addProjectDatabase, allowOnly, warnOfUnusedFields } from "./given-options.js";
import { formatRoughly, relativePath } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { addHiddenOptions } from "./test-options.js";
import { readTerminalStyle } from "./verdict-text.js";
import { showStatus } from "./status.js";
import { ProgressLine } from "./progress-line.js";
import type { PlannedTest } from "../core/resolved-test.js";

interface Flags {
  readonly runs?: string;
  readonly jobs?: string;
  readonly seed?: string;
  readonly resume?: string;
  readonly out: string;
  readonly list?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly db?: string;
  readonly [flag: string]: unknown;
}

/** Repeated values hide stale reads, so sweeps use distinct values by default. */
const WORKLOAD = "unique-register";
/**
 * The default number of keys. With few keys, writes replace each other. That hides lost writes, and
 * lets a slow write share the reply of a fast one.
 */
const KEYS = "50";
/** A sweep has faults by default, because quorums matter only while some nodes are unreachable. */
const DEFAULT_FAULTS = ["partition", "kill"];
const JOBS_MAX = 64;
const PROBLEMS_MAX = 20;
/** Without `--runs`, a simulated setting runs at most this often for the sake of its median. */
const REPEAT_MAX = 5;
/**
 * Simulated runs have no folder. At most this many runs with a violation are repeated to get a
 * report.
 */
const REPORTS_MAX = 20;

export function sweepCommand(): Command {
  const command = new Command()
    .option(
      "--runs <n>",
      "runs per setting and fault (default: 1; up to 5 if a simulated median is uncertain)",
    )
    .option(
      "--jobs <n>",
      "parallel runs (default: one measures at a time; if simulated, one per core)",
    )
    .option("--seed <n>", "seed of the first run of each setting")
    .option("--resume <dir>", "continue an interrupted sweep")
    .option("--list", "list the settings and run nothing")
    .option("--out <dir>", "directory for the results", "runs")
    .option("--json", "print the summary as JSON")
    .option("--quiet", "print no progress");
  return addHiddenOptions(command, SWEPT_OPTIONS)
    .addHelpText(
      "after",
      `
A sweep tests every combination of values for the options of kvtest run:
  --nodes 3,5                two settings
  --write-quorum 1..5        five settings; 100..500/100 counts in steps
  --nemesis none,kill+pause  + joins what kvtest run separates by commas
  --set WRITE_QUORUM=1..3    three settings of the database; also lists
Without any of these, --mode leader and --mode quorum compare their quorums.
Unless faults are named, each setting gets --nemesis ${DEFAULT_FAULTS.join("+")}.
A second run then tries to refute each "yes", with walks and slow links,
unless --trials or --faults names the trials. Ctrl-C prints the table so far.
The recommended setting meets what --expect says; by default that no
acknowledged write is lost or missed by a read.
The default workload is ${WORKLOAD} on ${KEYS} keys, without compare-and-set
if a mode does not promise it. Beside the page, ${SWEEP_FILES.summary} has the data,
and ${SWEEP_FILES.chart} the first chart.

Examples:
  kvtest sweep --mode quorum --simulate
  kvtest sweep --db redis --set wait=0..2 --nemesis partition,kill
  kvtest sweep --mode leader,raft --nodes 3,5 --rate max
  kvtest sweep --resume runs/20261121T120000Z-sweep-writeQuorum

Exit codes: 0 a setting is recommended, 1 no setting meets the expectation,
2 the runs cannot tell, 254 invalid input`,
    )
    .action(async (flags: Flags) => {
      allowOnly(command, "resume", [...PROGRAM_OPTIONS, "jobs", "json", "quiet"]);
      const listed = Object.keys(SWEPT_OPTIONS);
      allowOnly(command, "list", [...listed, "runs", "seed", "quiet"]);
      const added = flags.resume === undefined ? await addProjectDatabase(command) : [];
      process.exitCode = await sweep(command.opts(), [...process.argv.slice(3), ...added]);
    });
}

async function sweep(flags: Flags, args: readonly string[]): Promise<number> {
  const givenJobs =
    flags.jobs === undefined ? null : requireInteger("--jobs", flags.jobs, JOBS_MAX);
  const quiet = flags.quiet === true || flags.json === true;
  const log = (line: string): void => {
    if (!quiet) process.stderr.write(`${line}\n`);
  };
  const prepared =
    flags.resume === undefined
      ? await planSweep(flags, args, log)
      : await readSweep(flags, flags.resume);

  if (flags.list === true) {
    for (const setting of prepared.plan.settings.filter((_, i) => isMeasuring(prepared.plan, i))) {
      process.stdout.write(`${formatSetting(setting)}\n`);
    }
    return EXIT.valid;
  }

  requireLinux(prepared.tests.map(({ planned }) => planned));
  const { dir, plan } =
    "id" in prepared.plan
      ? { dir: flags.resume!, plan: prepared.plan }
      : createSweep(flags.out, prepared.plan);
  const shutdown = handleShutdown((name) =>
    log(`\n${name}: stopping the runs in progress (repeat to exit immediately)`),
  );
  const isSimulated = plan.fixed["simulate"] !== undefined;
  const jobs = givenJobs ?? (isSimulated ? Math.min(JOBS_MAX, Math.ceil(countCores())) : null);
  const control = {
    dir,
    jobs,
    signal: shutdown.signal,
    log,
    mayRepeat: prepared.mayRepeat,
    databases: prepared.databases,
  };
  const onNote = (note: string): void => log(escapeInvisible(note));
  const report = await withRunner({ label: dir, signal: shutdown.signal, onNote }, (runner) =>
    runAll(plan, prepared.tests, { ...control, runner }),
  ).finally(() => shutdown.release());

  showStatus("writing the page");
  writeJson(join(dir, SWEEP_FILES.summary), report);
  writeFileAtomically(join(dir, SWEEP_FILES.page), await renderSweep(report));
  const [chart] = listSweepCharts(report);
  if (chart !== undefined) {
    writeFileAtomically(join(dir, SWEEP_FILES.chart), await renderSvgFile(chart));
  }
  if (flags.resume === undefined) updateIndex(flags.out, { warning: warn });
  else updateIndexAbove(dir, { warning: warn });
  process.stdout.write(
    `${flags.json === true ? JSON.stringify({ dir, ...report }) : formatResult(dir, plan, report)}\n`,
  );
  return exitCodeOf(report.recommendation.status);
}

function formatResult(dir: string, plan: SweepPlan, report: SweepReport): string {
  const { title, sentences, caveat } = report.recommendation;
  const columns = Math.max(40, Math.min(100, readTerminalStyle().columns));
  const lines = [
    "",
    ...wrap(describeSweep(report), columns),
    "",
    ...formatSweepTable(report, columns),
    "",
    title,
    ...wrap([sentences[0], caveat].filter(Boolean).join(" "), columns),
    `  page    ${relativePath(join(dir, SWEEP_FILES.page))}`,
    ...(report.finished < report.planned ? [`  continue  ${formatResumeCommand(dir, plan)}`] : []),
  ];
  return lines.map((line) => escapeInvisible(line.replaceAll("\u00a0", " "))).join("\n");
}

/** The command that continues a sweep. It names the programs, which --resume does not trust. */
function formatResumeCommand(dir: string, plan: SweepPlan): string {
  const { fixed, settings } = hideInOptions(plan);
  const programs = listPrograms(settings.map((setting) => ({ ...fixed, ...setting })));
  const words = [quoteArgument(relativePath(dir)), ...programs.map(({ args }) => args)];
  return `npx kvtest sweep --resume ${words.join(" ")}`;
}

/** A setting of the plan, with the test that it stands for. */
interface PlannedSetting extends Described {
  readonly planned: PlannedTest;
  readonly config: TestSpec;
}

interface SweepControl {
  readonly runner: Runner;
  readonly databases: Databases;
  readonly dir: string;
  readonly jobs: number | null;
  /** Whether simulated runs may be added for more samples. */
  readonly mayRepeat: boolean;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/**
 * Runs what is left of the plan, adds repetitions if writes are too few, and summarizes all runs.
 */
async function runAll(
  initialPlan: SweepPlan,
  tests: readonly PlannedSetting[],
  control: SweepControl,
): Promise<SweepReport> {
  const { dir, mayRepeat, signal, log } = control;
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
    log(
      `${formatCount(tasks.length, "run")} to do, with seeds from ${plan.seed}, in ${relativePath(dir)}`,
    );
    await runSweep({
      ...control,
      ...followRuns(plan, tasks.length, plan.settings.length * plan.repeat),
      plan,
      tasks,
      summarize,
      onEnd: createRowPrinter(plan, { earlier, summarize, log }),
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
  await runSweep({
    ...control,
    ...followRuns(plan, tasks.length),
    plan,
    tasks,
    withReports: true,
    onEnd: () => undefined,
  });
  return summarize();
}

interface Prepared {
  readonly databases: Databases;
  /** A plan without an id has no folder yet. */
  readonly plan: SweepPlan | Omit<SweepPlan, "format" | "id" | "startedAt">;
  readonly tests: readonly PlannedSetting[];
  readonly mayRepeat: boolean;
}

/** Reads the plan of an interrupted sweep, for --resume. */
async function readSweep(flags: Flags, dir: string): Promise<Prepared> {
  const stored = readPlan(dir);
  if ("problem" in stored) throw new UsageError("cannot continue this sweep:", [stored.problem]);

  // Secrets were not stored, so the user repeats them.
  const secrets = Object.entries(readAxes(flags, []).fixed).filter(([field]) =>
    stored.fixed[field]?.includes(HIDDEN),
  );
  const plan = { ...stored, fixed: { ...stored.fixed, ...Object.fromEntries(secrets) } };

  const settings = plan.settings.map((setting) => ({ ...plan.fixed, ...setting }));
  const foreign = [...findForeignFlags(plan), ...findUnnamedPrograms(settings, flags)];
  if (foreign.length > 0) throw new UsageError("cannot continue this sweep:", foreign);
  const problems: string[] = [];
  const databases = await loadDatabases(settings);
  const tests = resolveSettings(databases, plan, problems);
  if (problems.length > 0) {
    throw new UsageError("cannot continue this sweep:", problems.slice(0, PROBLEMS_MAX));
  }
  return { plan, databases, tests, mayRepeat: false };
}

/** Plans the test of each setting. Appends each problem once, for the first setting that has it. */
function resolveSettings(
  databases: Databases,
  plan: Pick<SweepPlan, "fixed" | "settings" | "trials" | "seed">,
  problems: string[],
): readonly PlannedSetting[] {
  const known = new Set<string>();
  return plan.settings.flatMap((setting, i) => {
    const parsed = planSetting(databases, joinOptions(plan, i), plan.seed);
    if (parsed.ok) {
      const { test, database } = parsed.value;
      return {
        planned: parsed.value,
        config: test,
        database: test.database.title ?? test.database.name,
        guarantees: database.guarantees(test.nemesis.faults),
      };
    }
    for (const problem of parsed.problems) {
      if (!known.has(problem)) problems.push(`${problem} (${formatSetting(setting)})`);
      known.add(problem);
    }
    return [];
  });
}

/**
 * The options that can choose a program. The directory of a sweep may come from somebody else, so
 * the user must repeat these options with --resume.
 */
const PROGRAM_OPTIONS = ["db", "dbBin", "dbImage", "hosts", "via", "set"];

/**
 * Checks that the flags repeat every stored option that can run a program, and name no value that
 * the sweep does not test. Returns the problems.
 */
function findUnnamedPrograms(settings: readonly Setting[], flags: Flags): readonly string[] {
  const problems: string[] = [];
  const { axes, fixed } = readAxes(flags, problems);
  const given = [
    fixed,
    ...axes.flatMap(({ flag, values }) => values.map((value) => ({ [flag]: value }))),
  ];
  const tested = settings.map((setting): Setting => ({ db: REFERENCE, ...setting }));

  for (const field of listProgramFields(given)) {
    for (const value of listValues(given, field)) {
      if (!listValues(tested, field).includes(value)) {
        problems.push(`${formatArguments({ [field]: value })}: the sweep does not test it`);
      }
    }
  }

  for (const { field, values, args } of listPrograms(settings)) {
    if (values.every((value) => listValues(given, field).includes(value))) continue;
    problems.push(
      `${SWEEP_FILES.plan} has a ${args.split(" ")[0]} that can run a program; to allow it, add ${args}`,
    );
  }
  return problems;
}

/** The values in these settings that can run a program, with the arguments that allow them. */
function listPrograms(settings: readonly Setting[]) {
  const programs = listProgramFields(settings).map((field) => {
    // A user's definition may put a setting into a command. Built-in databases only accept listed
    // values.
    const isSetting = field.startsWith("set ");
    const risky = settings.filter(
      ({ db = REFERENCE }) => !(field === "db" || isSetting) || !isBuiltIn(db),
    );
    const values = listValues(risky, field).filter(
      (value) => !isSetting || !PLAIN_VALUE.test(value),
    );
    const list = values.map((value) => value.replaceAll(",", "+")).join(",");
    return { field, values, args: formatArguments({ [field]: list }) };
  });
  return programs.filter(({ values }) => values.length > 0);
}

const listProgramFields = (settings: readonly Setting[]): readonly string[] =>
  [...new Set(settings.flatMap(Object.keys))].filter((field) =>
    PROGRAM_OPTIONS.includes(field.split(" ")[0]!),
  );

const listValues = (settings: readonly Setting[], field: string): readonly string[] => [
  ...new Set(settings.flatMap((setting) => setting[field] ?? [])),
];

/**
 * The options that the directory of a sweep may set, since it may come from somebody else. Other
 * ways to place nodes are refused, including any that are added to kvtest later.
 */
const RESUMED_OPTIONS = [
  ...Object.keys({ ...LOAD_OPTIONS, ...NEMESIS_OPTIONS, ...CLUSTER_OPTIONS }).filter(
    (name) => name in SWEPT_OPTIONS,
  ),
  "simulate",
  "network",
  ...PROGRAM_OPTIONS,
];

/** Returns a problem for each option in a stored plan that a sweep may not set. */
const findForeignFlags = ({ fixed, settings }: SweepPlan): readonly string[] =>
  [...new Set([fixed, ...settings].flatMap(Object.keys))]
    .filter((field) => field === "set" || !RESUMED_OPTIONS.includes(field.split(" ")[0]!))
    .map((field) => `${SWEEP_FILES.plan}: --${toKebabCase(field)} is not a flag of a sweep`);

/** Plans a new sweep from the options, and logs the defaults that it adds. */
async function planSweep(
  flags: Flags,
  args: readonly string[],
  log: (line: string) => void,
): Promise<Prepared> {
  const problems: string[] = [];
  const repeat = requireInteger("--runs", flags.runs ?? "1", 10_000);
  const seed =
    flags.seed === undefined
      ? Math.floor(Math.random() * 2 ** 31)
      : requireInteger("--seed", flags.seed, 2 ** 32 - 1, 0);

  const databases = await loadDatabases(
    (flags.db ?? REFERENCE).split(",").map((db) => ({ db: db.trim() })),
  );
  for (const loaded of databases.values()) warnOfUnusedFields(loaded);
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
  const fixed = { ...shared, ...faults };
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
function chooseUsualSweep(flags: Flags): Setting {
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
    settings.every((setting) => planSetting(databases, { ...fixed, ...setting, nemesis }, seed).ok),
  );
  return possible.length === 0 ? {} : { nemesis: possible.join() };
}

/**
 * Turns compare-and-set off unless it is atomic in all compared modes, so that all settings run the
 * same operations.
 */
function chooseCommonOperations({ mode = "leader", workload = WORKLOAD, set }: Flags): Setting {
  const hasCas = String(workload)
    .split(",")
    .every((name) => WORKLOADS.get(name)?.options["cas"] !== undefined);
  if (!hasCas || String(set).includes("workload.mix=")) return {};
  const modes =
    typeof mode === "string" ? mode.split(",").map((name) => findMode(name.trim())) : [];
  return MODE_NAMES.some((name) => modes.includes(name) && MODES[name].cas !== "atomic")
    ? { "set workload.cas": "off" }
    : {};
}

/** Chooses a larger cluster if a write quorum needs more followers than the default cluster has. */
function chooseNodeCount({ mode = "leader", nodes, writeQuorum }: Flags): {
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

function requireInteger(flag: string, text: string, max: number, min = 1): number {
  const problems: string[] = [];
  const value = parseValue(flag, text, integer({ min, max }), problems);
  if (value === undefined) throw new UsageError("invalid options:", problems);
  return value;
}

/**
 * Shows the progress of the last `count` of `total` runs. If only one has the machine, it also shows
 * what that one does.
 */
function followRuns(
  plan: SweepPlan,
  count: number,
  total = count,
): Pick<RunSweepOptions, "observer" | "onRunning"> {
  const earlier = total - count;
  const progress = new ProgressLine(false);
  const numbers = new Map<SweepTask, number>();
  const listNames = (tasks: readonly SweepTask[]): string =>
    tasks.map((task) => nameTask(plan, task)).join(", ");

  return {
    observer: progress.observeStatus(),
    onRunning({ running, waiting, ended }) {
      const isNew = running.some((task) => !numbers.has(task));
      for (const task of running) if (!numbers.has(task)) numbers.set(task, numbers.size + 1);

      // A simulation in memory reports no phases.
      if (running.length === 1 && plan.fixed["simulate"] === undefined) {
        const title = `${earlier + numbers.get(running[0]!)!}/${total} ${listNames(running)}`;
        // A measuring run comes back in the read-back in which it gave way.
        const resumed = isMeasuring(plan, running[0]!.setting) ? "read" : "run";
        progress.beginRun(title, isNew ? "start" : resumed);
        return;
      }

      const parts = [`${earlier + ended} of ${formatCount(total, "run")} done`];
      if (running.length > 0) parts.push(`running: ${listNames(running)}`);
      if (waiting.length > 0) parts.push(`waiting for the replicas of ${listNames(waiting)}`);
      progress.summarize(parts.join("; "));
    },
  };
}

/** Names a run by the values in which the settings differ. */
function nameTask(plan: SweepPlan, { setting }: SweepTask): string {
  const { settings, axes } = plan;
  const varied = Object.entries(settings[setting] ?? {}).filter(([field]) => axes.includes(field));
  const name = formatSettingShort(Object.fromEntries(varied));
  return isMeasuring(plan, setting) ? name : `${name} with walks`;
}

type Finished = FinishedTask<EvaluationResult<"figures">>;

interface RowPrinting {
  /** The runs that had ended before. */
  readonly earlier: readonly Finished[];
  readonly summarize: (finished: readonly Finished[]) => SweepReport;
  readonly log: (line: string) => void;
}

/** After each run, prints what all runs of its setting have shown so far, and the remaining time. */
function createRowPrinter(plan: SweepPlan, { earlier, summarize, log }: RowPrinting) {
  const total = plan.settings.length * plan.repeat;
  const todo = remainingTasks(plan, earlier).length;
  const hasWalks = plan.settings.some((_, i) => !isMeasuring(plan, i));
  const ended: Finished[] = [];
  const findMeasured = ({ setting }: SweepTask): number => plan.refutes?.[setting] ?? setting;

  const describe = (done: Finished): string => {
    if (done.error !== undefined) return `FAILED: ${done.error}`;
    const own = [...earlier, ...ended].filter((run) => findMeasured(run) === findMeasured(done));
    const report = summarize(own);
    return formatRow(report, report.settings.find(({ runs }) => runs > 0)!);
  };

  return (done: Finished, leftMs: number | null): void => {
    ended.push(done);
    const left = todo - ended.length;
    const count = `${String(total - left).padStart(String(total).length)}/${total}`;
    const until = hasWalks && isMeasuring(plan, done.setting) ? "until all are measured" : "left";
    const time = leftMs === null ? "" : ` (about ${formatRoughly(leftMs)} ${until})`;
    log(escapeInvisible(`${count}  ${nameTask(plan, done)}: ${describe(done)}${time}`));
  };
}
