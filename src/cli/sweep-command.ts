/**
 * `kvtest sweep` runs the same test with many settings and compares them.
 *
 * An option with several values is an axis, and the other options are fixed. A setting is one
 * combination of the values of all axes. The plan of a sweep is stored in its directory, so that
 * `--resume` can continue the sweep.
 */

import { join } from "node:path";
import { Command } from "commander";
import { formatCount, wrap } from "../../checker/base/text.js";
import {
  DEFAULT_FAULTS,
  JOBS_MAX,
  KEYS,
  planSweep,
  RATE,
  requireInteger,
  type SweepFlags,
  WORKLOAD,
} from "../batch/sweep/plan-sweep.js";
import type { SweepReport } from "../batch/sweep/recommendation.js";
import { listPrograms, PROGRAM_OPTIONS, readSweep } from "../batch/sweep/resume-sweep.js";
import type { FinishedFigures, Round } from "../batch/sweep/run-sweep.js";
import type { RunTasksOptions } from "../batch/sweep/run-tasks.js";
import { formatSetting, formatSettingShort, SWEPT_OPTIONS } from "../batch/sweep/settings.js";
import {
  isMeasuring,
  remainingTasks,
  SWEEP_FILES,
  type SweepPlan,
  type SweepTask,
} from "../batch/sweep/sweep-plan.js";
import { describeSweep, formatRow, formatSweepTable } from "../batch/sweep/sweep-text.js";
import { quoteArgument } from "../core/quote-argument.js";
import { hideInOptions } from "../core/secrets.js";
import { escapeInvisible } from "../diagnosis/format.js";
import { runSweep } from "../library/sweep.js";
import { EXIT, exitCodeOf, warn } from "./exit.js";
import { addProjectDatabase, allowOnly } from "./given-options.js";
import { ProgressLine } from "./progress-line.js";
import { formatRoughly, relativePath } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { showStatus } from "./status.js";
import { addHiddenOptions, warnOfUnusedFields } from "./test-options.js";
import { readTerminalStyle } from "./verdict-text.js";

interface Flags extends SweepFlags {
  readonly jobs?: string;
  readonly resume?: string;
  readonly out: string;
  readonly list?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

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
Real nodes get --rate ${RATE}, unless a flag or their definition names a rate.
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
  const jobs =
    flags.jobs === undefined ? undefined : requireInteger("--jobs", flags.jobs, JOBS_MAX);
  const quiet = flags.quiet === true || flags.json === true;
  const log = (line: string): void => {
    if (!quiet) process.stderr.write(`${line}\n`);
  };
  const prepared =
    flags.resume === undefined
      ? await planSweep(flags, args, log)
      : await readSweep(flags, flags.resume);
  if (flags.resume === undefined) prepared.databases.forEach(warnOfUnusedFields);

  if (flags.list === true) {
    for (const setting of prepared.plan.settings.filter((_, i) => isMeasuring(prepared.plan, i))) {
      process.stdout.write(`${formatSetting(setting)}\n`);
    }
    return EXIT.valid;
  }

  const shutdown = handleShutdown((name) =>
    log(`\n${name}: stopping the runs in progress (repeat to exit immediately)`),
  );
  const observer = { warning: warn, note: (note: string) => log(escapeInvisible(note)) };
  const options = { out: flags.out, jobs, signal: shutdown.signal, observer };
  const { status, dir, plan, report } = await runSweep(prepared, options, {
    resume: flags.resume,
    follow: (round) => followRound(round, log),
    onRunsEnded: () => showStatus("writing the page"),
  }).finally(() => shutdown.release());

  process.stdout.write(
    `${flags.json === true ? JSON.stringify({ dir, ...report }) : formatResult(dir, plan, report)}\n`,
  );
  return exitCodeOf(status);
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

function followRound({ plan, dir, count, rows }: Round, log: (line: string) => void) {
  if (rows === undefined) return followRuns(plan, count);

  log(`${formatCount(count, "run")} to do, with seeds from ${plan.seed}, in ${relativePath(dir)}`);
  return {
    ...followRuns(plan, count, plan.settings.length * plan.repeat),
    onEnd: createRowPrinter(plan, rows, log),
  };
}

/**
 * Shows the progress of the last `count` of `total` runs. If only one has the machine, it also shows
 * what that one does.
 */
function followRuns(
  plan: SweepPlan,
  count: number,
  total = count,
): Pick<RunTasksOptions, "observer" | "onRunning"> {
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

/** After each run, prints what all runs of its setting have shown so far, and the remaining time. */
function createRowPrinter(
  plan: SweepPlan,
  { earlier, summarize }: NonNullable<Round["rows"]>,
  log: (line: string) => void,
) {
  const total = plan.settings.length * plan.repeat;
  const todo = remainingTasks(plan, earlier).length;
  const hasWalks = plan.settings.some((_, i) => !isMeasuring(plan, i));
  const ended: FinishedFigures[] = [];
  const findMeasured = ({ setting }: SweepTask): number => plan.refutes?.[setting] ?? setting;

  const describe = (done: FinishedFigures): string => {
    if (done.error !== undefined) return `FAILED: ${done.error}`;
    const own = [...earlier, ...ended].filter((run) => findMeasured(run) === findMeasured(done));
    const report = summarize(own);
    return formatRow(report, report.settings.find(({ runs }) => runs > 0)!);
  };

  return (done: FinishedFigures, leftMs: number | null): void => {
    ended.push(done);
    const left = todo - ended.length;
    const count = `${String(total - left).padStart(String(total).length)}/${total}`;
    const until = hasWalks && isMeasuring(plan, done.setting) ? "until all are measured" : "left";
    const time = leftMs === null ? "" : ` (about ${formatRoughly(leftMs)} ${until})`;
    log(escapeInvisible(`${count}  ${nameTask(plan, done)}: ${describe(done)}${time}`));
  };
}
