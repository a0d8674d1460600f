/** What the beginning of a run proves, whatever follows. */

import { expect, test } from "vitest";
import {
  findProofBefore,
  type JudgeOptions,
  judgeBeginning,
  judgeHistory,
} from "../../../checker/judge.js";
import {
  COMPLETE,
  call,
  exit,
  inject,
  judge,
  type Line,
  note,
  STALE,
  toHistory,
  UNPROMISED,
} from "./complete-run.js";

const SET = { expectedChecks: ["set"], workload: { name: "set" }, informational: [] } as const;
const start = (readsBack = true) => note("start", { readsBack });

/** A trial that adds an element to a set, and reads these elements back. */
const addAndRead = (
  element: number,
  read: readonly number[],
  outcome: string | null = "agreed",
) => [
  ...note("trial"),
  ...call("n1", "add", element),
  ...note("read-back"),
  ...(outcome === null ? [] : note("replicas", { outcome })),
  ...call("n1", "read", read),
];
const KEPT = addAndRead(1, [1]);
const DAMAGED = [
  ...note("trial"),
  ...inject("damage"),
  ...addAndRead(9, []).slice(1),
  ...addAndRead(10, []),
];

test.each<[string, readonly Line[], string]>([
  ["kept its elements", [...start(), ...KEPT, ...addAndRead(2, [1, 2])], "unknown"],
  ["had lost an element", [...start(), ...KEPT, ...addAndRead(2, [1])], "invalid"],
  ["had stalled without an element", [...start(), ...addAndRead(2, [], "stalled")], "invalid"],
  ["was still catching up", [...start(), ...KEPT, ...addAndRead(2, [1], "changing")], "unknown"],
  ["was not compared", [...start(), ...KEPT, ...addAndRead(2, [1], null)], "unknown"],
  ["was not read back", [...start(false), ...addAndRead(2, [])], "unknown"],
])(
  "a set that %s before its files were damaged gets the verdict of that time",
  (_, before, status) => {
    expect(judgeHistory(toHistory(before, DAMAGED), { ...SET, ...UNPROMISED }).status).toBe(status);
  },
);

test("a violation says after how many trials the property still held", () => {
  const countHeld = (...trials: readonly (readonly Line[])[]) =>
    judgeHistory(toHistory(start(), ...trials), SET).verdicts[0]!.heldForTrials;
  expect(countHeld(KEPT, addAndRead(2, [1]), addAndRead(3, [1]))).toBe(1);
  expect(countHeld(KEPT, addAndRead(2, [1, 2]), addAndRead(3, [1]))).toBe(2);
  expect(countHeld(KEPT)).toBeUndefined();
});

test("the violation of a trial counts although the whole history is undecided", () => {
  const linearizable = {
    checker: "linearizable",
    status: "unknown",
    because: "",
    witness: [],
    details: null,
  } as const;
  const judgeAfter = (reads: readonly Line[]) =>
    judge(
      { early: [...note("trial"), ...COMPLETE.early, ...reads, ...note("trial")] },
      { knownVerdicts: { linearizable } },
    );
  expect(judgeAfter(STALE)).toMatch(/^invalid: not linearizable/);
  expect(judgeAfter([])).toMatch(/^unknown/);
});

test("damage excuses a later crash and a low availability, and does not keep a run from passing", () => {
  const damage = inject("damage");
  expect(judge({ during: damage }, UNPROMISED)).toMatch(/^valid/);
  expect(judge({ during: [...damage, ...exit()] }, UNPROMISED)).toMatch(/^unknown/);
  expect(judge({ during: [...exit(), ...damage, ...exit()] }, UNPROMISED)).toMatch(/^invalid/);
  expect(judge({ during: [...damage, ...exit()] }, { ...UNPROMISED, expectedChecks: [] })).toMatch(
    /^invalid/,
  );

  const during = [...call("n1", "read", null, "fail"), ...damage];
  expect(
    judge({ during }, { ...UNPROMISED, expectedChecks: ["available"], availability: 1 }),
  ).toMatch(/^unknown/);
});

test("a wipe excuses later violations although another fault did nothing", () => {
  const begin = COMPLETE.begin.map((line) => ({ ...line, value: { nothing: "failed" } }));
  const during = [...inject("wipe"), ...STALE];
  expect(judge({ begin, during }, { unpromised: ["damage", "wipe"] })).toMatch(/^unknown/);
});

test("a check during the run finds only what no later event can excuse", () => {
  const find = (lines: readonly Line[], options: JudgeOptions, isSettled = false) =>
    judgeBeginning(toHistory(lines), options, isSettled).proven[0]?.checker ?? null;
  const findInRegister = (lines: readonly Line[]) =>
    find([...start(), ...COMPLETE.early, ...lines], {
      ...UNPROMISED,
      expectedChecks: ["linearizable", "converges", "available"],
      availability: 1,
    });

  expect(findInRegister(STALE)).toBe("linearizable");
  expect(findInRegister(note("logged", { node: "n1", text: "", isForbidden: true }))).toBe("logs");
  expect(findInRegister([...inject("damage"), ...STALE])).toBeNull();
  expect(findInRegister([...call("n1", "read", null, "fail"), ...exit()])).toBeNull();

  const lost = addAndRead(1, []);
  expect(find([...start(), ...lost], SET, true)).toBe("set");
  expect(find([...start(), ...lost], SET, false)).toBeNull();
  expect(find([...start(false), ...lost], SET, true)).toBeNull();
});

test("before a damage, only what is expected counts", () => {
  const sequential = {
    ...UNPROMISED,
    expectedChecks: ["consistency"],
    consistency: ["sequential"],
    informational: ["linearizable"],
  } as const;
  const ofOtherClient = STALE.map((line) => ({ ...line, process: 1 }));
  expect(judge({ during: [...STALE, ...inject("damage")] }, sequential)).toMatch(/^invalid/);
  expect(judge({ during: [...ofOtherClient, ...inject("damage")] }, sequential)).toMatch(/^valid/);
});

test("an expectation that holds of the whole history is not checked again for its trials", () => {
  const history = toHistory(start(), addAndRead(1, []), addAndRead(2, [1, 2]));
  expect(judgeHistory(history, SET).verdicts[0]).toMatchObject({ status: "valid" });
});

test("damage excuses the failed recovery after it, but not a node that was killed before", () => {
  const unrecovered = {
    start: [...COMPLETE.start, ...note("baseline", {})],
    during: [...call("n1", "read", null, "fail"), ...inject("damage"), ...note("unrecovered", {})],
  };
  expect(judge(unrecovered, UNPROMISED)).toMatch(/^unknown/);

  const during = [...exit({ status: "signal SIGKILL" }), ...inject("damage")];
  expect(judge({ during }, UNPROMISED)).toMatch(/^invalid/);
});

/** Options with a verdict that was computed elsewhere. */
const know = (checker: string, status: "valid" | "invalid") => ({
  knownVerdicts: { [checker]: { checker, status, because: "", witness: [], details: null } },
});

test("a checker that has nothing to say before a damage proves nothing", () => {
  const during = [...note("trial"), ...note("trial"), ...inject("damage")];
  expect(judge({ during }, { ...UNPROMISED, ...know("robust", "invalid") })).toMatch(/^unknown/);
});

test("weaker models rely on the verdict about linearizability", () => {
  const options = { expectedChecks: ["consistency"], ...know("linearizable", "valid") } as const;
  expect(judge({ during: STALE }, options)).toMatch(/^valid/);
});

test("a quick check of transactions keeps their workload", () => {
  const history = toHistory(
    call("n1", "txn", [["append", "k", 1]], "fail"),
    call("n1", "txn", [["r", "k", [1]]]),
  );
  const workload = { name: "list-append", consistency: ["serializable"] } as const;
  expect(
    judgeBeginning(history, { expectedChecks: ["isolation"], workload }, true).proven[0]?.status,
  ).toBe("invalid");
});

test("a history from elsewhere can show that no write was lost", () => {
  const history = toHistory(call("n1", "add", 1), call("n1", "read", [1]));
  expect(judgeHistory(history, SET).lostWrites).toMatchObject({ count: 0, possibly: 0 });
});

test("a trial that is undecided is no proof", () => {
  const unread = addAndRead(1, []).slice(0, -2);
  const history = toHistory(start(), unread, DAMAGED);
  const [verdict] = judgeHistory(history, SET).verdicts;
  expect(findProofBefore(history.faults[0]!.index, verdict!, { history, options: SET })).toBeNull();
});

test("the proof of a failed recovery is the last request that failed before it", () => {
  const failed = call("n1", "read", null, "fail");
  const history = toHistory(note("baseline", {}), failed, STALE, note("unrecovered", {}), failed);
  const { verdicts } = judgeHistory(history, { expectedChecks: [], informational: [] });
  expect(verdicts.find(({ checker }) => checker === "recovered")?.witness).toEqual([1]);
});

test("a checker that the user has replaced leaves no verdict of its own", () => {
  const checkers = [{ name: "set", check: () => ({ status: "valid", because: "" }) as const }];
  const history = toHistory(call("n1", "add", 1), call("n1", "read", []));
  const { verdicts } = judgeHistory(history, { ...SET, informational: ["set"], checkers });
  expect(verdicts.map(({ status }) => status)).toEqual(["valid", "valid"]);
});

test("a refused cas that took effect fails any test", () => {
  const [invocation, completion] = call("n1", "cas", [3, 1], "fail");
  const during = [
    ...call("n1", "write", 3),
    invocation!,
    { ...completion, error: "mismatch" },
    ...call("n1", "read", 1),
  ];
  expect(judge({ during }, { expectedChecks: ["fresh"] })).toMatch(/^invalid: stale reads/);

  const both = { expectedChecks: ["linearizable", "fresh"] } as const;
  expect(judge({ during }, both)).toMatch(/^invalid: not linearizable/);
  expect(judge({ during }, { ...both, ...know("linearizable", "valid") })).toMatch(/^invalid/);
});

test("an expectation without a checker does not keep the replicas from being compared", () => {
  const options = { ...SET, expectedChecks: ["linearizable", "converges"] } as const;
  expect(judgeHistory(toHistory(KEPT), options).because).not.toContain("the checker failed");
});
