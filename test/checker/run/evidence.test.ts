/** A pass needs evidence. Each test removes or changes one piece of a complete history. */

import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { expectStatus } from "../../support/wording.js";
import {
  COMPLETE,
  call,
  exit,
  fault,
  inject,
  judge,
  type Line,
  note,
  STALE,
  UNPROMISED,
} from "./complete-run.js";

test("a complete history is valid", () => {
  expect(judge({})).toMatch(/^valid/);
});

test.each<[string, Partial<typeof COMPLETE>]>([
  ["was interrupted", { end: note("end", { interrupted: true }) }],
  ["has no end", { end: [] }],
  ["has no start", { start: [] }],
  [
    "has no final write",
    { write: call("n1", "read", 1), readN1: [], readN2: call("n2", "read", 1) },
  ],
  [
    "served writes only after its main phase",
    { early: [...call("n1", "write", 1, "fail")], during: call("n1", "read", null) },
  ],
  [
    "served almost nothing in its main phase",
    { during: Array.from({ length: 40 }, () => call("n1", "read", null, "fail")).flat() },
  ],
  ["has no final reads", { reads: [] }],
  [
    "ends with a lock that is not free",
    { readN2: [...COMPLETE.readN2, ...call("n1", "acquire", null, "fail")], reads: [] },
  ],
  ["has a node that served only before", { readN2: call("n2", "read", null, "fail") }],
  ["has no final phase", { final: [] }],
])("a run that %s is unknown, even if inconclusive runs are allowed", (_, changes) => {
  const strict = judge(changes, { allowUntested: false });
  expect(expectStatus("unknown", strict)).toMatchSnapshot();
  const lenient = judge(changes, { allowUntested: true });
  expect(expectStatus("unknown", lenient)).toMatchSnapshot("allowed");
});

test("a violation stays one if the run was interrupted later", () => {
  expect(judge({ during: call("n1", "read", 7), end: note("end", { interrupted: true }) })).toMatch(
    /^invalid: not lin/,
  );
});

const BASELINE = note("baseline", { services: [{ node: "n2", kind: "write" }], rate: 500 });

/** The history takes 0.1 s for each event. `before`: what is recorded during the wait. */
const lose = (before: readonly Line[] = [], starvedShare = 0) => ({
  start: [...COMPLETE.start, ...BASELINE],
  early: [...note("trial", { name: "n2 down" }), ...COMPLETE.early],
  final: [
    ...before,
    ...note("unrecovered", {
      lost: [{ node: "n2", kind: "write", error: "HTTP 503" }],
      waitedMs: 1000,
      starvedShare,
    }),
    ...COMPLETE.final,
  ],
});

const REVERTED = note("reverted");

test("a reply in a new form excuses a hang only if it came after the faults had ended", () => {
  const reply = note("excused", { reason: "unknown-reply", example: "HTTP 202" });

  expect(judge(lose([...REVERTED, ...reply]))).toMatch(/^unknown: .*answered writes in a new form/);
  expect(judge(lose([...reply, ...REVERTED]))).toMatch(/^invalid/);
});

test("no other excuse after the faults excuses a hang", () => {
  const reply = note("excused", { reason: "error-reply", example: "HTTP 200: no leader" });
  expect(judge(lose([...REVERTED, ...reply]))).toMatch(/^invalid/);
});

test("a node that mostly waited for a processor is not accused", () => {
  expect(judge(lose([], 0.8))).toMatch(/^unknown: .*waited for a processor for 80 % of that time/);
  expect(judge(lose([], 0.3))).toMatch(/^invalid/);
});

test("a database that no longer serves what it served in the baseline did not recover", () => {
  expect(expectStatus("invalid", judge(lose()))).toMatchInlineSnapshot(
    `"1 s after the trial "n2 down", n2 serves no write ("HTTP 503"). Such requests worked earlier. To allow more time than the default, set --recovery-timeout."`,
  );
});

test("a history that shows the service again is not accused, unless it missed a limit of the user", () => {
  const judgeLate = (isUserLimit: boolean) => {
    const lost = [{ node: "n2", kind: "read", error: "HTTP 503" }];
    const givenUp = note("unrecovered", { lost, waitedMs: 1000, isUserLimit });
    const start = [...COMPLETE.start, ...note("baseline", { services: [] })];
    return judge({ ...lose(), start, final: [...givenUp, ...COMPLETE.final] });
  };
  expect(expectStatus("unknown", judgeLate(false))).toMatchInlineSnapshot(
    `"Inconclusive: the database served again only after kvtest had given up waiting for it."`,
  );
  expect(judgeLate(true)).toMatch(/^invalid: .*n2 serves no read/);
});

test("one timeout before the first fault does not excuse a database that never recovers", () => {
  const timeout = call("n1", "write", 1, "info").map((line) => ({ ...line, process: 1 }));
  expect(judge({ ...lose(), early: [...lose().early, ...timeout] })).toMatch(/^invalid/);
});

test("without a baseline, a database that does not recover is not accused, whether there was a fault or not", () => {
  expect(
    expectStatus("unknown", judge({ ...lose(), start: COMPLETE.start })),
  ).toMatchInlineSnapshot(
    `"Inconclusive: 1 s after the trial "n2 down", n2 serves no write ("HTTP 503"), but the history does not record what it served before."`,
  );
  expect(judge({ ...lose(), start: note("start", {}), begin: [], heal: [] })).toMatch(/^unknown/);
});

test("late timers excuse a missed deadline only if they took most of the wait", () => {
  expect(expectStatus("unknown", judge(lose(note("late", { ms: 600 }))))).toMatchInlineSnapshot(
    `"Inconclusive: 1 s after the trial "n2 down", n2 serves no write ("HTTP 503"), but the machine was too busy to run kvtest for 1 s of that time; n1 served no operation even without faults (""); if that is intended, add "clientNodes: leader" or "clientNodes: [n2]" to the definition."`,
  );
  expect(judge(lose(note("late", { ms: 400 })))).toMatch(/^invalid/);
  const earlier = [
    ...note("late", { ms: 60_000 }),
    ...Array.from({ length: 10 }, () => note("leader")).flat(),
  ];
  expect(judge(lose(earlier))).toMatch(/^invalid/);
});

test("a full disk excuses a later crash or missed deadline, but no earlier crash and no contradiction", () => {
  const full = note("unwritable", "the disk of runs/a was full");
  expect(expectStatus("unknown", judge(lose(full)))).toMatchInlineSnapshot(
    `"Inconclusive: 1 s after the trial "n2 down", n2 serves no write ("HTTP 503"), but the disk of runs/a was full; the disk of runs/a was full; n1 served no operation even without faults (""); if that is intended, add "clientNodes: leader" or "clientNodes: [n2]" to the definition."`,
  );
  expect(
    expectStatus("unknown", judge({ during: [...COMPLETE.during, ...full, ...exit()] })),
  ).toMatchInlineSnapshot(`"Inconclusive: the disk of runs/a was full."`);
  expect(judge({ during: [...COMPLETE.during, ...exit(), ...full] })).toMatch(/^invalid/);
  expect(
    judge({ during: [...full, ...note("late", { ms: 60_000 }), ...call("n1", "read", 7)] }),
  ).toMatch(/^invalid/);
});

test("a trial whose leader was not found is listed as not tested", () => {
  const trial = note("trial", { name: "leader down", cast: { node: "n1", isConfirmed: false } });
  expect(
    expectStatus("valid", judge({ early: [...trial, ...COMPLETE.early] })),
  ).toMatchInlineSnapshot(
    `"all 6 operations on 1 key are linearizable. Served by: n1 (reads and writes); n2 (reads). Read back: the last write to each of 1 key, of 1 acknowledged write in all. Not tested: leader down (no leader was found, so it may have hit other nodes)."`,
  );
});

test("a run whose planned trials did not all begin does not pass", () => {
  expect(
    expectStatus(
      "unknown",
      judge({ final: [...note("left-out", { faults: ["f2"] }), ...COMPLETE.final] }),
    ),
  ).toMatchInlineSnapshot(`"Inconclusive: 1 planned fault never began."`);
});

test("a pass names its trials, what was read back, and what was not tested", () => {
  const untested = [{ what: "deletes", why: "no request" }];
  const start = note("start", { faults: ["f1"], serving: [], untested });
  expect(expectStatus("valid", judge({ start, early: lose().early }))).toMatchInlineSnapshot(
    `"all 6 operations on 1 key are linearizable. Served by: n1 (reads and writes); n2 (reads). Trials: n2 down. Read back: the last write to each of 1 key, of 1 acknowledged write in all. Not tested: deletes (no request)."`,
  );
});

test("a kind of fault is not listed as untested if it has taken effect in another trial", () => {
  const judgeAfter = (kind: string): string => {
    const idle = [...note("trial", { name: kind }), ...inject(kind, {}, { effective: false })];
    const changes = { early: lose().early, final: [...idle, ...COMPLETE.final] };
    return judge(changes, { allowUntested: true });
  };
  expect(judgeAfter("pause")).toContain("Not tested: pause (no effect)");
  expect(judgeAfter("kill")).not.toContain("no effect)");
});

test("a pass names what a fault could not reach", () => {
  const untested = [{ what: "power failures for index (mmap)", why: "it is not known" }];
  const heal = [{ ...COMPLETE.heal[0], value: { effective: true, untested } }];
  expect(expectStatus("valid", judge({ heal }))).toContain(
    "Not tested: power failures for index (mmap) (it is not known).",
  );
});

test("a power failure that has spared the file with the data is no pass", () => {
  const untested = [{ what: "power failures for log (mmap)", why: "use root", preventsPass: true }];
  const heal = [{ ...COMPLETE.heal[0], value: { effective: true, untested } }];
  expect(expectStatus("unknown", judge({ heal }))).toContain("that file has the data: use root");
});

test("a pass names the nodes that served, and what they served", () => {
  expect(expectStatus("valid", judge({}))).toMatchInlineSnapshot(
    `"all 6 operations on 1 key are linearizable. Served by: n1 (reads and writes); n2 (reads). Read back: the last write to each of 1 key, of 1 acknowledged write in all."`,
  );
  const during = [
    ...COMPLETE.during,
    ...call("n3", "read", null, "fail"),
    ...call("n2", "write", 1, "fail"),
  ];
  expect(expectStatus("valid", judge({ during }))).toMatchInlineSnapshot(
    `"all 6 operations on 1 key are linearizable. Served by: n1 (reads and writes); n2 (reads); n3 (nothing). Read back: the last write to each of 1 key, of 1 acknowledged write in all."`,
  );
});

test("a pass names the files that nodes started with, and nodes that share files never pass", () => {
  const withFiles = (files: Json) => judge({ end: [...COMPLETE.end, ...note("files", files)] });
  expect(
    expectStatus("valid", withFiles({ earlier: ["data/wal"], shared: [] })),
  ).toMatchInlineSnapshot(
    `"all 6 operations on 1 key are linearizable. Served by: n1 (reads and writes); n2 (reads). Read back: the last write to each of 1 key, of 1 acknowledged write in all. Files from before the run: data/wal."`,
  );
  expect(
    expectStatus("unknown", withFiles({ earlier: [], shared: ["data/wal"] })),
  ).toMatchInlineSnapshot(`"Inconclusive: the nodes share files, such as data/wal."`);
});

test("a node that exits by itself or does not start again fails the run", () => {
  expect(
    expectStatus("invalid", judge({ during: [...COMPLETE.during, ...exit()] })),
  ).toMatchInlineSnapshot(
    `"n2 exited by itself (exit code 2) at 0.8 s. Its log says: panic: oops"`,
  );
  expect(
    expectStatus(
      "invalid",
      judge({ during: [...COMPLETE.during, ...exit({ state: "starting" })] }),
    ),
  ).toMatchInlineSnapshot(
    `"n2 did not start again (exit code 2) at 0.8 s. Its log says: panic: oops"`,
  );
  expect(
    expectStatus("invalid", judge({ reads: [...exit({ state: "not-ready" }), ...COMPLETE.reads] })),
  ).toMatchInlineSnapshot(
    `"n2 did not start again (exit code 2) at 1.6 s. To allow more time, set --recovery-timeout. Its log says: panic: oops"`,
  );
});

test.each<[string, readonly Line[]]>([
  ["a fault allows it", exit({ allowed: "its disk failed" })],
  ["it was only slow during the faults", exit({ state: "not-ready" })],
  ["its port was taken", exit({ state: "starting", log: ["bind: Address already in use"] })],
  [
    "another fault kept it from starting",
    [...fault("f2", "begin"), ...exit({ state: "starting" }), ...fault("f2", "end")],
  ],
])("a node that works at the end is not blamed for an exit if %s", (_, lines) => {
  expect(judge({ during: [...COMPLETE.during, ...lines] })).toMatch(/^valid/);
  expect(judge({ during: [...COMPLETE.during, ...lines], readN2: [] })).toMatch(/^unknown/);
});

test("a node that got the signal which ended the run is not blamed", () => {
  const ended = exit({ status: "signal SIGTERM" });
  const during = [...COMPLETE.during, ...ended, ...note("stopping", null)];
  expect(judge({ during, end: note("end", { interrupted: true }) })).toMatch(/^unknown/);
  expect(judge({ during })).toMatch(/^invalid/);
});

test("an interruption does not excuse a node that a signal has ended long before", () => {
  const during = [...exit({ status: "signal SIGKILL" }), ...COMPLETE.during];
  const end = [...note("stopping", null), ...note("end", { interrupted: true })];
  expect(judge({ during, end })).toMatch(/^invalid/);
});

test("if nothing is expected, the verdict is unknown and says what was observed", () => {
  expect(
    expectStatus(
      "unknown",
      judge({ during: call("n1", "read", null) }, { expectedChecks: [], informational: undefined }),
    ),
  ).toMatchInlineSnapshot(
    `"Inconclusive: the database promises nothing in this test, so say what you expect with --expect. Observed: not linearizable, stale reads; lost writes: ?."`,
  );
});

test("a violation after damage that the database does not promise to survive is unknown, and never valid", () => {
  const during = [...inject("damage", { damage: { kind: "flip" } }), ...STALE];
  expect(expectStatus("unknown", judge({ during }, UNPROMISED))).toMatchInlineSnapshot(
    `"Inconclusive: the flipped bit at 0.600 s changed files, which the database does not promise to survive; require that with --expect. Observed: not linearizable."`,
  );
  expect(judge({ during })).toMatch(/^invalid/);
});

test.each<[string, readonly Line[]]>([
  [
    "damage that was never done",
    inject("damage", { nothing: "failed: no such file" }, { effective: false }),
  ],
  ["a power failure", inject("damage", { damage: { kind: "lose-unsynced" } })],
  ["a torn write", inject("damage", { damage: { kind: "torn" } })],
  ["a fault that the database promises to survive", inject("wipe")],
  ["a kill", inject("kill")],
])("%s excuses no violation", (_, lines) => {
  expect(judge({ during: [...lines, ...STALE] }, UNPROMISED)).toMatch(/^invalid: not linearizable/);
});

test("a stale read stays a violation if files are damaged later", () => {
  expect(judge({ during: [...STALE, ...inject("damage"), ...STALE] }, UNPROMISED)).toMatch(
    /^invalid: not linearizable/,
  );
});

test("an operation that is open when the damage begins proves nothing, and may explain a read", () => {
  const around = ([invocation, completion]: readonly Line[], before: readonly Line[] = []) => [
    { ...invocation, process: 1 },
    ...before,
    ...inject("damage"),
    { ...completion, process: 1 },
  ];

  expect(judge({ during: around(STALE) }, UNPROMISED)).toMatch(/^unknown/);
  const explained = around(call("n1", "write", 7), call("n1", "read", 7));
  expect(judge({ during: [...explained, ...STALE] }, UNPROMISED)).toMatch(/^unknown/);
});

test("a logged failure is reported, and fails the run if it is forbidden and nothing explains it", () => {
  const log = (isForbidden: boolean) => note("logged", { node: "n2", text: "panic", isForbidden });
  const judgeLines = (...lines: readonly (readonly Line[])[]) =>
    judge({ during: [...COMPLETE.during, ...lines.flat()] }, UNPROMISED);

  expect(judgeLines(log(false))).toMatch(/^valid: .*n2 logged "panic"\./);
  expect(expectStatus("invalid", judgeLines(log(false), log(true)))).toMatchInlineSnapshot(
    `"n2 logged "panic" (and 1 more line)."`,
  );
  expect(judgeLines(log(true), inject("damage"))).toMatch(/^invalid/);
  expect(judgeLines(log(false), inject("damage"), log(true))).toMatch(/^unknown/);
  expect(judgeLines(note("unwritable", "the disk was full"), log(true))).toMatch(/^unknown/);
});

test("damage excuses neither an earlier crash nor what a checker of the user finds", () => {
  expect(
    expectStatus("invalid", judge({ during: [...exit(), ...inject("damage")] }, UNPROMISED)),
  ).toMatchInlineSnapshot(
    `"n2 exited by itself (exit code 2) at 0.6 s. Its log says: panic: oops"`,
  );
  const checkers = [{ name: "mine", check: () => ({ status: "invalid", because: "no" }) as const }];
  expect(judge({ during: inject("damage") }, { ...UNPROMISED, checkers })).toBe(
    "invalid: mine: no",
  );
});

test("allowing inconclusive runs hides neither a violation nor a crash, and passes no history without operations", () => {
  expect(judge({ during: STALE }, { allowUntested: true })).toMatch(/^invalid/);
  expect(judge({ during: exit() }, { allowUntested: true })).toMatch(/^invalid/);
  const nothing = Object.fromEntries(Object.keys(COMPLETE).map((part) => [part, []]));
  expect(judge({ ...nothing, during: inject("kill") }, { allowUntested: true })).toMatch(
    /^unknown/,
  );
});

test("a checker of the user replaces only the expectation of its name, and no evidence", () => {
  const accept = (name: string) => ({
    checkers: [{ name, check: () => ({ status: "valid", because: "" }) as const }],
  });
  expect(judge({ during: STALE }, accept("linearizable"))).toMatch(/^valid/);
  expect(judge({ during: STALE }, accept("fresh"))).toMatch(/^invalid/);
  expect(judge({ during: exit() }, accept("survived"))).toMatch(/^invalid/);
  expect(judge({ reads: [] }, accept("completed"))).toMatch(/^unknown/);
  expect(judge({ during: [] }, accept("tested"))).toMatch(/^unknown/);
});

test("an expectation is checked even if it is not among the informational checks, and is unknown without a checker", () => {
  expect(judge({ during: STALE }, { informational: [] })).toMatch(/^invalid/);
  expect(
    expectStatus("unknown", judge({}, { expectedChecks: ["linearizable", "bank"] })),
  ).toMatchInlineSnapshot(
    `"undecided whether "bank" holds: no checker for registers decides this check"`,
  );
});

test("a read of a write that was reported as failed is a violation", () => {
  expect(judge({ during: [...call("n1", "write", 7, "fail"), ...call("n1", "read", 7)] })).toMatch(
    /^invalid/,
  );
});

test.each<[string, Line, readonly Line[], string]>([
  ["nothing allows it", {}, inject("pause", {}, { effective: false }), "unknown"],
  [
    "another kind is optional",
    { optional: ["kill"] },
    inject("pause", {}, { effective: false }),
    "unknown",
  ],
  [
    "its kind is optional",
    { optional: ["pause"] },
    inject("pause", {}, { effective: false }),
    "valid",
  ],
  [
    "the permission is malformed",
    { optional: "pause" },
    inject("pause", {}, { effective: false }),
    "unknown",
  ],
  [
    "the nodes went around it",
    { optional: ["kill"] },
    inject("kill", {}, { effective: false, bypassed: true }),
    "unknown",
  ],
  ["it never began", { optional: ["pause"] }, [], "unknown"],
  [
    "it is stuck",
    { optional: ["pause"] },
    inject("pause", {}, { effective: false, stuck: true }),
    "unknown",
  ],
])("the verdict on a fault without effect follows the plan: %s", (_, plan, lines, status) => {
  const start = note("start", { faults: ["f1", "f2"], serving: [], ...plan });
  expect(judge({ start, during: [...COMPLETE.during, ...lines] }).split(":")[0]).toBe(status);
});

test.each<[string, Partial<typeof COMPLETE>]>([
  ["a running node logs that a port is in use", { during: exit({ log: ["EADDRINUSE"] }) }],
  ["its allowance is no reason", { during: exit({ allowed: true }) }],
  [
    "it crashes in a run that is interrupted",
    { during: exit({ status: "signal SIGSEGV" }), end: [] },
  ],
  ["another exit is allowed", { during: [...exit({ allowed: "its disk failed" }), ...exit()] }],
])("a node is blamed for an exit although %s", (_, changes) => {
  expect(judge(changes)).toMatch(/^invalid: n2 exited by itself/);
});

test("availability counts neither unknown outcomes nor the final phase", () => {
  const during = call("n1", "write", 1, "info").map((line) => ({ ...line, process: 1 }));
  expect(judge({ during }, { expectedChecks: ["available"], availability: 0.7 })).toMatch(
    /^invalid: available: 2 of 3/,
  );
});

test.each<[string, number, Line, string]>([
  ["agree", 2, { outcome: "agreed" }, "valid"],
  ["differ and have stalled", 1, { outcome: "stalled" }, "invalid"],
  ["differ and do not replicate", 1, { outcome: "not-replicating" }, "unknown"],
  ["agree while they are changing", 2, { outcome: "changing" }, "unknown"],
  ["agree, but one was skipped", 2, { outcome: "agreed", skipped: ["n3"] }, "unknown"],
])("only replicas at rest decide convergence: they %s", (_, second, wait, status) => {
  const dump = (node: string, value: number) => call(node, "dump", { k: [value] });
  const reads = [...COMPLETE.reads, ...dump("n1", 2), ...dump("n2", second)];
  const end = [
    ...note("replicas", { nodes: ["n1", "n2"], expectsConvergence: true, ...wait }),
    ...COMPLETE.end,
  ];
  expect(judge({ reads, end }).split(":")[0]).toBe(status);
});

test("replicas that agree at the end do not erase that they had diverged after an earlier trial", () => {
  const compare = (first: number, second: number, outcome: string) => [
    ...call("n1", "dump", { k: [first] }),
    ...call("n2", "dump", { k: [second] }),
    ...note("replicas", { nodes: ["n1", "n2"], expectsConvergence: true, outcome }),
  ];
  const early = [...COMPLETE.early, ...call("n1", "write", 3), ...call("n1", "write", 1)];
  const judgeAfter = (trial: readonly Line[]) =>
    judge({
      early,
      heal: [...COMPLETE.heal, ...note("read-back"), ...trial],
      end: [...compare(2, 2, "agreed"), ...COMPLETE.end],
    });
  expect(judgeAfter(compare(1, 1, "agreed"))).toMatch(/^valid/);
  expect(judgeAfter(compare(1, 3, "stalled"))).toMatch(/^invalid: replicas diverged/);
});

const FILE = { start: [], begin: [], heal: [], final: [], reads: [], end: [] };

test("a history from elsewhere needs a successful read and write, and the history of a run its end", () => {
  expect(judge(FILE)).toMatch(/^valid/);
  expect(judge({ ...FILE, early: [], during: [], readN1: [], readN2: [] })).toMatchInlineSnapshot(
    `"unknown: Inconclusive: no read succeeded."`,
  );
  expect(
    judge({
      ...FILE,
      early: [],
      during: call("n1", "read", null),
      write: [],
      readN1: [],
      readN2: [],
    }),
  ).toMatchInlineSnapshot(`"unknown: Inconclusive: no write succeeded."`);
  expect(judge(FILE, { isRun: true })).toMatch(/^unknown/);
});

test("a checker that throws gives unknown", () => {
  const check = (): never => {
    throw new Error("oops");
  };
  expect(
    expectStatus("unknown", judge({}, { checkers: [{ name: "mine", check }] })),
  ).toMatchInlineSnapshot(`"undecided whether "mine" holds: the checker failed: oops"`);
});

test("only a start that overlaps another fault is excused, and none after the last fault", () => {
  const failed = exit({ state: "starting" });
  const other = [...fault("f2", "begin"), ...fault("f2", "end")];
  for (const lines of [
    [...other, ...failed],
    [...failed, ...other],
  ]) {
    expect(judge({ during: [...COMPLETE.during, ...lines] })).toMatch(/^invalid: n2 did not start/);
  }
  const during = (...lines: readonly (readonly Line[])[]) =>
    judge({ during: [...COMPLETE.during, ...lines.flat()] });
  expect(
    expectStatus("invalid", during(fault("f2", "begin"), exit(), fault("f2", "end"))),
  ).toMatchInlineSnapshot(
    `"n2 exited by itself (exit code 2) at 0.9 s. Its log says: panic: oops"`,
  );
  for (const line of ["address is already in use", "listen EADDRINUSE"]) {
    expect(during(exit({ state: "starting", log: ["starting", line] }))).toMatch(/^valid/);
  }
  expect(
    judge({ during: [...COMPLETE.during, ...exit()], end: note("end", { interrupted: true }) }),
  ).toMatch(/^invalid/);
});

test("a violation does not count after an action that may not have been undone", () => {
  const action = (end: object) =>
    inject("replace", { action: "replace" }, { effective: true, ...end });
  expect(judge({ during: [...action({}), ...STALE] })).toMatch(/^invalid/);
  expect(judge({ during: [...STALE, ...action({ mayRemain: true })] })).toMatch(/^invalid/);
  expect(judge({ during: [...action({ mayRemain: true }), ...STALE] })).toMatch(/^unknown/);
  expect(judge({ during: action({ stuck: true }) })).toMatch(/^unknown/);
});
