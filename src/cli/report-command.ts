/** `kvtest report`: creates the report of a run or history, or a page that checks histories in the browser; lists runs. */

import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { Command } from "commander";
import { checkEverything } from "../run/check-path.js";
import { truncate } from "../report/chart/format.js";
import { type EmbeddedHistory, renderViewer } from "../report/viewer.js";
import { listRuns, type RunSummary, RUN_FILES, isDirectory } from "../run/archive.js";
import { writeFileAtomically } from "../run/create-run.js";
import { findHistory } from "../run/run-directory.js";
import { UsageError, warn } from "./exit.js";
import { allowOnly } from "./given-options.js";
import { openReport } from "./open-report.js";
import { paint, readTerminalStyle, type Style } from "./verdict-text.js";
import { writeReport } from "./write-report.js";

interface Flags {
  readonly out?: string;
  readonly open?: boolean;
  readonly viewer?: boolean;
  readonly list?: boolean;
  readonly json?: boolean;
}

export function reportCommand(): Command {
  return new Command("report")
    .argument("[path]", "a run directory or a history; with --list, the directory with all runs")
    .option("--out <file>", "page to write (default: report.html in the run directory, or next to the history)")
    .option("--open", "open the page in a browser")
    .option("--viewer", "create a page that checks histories in the browser, with this history or empty")
    .option("--list", "list all runs, newest first")
    .option("--json", "with --list: print JSON")
    .addHelpText(
      "after",
      `
Examples:
  kvtest report runs/latest --open
  kvtest report history.jsonl --out page.html
  kvtest report --list
  kvtest report --viewer --out viewer.html

Every run also updates runs/index.html, which lists all runs.
To compare settings, use kvtest sweep.`,
    )
    .action(report);
}

async function report(path: string | undefined, flags: Flags, command: Command): Promise<void> {
  allowOnly(command, "list", ["json"]);
  if (flags.list === true) return printRuns(path ?? "runs", flags.json === true);
  if (flags.json === true) throw new UsageError("invalid options:", ["--json requires --list"]);
  const file = flags.viewer === true ? await writeViewer(path, flags) : await checkAndWriteReport(path, flags);
  process.stdout.write(`${file}\n`);
  if (flags.open === true) await openReport(file);
}

async function checkAndWriteReport(path = join("runs", "latest"), flags: Flags): Promise<string> {
  if (path === "-" && flags.out === undefined)
    throw new UsageError("cannot create the report:", ["a history from standard input requires --out"]);
  const result = await checkEverything(path, warn);
  const isRun = path !== "-" && isDirectory(path);
  const file = flags.out ?? (isRun ? join(path, RUN_FILES.report) : `${path}.html`);
  await writeReport(file, path, result);
  return file;
}

async function writeViewer(path: string | undefined, flags: Flags): Promise<string> {
  const history = path === undefined ? null : readEmbedded(path);
  const file = flags.out ?? (path === undefined ? "kvtest-viewer.html" : `${path.replace(/\/+$/, "")}.view.html`);
  writeFileAtomically(file, await renderViewer(history));
  return file;
}

/** Browsers take too long to open larger pages. */
const BYTES_MAX = 256 * 2 ** 20;

function readEmbedded(path: string): EmbeddedHistory {
  const history = existsSync(path) && isDirectory(path) ? findHistory(path) : { ok: true as const, value: path };
  if (!history.ok) throw new UsageError("cannot create the viewer:", history.problems);
  const file = history.value;
  if (!existsSync(file)) throw new UsageError("cannot create the viewer:", [`${file}: no such file`]);
  const { size } = statSync(file);
  if (size > BYTES_MAX)
    throw new UsageError("cannot create the viewer:", [
      `${file}: ${(size / 1e6).toFixed(0)} MB is too large for a page; use kvtest check`,
    ]);
  return { name: basename(path), bytes: readFileSync(file) };
}

function printRuns(dir: string, isJson: boolean): void {
  const runs = listRuns(dir);
  const style = readTerminalStyle();
  if (runs.length === 0 && !isJson) process.stdout.write(`no runs in ${dir}\n`);
  for (const run of runs) process.stdout.write(`${isJson ? formatRunJson(run) : formatRun(run, style)}\n`);
}

const formatRunJson = ({ id, dir, verdict }: RunSummary): string =>
  JSON.stringify({ id, dir, status: verdict?.status ?? null, because: verdict?.because ?? null });

function formatRun({ id, verdict }: RunSummary, style: Style): string {
  const because = verdict?.because ?? "no verdict yet: still running, or killed (see kvtest check)";
  const head = verdict === null ? "-       " : paint(style, verdict.status, verdict.status.padEnd(8));
  return `${head} ${id}  ${truncate(because, Math.max(20, style.columns - id.length - 12))}`;
}
