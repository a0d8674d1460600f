import { expect, test } from "vitest";
import { type CheckOptions, checkHistory, loadHistory } from "../../checker/check-history.js";
import { checkLinearizable } from "../../checker/check-linearizable.js";
import { CONSISTENCY_NAMES } from "../../checker/consistency/models.js";
import { between, drawn, forAll } from "../support/drawn.js";
import { rounds } from "../support/rounds.js";
import { events, inTurn } from "./history/in-turn.js";

const judge = (text: string, options: CheckOptions) => checkHistory(text, options).verdict;
const withoutClients = (text: string): string => text.replaceAll(/:process \d+ /g, "");

/** The last read is stale, unless it began early. */
const COMPLETIONS = `{:process 0 :type :ok :f :txn :value [[:append :x 1]]}
{:process 0 :type :ok :f :txn :value [[:append :x 2] [:r :x [1 2]]]}
{:process 1 :type :ok :f :txn :value [[:r :x [1]]]}`;
const TIMED = COMPLETIONS.split("\n")
  .map((line, i) => line.replace("{", `{:time ${i} `))
  .join("\n");

test.each([
  ["strict-serializable", "strong-session-serializable"],
  ["strong-snapshot-isolation", "strong-session-snapshot-isolation"],
] as const)("without invocations, %s is unknown and %s holds", (level, weaker) => {
  for (const text of [COMPLETIONS, TIMED]) {
    expect(judge(text, { expect: level })).toMatchObject({
      status: "unknown",
      because: expect.stringContaining(`cannot show ${level}. It does show ${weaker}:`),
    });
    expect(judge(text, { expect: weaker }).status).toBe("valid");
  }
});

test("by default, a file must have the strongest level that it can show", () => {
  expect(judge(COMPLETIONS, {}).because).toMatch(/^strong-session-serializable: /);
  expect(judge(withoutClients(COMPLETIONS), {}).because).toMatch(/^serializable: /);
});

test("a violation of the weaker level refutes the stronger one", () => {
  const ofOneClient = COMPLETIONS.replace(":process 1", ":process 0");
  expect(judge(ofOneClient, { expect: "strict-serializable" }).status).toBe("invalid");
});

test("the order of lines without invocations neither proves nor refutes linearizability", () => {
  const write = "{:process 0 :type :ok :f :txn :value [[:w :x 1]]}";
  const read = "{:process 1 :type :ok :f :txn :value [[:r :x 1]]}";
  for (const text of [`${write}\n${read}`, `${read}\n${write}`]) {
    expect(judge(text, { model: "multi-register" }).status).toBe("unknown");
    expect(checkLinearizable(loadHistory(text).history, { model: "multi-register" })).toMatchObject(
      {
        status: "unknown",
        because: expect.stringContaining("needs the invocation of each transaction"),
      },
    );
  }
});

test("without clients, a model of sessions holds only if real time proves it", () => {
  const statusOf = (...operations: readonly string[]): string =>
    judge(withoutClients(inTurn(...operations)), {
      expect: "causal",
      initial: { kind: "value", value: null },
    }).status;
  expect(statusOf("write 1", "write 2", "read nil -> 2")).toBe("valid");
  expect(statusOf("write 1", "write 2", "read nil -> 1")).toBe("unknown");
  expect(statusOf("write 1", "write 2", "read nil -> 3")).toBe("invalid");

  const append = "txn [[:append 1 1]]";
  expect(statusOf(append, "txn [[:r 1 nil]] -> [[:r 1 [1]]]")).toBe("valid");
  expect(statusOf(append, "txn [[:r 1 nil]] -> [[:r 1 []]]")).toBe("unknown");
  expect(judge(withoutClients(COMPLETIONS), { expect: "causal" }).status).toBe("unknown");
});

test("whole operations without clients do not show read-your-writes", () => {
  const calls = [
    { op: "write", value: 1, start: 0, end: 1 },
    { op: "read", value: null, start: 2, end: 3 },
  ];
  expect(checkHistory(calls, { expect: "read-your-writes" }).verdict.status).toBe("unknown");
});

type Times = (position: number) => readonly [start: number, end: number];

/** A stale read if the operations follow each other. */
const staleCalls = (times: Times, clientOf = (position: number): number | null => position) =>
  [["write", 1] as const, ["write", 2] as const, ["read", 1] as const].map(([op, value], i) => {
    const [start, end] = times(i);
    return { client: clientOf(i), op, value, start, end };
  });

test.each([0, 1700])("operations that all happen at %d show no real time", (time) => {
  const calls = staleCalls(() => [time, time]);
  expect(checkHistory(calls).verdict).toMatchObject({
    status: "unknown",
    because: expect.stringMatching(/^by their times.*show linearizable. It does show sequential:/),
  });
  const statuses = (["regular", "fresh", "sequential"] as const).map(
    (model) => checkHistory(calls, { expect: model }).verdict.status,
  );
  expect(statuses).toEqual(["unknown", "unknown", "valid"]);
});

test("operations may all overlap, unless a client has two of them", () => {
  const overlapping: Times = (i) => [i, 100 + i];
  expect(checkHistory(staleCalls((i) => [2 * i, 2 * i + 1])).verdict.status).toBe("invalid");
  expect(checkHistory(staleCalls(overlapping)).verdict.status).toBe("valid");
  expect(checkHistory(staleCalls(() => [0, 10])).verdict.status).toBe("valid");
  expect(
    checkHistory(
      staleCalls(
        () => [0, 10],
        () => null,
      ),
    ).verdict.status,
  ).toBe("unknown");
  for (const model of ["linearizable", "sequential"] as const) {
    const { verdict } = checkHistory(
      staleCalls(overlapping, () => 0),
      { expect: model },
    );
    expect(verdict.status).toBe("unknown");
    expect(verdict.because).not.toContain("does show");
  }
});

test("times that order nothing leave transactions and workloads open, but excuse no violation", () => {
  const atZero = (...calls: readonly object[]) =>
    calls.map((call, client) => ({ client, ...call, start: 0, end: 0 }));
  const transactions = atZero(
    { op: "txn", value: [["append", "x", 1]] },
    { op: "txn", value: [["r", "x", null]], result: [["r", "x", [1]]] },
  );
  expect(checkHistory(transactions).verdict.because).toContain(
    "cannot show strict-serializable. It does show strong-session-serializable:",
  );
  expect(checkHistory(transactions, { expect: "serializable" }).verdict.status).toBe("valid");

  const count = (result: number): string =>
    checkHistory(atZero({ op: "add", value: 1 }, { op: "read", result }), {
      workload: { name: "counter" },
    }).verdict.status;
  expect([count(0), count(2)]).toEqual(["unknown", "invalid"]);
});

test("registers without invocations show only the models of sessions", () => {
  const stale = events("0 ok write 1", "0 ok write 2", "1 ok read 1");
  const early = events("1 ok read 2", "0 ok write 1", "0 ok write 2");
  for (const text of [stale, early]) {
    expect(judge(text, {})).toMatchObject({
      status: "unknown",
      because: expect.stringMatching(/^no operation has an invocation.*It does show sequential:/),
    });
    expect(checkLinearizable(loadHistory(text).history).status).toBe("unknown");
    for (const model of [...CONSISTENCY_NAMES, "fresh"] as const) {
      const needsRealTime = ["linearizable", "regular", "safe", "fresh"].includes(model);
      expect(judge(text, { expect: model }).status, model).toBe(
        needsRealTime ? "unknown" : "valid",
      );
    }
  }
  expect(judge(withoutClients(stale), { expect: "sequential" }).status).toBe("unknown");

  const ofOneClient = stale.replace(":process 1", ":process 0");
  expect(judge(ofOneClient, { expect: "linearizable" }).status).toBe("invalid");
});

test("without invocations, no verdict depends on how the lines of the clients are mixed", () => {
  const histories = drawn((draw, shorten) => {
    let written = 0;
    return Array.from({ length: 2 + shorten(6) }, () => {
      const client = between(draw, 0, 2);
      const value = between(draw, 0, written + 1) || "nil";
      return draw() < 0.5 ? `${client} ok write ${++written}` : `${client} ok read ${value}`;
    });
  });
  const initial = { kind: "value", value: null } as const;
  forAll(histories, 20 + rounds(600), (lines) => {
    const byClient = lines.toSorted((a, b) => Number(b[0]) - Number(a[0]));
    for (const model of CONSISTENCY_NAMES) {
      const statusOf = (order: readonly string[]): string =>
        judge(events(...order), { expect: model, initial }).status;
      expect(statusOf(byClient), model).toBe(statusOf(lines));
    }
  });
});

test.each<[what: string, lines: readonly string[], status: string, options?: CheckOptions]>([
  ["a set", ["0 ok add 1", "1 ok read []"], "unknown"],
  ["a lock", ["0 ok acquire nil", "1 ok acquire nil", "0 ok release nil"], "unknown"],
  ["a counter", ["0 ok add 1", "1 ok read 1"], "unknown", { workload: { name: "counter" } }],
  ["a bank", ["0 ok transfer {:from 0 :to 1 :amount 1}", "1 ok read {0 4, 1 6}"], "unknown"],
  ["a wrong total", ["0 ok read {0 5, 1 5}", "1 ok read {0 4, 1 5}"], "invalid"],
  ["distinct ids", ["0 ok generate 1", "1 ok generate 2"], "valid"],
  ["a repeated id", ["0 ok generate 1", "1 ok generate 1"], "invalid"],
  ["an initial value", ["0 ok write 1", "1 ok read 0", "1 ok read 1"], "unknown"],
  [
    "a value of nobody",
    ["0 ok write 1", "1 ok read 0"],
    "invalid",
    { initial: { kind: "value", value: null } },
  ],
  ["pairs", ["0 ok write [0 1]", "0 ok write [1 2]", "0 ok read [0 1]"], "unknown"],
])("without invocations, %s in %j is %s", (_, lines, status, options = {}) => {
  expect(judge(events(...lines), options).status).toBe(status);
});
