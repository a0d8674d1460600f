/**
 * `kvtest sweep` runs the same test with many settings and compares them.
 *
 * An option with several values is an axis, and the other options are fixed. A setting is one
 * combination of the values of all axes.
 */

import { join } from "node:path";
import { Command } from "commander";
import { difference } from "es-toolkit";
import { formatList, wrap } from "../../checker/base/text.js";
import { formatSetting, SWEPT_OPTIONS } from "../config/axes.js";
import { completeObserver } from "../core/observer.js";
import { KVTEST } from "../core/own-command.js";
import { quoteArgument } from "../core/quote-argument.js";
import { runSweep } from "../library/sweep.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { createDirectory, formatRunId } from "../result/directory/create-run.js";
import { SWEEP_FILES } from "../result/directory/files.js";
import { WALKING_TIME } from "../search/pool/flags.js";
import { describeRecommendation } from "../search/sweep/describe-sweep.js";
import {
  KEYS,
  MEASURING_TIME,
  planSweep,
  RATE,
  RUNS,
  type SweepFlags,
  WORKLOAD,
} from "../search/sweep/plan.js";
import type { SweepReport } from "../search/sweep/report.js";
import { tabulateSweep } from "../search/sweep/table.js";
import type { WrittenSweep } from "../search/sweep/write-sweep.js";
import { EXIT, exitCodeOf, warn } from "./exit.js";
import { addProjectDatabase, allowOnly } from "./given-options.js";
import { ProgressLine } from "./progress-line.js";
import { describeSearch } from "./progress-text.js";
import { formatResult } from "./result-text.js";
import { handleShutdown } from "./signals.js";
import { formatComparison, formatSweepTable } from "./sweep-text.js";
import { addHiddenOptions, warnOfUnusedFields } from "./test-options.js";
import { readTerminalStyle } from "./verdict-text.js";

interface Flags extends SweepFlags {
  readonly out: string;
  readonly merge?: readonly string[];
  readonly list?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

export function sweepCommand(): Command {
  const command = new Command()
    .option("--for <time>", `how long the walks run (default: ${WALKING_TIME}; 0 if simulated)`)
    .option("--runs <n>", `how often each setting is measured (default: ${RUNS}; 1 if simulated)`)
    .option("--jobs <n>", "clusters at once (default: as many as the machine has room for)")
    .option("--seed <n>", "seed of the first run of each setting")
    .option("--shard <k/n>", "run part k of n, such as 1/3, to search on several machines")
    .option("--merge <paths...>", "combine the results of all parts, and run nothing")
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
  --set WRITE_QUORUM=1..3    three settings of the database; also lists
Without any of these, --mode leader and --mode quorum compare their quorums.

First each setting gets the machine for --time-limit ${MEASURING_TIME} without faults, in
turns and --runs times. Without --rate, real nodes get ${RATE} operations per second
or the rate of their definition, and less if they would have to queue.
Latencies that are within their spreads do not differ.
Then the trials of kvtest ci run on all settings, with the same faults unless
--nemesis names some. After --for, only the best setting so far is tested on.
Ctrl-C prints the table so far, and the same command continues the sweep.
The recommended setting meets what --expect says; by default that no
acknowledged write is lost or missed by a read.
The default workload is ${WORKLOAD} on ${KEYS} keys, without compare-and-set
if a mode does not promise it. Beside the page, ${SWEEP_FILES.summary} has the data,
and ${SWEEP_FILES.chart} the first chart.

Each part of --shard measures and searches all settings, with a seed of its own.
--merge recommends a setting only if all parts have finished.

Examples:
  kvtest sweep --mode quorum --simulate
  kvtest sweep --db redis --set wait=0..2 --nemesis partition,kill
  kvtest sweep --mode leader,raft --nodes 3,5 --rate max
  kvtest sweep --mode quorum --shard 1/3 --out results
  kvtest sweep --merge results

Exit codes: 0 a setting is recommended, 1 no setting meets the expectation,
2 the runs cannot tell, 254 invalid input`,
    )
    .action(async () => {
      allowOnly(command, "merge", ["out", "json", "quiet"]);
      const flags = command.opts<Flags>();
      if (flags.merge !== undefined) {
        process.exitCode = await merge(flags.merge, flags);
        return;
      }

      allowOnly(command, "list", [...Object.keys(SWEPT_OPTIONS), "for", "runs", "seed", "quiet"]);
      const added = await addProjectDatabase(command);
      process.exitCode = await sweep(command.opts(), [...process.argv.slice(3), ...added]);
    });
}

async function sweep(flags: Flags, args: readonly string[]): Promise<number> {
  const quiet = flags.quiet === true || flags.json === true;
  const log = (line: string): void => {
    if (!quiet) process.stderr.write(`${line}\n`);
  };
  const plan = await planSweep(flags, args, log);
  plan.databases.forEach(warnOfUnusedFields);
  if (flags.list === true) {
    for (const { values } of plan.settings) process.stdout.write(`${formatSetting(values)}\n`);
    return EXIT.valid;
  }

  // An interrupted sweep prints its table at once. What the clusters find while they stop follows in words.
  const width = readWidth();
  let printed: SweepReport | null = null;
  const printTable = (report: SweepReport): void => {
    const lines = printed
      ? listLateViolations(printed, report).flatMap((line) => wrap(line, width))
      : ["", ...formatComparison(tabulateSweep(report), width)];
    if (lines.length > 0 && flags.json !== true) process.stdout.write(`${formatLines(lines)}\n`);
    printed = report;
  };

  const shutdown = handleShutdown((name) =>
    log(`\n${name}: stopping the clusters (repeat to exit immediately)`),
  );
  const progress = new ProgressLine(quiet);
  const options = { out: flags.out, signal: shutdown.signal, observer: progress.observe(shutdown) };
  const { status, dir, report } = await runSweep(plan, options, {
    observer: options.observer,
    onRun: (title) => progress.beginRun(title),
    onProgress: (state) => progress.summarize(describeSearch(state)),
    onMeasured(first) {
      const table = tabulateSweep(first, "figures");
      log(formatLines(["", table.heading, ...formatSweepTable(table, width), ""]));
    },
    onInterrupted: printTable,
  }).finally(() => shutdown.release());

  printTable(report);
  printResult({ dir, report }, flags);
  if (!quiet && plan.part.count > 1) {
    const command = `${KVTEST} sweep --merge ${quoteArgument(flags.out)}`;
    process.stdout.write(`This is only one part. When all have finished: ${command}\n`);
  }
  return exitCodeOf(status);
}

/** Prints the results of all parts as those of one sweep, and writes its page. Returns the exit code. */
async function merge(paths: readonly string[], flags: Flags): Promise<number> {
  const { mergeSweep } = await import("../search/sweep/parts.js");
  const { writeSweep } = await import("../search/sweep/write-sweep.js");
  const { out, json } = flags;
  const report = mergeSweep(paths);

  const dir = join(out, createDirectory(out, `${formatRunId(new Date())}-sweep-merged`));
  const observer = completeObserver({ warning: warn });
  const written = await writeSweep(report, dir, { out, observer });

  if (json !== true && report.settings.length > 0) {
    process.stdout.write(
      `\n${formatLines(formatComparison(tabulateSweep(report), readWidth()))}\n`,
    );
  }
  const leftOut = report.merged?.leftOut;
  if (json !== true && leftOut) process.stdout.write(`${leftOut}\n`);
  printResult(written, flags);
  return exitCodeOf(report.recommendation.status);
}

const readWidth = (): number => Math.max(60, Math.min(100, readTerminalStyle().columns));

/** Its table has been printed already, because that does not wait for the last checks. */
function printResult({ dir, report }: WrittenSweep, { json }: Flags): void {
  const style = { colour: false, columns: readWidth() };
  const text =
    json === true
      ? JSON.stringify({ dir, ...report })
      : `\n${formatResult(describeRecommendation(report, dir), style, "brief", ({ kind }) => kind !== "settings")}`;
  process.stdout.write(`${text}\n`);
}

/** A sentence for each setting that has violated more than the table `before` shows. */
export function listLateViolations(before: SweepReport, after: SweepReport): readonly string[] {
  const listViolated = ({ settings }: SweepReport, i: number): readonly string[] =>
    settings[i]!.properties.filter(({ status }) => status === "invalid").map(({ name }) => name);

  return after.settings.flatMap(({ name }, i) => {
    const late = difference(listViolated(after, i), listViolated(before, i));
    const quoted = formatList(late.map((property) => `"${property}"`));
    return late.length === 0 ? [] : `The last checks showed that ${name} also violated ${quoted}.`;
  });
}

const formatLines = (lines: readonly string[]): string =>
  lines.map((line) => escapeInvisible(line.replaceAll("\u00a0", " "))).join("\n");
