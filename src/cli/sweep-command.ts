/** `kvtest sweep`: runs the same test with many settings and compares them. */

import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { Command } from "commander";
import { writeFileAtomically } from "../run/archive.js";
import { CLUSTER_OPTIONS } from "../config/flags.js";
import { MODE_NAMES, MODES } from "../config/modes.js";
import { REGISTER_WORKLOADS } from "../workload/register.js";
import { duration, integer, parseValue } from "../config/option.js";
import { collectSweep } from "../experiment/collect.js";
import type { EvaluationResult } from "../experiment/evaluations.js";
import { runFigures } from "../experiment/figures.js";
import {
  createSweep,
  type FinishedTask,
  readFinished,
  readPlan,
  SWEEP_FILES,
  type SweepPlan,
  remainingTasks,
  writePlan,
} from "../experiment/sweep-plan.js";
import {
  formatSetting,
  combineSettings,
  SETTINGS_MAX,
  formatSettingShort,
  parseValues,
  type Setting,
  toFlags,
} from "../experiment/settings.js";
import { renderPlot, choosePlot } from "../experiment/plot.js";
import type { SweepReport } from "../experiment/recommendation.js";
import { formatSweep } from "../experiment/sweep-text.js";
import { DATABASES } from "../database/catalogue.js";
import { runSweep } from "../experiment/run-sweep.js";
import { handleShutdown } from "./signals.js";
import { TimeEstimate, relativePath } from "./progress-text.js";
import { EXIT, exitCodeOf, UsageError } from "./exit.js";
import { SETTING_NAMES } from "../config/protocol-flags.js";
import { REFERENCE_DB } from "../config/external-test.js";
import { addProjectDatabase, allowOnly } from "./given-options.js";
import { quoteArgument } from "../client/quote-argument.js";
import {
  findProblems,
  addSweptOptions,
  SWEPT_OPTIONS,
  loadDatabases,
  parseSetting,
  readAxes,
  type RunFlagValues,
} from "./many-settings.js";
import { toKebabCase } from "../../checker/base/text.js";

interface Flags {
  readonly runs: string;
  readonly within?: string;
  readonly jobs: string;
  readonly seed?: string;
  readonly resume?: string;
  readonly out: string;
  readonly plot?: string;
  readonly list?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly db?: string;
  readonly [flag: string]: RunFlagValues[string];
}

/** Repeated values hide stale reads, so sweeps use distinct values by default. */
const WORKLOAD = "unique-register";
const PROBLEMS_MAX = 20;
const PLOTTED = "throughput, which takes --rate max, or write latency against a flag with three numbers or more";

export function sweepCommand(version: string): Command {
  const command = new Command()
    .option("--runs <n>", "runs per setting, each with another seed", "1")
    .option("--within <time>", "repeat until the fastest setting is clear, for at most this time, such as 5m")
    .option("--jobs <n>", "number of parallel runs; with more than one, latencies are less accurate", "1")
    .option("--seed <n>", "seed of the first run of each setting")
    .option("--resume <dir>", "continue an interrupted sweep")
    .option("--plot <file.svg>", "draw throughput (with --rate max) or write latency as a picture")
    .option("--list", "list the settings and run nothing")
    .option("--out <dir>", "directory for the results", "runs")
    .option("--json", "print the summary as JSON")
    .option("--quiet", "print no progress");
  return addSweptOptions(command)
    .addHelpText(
      "after",
      `
The options of kvtest run are accepted too, with one or more values:
  --nodes 3,5                two settings
  --write-quorum 1..5        five settings; 100..500/100 counts in steps
  --nemesis none,kill+pause  + joins what kvtest run separates by commas
  --set wait=0,1             two settings of the database
The default workload is ${WORKLOAD}, without compare-and-set
if a mode does not promise it.

Examples:
  kvtest sweep --mode leader --write-quorum 1..5 --runs 5
  kvtest sweep --mode quorum --read-quorum 1..3 --nemesis none,partition
  kvtest sweep --mode leader,raft --nodes 3,5 --rate max --plot throughput.svg
  kvtest sweep --resume runs/20261121T120000Z-sweep-writeQuorum

Exit codes: 0 every run is valid, 1 a run is invalid, 2 a run is unknown or
missing, 254 invalid input`,
    )
    .action(async (flags: Flags) => {
      allowOnly(command, "resume", ["db", "jobs", "within", "plot", "json", "quiet"]);
      const listed = Object.keys(SWEPT_OPTIONS);
      allowOnly(command, "list", [...listed, "runs", "seed", "quiet"]);
      const added = flags.resume === undefined ? await addProjectDatabase(command) : [];
      process.exitCode = await sweep(command.opts(), [...process.argv.slice(3), ...added], version);
    });
}

async function sweep(flags: Flags, args: readonly string[], version: string): Promise<number> {
  const jobs = whole("--jobs", flags.jobs, 64);
  const problems: string[] = [];
  const withinMs =
    flags.within === undefined
      ? 0
      : parseValue("--within", flags.within, duration({ min: 1, max: 86_400 }, "s"), problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  const begin = flags.resume === undefined ? await begun(flags, args, version) : await resumed(flags, flags.resume);
  const { dir } = begin;
  if (dir === null) {
    for (const setting of begin.plan.settings) process.stdout.write(`${formatSetting(setting)}\n`);
    return EXIT.valid;
  }
  const quiet = flags.quiet === true || flags.json === true;
  const log = (line: string): void => void (quiet || process.stderr.write(`${line}\n`));
  const shutdown = handleShutdown((name) =>
    log(`\n${name}: stopping the runs in progress (repeat to exit immediately)`),
  );
  const report = await runUntilDistinct(dir, begin.plan, { jobs, withinMs, signal: shutdown.signal, log }).finally(() =>
    shutdown.release(),
  );
  if (flags.plot !== undefined) await drawPlot(flags.plot, report);
  if (flags.json === true) process.stdout.write(`${JSON.stringify({ dir, ...report })}\n`);
  else {
    process.stdout.write(
      `\n${formatSweep(report)}\n\n  page    ${relativePath(join(dir, SWEEP_FILES.page))}\n  data    ${relativePath(join(dir, SWEEP_FILES.summary))}\n`,
    );
    if (report.finished < report.planned)
      process.stdout.write(`  continue  npx kvtest sweep --resume ${quoteArgument(relativePath(dir))}\n`);
  }
  return exitCodeOf(report.status);
}

interface SweepControl {
  readonly jobs: number;
  /** Maximum time for additional runs, if the planned ones do not distinguish the fastest settings. */
  readonly withinMs: number;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

async function runUntilDistinct(
  dir: string,
  planned: SweepPlan,
  { jobs, withinMs, signal, log }: SweepControl,
): Promise<SweepReport> {
  const settings = planned.settings.map((setting) => ({ ...planned.fixed, ...setting }));
  const databases = await loadDatabases(settings);
  const configs = settings.map((setting) => {
    const parsed = parseSetting(databases, setting, planned.seed);
    if (parsed.ok) return parsed.value.test;
    throw new UsageError("invalid options:", parsed.problems);
  });
  const began = performance.now();
  for (let plan = planned; ; ) {
    const earlier = readFinished(dir, runFigures);
    const tasks = remainingTasks(plan, earlier);
    log(
      `${plan.settings.length} settings, ${plan.repeat} run${plan.repeat === 1 ? "" : "s"} each, seed ${plan.seed}; ${tasks.length} to do, in ${relativePath(dir)}`,
    );
    const onEnd = progressOf(plan, new TimeEstimate(jobs, earlier), log);
    await runSweep({ dir, plan, tasks, jobs, signal, onEnd });
    const report = await collectSweep(dir, plan, configs);
    const spentMs = performance.now() - began;
    const affordable = Math.floor(((withinMs - spentMs) * plan.repeat) / spentMs);
    const more = Math.min(Math.ceil(plan.repeat / 2), affordable);
    const isOpen = report.recommendations.some((one) => one.isOpen);
    if (!isOpen || more < 1 || signal.aborted || report.finished < report.planned) return report;
    plan = { ...plan, repeat: plan.repeat + more };
    writePlan(dir, plan);
  }
}

interface Begun {
  /** null if the settings are only listed. */
  readonly dir: string | null;
  readonly plan: SweepPlan;
}

async function resumed({ db: named, plot }: Flags, dir: string): Promise<Begun> {
  const plan = readPlan(dir);
  if ("problem" in plan) throw new UsageError("cannot continue this sweep:", [plan.problem]);
  const settings = plan.settings.map((setting) => ({ ...plan.fixed, ...setting }));
  const foreign = [...findForeignFlags(plan), ...findUnnamedDefinitions(settings, named)];
  for (const db of named?.split(",") ?? [])
    if (!settings.some((setting) => (setting["db"] ?? REFERENCE_DB) === db))
      foreign.push(`--db ${db}: the sweep does not test it`);
  if (foreign.length > 0) throw new UsageError("cannot continue this sweep:", foreign);
  const databases = await loadDatabases(settings);
  const invalid = settings.flatMap((setting) => findProblems(databases, setting));
  const problems = [...new Set(invalid), ...problemsOfPlot(plot, plan)];
  if (problems.length > 0) throw new UsageError("cannot continue this sweep:", problems);
  return { dir, plan };
}

/** The code of a definition runs only if the user names the file on the command line. */
function findUnnamedDefinitions(settings: readonly Setting[], named: string | undefined): readonly string[] {
  const files = new Set(
    settings.flatMap(({ db }) => (db === undefined || db === REFERENCE_DB || Object.hasOwn(DATABASES, db) ? [] : [db])),
  );
  if ([...files].every((file) => named?.split(",").includes(file))) return [];
  const all = [...files].join(",");
  return [
    `${SWEEP_FILES.plan} names the database definition ${all}, which contains code; to allow it, add --db ${quoteArgument(all)}`,
  ];
}

/** The directory may come from somebody else, so it may only contain flags that a sweep would store. */
function findForeignFlags({ fixed, settings }: SweepPlan): readonly string[] {
  const known = new Set([...Object.keys(SWEPT_OPTIONS), ...SETTING_NAMES]);
  const used = [fixed, ...settings].flatMap((setting) => Object.keys(toFlags(setting)));
  const foreign = [...new Set(used)].filter((flag) => !known.has(flag));
  return foreign.map((flag) => `${SWEEP_FILES.plan}: --${toKebabCase(flag)} is not a flag of a sweep`);
}

async function begun(flags: Flags, args: readonly string[], version: string): Promise<Begun> {
  const problems: string[] = [];
  const repeat = whole("--runs", flags.runs, 10_000);
  const seed =
    flags.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : whole("--seed", flags.seed, 2 ** 32 - 1, 0);
  const sources = await loadDatabases((flags.db?.split(",") ?? []).map((db) => ({ db: db.trim() })));
  const hasWorkload = [...sources.values()].some(
    ({ workload, options, database }) =>
      (workload ?? options?.workload) !== undefined || "maelstrom" in (database ?? {}),
  );
  const { axes, fixed } = readAxes(
    {
      ...(!hasWorkload && { workload: WORKLOAD }),
      ...((flags.db ?? REFERENCE_DB) === REFERENCE_DB ? defaultsForModes(flags) : {}),
      ...flags,
    },
    problems,
  );
  const many = axes.reduce((all, { values }) => all * values.length, 1);
  if (many > SETTINGS_MAX) problems.push(`${many} settings: more than ${SETTINGS_MAX}`);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  const settings = combineSettings(axes);
  problems.push(...problemsOfPlot(flags.plot, { fixed, settings }));
  const databases = await loadDatabases(settings.map((setting) => ({ ...fixed, ...setting })));
  const wrong = new Map<string, string>();
  for (const setting of settings) {
    // Reports each problem once, for the first setting that has it.
    for (const problem of findProblems(databases, { ...fixed, ...setting }))
      if (!wrong.has(problem)) wrong.set(problem, formatSetting(setting));
  }
  if (wrong.size > 0 || problems.length > 0) {
    const all = [...problems, ...[...wrong].map(([problem, label]) => `${problem} (${label})`)];
    throw new UsageError("invalid options:", all.slice(0, PROBLEMS_MAX));
  }
  const given = flags.seed === undefined ? ["--seed", String(seed)] : [];
  const command = ["npx kvtest sweep", ...[...args, ...given].map(quoteArgument)].join(" ");
  const of = { version, command, fixed, axes: axes.map(({ flag }) => flag), settings, repeat, seed };
  if (flags.list === true) return { dir: null, plan: { format: 1, id: "", startedAt: "", ...of } };
  return createSweep(flags.out, of);
}

const defaultsForModes = (flags: Flags): RunFlagValues => ({ ...followersFor(flags), ...commonOperations(flags) });

/** The default workload uses only operations that all modes support, so that settings are comparable. */
function commonOperations({ mode = CLUSTER_OPTIONS.mode.default, workload = WORKLOAD, mix, cas }: Flags): {
  readonly cas?: false;
} {
  const workloads = typeof workload === "string" ? workload.split(",") : [];
  if (mix !== undefined || cas !== undefined || !workloads.every((name) => Object.hasOwn(REGISTER_WORKLOADS, name)))
    return {};
  const modes = typeof mode === "string" ? mode.split(",").map((name) => name.trim()) : [];
  return MODE_NAMES.some((name) => modes.includes(name) && MODES[name].cas !== "atomic") ? { cas: false } : {};
}

/** A write quorum with more followers than the default cluster has requires a larger cluster. */
function followersFor({ mode = CLUSTER_OPTIONS.mode.default, nodes, writeQuorum }: Flags): { readonly nodes?: string } {
  if (mode !== "leader" || nodes !== undefined || typeof writeQuorum !== "string") return {};
  const values = parseValues(writeQuorum, false);
  const most = "problem" in values ? 0 : Math.max(0, ...values.map(Number).filter((value) => !Number.isNaN(value)));
  return most < Number(CLUSTER_OPTIONS.nodes.default) ? {} : { nodes: String(most + 1) };
}

/** Problems that would prevent the plot, checked before anything runs. */
function problemsOfPlot(file: string | undefined, plan: Pick<SweepPlan, "fixed" | "settings">): readonly string[] {
  if (file === undefined) return [];
  return [
    ...(file.endsWith(".svg") ? [] : [`--plot ${file}: expected a file name that ends in .svg`]),
    ...(existsSync(dirname(resolve(file))) ? [] : [`--plot ${file}: no such directory: ${dirname(file)}`]),
    ...(choosePlot(plan) === null ? [`--plot ${file}: draws ${PLOTTED}`] : []),
  ];
}

async function drawPlot(file: string, summary: SweepReport): Promise<void> {
  const svg = await renderPlot(summary);
  if (svg === null)
    process.stderr.write(`kvtest: ${file} was not written, because no run has the required measurements\n`);
  else writeFileAtomically(file, svg);
}

function whole(flag: string, text: string, max: number, min = 1): number {
  const problems: string[] = [];
  const value = parseValue(flag, text, integer({ min, max }), problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  return value;
}

/** Prints a line for each finished run, with the remaining runs and time. */
function progressOf(
  plan: SweepPlan,
  pace: TimeEstimate,
  log: (line: string) => void,
): (done: FinishedTask<EvaluationResult<"figures">>) => void {
  const all = plan.settings.length * plan.repeat;
  return (done) => {
    const left = pace.left(done, all);
    const what = done.result === null ? `FAILED: ${done.error ?? ""}` : (done.dir ?? done.result.status);
    log(
      `${String(pace.finished).padStart(String(all).length)}/${all}  ${formatSettingShort(plan.settings[done.setting] ?? {})}  ${(done.tookMs / 1000).toFixed(1)} s${left}  ${what}`,
    );
  };
}
