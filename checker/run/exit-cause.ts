/** Finds what the log of a node says about its exit. Pure. */

import {
  type ErrorReport,
  isEpilogue,
  isFatal,
  listErrorReports,
  reportsBadAccess,
} from "./error-reports.js";
import { findForm } from "./log-form.js";
import type { ExitCause, NodeExit } from "./run-record.js";

/** So many of the last lines are searched. An earlier line counts only if it is fatal. */
const SEARCHED_LINES = 2000;
/** A terminal shows as many lines of a picture. */
const NEW_LINES_MAX = 6;
const FRAMES_MAX = 10;

const ENDING =
  /^(?:shut|shutting|shutdown|exit|exiting|exited|stopping|stopped|closing|closed|aborting|bye|goodbye)$/i;
/** Besides these, a line may have the level and the time zone of its logger, in capitals. */
const FILLER =
  /^(?:the|server|node|process|is|now|down|complete|with|status|code|level|info|msg)$/i;

/** Whether a line only says that the program ends, and so not why. */
function isFarewell(line: string): boolean {
  const words = findForm(line).split(" ");
  const others = words.filter((word) => !ENDING.test(word));
  return (
    others.length < words.length &&
    others.every((word) => FILLER.test(word) || /^[A-Z]+$/.test(word))
  );
}

/**
 * Finds the error that has ended a process, or else what is new in its log.
 *
 * @param output the lines that the process has logged, with their indentation, and without empty ones
 * @param readHealthy returns lines that the node has logged while it was healthy
 */
export function findCause(
  output: readonly string[],
  readHealthy: () => readonly string[] = () => [],
): ExitCause {
  const lines = selectSearched(output);
  const reports = listErrorReports(lines);
  const fatal = reports.findLast(({ severity }) => severity === "fatal");
  if (fatal !== undefined) return describeReport("fatal", fatal);

  const log = findNews(lines, reports, readHealthy());
  const suspects = reports.filter((report) => mayHaveEnded(report, log));
  const report = suspects.findLast(({ severity }) => severity === "serious") ?? suspects.at(-1);
  if (report !== undefined) {
    // The process may have survived the error, so its last words are shown too.
    const last = log.telling.findLast(({ from }) => from >= report.to);
    return describeReport("error", report, last?.text);
  }

  const why = (log.telling.at(-1) ?? log.news.at(-1))?.text;
  const shown = log.news.filter(
    (entry, i) => entry.text === why || i > log.news.length - NEW_LINES_MAX,
  );
  return { kind: "new", why: why ?? "", lines: shown.map(({ text }) => text) };
}

/** A crash report may go on for pages after its cause, as with the stacks of all goroutines. */
function selectSearched(lines: readonly string[]): readonly string[] {
  const start = Math.max(0, lines.length - SEARCHED_LINES);
  const fatal = lines.findLastIndex(isFatal);
  return fatal === -1 || fatal >= start
    ? lines.slice(start)
    : lines.slice(fatal, fatal + SEARCHED_LINES);
}

function describeReport(
  kind: ExitCause["kind"],
  report: ErrorReport,
  lastWords?: string,
): ExitCause {
  const message = report.message.map((line) => line.trim());
  const after = lastWords === undefined ? [] : ["…", lastWords];
  const stack = report.stack.slice(0, lastWords === undefined ? FRAMES_MAX : 2);
  return { kind, why: message.join("\n"), lines: [...message, ...stack, ...after] };
}

/** A line of a log, or the message of a report, with the index at which it begins. */
interface Entry {
  readonly from: number;
  readonly text: string;
}

interface SortedLog {
  readonly length: number;
  /** The entries whose form the node had not logged before. */
  readonly news: readonly Entry[];
  /** Those of them that say more than that the program ends. */
  readonly telling: readonly Entry[];
  /** All other entries. */
  readonly routine: readonly Entry[];
}

function findNews(
  lines: readonly string[],
  reports: readonly ErrorReport[],
  healthy: readonly string[],
): SortedLog {
  const known = new Set(
    listEntries(healthy, listErrorReports(healthy)).map(({ text }) => findForm(text)),
  );
  const news: Entry[] = [];
  const routine: Entry[] = [];
  for (const entry of listEntries(lines, reports)) {
    const form = findForm(entry.text);
    if (form === "") continue;
    (known.has(form) ? routine : news).push(entry);
    known.add(form);
  }
  const telling = news.filter(({ text }) => !isEpilogue(text) && !isFarewell(text));
  return { length: lines.length, news, telling, routine };
}

function listEntries(lines: readonly string[], reports: readonly ErrorReport[]): readonly Entry[] {
  const byStart = new Map(reports.map((report) => [report.from, report]));
  const entries: Entry[] = [];
  for (let from = 0; from < lines.length; ) {
    const report = byStart.get(from);
    entries.push({ from, text: (report?.message.join(" ") ?? lines[from]!).trim() });
    from = report?.to ?? from + 1;
  }
  return entries;
}

/** Whether an error that is not fatal in itself may be why the process has ended. */
function mayHaveEnded({ severity, from, to }: ErrorReport, log: SortedLog): boolean {
  const isNew = log.news.some((entry) => entry.from === from);
  const last = log.telling.findLast((entry) => entry.from >= to);
  if (severity === "minor") return isNew && last === undefined;
  if (to === log.length) return true;

  // A process that went back to its routine, and then had something else to say, has survived the error.
  const wentOn =
    last !== undefined && log.routine.some((one) => one.from >= to && one.from < last.from);
  return isNew && !wentOn;
}

type LoggedExit = Pick<NodeExit, "log" | "cause" | "status">;

/** A history that was written by hand or by an earlier version has only the last lines of the log. */
export const readCause = ({ cause, log }: LoggedExit): ExitCause => cause ?? findCause(log);

/** At most `count` lines that say why a node has exited. */
export function quoteCause(exit: LoggedExit, count: number): readonly string[] {
  const { kind, lines } = readCause(exit);
  return kind === "new" ? lines.slice(-count) : lines.slice(0, count);
}

/**
 * A program gets these signals without warning, so what it has logged last is chance. A shell passes
 * one on as 128 plus its number.
 */
const SUDDEN_SIGNAL = /SIG(?:SEGV|BUS|ILL|FPE|KILL)|exit code 13[25679]/;

/** Whether the process had no time to say why it ends. */
export const hasChanceLog = (exit: LoggedExit): boolean =>
  readCause(exit).kind !== "fatal" && SUDDEN_SIGNAL.test(exit.status);

/**
 * What is the same for all exits with the same cause: the form of the error or of the last new line,
 * and otherwise the exit status. Two bugs that print the same error count as one.
 */
export function identifyCause(exit: LoggedExit): string {
  const { why } = readCause(exit);
  const form = hasChanceLog(exit) ? "" : why.split("\n").map(findForm).join(" ").trim();
  // How long kvtest has waited for a node says nothing about the node.
  return form || exit.status.replace(/ within .*/, "");
}

/** Whether one of the signals of a crash has ended the node, also if a shell has passed it on. */
export const hasFatalSignal = ({ status }: LoggedExit): boolean =>
  /SIG(?:ABRT|BUS|FPE|ILL|SEGV|SYS|TRAP)|exit code 13[2-69]\b/.test(status);

/**
 * How a process has ended.
 *
 * - exit: with an exit code or a plain error, or by a signal from outside.
 * - panic: with a panic, an abort or an uncaught error. Many programs stop so on purpose if their disk fails.
 * - defect: it has touched memory that it does not have, or the like. No program means to do that.
 */
export function classifyEnd(exit: LoggedExit): "exit" | "panic" | "defect" {
  // The process has then survived whatever its log says.
  if (/exit code (?:0|137|143)\b|SIG(?:KILL|TERM)|^not ready/.test(exit.status)) return "exit";

  const { kind, why, lines } = readCause(exit);
  // A bus error is how Linux reports that the disk of a mapped file has failed.
  if (/SIG(?:FPE|ILL|SEGV)|exit code 13[269]\b/.test(exit.status) || reportsBadAccess(why)) {
    return "defect";
  }
  // Rust ends with this code after a panic, whichever thread has had it.
  const isOfRust = /exit code 101\b/.test(exit.status) && /panicked/.test(why);
  // Python ends with this one after an uncaught exception, whose traceback is then the last that it prints.
  const isOfPython =
    /exit code 1\b/.test(exit.status) && lines.at(-1)?.startsWith('File "') === true;
  const hasPanicked = kind === "fatal" || isOfRust || isOfPython;
  return hasFatalSignal(exit) || (hasPanicked && !lacksPort(exit)) ? "panic" : "exit";
}

/** Whether the error with which the node has ended says that its port was taken. */
export const lacksPort = (exit: LoggedExit): boolean =>
  /address (?:is )?already in use|EADDRINUSE/i.test(readCause(exit).why);
