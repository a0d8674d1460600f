import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../checker/check-history.js";
import { readHistory } from "../../checker/history/reader.js";
import { between, drawn, forAll } from "../support/drawn.js";
import { rounds } from "../support/rounds.js";
import { inTurn } from "./history/in-turn.js";

/** Stands for an operation whose events are missing. */
const GAP = "missing nil";

const withIndexes = (operations: readonly string[]): string =>
  inTurn(...operations)
    .split("\n")
    .map((line, index) => line.replace("{", `{:index ${index} `))
    .filter((line) => !line.includes(":missing"))
    .join("\n");

const statusOf = (operations: readonly string[], options: CheckOptions = {}): string =>
  checkHistory(withIndexes(operations), { allowUntested: true, ...options }).verdict.status;

const read = (value: string): string => `txn [[:r 1 nil]] -> [[:r 1 ${value}]]`;
const send = (at: number): string => `send [[:send 1 1${at}]] -> [[:send 1 [${at} 1${at}]]]`;
const poll = (messages: string): string => `poll [[:poll]] -> [[:poll {1 [${messages}]}]]`;
const TRANSFER = "transfer {:from 0 :to 1 :amount 1}";
const APPENDS = ["txn [[:append 1 1]]", "txn [[:append 1 2]]"];
const OF_SET: CheckOptions = { workload: { name: "set-full" } };

type Case = [what: string, operations: readonly string[], options?: CheckOptions];

test.each<Case>([
  ["a value that nobody wrote", ["txn [[:w 1 1]]", GAP, read("30")]],
  ["an element that nobody appended", [...APPENDS, GAP, read("[1 2 9]")]],
  ["a file that begins late", [GAP, ...APPENDS, read("[9 1 2]")]],
  ["an old value of a register", ["write 1", "write 2", GAP, "read nil -> 1"]],
  ["a second holder", ["acquire nil", GAP, "acquire nil"]],
  ["a count that is too high", ["add 1", GAP, "read nil -> 5"]],
  ["a member that nobody added", ["add 1", GAP, "read nil -> [1 2]"], OF_SET],
  ["an element that is gone", ["enqueue 1", "enqueue 2", GAP, "drain nil -> [2]"]],
  ["balances that no transfer made", ["read nil -> [5 5]", TRANSFER, GAP, "read nil -> [1 9]"]],
  ["a message that nobody sent", [send(0), GAP, poll("[0 10] [1 11]")]],
  ["a skip between polls", [send(0), send(1), send(2), poll("[0 10]"), GAP, poll("[2 12]")]],
])("missing events may explain %s", (_, operations, options) => {
  expect(statusOf(operations, options)).toBe("unknown");
  expect(
    statusOf(
      operations.filter((one) => one !== GAP),
      options,
    ),
  ).toBe("invalid");
});

test.each<Case>([
  ["a violation before them", ["write 1", "write 2", "read nil -> 1", GAP, "write 3"]],
  ["a garbage read before them", ["txn [[:w 1 1]]", read("30"), GAP, read("1")]],
  ["a lost append", [...APPENDS, GAP, read("[1 9]")]],
  [
    "a missed own write",
    ["txn [[:w 1 1]]", GAP, "txn [[:w 1 2] [:r 1 nil]] -> [[:w 1 2] [:r 1 9]]"],
  ],
  ["a lost member", ["add 1", GAP, "read nil -> [2]"], OF_SET],
  ["a wrong total", ["read nil -> [5 5]", TRANSFER, GAP, "read nil -> [1 8]"]],
  ["a repeated id", ["generate nil -> 1", GAP, "generate nil -> 1"]],
  ["a skip within a poll", [send(0), send(1), send(2), GAP, poll("[0 10] [2 12]")]],
])("missing events do not explain %s", (_, operations, options) => {
  expect(statusOf(operations, options)).toBe("invalid");
});

test("without its indexes, a history counts as whole", () => {
  const text = withIndexes(["write 1", "write 2", GAP, "read nil -> 1"]);
  const map = (record: unknown) => ({ ...(record as object), index: undefined });
  expect(checkHistory(text).verdict.because).toContain("missing (first before line 5)");
  expect(checkHistory(text, { map }).verdict.status).toBe("invalid");
});

test("a set loses an element only if the user says that nothing removes one", () => {
  const text = withIndexes(["add 1", "add 2", GAP, "read nil -> [2]"]);
  expect(checkHistory(text).verdict).toMatchObject({
    status: "unknown",
    because: expect.stringMatching(/never removes an element, add --workload set-full$/),
  });
  expect(checkHistory(text, OF_SET).verdict.status).toBe("invalid");
});

test("the answer to a later addition does not acknowledge the one before a gap", () => {
  const lines = withIndexes(["add 1", "add 2", "add 3", "read nil -> [1 3]"]).split("\n");
  expect(checkHistory(lines.toSpliced(3, 2).join("\n"), OF_SET).verdict.status).toBe("unknown");
});

test("an open verdict names its level, and a proven one says that the gap explains nothing", () => {
  const open = checkHistory(withIndexes([...APPENDS, GAP, read("[1 2 9]")])).verdict;
  expect(open.verdicts.find(({ checker }) => checker === "isolation")?.properties).toEqual([
    "strict-serializable",
  ]);

  const notes = checkHistory(withIndexes([...APPENDS, GAP, read("[1 9]")])).notes.join("\n");
  expect(notes).toContain("do not explain this violation");
  expect(notes).not.toContain("may explain");
});

/** The history without the events that have these indexes. */
const withoutEvents = (operations: readonly string[], lost: readonly number[]): string =>
  withIndexes(operations)
    .split("\n")
    .filter((_, index) => !lost.includes(index))
    .join("\n");

const CORRECT = ["write 1", "write 2", "read nil -> 2", "write 3", "read nil -> 3"];

test.each<[what: string, lost: readonly number[], status: string]>([
  ["a completion", [3], "valid"],
  ["the invocation of a write", [2], "unknown"],
  ["the invocation of a read", [4], "unknown"],
  ["a completion and the next invocation", [3, 4], "unknown"],
  ["all events before a completion", [0, 1, 2], "unknown"],
])("a correct history that lacks %s (%j) is %s", (_, lost, status) => {
  expect(checkHistory(withoutEvents(CORRECT, lost)).verdict.status).toBe(status);
});

test("a violation before an unpaired event stands", () => {
  const operations = ["write 1", "write 2", "read nil -> 1", "write 3", "write 4"];
  for (const lost of [6, 7]) {
    expect(checkHistory(withoutEvents(operations, [lost])).verdict.status).toBe("invalid");
  }
});

test("an unpaired event is refused if no gap can have its other half", () => {
  const map = (record: { readonly index: number }) => (record.index === 3 ? null : record);
  expect(() => checkHistory(withIndexes(CORRECT), { map })).toThrow("only one open operation");

  const early = withoutEvents(CORRECT, [8]).replace(":type :ok", ":type :invoke");
  expect(() => checkHistory(early)).toThrow("line 2: process 0 begins an operation");
});

test("a file that must be whole is refused with the size of its first gap", () => {
  expect(
    readHistory(withoutEvents(CORRECT, [1, 4, 5]), { isComplete: true, allowUnpaired: true }),
  ).toMatchObject({
    problems: [{ line: 2, message: '"index" skips 1 event, and 2 more later: lines are missing' }],
  });
});

/** For the values written so far: the next write, and a correct read. */
type Store = (values: readonly number[]) => readonly [write: string, read: string];

test.each<[string, Store, CheckOptions?]>([
  ["register", (all) => [`write ${all.length % 3}`, `read nil -> ${(all.at(-1) ?? 0) % 3}`]],
  ["counter", (all) => ["add 1", `read nil -> ${all.length}`], { workload: { name: "counter" } }],
  ["set", (all) => [`add ${all.length}`, `read nil -> [${all.join(" ")}]`], OF_SET],
  ["list", (all) => [`txn [[:append 1 ${all.length}]]`, read(`[${all.join(" ")}]`)]],
  ["table", (all) => [`txn [[:w 1 ${all.length}]]`, read(`${all.at(-1)}`)]],
  ["bank", (all) => [TRANSFER, `read nil -> [${50 - all.length} ${all.length}]`]],
])("no excerpt of a correct %s is accused", (_, store, options) => {
  const excerpts = drawn((draw, shorten) => {
    const values = [0];
    const later = Array.from({ length: shorten(8) }, () => {
      const choice = between(draw, 0, 1);
      const operation = store(values)[choice]!;
      if (choice === 0) values.push(values.length);
      return draw() < 0.3 ? GAP : operation;
    });
    return [store([])[0], store([0])[1], ...later];
  });
  forAll(excerpts, 20 + rounds(400), (operations) => {
    expect(statusOf(operations, options)).not.toBe("invalid");

    // Neither is it if half of an operation is missing too.
    const lines = withIndexes(operations).split("\n");
    for (const lost of [4, 5]) {
      const { verdict } = checkHistory(lines.toSpliced(lost, 1).join("\n"), options);
      expect(verdict.status, `without line ${lost + 1}`).not.toBe("invalid");
    }
  });
});
