/** Reads what a node has logged before it exited, or failed to start. */

import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import { findCause } from "../../checker/run/exit-cause.js";
import type { NodeExit } from "../../checker/run/run-record.js";
import { hideSecrets } from "../core/secrets.js";

/** Longer lines are cut where they are shown. */
const LINE_LENGTH_MAX = 200;
const LINES_MAX = 50;
/** Lines of the end of the log in the record of an exit. */
const EXIT_LINES = 40;
/** The line that says why is compared, so it is kept longer than one that is only shown. */
const WHY_LENGTH_MAX = 2000;
/** A line may have a whole stack, but one of megabytes would take too long to search. */
const READ_LENGTH_MAX = 10_000;

/** How much of the end of a log, or of a healthy part of it, is read. */
const END_BYTES = 256 * 1024;
/** How much is searched for the cause of an exit. The stacks of all threads may follow it. */
const CAUSE_BYTES = 16 * 2 ** 20;
/** Of the healthy parts of a log, so many are read. They are the latest. */
const HEALTHY_PARTS_MAX = 4;

/** A part of a log, as offsets in bytes. */
export interface LogPart {
  readonly from: number;
  readonly to: number;
}

/** Reads the last lines after the byte `from`, or of the whole log if it has become shorter. */
export function readLogEnd(
  logFile: string,
  from: number,
  select = (lines: readonly string[]) => lines,
): readonly string[] {
  const lines = readLines(logFile, { from, to: Infinity }, END_BYTES);
  return select(lines.map(prepareLine)).slice(-LINES_MAX);
}

/**
 * Reads what the record of an exit says about the log. The output of the process begins at the byte
 * `from`. `healthy` are the parts that the node has written while it is known to have worked.
 */
export function readExitLog(
  logFile: string,
  from: number,
  healthy: readonly LogPart[] = [],
): Pick<NodeExit, "log" | "cause"> {
  const lines = dropUsage(readLines(logFile, { from, to: Infinity }, CAUSE_BYTES));
  const found = findCause(lines, () =>
    healthy.slice(-HEALTHY_PARTS_MAX).flatMap((part) => readHealthyPart(logFile, part)),
  );
  const cause = {
    kind: found.kind,
    why: hideSecrets(found.why).slice(0, WHY_LENGTH_MAX),
    lines: found.lines.map(prepareLine),
  };

  // Whoever reads the end of the log should find the error too.
  const end = lines.slice(-EXIT_LINES).map(prepareLine);
  const isErrorCut =
    lines.length > EXIT_LINES && cause.kind !== "new" && !end.includes(cause.lines[0]!);
  return { log: isErrorCut ? [...cause.lines, "…", ...end] : end, cause };
}

/** Its beginning has the lines of a start, and its end those of the routine. */
function readHealthyPart(logFile: string, { from, to }: LogPart): readonly string[] {
  const middle = Math.min(to, from + END_BYTES / 4);
  return [
    ...readLines(logFile, { from, to: middle }, END_BYTES),
    ...readLines(logFile, { from: middle, to }, END_BYTES / 4),
  ];
}

const prepareLine = (line: string): string => hideSecrets(line.trim()).slice(0, LINE_LENGTH_MAX);

/** Reads the last `bytesMax` of a part, and leaves out empty lines. */
function readLines(logFile: string, { from, to }: LogPart, bytesMax: number): readonly string[] {
  if (!existsSync(logFile)) return [];
  const descriptor = openSync(logFile, "r");
  try {
    const { size } = fstatSync(descriptor);
    // A log that grew too long was shortened, and no longer has its earlier parts.
    if (to !== Infinity && size < to) return [];

    const end = Math.min(size, to);
    const buffer = Buffer.alloc(Math.min(end < from ? end : end - from, bytesMax));
    readSync(descriptor, buffer, 0, buffer.length, end - buffer.length);
    return stripVTControlCharacters(buffer.toString())
      .split("\n")
      .map((line) => line.slice(0, READ_LENGTH_MAX).trimEnd())
      .filter((line) => line !== "");
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Removes a usage text from the lines of a log. A program that refuses its arguments prints its
 * usage before or after the error, which would push the error out of sight.
 */
export function dropUsage(lines: readonly string[]): readonly string[] {
  const at = lines.findLastIndex((line) => /^usage(?::(?! *\d)| of \S+:$)/i.test(line));
  const kept = lines.filter(
    (line, i) => at === -1 || i < at || /^(?:\S+ )?(?:error|fatal|panic)\b.*:/i.test(line),
  );
  return kept.length === 0 ? lines : kept;
}
