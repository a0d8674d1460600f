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
 * a text or a list. The match begins before the type and looks back for the process, which is
 * faster than trying each number of the timestamp.
 */
export const LOGGED = /\s:(?<=(?:^|[\s:\]-])(\d+|:nemesis)\s+:)(invoke|ok|fail|info)\s+[:"[(]\S/;

/** Matches the name of a logger at the end of the text that precedes its message. */
const LOGGER = /(?<![\w.-])([\w.-]+)(?::| -)\s*$/;

/**
 * Matches at its `lastIndex` if a name with a dot ends there. It looks backwards, so that the
 * beginning of each line is not searched.
 */
const AFTER_LOGGER = /(?<=\.[a-z][\w-]*(?::| -)?\s*)/iy;

/** Matches a message or a line that begins like an operation: any process, and then a type. */
const BEGINS_LIKE_OPERATION =
  /(?:^|\w(?::| -) )\s*(?::nemesis|["\w-])\S*\s+:(?:invoke|ok|fail|info)(?:\s+[^\s\d]|$)/;

/**
 * Matches a message that has an operation of a client in the form of a map, and its process. An
 * indented line only continues a larger value.
 */
const OPERATION_AS_MAP = /^(?!\s)(?=.*:type :(?:invoke|ok|fail|info)\b).*?:process (\d+)/;

/** Whether a line is a message of jepsen.log: a level before any data, and later a logger of Jepsen. */
export function isLogMessage(line: string): boolean {
  const level = /\b(?:INFO|WARN)\b/.exec(line);
  if (level === null || /[{["]/.test(line.slice(0, level.index).replace("{GMT}", ""))) return false;

  const loggers = line.slice(level.index).match(/(?<![\w.-])[\w.-]+(?=(?::| -) )/g) ?? [];
  return loggers.some((logger) => /\b(?:jepsen|maelstrom)\../.test(logger));
}

/** The message of the logger jepsen.core in a line, or "" if the line is from another. */
const findCoreMessage = (line: string): string => /\bjepsen\.core\b(.*)/.exec(line)?.[1] ?? "";

/** What a log says about an operation. */
const LOGGED_FIELDS = ["process", "type", "f", "value", "error", "final"] as const;

interface Line {
  readonly line: number;
  readonly text: string;
}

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
  /** Whether Jepsen has ended the test. Its analysis quotes operations that are already logged. */
  #hasEnded = false;
  /** The type of the latest event of each process. */
  readonly #latestTypes = new Map<string, string>();
  /** By process, the latest line that mentions an operation whose completion is still to come. */
  readonly #mentions = new Map<string, Line>();
  /** The number of harmless lines without an operation. */
  #otherLineCount = 0;
  /** The lines before the first operation. They are classified once `#isLog` is known. */
  readonly #preamble: Line[] = [];

  constructor(input: Input) {
    this.#input = input;
    input.scanner.isEdn = true;
  }

  read(isLast: boolean): void {
    // On Windows, Jepsen prints its analysis in the encoding of the system.
    const isAnalysis = (text: string): boolean => this.#hasEnded && !LOGGED.test(text);
    eachLine(this.#input, isLast, (text) => this.#takeLine(text), isAnalysis);
    if (!isLast) return;

    this.#isLog ??= true;
    this.#takePreamble();
    // The completion that the log lacks may be in the line that mentions the operation.
    for (const mention of this.#mentions.values()) this.#report(mention);

    if (this.#otherLineCount > 0) {
      this.notes.push(`${this.#otherLineCount} lines of the log contain no operation`);
    }
  }

  #takeLine(text: string): void {
    const { scanner } = this.#input;
    const found = LOGGED.exec(text);
    const at = found === null ? 0 : text.lastIndexOf(found[1]!, found.index);
    if (found === null || isWithinSentence(text, at)) {
      if (this.#isLog === null) this.#preamble.push({ line: scanner.line, text });
      else this.#takeOtherLine({ line: scanner.line, text });
      return;
    }

    if (this.#isLog === null) {
      this.test = parseJepsenTest({ log: this.#preamble.map((first) => first.text).join("\n") });
      this.#logger = LOGGER.exec(text.slice(0, at))?.[1] ?? null;
    }
    this.#isLog ??= at > 0;
    this.#takePreamble();

    this.#latestTypes.set(found[1]!, found[2]!);
    this.#mentions.delete(found[1]!);
    this.#takeOperation(text.slice(at));
  }

  #takePreamble(): void {
    for (const line of this.#preamble.splice(0)) this.#takeOtherLine(line);
  }

  /** Counts a line without an operation, or reports it if it looks like a damaged operation. */
  #takeOtherLine({ line, text }: Line): void {
    // The settings of the test, which precede its operations, quote this message too.
    const hasBegun = this.#input.operations.events > 0;
    if (hasBegun && this.#isLog === true && text.includes("Waiting for recovery")) {
      this.#isFinal = true;
    }

    // Each test begins with an empty database, so two of them together would look like a loss.
    if (hasBegun && / Running test\b/.test(findCoreMessage(text))) {
      this.#input.operations.lose(line, "a second test begins here (expected one test in a file)");
    }

    this.#hasEnded ||= / (?:Run complete|Analyzing)\b/.test(findCoreMessage(text));

    // In history.txt, every line is an operation, unless it continues the error message of the line
    // before.
    const isDamaged =
      this.#isLog === true
        ? this.#mayBeLoggedOperation({ line, text })
        : !this.#hasError || /^(?:\d+|:nemesis)\s+:|:(?:invoke|ok|fail|info)\s+:/.test(text);
    if (isDamaged) this.#report({ line, text });
    else this.#otherLineCount++;
  }

  #report({ line, text }: Line): void {
    this.#input.operations.lose(
      line,
      `expected process, type, f and value, such as 0 :invoke :write 1: ${cut(text)}`,
    );
  }

  /** Whether a message looks like an operation, or has a part of one and comes from their logger. */
  #mayBeLoggedOperation({ line, text }: Line): boolean {
    if (BEGINS_LIKE_OPERATION.test(text)) return true;

    // A sentence or a map may mention an operation. That is harmless only between an invocation
    // and a completion of its process, because the process can have no other operation there.
    const process = (LOGGED.exec(text) ?? OPERATION_AS_MAP.exec(text))?.[1];
    if (process !== undefined && !this.#hasEnded) {
      if (this.#latestTypes.get(process) !== "invoke") return true;
      this.#mentions.set(process, { line, text });
    }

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
 * Whether a word stands between the name of a logger and the position `at`, as in
 * `my.client: retry 3 :ok :read`. What follows is then a part of a sentence, and no operation.
 */
function isWithinSentence(text: string, at: number): boolean {
  AFTER_LOGGER.lastIndex = at;
  if (AFTER_LOGGER.test(text)) return false;
  const sentence = /[a-z](?::| -|\.[a-z]+)\s(.*)/i.exec(text.slice(0, at))?.[1] ?? "";
  return /[a-z]/i.test(sentence);
}

const cut = (text: string): string => (text.length <= 80 ? text : `${text.slice(0, 77)}...`);
