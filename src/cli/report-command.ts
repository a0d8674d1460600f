/** `kvtest report`: creates the report of a run or history, or lists all runs. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { checkPath } from "../check/check-path.js";
import { isUsageError } from "../core/usage-error.js";
import { truncate } from "../diagnosis/format.js";
import { isDirectory, listRuns, RUN_FILES, type RunSummary } from "../directory/archive.js";
import {
  listEntries,
  locateIndex,
  updateIndex,
  updateIndexAbove,
} from "../directory/update-index.js";
import { inspectRun } from "../library/run.js";
import { writeReport } from "../library/write-report.js";
import { UsageError, warn } from "./exit.js";
import { allowOnly } from "./given-options.js";
import { openReport } from "./open-report.js";
import { showStatus } from "./status.js";
import { paint, readTerminalStyle, type Style } from "./verdict-text.js";

interface Flags {
  readonly out?: string;
  readonly open?: boolean;
  readonly list?: boolean;
  readonly json?: boolean;
}

export function reportCommand(): Command {
  return new Command("report")
    .argument("[path]", "a run directory, a history, or a directory of runs")
    .option(
      "--out <file>",
      "page to write (default: report.html in the run directory, or next to the history)",
    )
    .option("--open", "open the page in a browser")
    .option("--list", "list all runs, newest first")
    .option("--json", "with --list: print JSON")
    .addHelpText(
      "after",
      `
Examples:
  kvtest report runs/latest --open
  kvtest report history.jsonl --out page.html
  kvtest report runs/gallery --open
  kvtest report --list

Every run also updates runs/index.html, which lists all runs, suites, sweeps
and campaigns. For a directory of runs, kvtest report writes the reports that
are missing, and this index.
To compare settings, use kvtest sweep.`,
    )
    .action(report);
}

async function report(path: string | undefined, flags: Flags, command: Command): Promise<void> {
  allowOnly(command, "list", ["json"]);
  if (flags.list === true) return printRuns(path ?? "runs", flags.json === true);
  if (flags.json === true) throw new UsageError("invalid options:", ["--json requires --list"]);

  const isOfRuns = path !== undefined && isDirectoryOfRuns(path);
  const file = isOfRuns
    ? await writeMissingReports(path, flags)
    : await checkAndWriteReport(path, flags);
  process.stdout.write(`${file}\n`);
  if (flags.open === true) await openReport(file);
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

function printRuns(dir: string, isJson: boolean): void {
  const runs = listRuns(dir);
  const style = readTerminalStyle();
  if (runs.length === 0 && !isJson) process.stdout.write(`no runs in ${dir}\n`);
  for (const run of runs) {
    process.stdout.write(`${isJson ? formatRunJson(run) : formatRun(run, style)}\n`);
  }
}

const formatRunJson = ({ id, dir, verdict }: RunSummary): string =>
  JSON.stringify({ id, dir, status: verdict?.status ?? null, because: verdict?.because ?? null });

function formatRun({ id, config, verdict }: RunSummary, style: Style): string {
  const tested = config === null ? "" : `${config.database.name}, ${config.workload.name}: `;
  const because =
    tested + (verdict?.because ?? "no verdict yet: still running, or killed (see kvtest check)");
  const head =
    verdict === null ? "-       " : paint(style, verdict.status, verdict.status.padEnd(8));
  return `${head} ${id}  ${truncate(because, Math.max(20, style.columns - id.length - 12))}`;
}
