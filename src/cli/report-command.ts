/** `kvtest report`: creates the report of a run or history, or lists all runs. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { toKebabCase } from "../../checker/base/text.js";
import { duration, integer, parseValue } from "../core/option.js";
import { isUsageError } from "../core/usage-error.js";
import { inspectRun } from "../library/run.js";
import { writeReport } from "../library/write-report.js";
import { checkPath } from "../result/check/check-path.js";
import { isDirectory, listRuns, RUN_FILES } from "../result/directory/archive.js";
import {
  listEntries,
  locateIndex,
  updateIndex,
  updateIndexAbove,
} from "../result/directory/update-index.js";
import { UsageError, warn } from "./exit.js";
import { allowOnly, listGivenOptions } from "./given-options.js";
import { printRuns } from "./list-runs.js";
import { openReport } from "./open-report.js";
import { showStatus } from "./status.js";

interface Flags {
  readonly out?: string;
  readonly open?: boolean;
  readonly list?: boolean;
  readonly json?: boolean;
  readonly bug?: boolean;
  readonly db?: string;
  readonly dbBin?: string;
  readonly for?: string;
  readonly runs?: string;
}

const OF_BUG = ["db", "dbBin", "for", "runs"];
/** A script repeats its story for so long, and is then run so often to see how reliable it is. */
const SCRIPT = { for: "20s", runs: "5" };

export function reportCommand(): Command {
  return new Command("report")
    .argument("[path]", "a run directory, a history, or a directory of runs")
    .option(
      "--out <file>",
      "page to write (default: report.html in the run directory, or next to the history)",
    )
    .option("--open", "open the page in a browser")
    .option("--list", "list all runs, and the trend of each test")
    .option("--json", "with --list: print JSON")
    .option("--bug", "write the bug report on a defect, with a script that has been tried")
    .option("--db <file>", "with --bug: the definition of the store")
    .option("--db-bin <dir>", "with --bug: take its programs from this directory")
    .option("--for <time>", `with --bug: how long a script tries (default: ${SCRIPT.for})`)
    .option("--runs <n>", `with --bug: how often to run that script (default: ${SCRIPT.runs})`)
    .addHelpText(
      "after",
      `
Examples:
  kvtest report runs/latest --open
  kvtest report history.jsonl --out page.html
  kvtest report runs/gallery --open
  kvtest report --list
  kvtest report --db kvtest.config.yaml --bug runs/latest

Every run also updates runs/index.html, which lists all runs, suites, sweeps
and campaigns. For a directory of runs, kvtest report writes the reports that
are missing, and this index.
To compare settings, use kvtest sweep.`,
    )
    .action(report);
}

async function report(path: string | undefined, flags: Flags, command: Command): Promise<void> {
  allowOnly(command, "list", ["json"]);
  allowOnly(command, "bug", OF_BUG);
  if (flags.bug === true) return writeBugReport(path ?? join("runs", "latest"), flags);

  const unused = listGivenOptions(command).filter((name) => OF_BUG.includes(name));
  if (unused.length > 0) {
    throw new UsageError(
      "invalid options:",
      unused.map((name) => `--${toKebabCase(name)} requires --bug`),
    );
  }
  if (flags.list === true) return printRuns(path ?? "runs", flags.json === true);
  if (flags.json === true) throw new UsageError("invalid options:", ["--json requires --list"]);

  const isOfRuns = path !== undefined && isDirectoryOfRuns(path);
  const file = isOfRuns
    ? await writeMissingReports(path, flags)
    : await checkAndWriteReport(path, flags);
  process.stdout.write(`${file}\n`);
  if (flags.open === true) await openReport(file);
}

async function writeBugReport(path: string, flags: Flags): Promise<void> {
  const problems: string[] = [];
  const { for: time, runs: count, db, dbBin } = { ...SCRIPT, ...flags };
  const forMs = parseValue("--for", time, duration({ min: 0.1, max: 3600 }, "s"), problems);
  const runs = parseValue("--runs", count, integer({ min: 1, max: 1000 }), problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const { reportBug } = await import("./bug-report.js");
  const options = dbBin === undefined ? {} : { dbBin };
  process.exitCode = await reportBug(path, { db, options, forMs: forMs!, runs: runs! });
}

async function checkAndWriteReport(path = join("runs", "latest"), flags: Flags): Promise<string> {
  if (path === "-" && flags.out === undefined) {
    throw new UsageError("cannot create the report:", [
      "a history from standard input requires --out",
    ]);
  }

  const isRun = path !== "-" && isDirectory(path);
  const file = flags.out ?? (isRun ? join(path, RUN_FILES.report) : `${path}.html`);
  await writePage(file, path);
  if (isRun && flags.out === undefined) updateIndexAbove(path, { warning: warn });
  return file;
}

async function writePage(page: string, path: string): Promise<void> {
  showStatus(`checking and drawing ${path === "-" ? "standard input" : path}`);
  if (existsSync(join(path, RUN_FILES.config))) {
    const { warnings } = await inspectRun(path, { page });
    for (const warning of warnings) warn(warning);
  } else {
    await writeReport(page, path, await checkPath(path, { verbose: true }, warn));
  }
}

const isDirectoryOfRuns = (path: string): boolean =>
  isDirectory(path) && !existsSync(join(path, RUN_FILES.config)) && listRuns(path).length > 0;

/**
 * Writes the reports that are missing, and returns the path of the index. Existing reports stay,
 * because they may have findings of custom checkers, which only the original test can run.
 */
async function writeMissingReports(out: string, flags: Flags): Promise<string> {
  if (flags.out !== undefined) {
    throw new UsageError("invalid options:", ["--out has no effect on a directory of runs"]);
  }
  for (const { id } of listEntries(out).filter(({ hasPage }) => !hasPage)) {
    const dir = join(out, id);
    try {
      await writePage(join(dir, RUN_FILES.report), dir);
    } catch (error) {
      if (!isUsageError(error)) throw error;
      warn(`${dir} has no report: ${error.message}`);
    }
  }
  updateIndex(out, { warning: warn });
  return locateIndex(out);
}
