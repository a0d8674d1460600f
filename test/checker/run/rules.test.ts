/** Each rule of a run has a history just inside of it, and one just outside. */

import { expect, test } from "vitest";
import { findDetails } from "../../../checker/checks.js";
import type { Json } from "../../../checker/history/event.js";
import {
  type CustomResult,
  type JudgeOptions,
  judgeHistory,
  linearizable,
} from "../../../checker/judge.js";
import { defineModel } from "../../../checker/model/user.js";
import { listServiceKinds } from "../../../checker/run/services.js";
import { checkTested } from "../../../checker/run/tested.js";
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
  toHistory,
} from "./complete-run.js";

type Changes = Partial<typeof COMPLETE>;

const decide = (changes: Changes, options?: Partial<JudgeOptions>) =>
  judge(changes, options).split(":")[0];
const plan = (fields: Line, after: readonly Line[] = []): Changes => ({
  start: [...note("start", { serving: ["n1", "n2"], ...fields }), ...after],
});
const during = (...pieces: readonly (readonly Line[])[]): Changes => ({
  during: [...COMPLETE.during, ...pieces.flat()],
});
const repeat = (times: number, lines: readonly Line[]) =>
  Array.from({ length: times }, () => lines).flat();
const withError = ([invocation, completion]: readonly Line[], error: string) => [
  invocation!,
  { ...completion, error },
];
const FAILED = call("n1", "read", null, "fail");

test("a key or value that came back changed, or broke a node, fails the run", () => {
  const remarks = [{ what: "long keys", why: "n1 failed" }];
  expect(decide(plan({ changed: remarks }))).toBe("invalid");
  expect(decide(plan({ harmful: remarks }))).toBe("invalid");
});

test("every node that serves clients must have answered in the baseline, if any has", () => {
  const answeredBy = (...nodes: readonly string[]) =>
    plan({}, note("baseline", { services: nodes.map((node) => ({ node, kind: "read" })) }));
  expect(decide(answeredBy("n1", "n2"))).toBe("valid");
  expect(decide(answeredBy())).toBe("valid");
  expect(expectStatus("unknown", judge(answeredBy("n1")))).toMatchInlineSnapshot(
    `"Inconclusive: n2 served no operation even without faults (""); if that is intended, add "clientNodes: leader" or "clientNodes: [n1]" to the definition."`,
  );
});

test("a node that the definition names for writes must accept one, if it gets any", () => {
  const writing = plan({ writing: ["n1", "n2"] });
  const refused = call("n2", "write", 1, "fail");
  expect(decide(writing)).toBe("valid");
  expect(decide({ ...plan({ writing: ["n1"] }), ...during(refused) })).toBe("valid");
  expect(decide({ ...writing, ...during(refused) })).toBe("unknown");
  expect(decide({ ...writing, ...during(refused, call("n2", "write", 1)) })).toBe("valid");
});

test("one success in twenty operations of the trials is enough", () => {
  expect(decide(during(repeat(57, FAILED)))).toBe("valid");
  expect(decide(during(repeat(58, FAILED)))).toBe("unknown");
});

test("availability may be exactly the required one, but needs operations", () => {
  const options = {
    expectedChecks: ["available"],
    availability: 0.75,
    allowUntested: true,
  } as const;
  expect(decide({}, options)).toBe("valid");
  expect(decide(during(FAILED), options)).toBe("valid");
  expect(decide(during(FAILED, FAILED), options)).toBe("invalid");
  expect(decide({}, { expectedChecks: ["available"] })).toBe("unknown");
  expect(judge({ early: [], during: [] }, options)).toContain('undecided whether "available"');
});

test("only a malformed reply breaks the protocol", () => {
  expect(decide(during(FAILED), { expectedChecks: ["protocol"] })).toBe("valid");
  expect(
    decide(during(withError(FAILED, "malformed-reply: no type")), { expectedChecks: ["protocol"] }),
  ).toBe("invalid");
});

test("a stale read of another client is sequential, but neither fresh nor linearizable", () => {
  const stale = during(STALE.map((line) => ({ ...line, process: 1 })));
  expect(decide(stale, { expectedChecks: ["consistency"], consistency: ["sequential"] })).toBe(
    "valid",
  );
  expect(decide(stale, { expectedChecks: ["consistency"] })).toBe("invalid");
  expect(decide(stale, { expectedChecks: ["fresh"], workload: { name: "register" } })).toBe(
    "invalid",
  );
  expect(decide(stale, { expectedChecks: [], checkers: [linearizable()] })).toBe("invalid");
  expect(decide({}, { expectedChecks: [], checkers: [linearizable()] })).toBe("valid");
  expect(decide({}, { expectedChecks: [], checkers: [linearizable("lock")] })).not.toBe("valid");
});

test.each<[string, unknown]>([
  ["a promise", Promise.resolve({ status: "valid", because: "" })],
  ["an unknown status", { status: "ok", because: "" }],
  ["no reason", { status: "valid" }],
  ["nothing", undefined],
])("a checker that returns %s does not pass", (_, result) => {
  expect(decide({}, { checkers: [{ name: "mine", check: () => result as CustomResult }] })).toBe(
    "unknown",
  );
});

/** The run ends with these values on n1 and n2. */
const endWith = (first: number, second: number, wait: Line = {}): Changes => ({
  end: [
    ...call("n1", "dump", { k: [first] }),
    ...call("n2", "dump", { k: [second] }),
    ...note("replicas", { nodes: ["n1", "n2"], outcome: "stalled", ...wait }),
    ...COMPLETE.end,
  ],
});

test("replicas must agree only if that is expected, or the run has added the expectation", () => {
  const added = {
    ...endWith(2, 1, { expectsConvergence: true }),
    ...during(note("replicas", { outcome: "agreed" })),
  };
  expect(decide(endWith(2, 1))).toBe("valid");
  expect(decide(added)).toBe("invalid");
  expect(decide(added, { convergesIfReadable: false })).toBe("valid");
});

test("an older value on all replicas is a lost write unless the database may reorder writes", () => {
  const unaware = {
    write: call("n3", "write", 2).map((line) => ({ ...line, process: 1 })),
    ...endWith(1, 1),
  };
  expect(decide(endWith(2, 2), { expectedChecks: ["durable"] })).toBe("valid");
  expect(decide(unaware, { expectedChecks: ["durable"] })).toBe("valid");
  expect(decide(unaware, { expectedChecks: ["durable"], latestWriteWins: true })).toBe("invalid");
  expect(decide(unaware, { expectedChecks: ["durable", "linearizable"] })).toBe("invalid");
});

test.each<[string, readonly Line[], readonly Line[], string]>([
  ["nothing was named", [], [], "invalid"],
  ["any node serves it again", [{ kind: "write" }], [], "unknown"],
  ["its key is served again", [{ kind: "read", key: "k" }], [], "unknown"],
  ["only another key is served", [{ kind: "read", key: "other" }], [], "invalid"],
  ["only one of two is back", [{ kind: "read" }, { kind: "cas" }], [], "invalid"],
  ["it was only served earlier", [{ node: "n3", kind: "read" }], [], "invalid"],
  ["it fails again", [{ node: "n3", kind: "read" }], call("n3", "read", null, "fail"), "invalid"],
])("a lost service is judged by what follows: %s", (_, lost, later, status) => {
  const final = [
    ...call("n3", "read", 1),
    ...note("unrecovered", { lost, waitedMs: 1000 }),
    ...later,
    ...COMPLETE.final,
  ];
  expect(decide({ ...plan({}, note("baseline", {})), final })).toBe(status);
});

test.each<[string, string | null, Json, boolean, string]>([
  ["scan", null, null, false, "scan read operation"],
  ["read", "k", null, false, "read operation"],
  ["write", "k", 1, true, "write update operation"],
  ["write", null, null, true, "write update operation"],
  ["write", "k", null, true, "delete update operation"],
  ["cas", "k", [1, 2], true, "cas update operation"],
  [
    "txn",
    null,
    [
      ["r", 1],
      ["append", 1],
      ["delete", 1],
    ],
    true,
    "read append delete write update operation",
  ],
  ["txn", null, [[1], null], false, "txn read operation"],
  ["txn", null, [["w", 1, null]], true, "delete update operation"],
  ["txn", null, [["w", 1, 1]], true, "write update operation"],
  ["txn", null, [["r", 1, null]], false, "read operation"],
  ["append", null, [["r"]], true, "append write update operation"],
  ["txn", null, null, false, "txn read operation"],
])("a %s of %s with %j shows its own services", (f, key, value, writes, kinds) => {
  expect([...new Set(listServiceKinds({ f, key, value }, writes))].join(" ")).toBe(kinds);
});

test("a busy machine excuses a late start if it took more than half of the time since the faults", () => {
  // Each event takes 100 ms, so the node fails 400 ms after the faults were reverted.
  const failAfter = (ms: number, state: string): Changes => ({
    early: [...note("trial"), ...COMPLETE.early],
    final: [
      ...note("reverted"),
      ...note("leader"),
      ...note("leader"),
      ...note("late", { ms }),
      ...exit({ state }),
      ...note("trial"),
      ...COMPLETE.final,
    ],
  });
  expect(decide(failAfter(201, "not-ready"))).toBe("valid");
  expect(decide(failAfter(200, "not-ready"))).toBe("invalid");
  expect(decide(failAfter(300, "running"))).toBe("invalid");
});

test("a node that is slow to start during the faults of a later trial gets another try", () => {
  const early = [...note("trial"), ...COMPLETE.early, ...note("reverted"), ...note("trial")];
  expect(decide({ early, ...during(exit({ state: "not-ready" })) })).toBe("valid");
});

test("a crash tests nothing if writes were tried before it, and none was acknowledged", () => {
  const [invocation, completion] = call("n1", "write", 1).map((line) => ({ ...line, process: 1 }));
  const refused = call("n1", "write", 1, "fail");
  const after = (early: readonly Line[], kind = "kill"): Changes => ({
    early: [...early, invocation!],
    begin: fault("f1", "begin", kind),
    during: [completion!],
    heal: fault("f1", "end", kind),
  });
  expect(decide(after(FAILED))).toBe("valid");
  expect(decide(after([...STALE, ...refused]))).toBe("unknown");
  expect(decide(after(refused, "pause"))).toBe("valid");
  expect(decide(after(refused), { allowUntested: true })).toBe("valid");
  expect(decide(after([...refused, ...COMPLETE.early]))).toBe("valid");
});

/** A successful operation with its argument and its result. */
const answer = (f: string, value: Json, result: Json) =>
  call("n1", f, value).map((line, i) => ({ ...line, key: null, value: i === 0 ? value : result }));

test.each<[string, Json, Json, number, number]>([
  ["write", 1, 1, 0, 1],
  ["write", 1, 2, 0, 1],
  ["cas", [1, 2], [1, 2], 1, 1],
  ["add", 1, 5, 1, 1],
  ["add", 1, 1, 0, 1],
  ["add", 1, null, 0, 1],
  ["add", 1, "ok", 0, 1],
  ["unheard-of", 1, 1, 1, 1],
  ["txn", [["r", 1, null]], [["r", 1, 1]], 1, 0],
  ["txn", [["w", 1, 1]], [["w", 1, 1]], 0, 1],
  [
    "txn",
    [
      ["r", 1, null],
      ["w", 1, 1],
    ],
    [
      ["r", 1, 1],
      ["w", 1, 1],
    ],
    1,
    1,
  ],
])(
  "a %s of %j that returns %j counts as %d read and %d write",
  (f, value, result, reads, writes) => {
    const { details } = checkTested(toHistory(repeat(2, answer(f, value, result))));
    expect(details).toMatchObject({ okReads: 2 * reads, okWrites: 2 * writes });
  },
);

test("a workload or a model of the user says which operations read and write", () => {
  const decideDeclared = (operations: Line, ...names: readonly string[]) =>
    checkTested(toHistory(...names.map((f) => answer(f, 1, 1))), { plannedFaults: [], operations })
      .status;
  expect(decideDeclared({ look: "read", poke: "write" }, "look", "poke")).toBe("valid");
  expect(decideDeclared({ look: "read", poke: "write" }, "look")).toBe("unknown");
  expect(decideDeclared({ look: "read", poke: "write" }, "poke")).toBe("unknown");
  expect(decideDeclared({ poke: "write" }, "poke")).toBe("valid");

  const model = defineModel({ name: "anything", init: 0, step: () => 0 });
  const swapped = toHistory(answer("write", 1, 2));
  const decideWith = (given: JudgeOptions["model"]) =>
    judgeHistory(swapped, { expectedChecks: ["linearizable"], informational: [], model: given })
      .status;
  const checkers = [linearizable(model)];
  expect(decide(during(STALE), { checkers })).toBe("valid");
  expect(decideWith(model)).toBe("valid");
  expect(decideWith("register")).toBe("unknown");
});

test("a delete that was never answered leaves a run undecided, although writes were", () => {
  const failed = call("n1", "write", null, "fail");
  expect(decide(during(failed))).toBe("unknown");
  expect(checkTested(toHistory(COMPLETE.early, failed)).status).toBe("valid");
});

test("a fault that the nodes went around is not made up for by another one", () => {
  expect(decide(during(inject("kill", {}, { effective: false })))).toBe("valid");
  expect(decide(during(inject("kill", {}, { effective: false, bypassed: true })))).toBe("unknown");
});

test.each([
  ["cas", "fail", "mismatch: 2", "valid"],
  ["cas", "fail", "unreachable", "unknown"],
  ["cas", "info", "timeout", "unknown"],
  ["cas", "info", "", "unknown"],
  ["delete", "info", "mismatch: not found", "valid"],
  ["send", "fail", "mismatch", "unknown"],
  ["read", "fail", "", "unknown"],
  ["write", "fail", "mismatch", "unknown"],
])("a history whose only %s ends as %s with the error %j is %s", (f, type, error, status) => {
  const history = toHistory(answer("other", 1, 1), withError(call("n1", f, [1, 2], type), error));
  expect(checkTested(history).status).toBe(status);
});

test("a transaction that only reads is no write, although the next one would have been", () => {
  const history = toHistory(
    answer("txn", [["r", 1, null]], [["r", 1, null]]),
    answer("txn", [["w", 1, 1]], [["w", 1, 1]]),
  );
  expect(checkTested(history).details).toMatchObject({ okReads: 1, okWrites: 1 });
});

test("a timer that is late after a deadline does not excuse it", () => {
  const final = [
    ...note("unrecovered", { waitedMs: 100 }),
    ...note("late", { ms: 100 }),
    ...COMPLETE.final,
  ];
  expect(decide({ ...plan({}, note("baseline", {})), final })).toBe("invalid");
});

test("campaigns can tell from the details whether the database worked at the end", () => {
  const readDetails = (changes: Changes) => {
    const history = toHistory(...Object.values({ ...COMPLETE, ...changes }));
    return findDetails(
      judgeHistory(history, { expectedChecks: [], informational: [] }).verdicts,
      "completed",
    );
  };
  expect(readDetails({})).toMatchObject({ recovered: true, endedEarly: false });
  expect(readDetails({ reads: [] })).toMatchObject({ recovered: false });
  expect(readDetails({ end: note("end", { interrupted: true }) })).toMatchObject({
    endedEarly: true,
  });
  const silent = plan({}, note("baseline", { services: [{ node: "n1", kind: "read" }] }));
  expect(readDetails(silent)).toMatchObject({ recovered: true, endedEarly: true });
});

test("in a pass, every required checker says valid", () => {
  const history = toHistory(...Object.values(COMPLETE), note("logged", { node: "n1", text: "" }));
  const { verdicts } = judgeHistory(history, {
    expectedChecks: ["linearizable", "protocol", "available"],
    availability: 1,
    checkers: [linearizable()],
    informational: ["durable"],
  });
  expect(new Set(verdicts.map(({ status }) => status))).toEqual(new Set(["valid"]));
});

test("a failed recovery counts also before the first trial", () => {
  const before = [...note("baseline", {}), ...note("unrecovered", {}), ...note("trial")];
  expect(decide(plan({}, before))).toBe("invalid");
});

test("a planned fault has not happened if only its end is recorded", () => {
  expect(expectStatus("unknown", judge({ begin: [] }))).toMatchInlineSnapshot(
    `"Inconclusive: 1 planned fault never began."`,
  );
});

test("an operation of the nemesis that kvtest does not know is no fault that must end", () => {
  const history = toHistory(COMPLETE.early, COMPLETE.begin);
  const faults = history.faults.map((one) => ({ ...one, isUninterpreted: true as const }));
  expect(checkTested(history, { plannedFaults: [] }).status).toBe("unknown");
  expect(checkTested({ ...history, faults }, { plannedFaults: [] }).status).toBe("valid");
});

test.each([
  ["dequeue", null, null, 1],
  ["remove", 1, null, 1],
  ["enqueue", 1, null, 0],
  ["write", null, "mismatch: not found", 1],
  ["write", null, "conflict: busy", 0],
  ["write", 1, "mismatch: no", 0],
])("a failed %s of %j with the error %j counts as %i rejected", (f, value, error, rejected) => {
  const [invocation] = call("n1", f, value);
  const failure = { ...invocation, type: "fail", ...(error !== null && { error }) };
  expect(checkTested(toHistory([invocation!, failure])).details.outcomes.rejected).toBe(rejected);
});

test("an update that answers with the value is a read, even if there was none", () => {
  const operations = { swap: { argument: "value", answer: "value", writes: true } } as const;
  const model = { ...defineModel<unknown>({ name: "cell", init: 0, step: () => 0 }), operations };
  expect(checkTested(toHistory(call("n1", "swap", null)), undefined, model).status).toBe("valid");
});
