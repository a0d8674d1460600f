/**
 * Reads a history into columns. The content shows its format: events, whole operations, or a file
 * of Jepsen. Any other file needs a function of the user that says what its records mean.
 *
 *     const reader = new HistoryReader();
 *     for await (const chunk of file) reader.push(chunk);
 *     const read = reader.end();
 *
 * Pieces may be cut anywhere. Compressed files are unpacked by the caller.
 */

import type { Json } from "../base/json.js";
import { formatCount } from "../base/text.js";
import { findAddress } from "./addresses.js";
import { CallTable } from "./calls.js";
import { assignUnknownValues } from "./chosen-values.js";
import { findRepeatedValues } from "./distinct-values.js";
import { readErrorsAsAnswers } from "./error-answers.js";
import { type Gap, HistoryBuilder, type Irregularities } from "./history-builder.js";
import { eachLine, type FormatReader, type Input } from "./input.js";
import { type JepsenTest, unwrapEchoes } from "./jepsen.js";
import { isLogMessage, LOGGED, LogFormat } from "./log-format.js";
import { MicroOperations } from "./micro-operations.js";
import { countClients, type History } from "./operation.js";
import { columnsOf, historyOf, type OperationTable } from "./operation-columns.js";
import { type Problem, Problems } from "./problems.js";
import { RecordReader } from "./record.js";
import { RecordFormat } from "./record-format.js";
import { type RecordFunction, RecordMap } from "./record-map.js";
import { PADDING, Scanner } from "./scanner.js";
import { RECORD_BYTES_MAX, RECORD_TOO_LONG } from "./scanner-constants.js";
import type { TimeUnit } from "./time-units.js";
import { TransactionBuilder } from "./transaction-builder.js";
import type { TransactionWorkload, TxnHistory } from "./transaction-columns.js";
import { splitTuples } from "./tuples.js";
import { decodeLatin1, encodeUtf8, NULL_BYTE } from "./utf8.js";
import { Values } from "./values.js";

export const FORMATS = {
  json: "JSON",
  edn: "EDN",
  log: "a log of Jepsen",
  table: "a table",
  text: "lines of text",
} as const;
export type Format = keyof typeof FORMATS;

/** How a file is interpreted. By default everything is detected. */
export interface ReadOptions {
  /** Says what each record means. Default: records are operations or events as they are. */
  readonly map?: RecordFunction | undefined;
  /**
   * Results are data whatever the operation is called, as a user's model needs them. Default:
   * false.
   */
  readonly keepResults?: boolean;
  /** The kind of transactions. Default: detected from the first micro-operations. */
  readonly workload?: TransactionWorkload | undefined;
  /**
   * The unit of times that are numbers. Default: "ns" for events with an `index`. Other times
   * then only order the events, and give no durations.
   */
  readonly timeUnit?: TimeUnit | undefined;
  /** Accept a file that ends within an event, as left by a killed process. Default: false. */
  readonly allowTruncatedTail?: boolean;
  /**
   * Whether the file contains all events, so that a missing index is a lost line. Default: false,
   * which accepts gaps that a tool may have left on purpose.
   */
  readonly isComplete?: boolean;
  /**
   * Accept unpaired events if the indexes have gaps. A missing completion is an unknown outcome, and
   * a completion without its invocation is left out. Only `checkHistory` allows for that in its
   * verdict. Default: false.
   */
  readonly allowUnpaired?: boolean;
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
  /** Null if kvtest recorded the history itself, or if it did not come from a file. */
  readonly foreign: ForeignFile | null;
  /** What the file says about its test. */
  readonly test: JepsenTest;
}

/** What a file of another tool held beyond its history. A verdict must not depend on any of it. */
export interface ForeignFile {
  /** The members of Jepsen's operations that kvtest has no field for. */
  readonly unusedNames: readonly string[];
  /** A hash of these members for each invocation, by its event. 0 or missing if it has none. */
  readonly unused: Int32Array;
  /** See `CallTable.strictOrder`. */
  readonly strictOrder: Int32Array | null;
  /** Whether the operations have a `type`. Otherwise they count as successful. */
  readonly hasTypes: boolean;
  /** Whether a transaction has the step `delete`. */
  readonly hasDeletes: boolean;
  /** Whether an update has its argument as its `result`. */
  readonly hasEchoes: boolean;
  /** Whether the file has times that were left out of the history, because they have no unit. */
  readonly lacksTimeUnit: boolean;
  /** Whether no operation names its client, so that the history has no sessions of the test. */
  readonly lacksClients?: boolean;
  /** See `CallTable.lacksOrder`. */
  readonly lacksOrder?: boolean;
  /** See `CallTable.hasSplitClients`. */
  readonly hasSplitClients?: boolean;
  /** The number of completions that were left out, because their invocations are missing. */
  readonly uninvoked?: number;
  /** Where the indexes first show that events are missing. Absent if they never do. */
  readonly gap?: Gap;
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
      /** What was assumed about the input. */
      readonly notes?: readonly string[];
    };

/** The format is detected once this many bytes have arrived, or the input has ended. */
const HEAD_BYTES = 4096;
/** The most bytes in which the format is looked for. */
const HEAD_BYTES_MAX = 1 << 16;
/** The memory for the whole file is estimated once this many events have been read. */
const SAMPLE_EVENTS = 1000;
/** Memory is reserved for a little more than the estimate. */
const RESERVE_FACTOR = 1.05;
/** The most names that a message lists. */
const NAMES_SHOWN = 5;
const FIELDS_EXPECTED =
  "client, op, key, value, result, type, start and end; or process, type, f, key and value";
const NEWLINE = 0x0a;

/**
 * Reads a history in pieces: `push` each chunk of bytes, then call `end`. The format is detected.
 */
export class HistoryReader {
  readonly #options: ReadOptions;
  readonly #input: Input & { readonly map: RecordMap | null };
  #format: Format | null = null;
  #reader: FormatReader | null = null;
  /** Why the input cannot be read at all, such as an unknown format. */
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

    const operations = new HistoryBuilder(values, transactions, micro, problems, {
      keepResults: options.keepResults ?? false,
      isComplete: options.isComplete ?? false,
      allowUnpaired: options.allowUnpaired ?? false,
      findTimeUnit: (hasIndex) => this.#findTimeUnit(hasIndex),
    });
    const input = {
      scanner,
      records: new RecordReader(scanner, micro),
      calls: new CallTable({ operations, micro, problems }),
      micro,
      transactions,
      operations,
      problems,
    };
    this.#input = {
      ...input,
      map: options.map === undefined ? null : new RecordMap(options.map, input),
    };
  }

  /** kvtest and Jepsen give each event an index, and define its time to be in nanoseconds. */
  #findTimeUnit(hasIndex: boolean): TimeUnit | null {
    if (this.#input.records.hasDates) return "ns";
    return this.#options.timeUnit ?? (hasIndex ? "ns" : null);
  }

  /** Reads a row of a table that the caller has parsed, in place of `push`. It needs `map`. */
  pushRow(cells: Json, line: number): void {
    if (this.#format === null) this.#begin("table");
    this.#input.map?.takeRow(cells, line);
  }

  /** Whether the input is refused already, whatever follows. The caller may then call `end`. */
  get hasGivenUp(): boolean {
    return this.#formatProblem !== null;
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
    const arrived = this.#waitingBytes + wholeLinesEnd;
    if (arrived < unread && unread + arrived <= RECORD_BYTES_MAX) {
      this.#waiting.push(new Uint8Array(bytes));
      this.#waitingBytes += bytes.length;
      return;
    }

    this.#append([...this.#waiting.splice(0), bytes.subarray(0, wholeLinesEnd)]);
    this.#waiting.push(new Uint8Array(bytes.subarray(wholeLinesEnd)));
    this.#waitingBytes = bytes.length - wholeLinesEnd;
    this.#read(false);
    if (scanner.end - scanner.at > RECORD_BYTES_MAX) this.#formatProblem = RECORD_TOO_LONG;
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

  /**
   * The history of a run that goes on, after pieces that end with a whole line. More may follow.
   * Returns null if they have a problem.
   */
  readRunSoFar(): History | null {
    this.#append(this.#waiting.splice(0));
    this.#waitingBytes = 0;
    this.#read(true);
    const { problems, operations } = this.#input;
    if (this.#formatProblem !== null) return null;

    const { history } = this.#createHistory(operations.table.copy(), false, []);
    return problems.count === 0 ? history : null;
  }

  /** Rewrites the conventions of other tools to those of kvtest, and adds to `assumed` what that took. */
  #createHistory(table: OperationTable, wasTimed: boolean, assumed: string[]) {
    const { problems, operations, transactions, records } = this.#input;
    const rest = operations.rest();
    const clients = countClients(rest.run);
    const found =
      transactions.count === 0
        ? null
        : { ...transactions.finish(table.columns(null, clients)), wasTimed };

    unwrapEchoes(table);
    splitTuples(table, problems, records.hasCalls === true);
    if (!operations.isRun) assumed.push(...readErrorsAsAnswers(table));
    const assigned = this.#options.keepResults === true ? 0 : assignUnknownValues(table);
    if (assigned > 0) {
      assumed.push(
        `${formatCount(assigned, "operation")} without a value or an answer may have stored what nobody else did`,
      );
    }
    return { history: historyOf(table.columns(found, clients), rest), found };
  }

  /** Ends the input. Returns the history, or the problems of the input. */
  end(): ReadResult {
    if (this.#formatProblem === null) {
      this.#append(this.#waiting.splice(0));
      this.#read(true);
    }

    const { problems, operations, transactions, records, calls, micro, map } = this.#input;
    const format = this.#format;
    if (format === null || this.#reader === null || this.#formatProblem !== null) {
      return {
        ok: false,
        format: null,
        problems: [{ line: this.#input.scanner.line, message: this.#formatProblem ?? "" }],
        problemCount: 1,
      };
    }

    map?.end();

    // Jepsen's clients may add any member to an operation. Elsewhere it may be a key or an outcome.
    const unusedNames = [...records.unusedNames.keys()];
    const [firstUnusedAt] = records.unusedNames.values();
    if (firstUnusedAt !== undefined && (!operations.isJepsen || records.hasCalls === true)) {
      const message = `unknown fields: ${listFirst(unusedNames)} (expected ${FIELDS_EXPECTED})`;
      return { ok: false, format, problems: [{ line: firstUnusedAt, message }], problemCount: 1 };
    }

    // A truncated file has one problem, which the caller may allow.
    const truncated = this.#reader.isCut;
    const tolerated = truncated && this.#options.allowTruncatedTail === true ? 1 : 0;
    const assumed = records.hasCalls === true && problems.count === tolerated ? calls.finish() : [];
    const irregularities = operations.finish(map?.leftOut ?? 0);
    const { table, isRun } = operations;

    const refusal = (): ReadResult => ({
      ok: false,
      format,
      problems: problems.list,
      problemCount: problems.count,
    });
    if (problems.count > tolerated) return refusal();

    const { history, found } = this.#createHistory(table, irregularities.lacksTimeUnit, assumed);

    // Other tools write Jepsen's format too, and may not keep to its unit.
    const isUnitKnown = isRun || records.hasDates || this.#options.timeUnit !== undefined;
    if (operations.isJepsen && irregularities.hasDurations && !isUnitKnown) {
      assumed.push(
        "the times are taken to be nanoseconds, as in Jepsen (override with --time-unit)",
      );
    }

    if (unusedNames.length > 0) assumed.push(`not used: ${listFirst(unusedNames)}`);

    for (const { problem } of [table.keyNames, transactions.keyNames]) {
      if (problem !== null) problems.add(0, problem);
    }
    for (const { notations } of map === null ? [records] : [map, records]) {
      for (const { line, message } of notations.listProblems(history)) problems.add(line, message);
    }
    // In a run, such a text is what the database returned.
    const address = isRun ? null : findAddress(history, this.#input.scanner.objects);
    if (address !== null) problems.add(address.line, address.message);
    if (this.#options.distinctValues === true) {
      for (const { line, message } of findRepeatedValues(columnsOf(history))) {
        problems.add(line, message);
      }
    }
    if (problems.count > tolerated) return refusal();

    const foreign = {
      unusedNames,
      unused: operations.unused.view(),
      strictOrder: calls.strictOrder,
      hasTypes: calls.hasTypes !== false,
      hasDeletes: micro.hasDeletes,
      lacksTimeUnit: irregularities.lacksTimeUnit,
      lacksClients: records.hasCalls === true ? !calls.hasClients : !operations.hasClients,
      lacksOrder: calls.lacksOrder,
      hasSplitClients: calls.hasSplitClients,
      uninvoked: irregularities.uninvoked,
      gap: irregularities.gap,
      hasEchoes: operations.hasEchoes && !operations.isJepsen,
    };
    return {
      ok: true,
      format,
      history,
      transactions: found,
      hasRealTime: irregularities.completions === 0,
      truncated,
      notes: [
        ...(map?.notes ?? []),
        ...this.#reader.notes,
        ...assumed,
        ...notesOn(irregularities, table),
      ],
      foreign: isRun ? null : foreign,
      test: this.#reader instanceof LogFormat ? this.#reader.test : { startsEmpty: isRun },
    };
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

    this.#formatProblem = findEncodingProblem(text);
    if (this.#formatProblem !== null) return;

    // Text may still turn out to be a log of Jepsen.
    const format = recognise(text);
    if (format !== "text" || isLast || end >= HEAD_BYTES_MAX) this.#begin(format);

    const isUnknown = this.#formatProblem !== null;
    if (isUnknown && recognise(text.replaceAll(/^(?:#|\/\/).*/gm, "")) === "json") {
      this.#formatProblem = "begins with a comment (expected JSON, which has none)";
    }
  }

  #begin(format: Format): void {
    const input = this.#input;
    const { map, scanner, operations } = input;
    this.#format = format;
    operations.isJepsen = format === "edn" || format === "log";

    if (format === "json" || format === "edn") {
      this.#reader = new RecordFormat(input, format === "edn");
    } else if (format === "log") {
      // A line of a log has only the process, the type, the name and the value of its event.
      operations.table.seeks = null;
      this.#reader = new LogFormat(input);
    } else if (map === null) {
      this.#formatProblem = `unknown format: ${FORMATS[format]} (expected JSON, a file of Jepsen, or --map)`;
    } else {
      const read = (isLast: boolean) =>
        eachLine(input, isLast, (text) => map.take(text, scanner.line));
      this.#reader = { read, notes: [], isCut: false };
    }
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

/** Why a file that begins with `head` is no text that can be read, or null if it is. */
function findEncodingProblem(head: string): string | null {
  const isGzip = head.startsWith("\u001F\u008B");
  const isZstandard = head.startsWith("(\u00B5/\u00FD");
  if (isGzip || isZstandard) return "is compressed: unpack it first";
  if (/^(?:\u00FF\u00FE|\u00FE\u00FF)/.test(head)) return "is UTF-16 (expected UTF-8)";

  // In UTF-16 without a mark, one of the first two bytes is zero.
  return head.slice(0, 2).includes("\0") ? NULL_BYTE : null;
}

/** JSON and EDN begin with their first record. Jepsen's messages may follow any other output. */
function recognise(head: string): Format {
  const text = head.replaceAll(/;.*/g, "").trim();
  if (/^\[?\s*(?:\{\s*["}]|[\]{]?$)/.test(text)) return /^\s*;/.test(head) ? "edn" : "json";
  if (/^[[(]?\s*(?:\{\s*:|#[A-Za-z_][\w./-]*\s*\{|\)$)/.test(text)) return "edn";
  return head.split(/[\r\n]/).some((line) => LOGGED.test(line) || isLogMessage(line))
    ? "log"
    : "text";
}

const listFirst = (names: readonly string[]): string =>
  names.slice(0, NAMES_SHOWN).join(", ") + (names.length > NAMES_SHOWN ? ", ..." : "");

function formatStepBack({ backwardsBy, backwardsNs }: Irregularities): string {
  if (backwardsNs === null) return `${backwardsBy} of the file's units`;
  return backwardsNs < 1e6 ? `${backwardsNs} ns` : `${Math.round(backwardsNs / 1e6)} ms`;
}

function notesOn(found: Irregularities, { lacksInvocations }: OperationTable): string[] {
  const notes: string[] = [];
  if (found.missing > 0) {
    notes.push(
      `${formatCount(found.missing, "event")} missing in the file (first before line ${found.missingAt})`,
    );
  }
  if (found.backwards > 0) {
    notes.push(
      `time goes back ${formatCount(found.backwards, "time")}, by up to ${formatStepBack(found)}; the order of the lines is used`,
    );
  }

  if (found.lacksTimeUnit) {
    notes.push("the times have no unit, so they give no durations (state it with --time-unit)");
  }

  if (found.named.size > 0) {
    const names = [...found.named].map(
      ([name, number]) => `${JSON.stringify(name)} is client ${number}`,
    );
    notes.push(listFirst(names));
  }
  if (found.unnamed && !lacksInvocations) {
    notes.push("no event names a client; completions were matched with open operations");
  }
  if (found.resumed > 0) {
    notes.push(
      `${formatCount(found.resumed, "client")} continued after an operation with an unknown outcome, and counts as a new client`,
    );
  }
  if (found.completions > 0) {
    const what = lacksInvocations ? "operation" : "transaction";
    notes.push(`no ${what} has an invocation, so only the order within each client is known`);
  }
  if (found.uncompleted > 0) {
    notes.push(
      `${formatCount(found.uncompleted, "operation")} with an unknown outcome: the completion is missing`,
    );
  }
  if (found.uninvoked > 0) {
    notes.push(`${formatCount(found.uninvoked, "operation")} left out: the invocation is missing`);
  }

  for (const [what, number] of found.skipped) {
    notes.push(`${formatCount(number, "operation")} left out: ${what}`);
  }
  return notes;
}
