/**
 * Operations as Jepsen logs them, one a line: process, type, f, value and perhaps an error, each of
 * them EDN.
 *
 *     0	:invoke	:write	1                                                        history.txt
 *     INFO  jepsen.util - 3   :invoke :cas    [1 2]                                 older logs
 *     2024-05-01 10:00:00,000{GMT}	INFO	[jepsen worker 3] jepsen.util: 3	:invoke	:read	nil
 */

import { eachLine, type FormatReader, type Input } from "./input.js";
import { type JepsenTest, parseJepsenTest } from "./jepsen.js";
import { ABSENT } from "./record-constants.js";
import { Incomplete, Malformed } from "./scanner.js";
import { INVOKE, NEMESIS, TRUE } from "./values.js";

/**
 * Matches the process and the type of an operation, and the beginning of its f. That is a keyword,
 * a text or a list.
 */
export const LOGGED = /(?:^|[\s:\]-]\s*)(\d+|:nemesis)\s+:(invoke|ok|fail|info)\s+[:"[(]\S/;

/** Matches the name of a logger at the end of the text that precedes its message. */
const LOGGER = /([\w.-]+)(?::| -)\s*$/;

/** Matches a message or a line that begins like an operation: any process, and then a type. */
const BEGINS_LIKE_OPERATION =
  /(?:^|\w(?::| -) )\s*(?::nemesis|["\w-])\S*\s+:(?:invoke|ok|fail|info)(?:\s+[^\s\d]|$)/;

/** Matches a message that is an operation of a client in the form of a map, and its process. */
const OPERATION_AS_MAP =
  /\w\.[\w-]+(?::| -)? +(?:#[\w.]+ ?)?\{(?=:(?:index|time|type|process|f|value) )(?=.*:type :(?:invoke|ok|fail|info)\b).*?:process (\d+)/;

/** A message of jepsen.log. */
export const MESSAGE =
  /^[^{["]*(?:\{GMT\})?\s*\b(?:INFO|WARN)\b.*\b(?:jepsen|maelstrom)\.[\w.-]+(?::| -) /;

/** What a log says about an operation. */
const LOGGED_FIELDS = ["process", "type", "f", "value", "error", "final"] as const;

export class LogFormat implements FormatReader {
  readonly notes: string[] = [];
  readonly isCut = false;
  /** What the log says about the test before its first operation. */
  test: JepsenTest = {};
  readonly #input: Input;
  /** Whether the latest operation has an error message, which may continue over several lines. */
  #hasError = false;
  /** Whether Maelstrom has announced its final reads. */
  #isFinal = false;
  /**
   * Whether operations have the prefix of a logger, as in jepsen.log. In that case, lines without
   * an operation are other log messages. Null until the first operation.
   */
  #isLog: boolean | null = null;
  /** The logger that printed the first operation. Its name depends on the version of Jepsen. */
  #logger: string | null = null;
  /** The type of the latest event of each process. */
  readonly #latestTypes = new Map<string, string>();
  /** The number of harmless lines without an operation. */
  #otherLineCount = 0;
  /** The lines before the first operation. They are classified once `#isLog` is known. */
  readonly #preamble: { readonly line: number; readonly text: string }[] = [];

  constructor(input: Input) {
    this.#input = input;
    input.scanner.isEdn = true;
  }

  read(isLast: boolean): void {
    eachLine(this.#input, isLast, (text) => this.#takeLine(text));
    if (isLast && this.#otherLineCount > 0) {
      this.notes.push(`${this.#otherLineCount} lines of the log contain no operation`);
    }
  }

  #takeLine(text: string): void {
    const { scanner } = this.#input;
    const found = LOGGED.exec(text);
    const process = found?.[1];
    if (found === null || process === undefined || isProse(text, found)) {
      if (this.#isLog === null) this.#preamble.push({ line: scanner.line, text });
      else this.#takeOtherLine(scanner.line, text);
      return;
    }

    const at = text.indexOf(process, found.index);
    if (this.#isLog === null) {
      this.test = parseJepsenTest({ log: this.#preamble.map((first) => first.text).join("\n") });
      this.#logger = LOGGER.exec(text.slice(0, at))?.[1] ?? null;
    }
    this.#isLog ??= at > 0;
    for (const { line, text: other } of this.#preamble.splice(0)) this.#takeOtherLine(line, other);
    this.#latestTypes.set(process, found[2]!);
    this.#takeOperation(text.slice(at));
  }

  /** Counts a line without an operation, or reports it if it looks like a damaged operation. */
  #takeOtherLine(line: number, text: string): void {
    // The settings of the test, which precede its operations, quote this message too.
    const hasBegun = this.#input.operations.events > 0;
    if (hasBegun && this.#isLog === true && text.includes("Waiting for recovery")) {
      this.#isFinal = true;
    }

    // Each test begins with an empty database, so two of them together would look like a loss.
    if (hasBegun && /\bjepsen\.core\b.* Running test\b/.test(text)) {
      this.#input.operations.lose(line, "a second test begins here (expected one test in a file)");
    }

    // In history.txt, every line is an operation, unless it continues the error message of the line
    // before.
    const isDamaged =
      this.#isLog === true
        ? this.#mayBeLoggedOperation(text)
        : !this.#hasError || /^(?:\d+|:nemesis)\s+:|:(?:invoke|ok|fail|info)\s+:/.test(text);
    if (!isDamaged) {
      this.#otherLineCount++;
      return;
    }
    this.#input.operations.lose(
      line,
      `expected process, type, f and value, such as 0 :invoke :write 1: ${cut(text)}`,
    );
  }

  /** Whether a message looks like an operation, or has a part of one and comes from their logger. */
  #mayBeLoggedOperation(text: string): boolean {
    if (BEGINS_LIKE_OPERATION.test(text)) return true;

    // A client may print the operation that it is executing, which the log has anyway.
    const process = OPERATION_AS_MAP.exec(text)?.[1];
    if (process !== undefined && this.#latestTypes.get(process) !== "invoke") return true;

    const isOfLogger = this.#logger !== null && text.includes(this.#logger);
    return isOfLogger && /:(?:read|write|cas|txn|invoke|ok|fail|info)\b/.test(text);
  }

  #takeOperation(text: string): void {
    const { scanner, records, operations, micro, map } = this.#input;
    const { record } = records;
    record.clear();
    record.line = scanner.line;

    try {
      scanner.within(`${text} `, () => {
        scanner.next();
        record.process = scanner.code();
        scanner.next();
        record.type = scanner.code();
        scanner.next();
        record.f = scanner.code();
        if (scanner.next() === 0) return;
        if (record.process !== NEMESIS) scanner.notations = (map ?? records).notations;
        if (map === null) records.value();
        else record.value = scanner.code();
        // The rest is an error message, which may be truncated or not EDN.
        const rest = text.slice(scanner.at).trim();
        if (rest !== "" && record.type === INVOKE) {
          scanner.fail("an invocation has nothing behind its value");
        }
        if (rest !== "") record.error = scanner.values.code(rest);
      });
    } catch (error) {
      const isBadInput =
        error instanceof Malformed || error instanceof Incomplete || error instanceof SyntaxError;
      if (!isBadInput) throw error;

      // A nemesis may return any object of the JVM.
      if (record.process !== NEMESIS) {
        return operations.lose(scanner.line, `${error.message}: ${cut(text)}`);
      }
    }

    this.#hasError = record.error !== ABSENT;
    if (this.#isFinal) record.final = TRUE;
    if (map === null) {
      micro.describe(record);
      operations.take(record);
      return;
    }

    const members = LOGGED_FIELDS.filter((name) => record[name] !== ABSENT).map(
      (name) => [name, scanner.values.value(record[name])] as const,
    );
    map.take(Object.fromEntries(members), scanner.line);
  }
}

/**
 * Whether what `LOGGED` found is the middle of a sentence, as in `retry 3 :ok :read from n2`: a word
 * precedes the process, and another one stands in the place of the value.
 */
function isProse(text: string, { index }: RegExpExecArray): boolean {
  const hasWordAsValue = /^\s+\d+\s+:\w+\s+:\S+\s+(?!nil\b|true\b|false\b)[a-z]/i;
  return hasWordAsValue.test(text.slice(index)) && /\s[a-z]+$/i.test(text.slice(0, index));
}

const cut = (text: string): string => (text.length <= 80 ? text : `${text.slice(0, 77)}...`);
