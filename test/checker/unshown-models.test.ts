import { expect, test } from "vitest";
import { type CheckOptions, checkHistory, loadHistory } from "../../checker/check-history.js";
import { checkLinearizable } from "../../checker/check-linearizable.js";
import { inTurn } from "./history/in-turn.js";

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
