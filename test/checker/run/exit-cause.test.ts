/** The files in `logs` are the output of small programs that fail on purpose, and of real databases. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { groupBy } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { locateCrash } from "../../../checker/run/crash-place.js";
import { reportsFailure } from "../../../checker/run/error-reports.js";
import { classifyEnd, findCause, identifyCause } from "../../../checker/run/exit-cause.js";
import { findForm } from "../../../checker/run/log-form.js";
import { chooseSeed, rounds } from "../../support/rounds.js";

const DIR = join(import.meta.dirname, "logs");
const NAMES = readdirSync(DIR).map((file) => file.replace(".txt", ""));
const FAILED = NAMES.filter((name) => !name.endsWith("healthy"));

const split = (text: string): readonly string[] =>
  text
    .split("\n")
    .map((line) => line.trimEnd())
    .filter(Boolean);
const read = (name: string): string => readFileSync(join(DIR, `${name}.txt`), "utf8");

/** The databases have had a healthy start. The small programs have logged their first line before they were ready. */
function explain(name: string, text = read(name)) {
  const twin = `${name.split("-")[0]}-healthy`;
  return findCause(split(text), () =>
    NAMES.includes(twin) ? split(read(twin)) : split(text).slice(0, 1),
  );
}

const identify = (name: string, text = read(name), status = "exit code 1"): string =>
  identifyCause({ log: [], cause: explain(name, text), status });

const locate = (name: string, text = read(name)): string =>
  locateCrash({ log: [], cause: explain(name, text), status: "exit code 1" });

test("the place of a crash has the first frames of the program's own code", () => {
  expect(FAILED.map((name) => `${name}: ${locate(name)}`).join("\n")).toMatchInlineSnapshot(`
    "cpp-abort: no stack
    cpp-asan-segv: read_entry < main
    cpp-asan: read_entry < main
    cpp-assert: store.cpp
    cpp-free: no stack
    cpp-segv: no stack
    cpp-throw: no stack
    cpp-tsan: vote
    cpp-ubsan: store.cpp
    etcd-db: backend.newBackend < backend.New
    etcd-wal: no stack
    go-deadlock: main.main
    go-fatal: no stack
    go-http: main.(*Store).apply < main.main.func2
    go-index: main.(*Store).apply
    go-nil: main.(*Store).follow < main.main
    go-overflow: main.rec < main.rec
    go-race: main.main
    go-repanic: main.main.func2 < main.main
    java-caused: Store.load < Store.main
    java-logger: A.main
    java-oom: Store.main
    java-printed: Store.load < Store.main
    java-thread: Store.copy < Store.lambda$main$0
    node-assert: store.mjs
    node-cause: store.mjs
    node-deep: eval < eval-wrapper
    node-fields: loadIndex < store.mjs
    node-oom: no stack
    node-rejection: replicate < store.mjs
    node-string: no stack
    node-type: apply < Timeout._onTimeout
    node-worker: no stack
    postgres-child: no stack
    postgres-wal: no stack
    python-assert: check < store.py
    python-chained: apply < store.py
    python-group: f
    python-key: lookup < store.py
    python-process: lookup
    python-segv: store.py
    python-task: lookup < copy
    python-thread: lookup
    redis-aof: no stack
    redis-assert: debugCommand < call
    redis-panic: debugCommand < call
    redis-segfault: debugCommand
    rust-full-backtrace: r::main < main
    rust-index-backtrace: store::apply < store::main
    rust-index: store.rs
    rust-poison: r::main::{{closure}}
    rust-result: no stack
    rust-thread: store.rs
    rust-unwrap: store.rs"
  `);
});

test("the place of a crash stays the same when its code moves to other lines", () => {
  for (const name of FAILED) {
    const moved = read(name).replaceAll(/(\.\w+:|, line )(\d+)/g, "$11$2");
    expect([name, locate(name, moved)]).toEqual([name, locate(name)]);
  }
});

test("each real log shows the line that says why, and the top of its stack", async () => {
  const shown = FAILED.map((name) => {
    const { kind, lines } = explain(name);
    const quoted = lines.slice(0, 6).map((line) => `  ${line.slice(0, 160)}`);
    return [`${name} (${kind}): ${identify(name)}`, ...quoted].join("\n");
  });
  await expect(`${shown.join("\n\n")}\n`).toMatchFileSnapshot("__snapshots__/exit-causes.txt");
});

test.each(["etcd-healthy", "redis-healthy", "postgres-healthy"])(
  "%s has no failure, and nothing new",
  (name) => {
    expect(split(read(name)).filter(reportsFailure)).toEqual([]);
    expect(explain(name)).toEqual({ kind: "new", why: "", lines: [] });
  },
);

test.each([
  ["java-thread", 'Exception in thread "copier-1" java.lang.NullPointerException'],
  ["python-thread", "Exception in thread Thread-1"],
  ["python-process", "Process Process-1:"],
  ["python-task", "Task exception was never retrieved"],
  ["rust-thread", "thread 'copier-1'"],
  ["go-http", "panic serving"],
  ["go-race", "WARNING: DATA RACE"],
  ["cpp-tsan", "ThreadSanitizer: data race"],
  ["cpp-asan", "AddressSanitizer: heap-use-after-free"],
  ["cpp-ubsan", "runtime error: signed integer overflow"],
  ["postgres-child", "terminated by signal 11"],
])("%s is reported while the node runs on", (name, words) => {
  expect(split(read(name)).find(reportsFailure)).toContain(words);
});

test("a child process that a fault has killed is no failure", () => {
  expect(
    reportsFailure("LOG:  server process (PID 18345) was terminated by signal 9: Killed"),
  ).toBe(false);
});

test("only the logs of the same error have the same identity", () => {
  const groups = groupBy(FAILED, (name) => identify(name));
  expect(Object.values(groups).filter(({ length }) => length > 1)).toEqual([
    ["python-key", "python-process", "python-task", "python-thread"],
    ["rust-index-backtrace", "rust-index"],
  ]);
});

const word = fc.stringMatching(/^[g-z]{3,9}$/);
const variation = fc.record({
  shift: fc.integer({ min: 1, max: 99_999 }),
  folders: fc.array(word, { minLength: 1, maxLength: 4 }),
  key: word,
  thread: word,
  date: fc.constantFrom("09 Feb", "28 Dec"),
});

test("an identity does not depend on numbers, addresses, paths, times, keys and threads", () => {
  const property = fc.property(variation, ({ shift, folders, key, thread, date }) => {
    const vary = (text: string): string =>
      text
        .replaceAll(/\/app\b|\/srv\/n1/g, `/${folders.join("/")}`)
        .replaceAll(/\bk\d\b/g, key)
        .replaceAll(/copier-1|Thread-1/g, thread)
        .replaceAll("04 Jan", date)
        .replaceAll(/0x[\da-f]+/g, `0x${(shift * 0xabcdef).toString(16)}`)
        .replaceAll(/(?<!signal:? |\w)\d+\b/g, (digits) => String(Number(digits) + shift));
    for (const name of FAILED) expect(identify(name, vary(read(name))), name).toBe(identify(name));
  });
  fc.assert(property, { numRuns: rounds(60), seed: chooseSeed("variations of logs") });
});

test.each([
  [
    "TypeError: Cannot read properties of undefined (reading 'term')",
    "TypeError: Cannot read properties of undefined (reading 'value')",
  ],
  ["Assertion `a < b' failed.", "Assertion `a > b' failed."],
  ['level=fatal msg="no log"', 'level=fatal msg="no snapshot"'],
  ['Error: "the log is short"', 'Error: "the index is broken"'],
  ["Utf8Error", "Base64Error"],
])("%j and %j have different forms", (one, other) => {
  expect(findForm(one)).not.toBe(findForm(other));
});

test.each([
  ["KeyError: 'a b'", "KeyError: b'\\xff'"],
  ["[main] lost key=left after 5 ms", "[pool-2-thread-1] lost key=right after 1.5 s"],
  ["Exception in thread copier (run):", "Exception in thread Thread-7 (run):"],
  ["votes [1, 2, 3] of n1", "votes [] of n3"],
  ["Mon Jan  4 3:04 PM peer deadbeefcafe is gone", "Tue Feb 16 9:10 AM peer 8e9e05c52164 is gone"],
])("%j and %j have the same form", (one, other) => {
  expect(findForm(one)).toBe(findForm(other));
});

const ticks = (count: number): string =>
  Array.from({ length: count }, (_, i) => `tick ${i}\n`).join("");

test("an error that nobody recognises is shown before routine lines and a farewell", () => {
  const text = `started\n${ticks(5)}the index is broken\n${ticks(100)}shutting down\n`;
  expect(explain("store", text).lines).toEqual(["tick 0", "the index is broken", "shutting down"]);
  expect(identify("store", text)).toBe("the index is broken");
});

test.each(["python-key", "java-printed", "go-http", "rust-thread"])(
  "an error as in %s is not the cause if the node went on",
  (name) => {
    const survived = `${read(name)}${ticks(3)}`;
    expect(identify(name, `${survived}the index is broken`)).toBe("the index is broken");
    expect(identify(name, survived + read("go-nil"))).toBe(identify("go-nil"));
    expect(identify(name, `${read(name)}flushing the log\nbye`)).toBe(identify(name));
  },
);

test.each([
  "7:M 05 Jan 2027 09:28:35.175 # Redis 6.2.5 crashed by signal: 6, si_code: -6",
  "SIGABRT: abort",
  "Fatal Python error: Aborted",
])("a failed assertion is the cause, and not the abort that follows it: %s", (abort) => {
  const assertion = "store: log.c:25: append: Assertion `index > 0' failed.";
  expect(findCause([assertion, "=== report ===", abort]).why).toBe(assertion);
  // That of a child process may be long ago.
  expect(findCause([assertion, ...split(ticks(20)), abort]).why).toBe(abort);
});

test("a line of a structured logger is reduced to its message", () => {
  const line = {
    level: "fatal",
    ts: 1,
    msg: "cannot start",
    error: "no log",
    stacktrace: "main.load\n\t/app/main.go:7",
  };
  expect(findCause([JSON.stringify(line)]).lines).toEqual([
    "fatal: cannot start: no log",
    "main.load at /app/main.go:7",
  ]);
});

test("the status identifies an exit without a new line, or by a signal that comes without warning", () => {
  expect(identify("store", "started\nno index\nAborted (core dumped)", "exit code 134")).toBe(
    "no index",
  );
  expect(identify("store", "started", "exit code 3")).toBe("exit code 3");
  expect(identify("store", "started", "not ready within 10.2 s")).toBe("not ready");
  expect(identify("store", "started\nis leader", "signal SIGSEGV")).toBe("signal SIGSEGV");
  expect(identify("store", "started\nthe index is broken", "signal SIGABRT")).toBe(
    "the index is broken",
  );
});

test("a line that gives a reason for the end is no farewell, however long it is", () => {
  const reason = `${"very ".repeat(200)}bad index, exiting`;
  expect(explain("store", `started\nis leader\n${reason}\nINFO server stopped`).why).toBe(reason);
});

test.each([
  ["exit code 1", "error: this member was removed", "exit"],
  ["exit code 0", "panic: recovered long ago", "exit"],
  ["signal SIGKILL", "panic: recovered long ago", "exit"],
  ["exit code 2", "panic: cannot sync", "panic"],
  ["exit code 101", "thread 'worker' panicked at src/log.rs:3:5:\nremoved", "panic"],
  ["exit code 1", read("python-key"), "panic"],
  ["exit code 1", `${read("python-thread")}this member was removed`, "exit"],
  ["signal SIGABRT", "", "panic"],
  ["exit code 134", "", "panic"],
  ["signal SIGSEGV", "", "defect"],
  ["exit code 139", "", "defect"],
  ["exit code 2", "panic: runtime error: invalid memory address", "defect"],
])("an end with %s after the line %j is of the kind %s", (status, line, kind) => {
  expect(classifyEnd({ status, log: split(line) })).toBe(kind);
});
