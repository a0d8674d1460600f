/**
 * Records the requests of the clients of an external database, and when its nodes logged what.
 *
 * Logs have no common format for times, and many logs have no times at all. So the sizes of the
 * logs are noted while the run lasts, which dates a line to about 20 ms after it was written.
 */

import { mkdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { groupBy, once } from "es-toolkit";
import { shortenFiller } from "../../../checker/edge-cases.js";
import { OMISSION } from "../../cluster/log-limit.js";
import type { Exchange } from "../../core/client.js";
import { cutOutsideSecrets } from "../../core/secrets.js";
import type { KeptLine } from "../../core/test-cluster.js";
import { LOG_INTERVAL_MS, type LogMark } from "../report/dated-logs.js";
import { writeFileAtomically } from "./create-run.js";
import { writeLogTimes } from "./log-times.js";
import { listLogs, readLogFrom } from "./node-logs.js";

/** Only the first so many exchanges are kept, which bounds the memory of a long run. */
const EXCHANGES_MAX = 200_000;
/** Texts are cut to this many characters, which is more than is shown of a reply or of a line. */
const TEXT_LENGTH = 1000;

export interface TimedExchange extends Exchange {
  readonly operation: number;
  /** When it ended. */
  readonly time: number;
  /** Set if a long text in it was shortened. */
  readonly isCut?: true;
}

/**
 * The two measurements of a log between which some bytes were written. A measurement from before
 * the start of the history has the time -Infinity.
 */
interface Sighting {
  /** The time of the last measurement that did not include the bytes. */
  readonly after: number;
  /** The time of the first measurement that included them. */
  readonly time: number;
}

export interface LogLine extends Sighting {
  readonly node: string;
  /** The number of the line in its file, from 1. */
  readonly number: number;
  /**
   * The text of the line, with its secrets not yet hidden. A stack trace counts as one line, and
   * has line breaks.
   */
  readonly text: string;
}

/** What was recorded. All times are nanoseconds since the start of the history. */
export interface RecordedActivity {
  readonly exchanges: readonly TimedExchange[];
  /** The lines up to the end of the history, node by node. */
  readonly logs: readonly LogLine[];
}

type Size = Sighting & { readonly bytes: number };

interface MeasuredLog {
  readonly node: string;
  readonly sizes: readonly Size[];
  readonly content: Buffer;
}

export interface FinishedActivity {
  /** Divides the logs into lines, which only a violation needs. */
  readonly read: () => RecordedActivity;
  /** Writes the times of the lines into the directory of the run, and the logs of a simulation. */
  readonly saveLogs: (dir: string) => void;
}

export class ActivityRecorder {
  readonly #exchanges: TimedExchange[] = [];
  /** The size of each log whenever it had changed. */
  readonly #sizes = new Map<ReturnType<typeof listLogs>[number], Size[]>();
  #now: (() => number) | null = null;
  #readKept: (() => readonly MeasuredLog[]) | null = null;

  readonly addExchange = (operation: number | undefined, exchange: Exchange): void => {
    if (operation === undefined || this.#now === null || this.#exchanges.length >= EXCHANGES_MAX) {
      return;
    }

    // This runs while latencies are measured, and most exchanges are short enough to be kept as they are.
    const { node, request, reply, headerNames, error, tookMs } = exchange;
    const path = cutText(request.path);
    const body = cutText(request.body);
    const text = cutText(reply?.text ?? "");
    const isWhole = path === request.path && body === request.body;
    this.#exchanges.push({
      node,
      request: isWhole ? request : { ...request, path, body },
      reply: reply === null || text === reply.text ? reply : { ...reply, text },
      headerNames,
      isCut: !isWhole || text !== (reply?.text ?? "") || undefined,
      error,
      tookMs,
      operation,
      time: this.#now(),
    });
  };

  /**
   * Starts recording, and returns a function that ends it. `now` gives the time of the history, or
   * -Infinity until that has begun.
   */
  start(dir: string, now: () => number): () => void {
    this.#now = now;
    for (const log of listLogs(dir)) this.#sizes.set(log, []);

    let after = -Infinity;
    const measure = (): void => {
      const time = now();
      for (const [{ file }, sizes] of this.#sizes) {
        const bytes = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
        if (bytes !== sizes.at(-1)?.bytes) sizes.push({ after, time, bytes });
      }
      after = time;
    };

    measure();
    const timer = setInterval(measure, LOG_INTERVAL_MS).unref();
    return () => {
      clearInterval(timer);
      measure();
    };
  }

  /** Takes the lines of a simulation in place of files. `toTime` gives the time of the history for theirs. */
  keep(lines: readonly KeptLine[], toTime: (atMs: number) => number): void {
    this.#readKept = once(() =>
      Object.entries(groupBy(lines, ({ node }) => node)).map(([node, own]) => {
        const texts = own.map(({ format }) => `${format()}\n`);
        let bytes = 0;
        const sizes = own.map(({ atMs }, i) => {
          const time = toTime(atMs) < 0 ? -Infinity : toTime(atMs);
          bytes += Buffer.byteLength(texts[i]!);
          return { after: time, time, bytes };
        });
        return { node, sizes, content: Buffer.from(texts.join("")) };
      }),
    );
  }

  /** Reads the logs, and so must be called before anything changes them. */
  finish(): FinishedActivity {
    const ofFiles = [...this.#sizes].map(([{ node, file }, sizes]) => ({
      node,
      sizes,
      content: readLogFrom(file, 0).bytes,
    }));
    const readLogs = this.#readKept ?? (() => ofFiles);
    return {
      read: () => ({
        exchanges: this.#exchanges,
        logs: readLogs().flatMap(({ node, sizes, content }) =>
          joinStackTraces(dateLines(node, content, sizes)),
        ),
      }),
      saveLogs: (dir) => {
        for (const { node, content } of this.#readKept?.() ?? []) {
          mkdirSync(join(dir, "logs"), { recursive: true });
          writeFileAtomically(join(dir, "logs", `${node}.log`), content.toString());
        }
        const times = readLogs().map((log) => ({ node: log.node, marks: markLines(log) }));
        if (times.length > 0) writeLogTimes(dir, times);
      },
    };
  }
}

/** Counts the whole lines that a log had at each measurement. */
function markLines({ content, sizes }: MeasuredLog): readonly LogMark[] {
  const length = measureDatedPart(content);
  const marks: LogMark[] = [];
  let lines = 0;
  let next = content.indexOf("\n");
  for (const { time, bytes } of sizes) {
    const before = lines;
    for (; next >= 0 && next < Math.min(length, bytes); lines++) {
      next = content.indexOf("\n", next + 1);
    }
    if (lines > before) marks.push([time < 0 ? -1 : Math.round(time / 1e3) / 1e3, lines]);
  }
  return marks;
}

/** After an omission, the position of a line no longer shows its time. */
const measureDatedPart = (content: Buffer): number =>
  content.includes(OMISSION) ? content.indexOf(OMISSION) : content.length;

/** Cuts a text. Filler is shortened first, so that the fields after a long value stay. */
function cutText(whole: string): string {
  const text = shortenFiller(whole);
  // The slice is copied, because a slice alone would keep the whole text in memory.
  return text.length <= TEXT_LENGTH ? text : structuredClone(cutOutsideSecrets(text, TEXT_LENGTH));
}

/** Divides a log into lines with their times. Empty lines are left out. */
function dateLines(node: string, content: Buffer, sizes: readonly Size[]): readonly LogLine[] {
  const length = measureDatedPart(content);

  const lines: LogLine[] = [];
  let from = 0;
  let measurement = 0;
  for (let number = 1; from < length; number++) {
    const lineBreak = content.indexOf("\n", from);
    const end = lineBreak < 0 ? content.length : lineBreak;

    // The line has the time of the first measurement at which the log reached its end.
    while (measurement < sizes.length && sizes[measurement]!.bytes < end) measurement++;
    if (measurement === sizes.length) break;

    const { after, time } = sizes[measurement]!;
    const text = stripVTControlCharacters(cutText(content.toString("utf8", from, end))).trimEnd();
    if (text !== "") lines.push({ node, number, after, time, text });
    from = end + 1;
  }
  return lines;
}

/**
 * A frame as Java, Node.js, Rust, Ruby, Python and Go print it: indented, with a file and a line.
 */
const FRAME = /^\s+(?:(?:at|from) .*:\d|File ".*", line \d|\S+\.go:\d)/;

/** Joins the lines of each stack trace of one log, from the line before its first frame on. */
function joinStackTraces(lines: readonly LogLine[]): readonly LogLine[] {
  const isFrame = (i: number): boolean => FRAME.test(lines[i]?.text ?? "");
  // Go names the function of a frame in a line before it, which is not indented.
  const continuesTrace = (i: number): boolean =>
    /^\s/.test(lines[i]!.text) || (isFrame(i + 1) && lines[i]!.time === lines[i - 1]!.time);

  /** The index after the entry that begins at `start`, which is a stack trace or a single line. */
  const findEnd = (start: number): number => {
    let end = start + 1;
    if (!isFrame(end)) return end;

    while (end < lines.length && continuesTrace(end)) end++;
    // Python names the exception after the frames.
    return lines[start]!.text.includes("Traceback") ? end + 1 : end;
  };

  const joined: LogLine[] = [];
  let start = 0;
  while (start < lines.length) {
    const end = findEnd(start);
    const texts = lines.slice(start, end).map(({ text }) => text);
    joined.push({ ...lines[start]!, text: texts.join("\n") });
    start = end;
  }
  return joined;
}
