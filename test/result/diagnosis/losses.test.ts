import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { judgeHistory } from "../../../checker/judge.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { renderReport } from "../../../src/result/report/report.js";
import { inTurn } from "../../checker/history/in-turn.js";
import { invalidRun } from "../report/sample-runs.js";

test.each([
  ["at unknown nodes", "stale read", "", ""],
  ["at another node", "stale read", ':node "n1"', ':node "n2"'],
  ["at the node that acknowledged it", "lost write", ':node "n1"', ':node "n1"'],
  ["as final reads", "lost write", "", ":final? true"],
])("imported reads that miss an append %s show a %s", (_, pattern, ofWrite, ofRead) => {
  const name = (write: string, read: string): string => {
    const text = inTurn(`${write} ${ofWrite}`, `${read} ${ofRead}`, `${read} ${ofRead}`);
    return diagnose(checkHistory(text)).violations[0]!.violation.pattern;
  };
  expect(name("write 1", "read nil")).toBe("stale read");
  expect(name("txn [[:append :x 1]]", "txn [[:r :x []]]")).toBe(pattern);

  const text = inTurn(`txn [[:append :x 1]] ${ofWrite}`, `txn [[:r :x []]] ${ofRead}`);
  const count = pattern === "lost write" ? 1 : 0;
  expect(checkHistory(text).verdict.lostWrites).toMatchObject({ count, possibly: 1 - count });
});

test.each([
  ["acknowledged writes were lost", 1, "txn [[:append :x 1]]", "txn [[:r :x []]]"],
  ["reads returned old values", undefined, "write 1", "read nil"],
])("a page says that %s if the count of lost writes is %s", async (words, count, write, read) => {
  const atNode = [write, read, read].map((operation) => `${operation} :node "n1"`);
  const { history, verdict } = checkHistory(inTurn(...atNode));
  expect(verdict.lostWrites?.count).toBe(count);

  const page = await renderReport({ ...invalidRun(), history, verdict, config: null });
  expect(/<h1>.*<\/h1>/.exec(page)?.[0]).toContain(words);
});

test.each([
  ["set", "add 1; read nil -> []", ["lost-writes"]],
  ["set", "add 1; read nil -> [2]", ["lost-writes", "wrong-answers"]],
  ["set-full", "add 1; read nil -> [1]; read nil -> []", ["lost-writes"]],
  [
    "total-queue",
    "enqueue 1; enqueue 2; dequeue nil -> 2; dequeue nil -> 2; dequeue nil",
    ["lost-writes"],
  ],
  ["total-queue", "enqueue 1; dequeue nil -> 2; dequeue nil", ["lost-writes", "wrong-answers"]],
  ["total-queue", "enqueue 1; dequeue nil -> 1; dequeue nil -> 2; dequeue nil", ["wrong-answers"]],
  ["queue", "enqueue 1; enqueue 2; dequeue nil -> 2; dequeue nil", ["lost-writes"]],
  [
    "queue",
    "enqueue 1; enqueue 2; dequeue nil -> 2; dequeue nil -> 1; dequeue nil",
    ["wrong-answers"],
  ],
] as const)("the %s history %s has the signatures %j", (name, text, signatures) => {
  const checked = checkHistory(inTurn(...text.split("; ")), { workload: { name } });

  expect(diagnose(checked).violations.map((one) => one.signatures)).toEqual([signatures]);
});

test.each([
  ["keeps its order", [1, 2], ["lost-writes"]],
  ["reorders its messages", [2, 1], ["lost-writes", "wrong-answers"]],
])("a queue has lost a message beside one that %s", (_, taken, signatures) => {
  const use = (key: string, results: readonly number[]): readonly string[] => [
    ...[1, 2].map((value) => `enqueue ${value} :key "${key}"`),
    ...[...results, "nil"].map((result) => `dequeue nil :key "${key}" -> ${result} :key "${key}"`),
  ];
  const text = inTurn(...use("a", taken), ...use("b", [2]));
  const checked = checkHistory(text, { workload: { name: "queue" } });

  expect(diagnose(checked).violations.map((one) => one.signatures)).toEqual([signatures]);
});

test("a message that the last replay of its log lacks is a lost write", () => {
  const rows = [
    { f: "send", key: "a", value: 1, result: 0 },
    { f: "send", key: "a", value: 2, result: 1 },
    { f: "replay", key: null, value: ["a"], result: { a: { from: 0, messages: [[0, 1]] } } },
  ];
  const lines = rows.flatMap(({ result, ...op }) => [
    JSON.stringify({ ...op, process: 0, type: "invoke" }),
    JSON.stringify({ ...op, process: 0, type: "ok", value: result }),
  ]);
  const checked = checkHistory(lines.join("\n"), { workload: { name: "log" } });

  expect(diagnose(checked).violations.map((one) => one.signatures)).toEqual([["lost-writes"]]);
});

test("the lost elements of several sets add up", () => {
  const loseOne = (key: string) => [
    `add 1 :key "${key}"`,
    `read nil :key "${key}" -> [] :key "${key}"`,
  ];
  const { history } = checkHistory(inTurn(...loseOne("a"), ...loseOne("b")));
  const verdict = judgeHistory(history, { workload: { name: "set" }, expectedChecks: ["set"] });
  expect(verdict.lostWrites).toMatchObject({ count: 2, possibly: 0 });
});
