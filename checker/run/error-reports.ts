/**
 * Recognises the errors in a log, as the runtimes of Go, Java, Python, Node.js, Rust, C and C++ print
 * them, and as common loggers do. Pure.
 */

import { parseJson } from "../base/json.js";
import { findForm } from "./log-form.js";

/** An error, as one or many lines of a log report it. */
export interface ErrorReport {
  /**
   * - fatal: the runtime ends the process after it.
   * - serious: it has a stack or speaks of a failure, but the process may have gone on.
   * - minor: a line at the level "error", or one that only echoes an earlier failure.
   */
  readonly severity: "fatal" | "serious" | "minor";
  /** What went wrong, and then the error that caused it, if the report names one. */
  readonly message: readonly string[];
  /** A line for each frame, the innermost first. */
  readonly stack: readonly string[];
  /** The index of its first line, and that after its last. */
  readonly from: number;
  readonly to: number;
}

const SANITIZER = /\b(?:ERROR|WARNING): \w+Sanitizer: |:\d+: runtime error: |^WARNING: DATA RACE/;

/** No option or request should cause these, whereas many programs panic at a wrong option. */
const DEFECTS = [
  /\bassert(?:ion)?\b(?:(?!\bassert(?:ion)?\b).)*?\bfail(?:ed|ure)\b|\bfailed ?assert|\bAssertionError\b/i,
  /segmentation fault|crashed by signal|panic: runtime error/i,
  SANITIZER,
];

/** A fault of kvtest may kill or stop a child process, so only the signals of a crash count. */
const CHILD_CRASH =
  /\b(?:terminated|killed|exited|died|was sent)\b.{0,20}(?:\bsignal:? (?:4|6|7|8|11)\b|\bSIG(?:SEGV|ABRT|BUS|ILL|FPE)\b)/;

const FAILURES = [
  ...DEFECTS,
  /\bpanic(?:ked)?\b|^fatal error: |core dumped/i,
  // A healthy node may count "0 corrupted", and PostgreSQL warns that something "might be corrupted".
  /(?<!might be |\b(?:0|no) )\bcorrupt(?:ion|ed)\b(?!"? ?[=:] ?(?:0|false)\b)/i,
  // A thread, a task or a child process has died.
  /\bException in thread\b|^Process [\w:-]+:\s*$|\bTask exception was never retrieved/,
  /^terminate called |^Fatal Python error: /,
  CHILD_CRASH,
];

/** Whether a node reports its own failure in this line, such as a panic or the death of a thread. */
export const reportsFailure = (line: string): boolean =>
  FAILURES.some((pattern) => pattern.test(line));

/** Whether the failure in this line is a defect of the program, such as a failed assertion. */
export const reportsDefect = (line: string): boolean =>
  DEFECTS.some((pattern) => pattern.test(line));

/** Whether this line reports an access to memory that a program does not have, or its like. */
export const reportsBadAccess = (line: string): boolean =>
  /segmentation (?:fault|violation)|\bSIGSEGV\b|crashed by signal: 11|panic: runtime error/i.test(
    line,
  ) || SANITIZER.test(line);

const FATAL = new RegExp(
  [
    /^(?:panic|fatal error): |^SIG[A-Z]+: /, // Go
    /^Exception in thread "main"|^# +SIG[A-Z]+ \(0x/, // Java
    /^Fatal Python error: /,
    /^FATAL ERROR: /, // Node.js
    /^thread 'main'.* panicked at |^thread .* has overflowed its stack/, // Rust
    /^terminate called |^libc\+\+abi: terminating/, // C++
    /^(?=.*: Assertion ).* failed\.$|^Assertion failed: /, // C
    /^(?:free|malloc|realloc|munmap_chunk)\(\): |^double free or |^\*\*\* .* \*\*\*: terminated/, // glibc
    /==ERROR: \w+Sanitizer: /,
    /crashed by signal|=== ASSERTION FAILED ===|Guru Meditation: | PANIC: /, // Redis and PostgreSQL
  ]
    .map(({ source }) => source)
    .join("|"),
);

/** Whether a report begins with this line after which the process ends. Pages may follow it. */
export const isFatal = (line: string): boolean => FATAL.test(line);

/** The levels as most loggers write them, and as those of etcd and of Google do. */
const FATAL_LEVEL = /\b(?:FATAL|CRITICAL)\b|(?:^|level=|\[)(?:fatal|crit)| C \| |^F\d{4} /;
const ERROR_LEVEL =
  /\b(?:ERROR|SEVERE)\b|(?:^|level=|\[|: )[Ee]rror\b| E \| |^E\d{4} |^[\w.]+(?:Error|Exception)\b/;

/** A thread of Rust panics with these after another one has. */
const ECHO = /PoisonError|value: Any \{|JoinError::Panic/;

/** What a runtime or a shell adds after an error, or in its place. It does not say why. */
const EPILOGUE =
  /^(?:Segmentation fault|Aborted|SUMMARY: |Found \d+ data race|ThreadSanitizer: reported|note: )|\(core dumped\)/;

export const isEpilogue = (line: string): boolean => EPILOGUE.test(line);

/** Python draws a margin beside the errors of a group. */
const MARGIN = /^ +\| /;

/** Lists the errors in the lines of a log, which have their indentation and are not empty. */
export function listErrorReports(log: readonly string[]): readonly ErrorReport[] {
  const lines = log.map((line) => line.replace(MARGIN, ""));
  const reports: ErrorReport[] = [];
  for (let at = 0; at < lines.length; ) {
    const report =
      readJsonLine(lines, at) ??
      readTraceback(lines, at) ??
      readUncaughtInNode(lines, at) ??
      readException(lines, at) ??
      readFailure(lines, at);
    if (report !== null) {
      reports.push(
        isAbortAfter(reports.at(-1), report) ? { ...report, severity: "minor" } : report,
      );
    }
    at = report?.to ?? at + 1;
  }
  return reports;
}

/** What Redis, Go and Python print when their process gets SIGABRT. */
const ABORT = /crashed by signal: 6\b|^SIGABRT: |^Fatal Python error: Aborted/;

/** A failed assertion of C aborts the process. A handler of that signal then reports the same for all of them. */
const isAbortAfter = (earlier: ErrorReport | undefined, report: ErrorReport): boolean =>
  earlier?.severity === "fatal" &&
  report.from - earlier.to < HEADING_LINES_MAX &&
  ABORT.test(report.message[0]!);

/** Returns null unless a report of its kind begins at this index. */
type Reader = (lines: readonly string[], from: number) => ErrorReport | null;

/** A line of a structured logger, whose message is one field among many. */
const readJsonLine: Reader = (lines, from) => {
  const line = lines[from]!;
  if (!/^\{.*"(?:level|severity)": ?"(?:error|fatal|d?panic|critical)"/i.test(line)) return null;

  // A line that begins with a brace is an object, unless it is no JSON.
  const fields = (parseJson(line) ?? {}) as { readonly [name: string]: unknown };
  const read = (...names: readonly string[]): readonly string[] =>
    names.map((name) => fields[name]).filter((value) => typeof value === "string");
  const texts = read("msg", "message", "error", "err");
  if (texts.length === 0) return null;

  const [level = ""] = read("level", "severity");
  const trace = read("stacktrace", "stack").flatMap((text) => text.split("\n"));
  return {
    severity: /error/i.test(level) ? "minor" : "serious",
    message: [[level, ...texts].join(": ")],
    stack: readStack(trace, 0).stack,
    from,
    to: from + 1,
  };
};

const TRACEBACK = /Traceback \(most recent call last\):$/;
const CHAINED = /^(?:The above exception was|During handling of the above exception)/;

/** Python prints the innermost frame last, then the error, and then the errors that this one has caused. */
const readTraceback: Reader = (lines, from) => {
  if (!TRACEBACK.test(lines[from]!)) return null;

  const at = findIndexFrom(lines, from + 1, (line) => /^[\w.]+(?::|$)/.test(line));
  if (at === -1) return null;

  const body = lines.slice(from + 1, at).map((line) => line.trim());
  const stack = body
    .map((line, i) => ({ line, source: body[i + 1] ?? "File " }))
    .filter(({ line }) => line.startsWith("File "))
    .map(({ line, source }) => (source.startsWith("File ") ? line : `${line}: ${source}`))
    .reverse();
  // An error such as `AssertionError` or `KeyError: 'a'` says little without its statement.
  const source = body[body.findLastIndex((line) => line.startsWith("File ")) + 1];
  const isBare = source !== undefined && !findForm(lines[at]!).includes(" ");
  const error = isBare ? `${lines[at]} in ${source}` : lines[at]!;

  const later =
    CHAINED.test(lines[at + 1] ?? "") && at + 2 < lines.length
      ? readTraceback(lines, at + 2)
      : null;
  if (later === null) return { severity: "serious", message: [error], stack, from, to: at + 1 };
  return { ...later, message: [later.message[0]!, `after ${error}`], from };
};

/** Node.js prints the place, its source and a caret, and then what was thrown. */
const readUncaughtInNode: Reader = (lines, from) => {
  const isUncaught =
    /:\d+$/.test(lines[from]!) && /^\s*\^+$/.test(lines[from + 2] ?? "") && from + 3 < lines.length;
  if (!isUncaught) return null;

  // The error of a worker comes with a place of its own.
  const thrown = readUncaughtInNode(lines, from + 3) ?? readException(lines, from + 3);
  // A message of many lines may stand before the stack, and a value that is no error has none.
  const at = findIndexFrom(lines, from + 4, (line) => AT_FRAME.test(line));
  const { stack, to } = at === -1 ? { stack: [lines[from]!], to: from + 4 } : readStack(lines, at);
  const plain = { message: [lines[from + 3]!], stack, to };
  return { ...(thrown ?? plain), severity: "fatal", from };
};

const AT_FRAME = /^\s*at \S.*(?:\)|:\d+)(?: \{| ~?\[[^[]*\])?$/;
const EXCEPTION = /(?:Error|Exception)\b/;
const CAUSE = /^\s*(?:Caused by|\[cause\]): /;

/** Java and JavaScript print an error, its frames, and then its causes and fields. */
const readException: Reader = (lines, from) => {
  const first = lines[from]!;
  if (!EXCEPTION.test(first)) return null;

  // A message may have several lines, but none of them is another error.
  const at = findIndexFrom(
    lines,
    from + 1,
    (line) => AT_FRAME.test(line) || EXCEPTION.test(line),
    HEADING_LINES_MAX,
  );
  if (at === -1 || !AT_FRAME.test(lines[at]!)) return null;

  const belongs = (line: string): boolean =>
    /^\s|^}$/.test(line) || AT_FRAME.test(line) || CAUSE.test(line);
  const end = findIndexFrom(lines, at, (line) => !belongs(line));
  const to = end === -1 ? lines.length : end;
  const root = lines.slice(at, to).findLast((line) => CAUSE.test(line));
  const message =
    first.endsWith(":") && at > from + 1 ? `${first} ${lines[from + 1]!.trim()}` : first;
  return {
    severity: isFatal(first) ? "fatal" : "serious",
    message: root === undefined ? [message] : [message, root],
    stack: readStack(lines, at).stack,
    from,
    to,
  };
};

/** These lines are only headings. What went wrong is in the next line that has words. */
const HEADING = /panicked at \S+:$|^terminate called after|=== ASSERTION FAILED ===|\bPANIC$/;

/** Any other line that speaks of a failure, with the stack that follows it. */
const readFailure: Reader = (lines, from) => {
  const first = lines[from]!;
  if (isEpilogue(first)) return null;

  const isSerious = reportsFailure(first) || FATAL_LEVEL.test(first);
  if (!isSerious && !isFatal(first) && !ERROR_LEVEL.test(first)) return null;

  const next = HEADING.test(first)
    ? findIndexFrom(lines, from + 1, (line) => /\p{L}/u.test(line), HEADING_LINES_MAX)
    : -1;
  const message = next === -1 ? [first] : [first, lines[next]!];
  const after = Math.max(from, next) + 1;
  // Rust prints the values that an assertion has compared.
  const values = lines.slice(after, after + 2).filter((line) => /^\s*(?:left|right): /.test(line));
  const { stack, to } = readStack(lines, after + values.length);

  let severity: ErrorReport["severity"] = isSerious ? "serious" : "minor";
  if (isFatal(first)) severity = "fatal";
  if (message.some((line) => ECHO.test(line))) severity = "minor";

  // A report of a data race has more stacks, and ends with a rule.
  const isRace = /^WARNING: (?:DATA RACE|ThreadSanitizer)/.test(first);
  const rule = isRace ? findIndexFrom(lines, to, (line) => /^=+$/.test(line)) : -1;
  return {
    severity,
    message,
    stack: [...values.map((line) => line.trim()), ...stack],
    from,
    to: Math.max(to, rule + 1),
  };
};

/** So many lines may stand between an error and its stack, such as the address of a signal. */
const HEADING_LINES_MAX = 8;

const FRAMES = [
  AT_FRAME,
  /^\s*#\d+ /, // sanitizers and gdb
  /^\s+\d+: +\S/, // Rust, and the native stack of Node.js
  /\([^\s(]*\+0x[\da-f]+\) ?\[0x[\da-f]+\]$/, // glibc
  /^\s*File ".*", line \d+ in /, // Python, after a signal
];
/** Go and Rust print the place of a frame below its function. */
const PLACE = /^\s+(?:at )?(\S+\.(?:go|rs|s):\d+(?::\d+)?)(?: \+0x.*)?$/;
/** The frames in which Go and Rust begin to panic are the same for all errors. */
const OF_RUNTIME =
  /^(?:runtime\.|panic\()|\/rustc\/\w+\/library\/|^\d+: +(?:0x\w+ - <*)?(?:(?:core|std)[:[]|_*rust)/;
/** After an overflow, Go prints the stack of its runtime before that of the program. */
const RUNNING_GOROUTINE = /^goroutine \d+ .*\[running/;

/** Reads the first stack that begins soon after this index. `to` is the index after it, or `from` if there is none. */
function readStack(lines: readonly string[], from: number): Pick<ErrorReport, "stack" | "to"> {
  const findPlace = (at: number): string | undefined => PLACE.exec(lines[at + 1] ?? "")?.[1];
  const isFrame = (line: string, at: number): boolean =>
    findPlace(at) !== undefined || FRAMES.some((frame) => frame.test(line));
  // The stack after another error is not this one's.
  const isOther = (line: string): boolean =>
    /^\S/.test(line) &&
    (isFatal(line) || reportsFailure(line) || EXCEPTION.test(line) || TRACEBACK.test(line));

  let at = findIndexFrom(
    lines,
    from,
    (line, i) => isFrame(line, i) || isOther(line),
    HEADING_LINES_MAX,
  );
  if (at === -1 || !isFrame(lines[at]!, at)) return { stack: [], to: from };

  const frames: string[] = [];
  while (at < lines.length && isFrame(lines[at]!, at)) {
    const line = lines[at]!.trim();
    const place = findPlace(at);
    // The arguments that Go prints are only addresses.
    frames.push(place === undefined ? line : `${line.replace(/\([^()]*\)$/, "()")} at ${place}`);
    at += place === undefined ? 1 : 2;
  }
  const own = frames.filter((frame) => !OF_RUNTIME.test(frame));
  if (own.length > 0) return { stack: own, to: at };
  return RUNNING_GOROUTINE.test(lines[at] ?? "") ? readStack(lines, at) : { stack: frames, to: at };
}

/** The index of the first of `count` lines from this index on that matches, or -1. */
function findIndexFrom(
  lines: readonly string[],
  from: number,
  matches: (line: string, index: number) => boolean,
  count = Infinity,
): number {
  const end = Math.min(lines.length, from + count);
  for (let at = from; at < end; at++) if (matches(lines[at]!, at)) return at;
  return -1;
}
