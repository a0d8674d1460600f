/**
 * Reads a history in any format, recognised by its content, into columns.
 *
 *     const reader = new HistoryReader();
 *     for await (const chunk of file) reader.push(chunk);
 *     const read = reader.end();
 *
 * Pieces may be cut anywhere. Compressed files are unpacked by the caller.
 */

import { ABSENT_ROWS } from "./absent-rows.js";
import { CallTable } from "./calls.js";
import { assignUnknownValues } from "./chosen-values.js";
import {
  type Doubt,
  doubtEchoes,
  doubtOutcomes,
  doubtResults,
  doubtTies,
  doubtUninvokedWrites,
  doubtUnusedAnswers,
  doubtUnusedFields,
  doubtTextsOfNumbers,
  doubtVersions,
  markEmptyAnswers,
  withNumbers,
  withReturnedStates,
} from "./doubts.js";
import { type JepsenTest, translateWorkloads } from "./jepsen.js";
import { Mapper } from "./mapper.js";
import { parseMapping, type RecordFunction } from "./mapping.js";
import { findRepeatedValues } from "./distinct-values.js";
import type { FormatReader, Input } from "./input.js";
import { HistoryBuilder, type Irregularities } from "./history-builder.js";
import { LOGGED, LogFormat, MESSAGE } from "./log-format.js";
import { MicroOperations } from "./micro-operations.js";
import { countClients, type History } from "./operation.js";
import { columnsOf, historyOf } from "./operation-columns.js";
import { type Problem, Problems } from "./problems.js";
import { RecordReader } from "./record.js";
import { RecordFormat } from "./record-format.js";
import { PADDING, Scanner } from "./scanner.js";
import { isHeader, TableFormat } from "./table-format.js";
import { TransactionBuilder } from "./transaction-builder.js";
import type { TxnHistory, TransactionWorkload } from "./transaction-columns.js";
import { splitTuples } from "./tuples.js";
import { decodeLatin1, encodeUtf8 } from "./utf8.js";
import { Values } from "./values.js";
import { formatCount } from "../base/text.js";

export type { Problem } from "./problems.js";

export const FORMATS = {
  json: "JSON",
  edn: "EDN",
  log: "a log of Jepsen",
  table: "a table",
} as const;
export type Format = keyof typeof FORMATS;

/** How a file is interpreted. By default everything is detected. */
export interface ReadOptions {
  /**
   * Rules that correct the proposed mapping, such as `key=path,error:ErrNoKey=no`. See
   * src/docs/reference/histories.md.
   */
  readonly map?: string | undefined;
  /** Converts each record of JSON, EDN or a table before the mapping applies. */
  readonly mapRecord?: RecordFunction | undefined;
  /**
   * Results are data whatever the operation is called, as a user's model needs them. Default:
   * false.
   */
  readonly keepResults?: boolean;
  /** The kind of transactions. Default: detected from the first micro-operations. */
  readonly workload?: TransactionWorkload | undefined;
  /** Accept a file that ends within an event, as left by a killed process. Default: false. */
  readonly allowTruncatedTail?: boolean;
  /**
   * Whether the file contains all events, so that a missing index is a lost line. Default: false,
   * which accepts gaps that a tool may have left on purpose.
   */
  readonly isComplete?: boolean;
  /**
   * Reject histories in which a value is written twice to a key (`distinct-values.ts`). Default:
   * false.
   */
  readonly distinctValues?: boolean;
  /** Size of the whole input, if known, to allocate memory at once. */
  readonly bytes?: number;
}

/** A history that was read, with its format and what was assumed about it. */
export interface ReadHistory {
  readonly ok: true;
  readonly format: Format;
  readonly history: History;
  /** The transactions of the history, or null if it has none. */
  readonly transactions: TxnHistory | null;
  /** Whether the order of events is the real-time order. */
  readonly hasRealTime: boolean;
  /** Whether the file ended within an event, which was left out. */
  readonly truncated: boolean;
  /** Assumptions and irregularities, as sentences for the user. */
  readonly notes: readonly string[];
  /** What the file leaves open. `checkHistory` finds out whether the verdict depends on it. */
  readonly doubts: readonly Doubt[];
  /** What the file says about its test. */
  readonly test: JepsenTest;
}

/** The history, or why the input is none. Reading never throws for invalid input. */
export type ReadResult =
  | ReadHistory
  | {
      readonly ok: false;
      /** null if no format was detected. */
      readonly format: Format | null;
      /** The first hundred problems. `problemCount` counts all of them. */
      readonly problems: readonly Problem[];
      readonly problemCount: number;
      /** The mapping that was used. */
      readonly notes?: readonly string[];
    };

/** The format is detected once this many bytes have arrived, or the input has ended. */
const HEAD_BYTES = 4096;
/** The most lines in which the format is looked for. */
const HEAD_LINES = 100;
/**
 * The beginning of an object that has the list of events as a member, such as
 * `{"seed": 1, "events": [`.
 */
const AROUND_EVENTS =
  /^\s*\{\s*(?:"[^"]*"\s*:\s*(?:"[^"]*"|[\d.]+|true|false|null)\s*,\s*)*[":](?:history|events)"?\s*:?\s*(?=\[)/;
/** The most bytes in which the format is looked for. */
const HEAD_BYTES_MAX = 1 << 16;
/** The memory for the whole file is estimated once this many events have been read. */
const SAMPLE_EVENTS = 1000;
/** Memory is reserved for a little more than the estimate. */
const RESERVE_FACTOR = 1.05;
/** The most names of clients that a note lists. */
const NAMES_SHOWN = 5;
const NEWLINE = 0x0a;

/**
 * Reads a history in pieces: `push` each chunk of bytes, then call `end`. The format is detected.
 */
export class HistoryReader {
  readonly #options: ReadOptions;
  readonly #input: Input;
  #format: Format | null = null;
  #reader: FormatReader | null = null;
  /** Why the format could not be detected. */
  #formatProblem: string | null = null;
  /** Whether memory for the whole file has been reserved, if its size is known. */
  #hasReserved = false;
  /** The number of bytes that were parsed. They are counted only until memory is reserved. */
  #readBytes = 0;
  /** The pieces of input that have not been passed to the scanner yet. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;

  constructor(options: ReadOptions = {}) {
    this.#options = options;
    const values = new Values();
    const problems = new Problems();
    const transactions = new TransactionBuilder(values, options.workload ?? null);
    const micro = new MicroOperations(transactions);
    const scanner = new Scanner(values);

    const wrong: string[] = [];
    const mapper = new Mapper(
      parseMapping(options.map ?? "", wrong),
      values,
      problems,
      options.keepResults === true,
    );
    for (const message of wrong) problems.add(0, message);

    const operations = new HistoryBuilder(values, transactions, micro, problems, {
      mapper,
      isComplete: options.isComplete ?? false,
    });
    this.#input = {
      scanner,
      records: new RecordReader(scanner, micro, mapper),
      mapper,
      convert: options.mapRecord ?? null,
      calls: new CallTable({ operations, micro, problems }),
      micro,
      transactions,
      operations,
      problems,
    };
  }

  /** Reads the next piece of the input, which may end anywhere. */
  push(chunk: string | Uint8Array): void {
    if (this.#formatProblem !== null) return;
    const bytes = typeof chunk === "string" ? encodeUtf8(chunk) : chunk;
    const { scanner } = this.#input;
    const unread = scanner.end - scanner.at;

    // Only complete lines are passed on, because V8 discards optimized code whenever a piece ends
    // at a new place in a record. A piece without any newline is passed on as a whole.
    const wholeLinesEnd = bytes.lastIndexOf(NEWLINE) + 1 || bytes.length;

    // The unread bytes are an incomplete record. It is parsed again only when its length has
    // doubled, so that a long record takes linear time.
    if (this.#waitingBytes + wholeLinesEnd < unread) {
      this.#waiting.push(new Uint8Array(bytes));
      this.#waitingBytes += bytes.length;
      return;
    }

    this.#append([...this.#waiting.splice(0), bytes.subarray(0, wholeLinesEnd)]);
    this.#waiting.push(new Uint8Array(bytes.subarray(wholeLinesEnd)));
    this.#waitingBytes = bytes.length - wholeLinesEnd;
    this.#read(false);
    if (!this.#hasReserved) {
      this.#readBytes += scanner.at;
      this.#reserve(this.#readBytes);
    }
  }

  /**
   * Allocates memory for the whole file, estimated from its first `read` bytes. An estimate that is
   * too high costs nothing, because the surplus is never touched.
   */
  #reserve(read: number): void {
    const { operations, transactions } = this.#input;
    if (read === 0 || operations.events < SAMPLE_EVENTS) return;
    this.#hasReserved = true;
    const { bytes } = this.#options;
    if (bytes === undefined) return;
    const times = RESERVE_FACTOR * (bytes / read);
    operations.table.reserve(times);
    transactions.reserve(times);
  }

  /** Ends the input. Returns the history, or the problems of the input. */
  end(): ReadResult {
    if (this.#formatProblem === null) {
      this.#append(this.#waiting.splice(0));
      this.#read(true);
    }

    const { problems, operations, transactions, mapper, calls } = this.#input;
    const format = this.#format;
    if (format === null || this.#reader === null) {
      return {
        ok: false,
        format: null,
        problems: [{ line: 1, message: this.#formatProblem ?? "" }],
        problemCount: 1,
      };
    }

    // A truncated file has one problem, which the caller may allow.
    const truncated = this.#reader.isCut;
    const tolerated = truncated && this.#options.allowTruncatedTail === true ? 1 : 0;
    const assumed = mapper.hasCalls && problems.count === tolerated ? calls.finish() : [];
    const irregularities = operations.finish();
    const { table } = operations;

    const refusal = (): ReadResult => ({
      ok: false,
      format,
      problems: problems.list,
      problemCount: problems.count,
      notes: mapper.describe(),
    });
    if (problems.count > tolerated) return refusal();

    // Rewrite the conventions of other tools to those of kvtest.
    const rest = operations.rest();
    const clients = countClients(rest.run);
    const found =
      transactions.count === 0 ? null : transactions.finish(table.columns(null, clients));
    translateWorkloads(table);
    splitTuples(table, problems);
    if (this.#options.keepResults !== true) markEmptyAnswers(mapper, table);
    const assigned = this.#options.keepResults === true ? 0 : assignUnknownValues(table);
    if (assigned > 0) {
      assumed.push(
        `${formatCount(assigned, "operation")} without a value or an answer may have stored what nobody else did`,
      );
    }

    // Apply the settings of the mapping that change values.
    const literal = historyOf(table.columns(found, clients), rest);
    const { values, returns } = mapper.mapping;
    const numbered = values === "numbers" ? withNumbers(literal) : literal;
    const history = returns === "state" ? withReturnedStates(numbered) : numbered;
    if (this.#options.distinctValues === true) {
      for (const { line, message } of findRepeatedValues(columnsOf(history))) {
        problems.add(line, message);
      }
    }
    if (problems.count > tolerated) return refusal();

    // kvtest's own records leave nothing open.
    const isRun = (history.run?.length ?? 0) > 0;
    return {
      ok: true,
      format,
      history,
      transactions: found,
      hasRealTime: irregularities.completions === 0,
      truncated,
      notes: [...mapper.describe(), ...this.#reader.notes, ...assumed, ...notesOn(irregularities)],
      doubts: isRun ? [] : this.#listDoubts(history, format),
      test: this.#reader instanceof LogFormat ? this.#reader.test : { startsEmpty: isRun },
    };
  }

  /** Lists what the file leaves open, except for what the options have settled. */
  #listDoubts(history: History, format: Format): readonly Doubt[] {
    const { mapper, operations, calls, micro } = this.#input;
    const { values, ties } = mapper.mapping;
    const doubts = [...doubtOutcomes(mapper, operations.guessed)];

    if (this.#options.keepResults !== true) {
      doubts.push(
        ...doubtResults(mapper),
        ...doubtEchoes(mapper, operations.hasEchoes),
        doubtVersions(mapper),
      );
      if (values === undefined) {
        doubts.push(doubtTextsOfNumbers(mapper.isJepsen || format === "log"));
      }
    }
    if (calls.strictOrder !== null && ties === undefined) doubts.push(doubtTies(calls.strictOrder));
    if (micro.hasDeletes) doubts.push(ABSENT_ROWS);

    doubts.push(
      doubtUninvokedWrites(operations.uninvokedWrites),
      doubtUnusedAnswers(mapper, history),
      ...doubtUnusedFields(mapper, history, operations.unused.view()),
    );
    return doubts;
  }

  /**
   * Moves the unread bytes to the start of the scanner's buffer, and appends the pieces to them.
   */
  #append(chunks: readonly Uint8Array[]): void {
    const { scanner } = this.#input;
    const rest = scanner.end - scanner.at;
    const size = chunks.reduce((sum, { length }) => sum + length, rest);
    let { bytes } = scanner;
    if (size + PADDING > bytes.length) {
      bytes = new Uint8Array(Math.max(size + PADDING, 2 * rest));
      bytes.set(scanner.bytes.subarray(scanner.at, scanner.end));
    } else {
      bytes.copyWithin(0, scanner.at, scanner.end);
    }

    let at = rest;
    for (const chunk of chunks) {
      bytes.set(chunk, at);
      at += chunk.length;
    }
    bytes.fill(0, size, size + PADDING);
    scanner.open(bytes, size);
  }

  #read(isLast: boolean): void {
    if (this.#reader === null) this.#recognise(isLast);
    this.#reader?.read(isLast);
  }

  /**
   * Detects the format once enough input has arrived, and creates its reader or sets
   * `#formatProblem`.
   */
  #recognise(isLast: boolean): void {
    const { scanner } = this.#input;
    const { bytes, end } = scanner;
    if (!isLast && end < HEAD_BYTES) return;

    const hasByteOrderMark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
    if (hasByteOrderMark) scanner.at = 3;
    const headEnd = Math.min(end, scanner.at + HEAD_BYTES_MAX);
    const text = decodeLatin1(bytes.subarray(scanner.at, headEnd));

    // If the events are a member of an object, skip ahead to their list.
    const outside = AROUND_EVENTS.exec(text)?.[0] ?? "";
    scanner.at += outside.length;
    scanner.line += outside.split("\n").length - 1;

    const hasMapping = (this.#options.map ?? "") !== "" || this.#input.convert !== null;
    const found = recognise(text.slice(outside.length), hasMapping);
    if (typeof found !== "string" || !(found in FORMATS)) {
      this.#formatProblem = found;
      return;
    }
    this.#format = found as Format;
    this.#reader = this.#readerOf(this.#format, outside !== "");
  }

  #readerOf(format: Format, isMember: boolean): FormatReader {
    const input = this.#input;
    if (format === "json" || format === "edn") {
      return new RecordFormat(input, { isEdn: format === "edn", isMember });
    }
    if (format === "log") return new LogFormat(input);
    return new TableFormat(input);
  }
}

/**
 * Reads a history that is already in memory.
 *
 * @param content The text or the bytes of a file in any of the supported formats, uncompressed.
 * @returns The history, or the problems of the input with their lines. Invalid input never throws.
 *
 * @example
 * const read = readHistory(readFileSync("history.edn"));
 * if (read.ok) checkLinearizable(read.history);
 */
export function readHistory(content: string | Uint8Array, options: ReadOptions = {}): ReadResult {
  const reader = new HistoryReader(options);
  reader.push(content);
  return reader.end();
}

/** Detects the format of a file that begins with `head`, or returns why that is impossible. */
function recognise(head: string, hasMapping: boolean): string {
  const isGzip = head.startsWith("\u001F\u008B");
  const isZstandard = head.startsWith("(\u00B5/\u00FD");
  if (isGzip || isZstandard) return "is compressed: unpack it first";
  if (/^(?:\u00FF\u00FE|\u00FE\u00FF)/.test(head)) return "is UTF-16 (expected UTF-8)";

  // Usually a single line shows the format.
  const lines = head
    .split("\n")
    .slice(0, HEAD_LINES)
    .filter((line) => line.trim() !== "");
  for (const line of lines) {
    if (/^\s*[[(]*\s*\{\s*(?:"|\})/.test(line)) return "json";
    if (/^\s*[[(]*\s*(?:\{\s*:|#[A-Za-z][\w./-]*\s*\{)/.test(line)) return "edn";
    if (LOGGED.test(line) || MESSAGE.test(line)) return "log";
    if (isHeader(line, hasMapping)) return "table";
  }

  const text = lines
    .filter((line) => !/^\s*;/.test(line))
    .join(" ")
    .trim();
  // A history without events, or one whose first event begins on a later line.
  if (text === "") return head.includes(";") ? "edn" : "json";
  if (/^\[?\s*[\]{]?$/.test(text)) return "json";
  if (/^[[({]/.test(text) && /\{\s*"/.test(text)) return "json";
  if (/^[[(]/.test(text)) return "edn";
  return `unknown format: ${JSON.stringify(text.slice(0, 60))}`;
}

function notesOn(found: Irregularities): string[] {
  const notes: string[] = [];
  if (found.missing > 0) {
    notes.push(
      `${formatCount(found.missing, "event")} missing in the file (first before line ${found.missingAt})`,
    );
  }
  if (found.backwards > 0) {
    const by =
      found.backwardsNs < 1e6
        ? `${found.backwardsNs} ns`
        : `${Math.round(found.backwardsNs / 1e6)} ms`;
    notes.push(
      `time goes back ${formatCount(found.backwards, "time")}, by up to ${by}; the order of the lines is used`,
    );
  }

  if (found.named.size > 0) {
    const names = [...found.named]
      .slice(0, NAMES_SHOWN)
      .map(([name, number]) => `${JSON.stringify(name)} is client ${number}`);
    notes.push(`${names.join(", ")}${found.named.size > NAMES_SHOWN ? ", ..." : ""}`);
  }
  if (found.unnamed) {
    notes.push("no event names a client; completions were matched with open operations");
  }
  if (found.resumed > 0) {
    notes.push(
      `${formatCount(found.resumed, "client")} continued after an operation with an unknown outcome, and counts as a new client`,
    );
  }
  if (found.completions > 0) {
    notes.push("no transaction has an invocation, so only the order within each client is known");
  }

  for (const [what, number] of found.skipped) {
    notes.push(`${formatCount(number, "operation")} left out: ${what}`);
  }
  return notes;
}
