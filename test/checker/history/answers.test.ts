/** Histories in the shapes of Jepsen's own suites. No part of an answer is dropped or rewritten. */

import { expect, test } from "vitest";
import { type CheckOptions, checkHistory, HistoryError } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { translateWorkloadName } from "../../../checker/history/jepsen.js";
import { readHistory } from "../../../checker/history/reader.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { defineModel } from "../../../checker/model/user.js";
import { events, inTurn } from "./in-turn.js";

/** The verdict, or why the text is refused. */
function verdictOf(text: string, options: CheckOptions = {}): string {
  try {
    return checkHistory(text, { allowUntested: true, ...options }).verdict.status;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return error.problems.map(({ message }) => message).join("; ");
  }
}

test("a value that is chosen at execution counts, also under a key", () => {
  const adds = ["add [3 nil] -> [3 10]", "add [3 nil] -> [3 11]"];
  expect(verdictOf(inTurn(...adds, "read [3 nil] -> [3 #{10 11}]"))).toBe("valid");
  expect(verdictOf(inTurn(...adds, "read [3 nil] -> [3 #{11}]"))).toBe("invalid");
  expect(verdictOf(inTurn("write [3 nil] -> [3 10]", "read [3 nil] -> [3 10]"))).toBe("valid");
  expect(verdictOf(inTurn("write [3 nil] -> [3 10]", "read [3 nil]"))).toBe("invalid");
});

test("each such operation without an answer explains one unknown value", () => {
  const after = (f: string, ...rest: string[]) =>
    `${events(`1 invoke ${f} nil`, `1 info ${f} nil`)}\n${inTurn(...rest)}`;
  expect(verdictOf(after("add", "add nil -> 10", "read nil -> #{10 11}"))).toBe("valid");
  expect(verdictOf(after("add", "add nil -> 10", "read nil -> #{10 11 12}"))).toBe("invalid");
  expect(verdictOf(after("write", "write nil -> 10", "read nil -> 11"))).toBe("valid");
  expect(verdictOf(after("write", "write nil -> 10", "read nil -> 11", "read nil -> 10"))).toBe(
    "invalid",
  );
});

test("a dequeue's -1 is a question for the built-in checkers, and stays -1 for a user's model", () => {
  const text = inTurn("dequeue nil -> -1", "enqueue 1", "dequeue nil -> 1");
  const model = defineModel<readonly unknown[]>({
    name: "queue",
    init: [],
    step: (queue, { f, value, result }) => {
      if (f === "enqueue") return [...queue, value];
      return result === (queue[0] ?? -1) ? queue.slice(1) : INCONSISTENT;
    },
  });
  const read = readHistory(text);
  if (!read.ok) throw new Error(text);
  expect(checkLinearizable(read.history, { model }).status).toBe("valid");
  const map = (op: { value: unknown }) => (op.value === -1 ? { ...op, value: null } : op);
  for (const name of [undefined, "queue", "total-queue"] as const) {
    expect(checkHistory(text, { workload: { name } }).verdict.because).toMatchInlineSnapshot(
      `"-1 came out, but nobody added it: if it means that nothing was there, replace it by null with --map"`,
    );
    expect(verdictOf(text, { workload: { name }, map })).toBe("valid");
  }
});

test("there is no verdict while the model ignores an answer that could matter", () => {
  const versioned = inTurn("write [7 [nil 30]] -> [7 [1 30]]", "read [7 nil] -> [7 [1 30]]");
  expect(verdictOf(versioned)).toMatchInlineSnapshot(
    `"the write of line 1 answered [1,30], which the model register does not use: add --model FILE with a model that does, or say with --map what it means"`,
  );
  const exchanges = inTurn("write 1", "write 2 -> 9", "read nil -> 2");
  expect(verdictOf(exchanges)).toContain("answered 9");
  const map = (op: { value: unknown }) => (op.value === 9 ? { ...op, value: null } : op);
  expect(verdictOf(exchanges, { map })).toBe("valid");
  expect(verdictOf(inTurn("add 5 -> 0", "read nil -> [5]"))).toContain("answered 0");
  expect(verdictOf(inTurn("write [1 5] -> [1 9]", "write [2 5]", "read [2 nil]"))).toBe("invalid");
});

test.each([
  "[[:r 2 nil] [:w 2 5] [:r 3 nil]] -> [[:r 2 nil]]",
  "[[:r 2 nil]] -> [[:r 2 nil] [:w 2 5]]",
  "[[:r 2 nil]] -> [[:r 3 nil]]",
  "[[:append 2 5]] -> [[:append 2 6]]",
])("a transaction whose answer has other steps is refused: %s", (steps) => {
  expect(verdictOf(inTurn(`txn ${steps}`))).toMatchInlineSnapshot(
    `"the answer of this transaction has other steps than its request (line 1): record every step in both, in the same order"`,
  );
  const long = steps.replaceAll(":r", ":read").replaceAll(/:w|:append/g, ":write");
  expect(checkHistory(inTurn(`txn ${long}`)).verdict.because).toMatchSnapshot();
});

test("the request of a transaction may leave out values, and counts if there is no answer", () => {
  const read = "txn [[:r 3 nil]] -> [[:r 3 5]]";
  expect(verdictOf(inTurn("txn [[:w 3 nil]] -> [[:w 3 5]]", read))).toBe("valid");
  const cut = events("1 invoke txn [[:r 2 nil] [:w 3 5]]", "1 info txn [[:r 2 nil]]");
  expect(verdictOf(`${cut}\n${inTurn(read)}`)).toBe("valid");
});

test("a counter or set that was never changed may read as nil", () => {
  expect(verdictOf(inTurn("read nil", "add 7", "read nil -> 7"))).toBe("valid");
  expect(verdictOf(inTurn("add 7", "read nil -> 7", "read nil"))).toBe("invalid");
  expect(verdictOf(inTurn("read nil", "add 7", "read nil -> [7]"))).toBe("valid");
  expect(verdictOf(inTurn("add 7", "read nil -> [7]", "read nil"))).toBe("invalid");
});

test("accounts may come and go, as long as the total stays", () => {
  const moved = (amount: number) => [
    "read nil -> {0 100}",
    `transfer {:from 0 :to 3 :amount ${amount}}`,
  ];
  expect(verdictOf(inTurn(...moved(4), "read nil -> {0 96 3 4}"))).toBe("valid");
  expect(verdictOf(inTurn(...moved(100), "read nil -> {3 100}"))).toBe("valid");
  expect(verdictOf(inTurn(...moved(4), "read nil -> {0 100 3 4}"))).toBe("invalid");
  expect(verdictOf(inTurn(...moved(4), "read nil -> {0 96}"))).toBe("invalid");
  expect(verdictOf(inTurn(...moved(4), "read nil -> {0 96 5 4}"))).toBe("invalid");
});

test("the objects of a workload under several keys are independent", () => {
  const adds = ["add [1 5]", "add [2 6]", "read [1 nil] -> [1 [5]]"];
  const options = { workload: { name: "set" } } as const;
  expect(verdictOf(inTurn(...adds, "read [2 nil] -> [2 [6]]"), options)).toBe("valid");
  expect(
    checkHistory(inTurn(...adds, "read [2 nil] -> [2 []]"), options).verdict.because,
  ).toMatchInlineSnapshot(
    `"set: key 2: 1 element lost (6). Client 0 did not read 6 (#6) after client 0 had added it (#2), nor did any later read"`,
  );
});

test("causal-reverse judges writes and reads of ids", () => {
  const during = (...seen: string[]) =>
    [
      events("1 invoke read [9 nil]"),
      inTurn("write [9 1]", "write [8 1]", "write [9 2]"),
      events(`1 ok read [9 #{${seen.join(" ")}}]`),
    ].join("\n");
  const options = { workload: { name: "causal-reverse" } } as const;
  expect(verdictOf(during("1"), options)).toBe("valid");
  expect(verdictOf(during("2"), options)).toBe("invalid");
  expect(verdictOf(during("1", "3"), options)).toBe("invalid");
});

test("monotonic judges increments and reads that return maps", () => {
  const first = ["inc 0 -> {0 0}", "read {0 nil 1 nil} -> {0 0 1 -1}", "inc 1 -> {}"];
  expect(verdictOf(inTurn(...first, "read {0 nil 1 nil} -> {0 0 1 0}"))).toBe("valid");
  expect(verdictOf(inTurn(...first, "read {0 nil 1 nil} -> {0 -1 1 0}"))).toBe("invalid");
});

test("CockroachDB's monotonic test is recognized, and its values must grow with their timestamps", () => {
  // Timestamps have 29 digits. Only the answer of an insert has a row id.
  const row = (val: number, sts: number, more = "") =>
    `{:val ${val} :sts 1482${sts}000000000000000000000000N${more}}`;
  const adds = [1, 2].map((n) => `add [0 nil] -> [0 ${row(n, n, " :rowid 7")}]`);
  const read = (...rows: string[]) => `read [0 nil] -> [0 [${rows.join(" ")}]]`;
  const because = (text: string) => checkHistory(text, { allowUntested: true }).verdict.because;
  expect(verdictOf(inTurn(...adds, read(row(1, 1), row(2, 2))))).toBe("valid");
  expect(because(inTurn(...adds, read(row(2, 1), row(1, 2))))).toMatch(
    /read 2 \(timestamp .*\) before 1 /,
  );
  expect(because(inTurn(...adds, read(row(1, 1))))).toMatchInlineSnapshot(
    `"monotonic: client 0 inserted 2, which the last read lacks"`,
  );
  expect(because(inTurn(...adds, adds[1]!, read(row(1, 1), row(2, 2))))).toContain(
    "both inserted 2",
  );
  const three = inTurn(...adds, read(row(1, 1), row(2, 2), row(3, 3)));
  expect(because(three)).toMatchInlineSnapshot(
    `"monotonic: client 0 read more rows than were inserted: 3"`,
  );
  expect(verdictOf(`${events("1 invoke add [0 nil]", "1 info add [0 nil]")}\n${three}`)).toBe(
    "valid",
  );
});

test("a write's 0 or 1 is data for a user's model, and refused otherwise", () => {
  const text = `{"op":"write","value":5,"result":1,"start":1,"end":2}
{"op":"write","value":6,"result":0,"start":3,"end":4}
{"op":"read","result":5,"start":5,"end":6}`;
  expect(verdictOf(text)).toMatchInlineSnapshot(
    `"the result of write is 1 (expected none); the result of write is 0 (expected none)"`,
  );
  const read = readHistory(text, { keepResults: true });
  expect(read.ok && read.history.operations.map(({ result }) => result)).toEqual([1, 0, 5]);
});

test("the workloads of Maelstrom are known by its names", () => {
  expect(["broadcast", "txn-list-append", "bank"].map(translateWorkloadName)).toEqual([
    "eventual-set",
    "list-append",
    "bank",
  ]);
});

test("the faults of another tool have an unknown effect", () => {
  const fault = (f: string) => events(`:nemesis info ${f} nil`, `:nemesis info ${f} nil`);
  const text = [
    fault("start-partition"),
    inTurn("write 1", "read nil -> 1"),
    fault("stop-partition"),
  ].join("\n");
  expect(
    checkHistory(text).verdict.verdicts.find(({ checker }) => checker === "tested")!.because,
  ).toMatchInlineSnapshot(
    `"2 operations succeeded, 0 failed, 0 unknown; 2 operations ran during 1 fault (1 of unknown effect)."`,
  );
});

test("an info without an invocation is skipped with a note, and hides no violation", () => {
  const remarks = events(
    "7 info reconnect nil",
    "8 invoke write 1",
    "8 info reconnect nil",
    "8 ok write 1",
  );
  const { verdict, notes } = checkHistory(`${remarks}\n${inTurn("read nil -> 1")}`);
  expect(verdict.status).toBe("valid");
  expect(notes).toMatchInlineSnapshot(`
    [
      "2 operations left out: info without an invocation",
    ]
  `);
  expect(checkHistory(`${remarks}\n${inTurn("read nil -> nil")}`).verdict.status).toBe("invalid");
});

test.each(["write 2", "cas [1 2]", "delete nil"])(
  "a %s that lacks its invocation is refused",
  (write) => {
    expect(
      verdictOf(`${inTurn("write 1", "read nil -> 2")}\n${events(`7 info ${write}`)}`),
    ).toMatchInlineSnapshot(`"process 7 completes an operation (info) that it has not invoked"`);
  },
);

test.each([
  ["kill", "start"],
  ["stop-node", "start-node"],
])("a pass needs a success after %s and %s", (begin, end) => {
  const fault = events(...[begin, begin, end, end].map((f) => `:nemesis info ${f} nil`));
  const refused = events("1 invoke read nil", "1 fail read nil");
  const after = (...parts: string[]) =>
    checkHistory([inTurn("write 1", "read nil -> 1"), ...parts].join("\n")).verdict;

  const verdict = after(fault, refused, refused);
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(
    `"Inconclusive: after the last fault had ended (#7), 2 operations began and none succeeded, so nothing shows that the database came back. --allow-untested accepts that."`,
  );
  expect(after(fault).status).toBe("valid");
  expect(after(fault, refused, refused, fault).status).toBe("unknown");
  expect(after(fault, refused, inTurn("read nil -> 1")).status).toBe("valid");
  expect(after(inTurn("read nil"), fault, refused).status).toBe("invalid");
});
