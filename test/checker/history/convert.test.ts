import { expect, test } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import {
  OUTPUT_FORMATS,
  type OutputFormat,
  writeHistory,
} from "../../../checker/history/convert.js";
import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { readHistory } from "../../../checker/history/reader.js";
import { lineOf } from "../../../checker/history/write.js";
import { rounds } from "../../support/rounds.js";
import { drawsOf, randomEvents } from "../linearizability/random.js";
import { randomTransactions } from "./damage.js";

const serialize = (history: History, format: OutputFormat): string =>
  [...writeHistory(history, format)].join("");

function read(text: string) {
  const found = readHistory(text);
  if (!found.ok) throw new Error(`${JSON.stringify(found.problems)}\n${text}`);
  return found;
}

/** The operations without their event indexes. */
const contents = ({ operations }: History): readonly unknown[] =>
  operations.map(({ process, f, key, type, value, result, node, error }) => {
    return { process, f, key, type, value, result, node, error };
  });

/** Which operations precede which. */
const precedence = ({ operations }: History): string =>
  operations
    .map((a) => operations.map((b) => (a.completed ?? Number.POSITIVE_INFINITY) < b.invoked))
    .join("\n");

const check = ({ history, transactions }: ReturnType<typeof read>): string =>
  transactions === null
    ? checkLinearizable(history).status
    : checkIsolation(transactions, { workload: transactions.workload }).status;

test.each(OUTPUT_FORMATS)(
  "a history converted to %s keeps its operations, their order and the verdict",
  (format) => {
    const draw = drawsOf(11);
    const verdicts = new Set<string>();
    for (let round = 0; round < rounds(600); round++) {
      const shape = {
        processes: 3,
        operations: 8,
        info: 0.1,
        fail: 0.1,
        wrong: 0.1,
        values: 5,
        cas: true,
      };
      const events = round % 3 === 0 ? randomTransactions(draw) : randomEvents(draw, shape);
      const original = read(events.map((event) => `${lineOf(event)}\n`).join(""));
      const text = serialize(original.history, format);
      const copy = read(text);
      const context = `round ${round}\n${text}`;
      expect(contents(copy.history), context).toEqual(contents(original.history));
      expect(precedence(copy.history), context).toBe(precedence(original.history));
      expect(check(copy), context).toBe(check(original));
      expect(serialize(copy.history, format), context).toBe(text);
      verdicts.add(check(original));
    }
    expect(verdicts).toEqual(new Set(["valid", "invalid"]));
  },
);

const VALUES: readonly Json[] = [
  null,
  true,
  "null",
  "nil",
  "",
  " x ",
  "7",
  7,
  -7,
  1.5,
  "-",
  "a,b",
  'say "hi"',
  "two\nlines",
  "ü, \u2028",
  "9007199254740993",
  ["r", "x"],
  [],
  { 0: 10, from: 1, "a b": [null, {}] },
];

test.each(OUTPUT_FORMATS)("%s preserves every value", (format) => {
  const events = VALUES.flatMap((value, i): HistoryEvent[] => {
    const common = { process: i, f: "do it", key: i % 2 === 0 ? "k 1" : "nil" };
    return [
      { ...common, index: 2 * i, time: 0, type: "invoke", value },
      { ...common, index: 2 * i + 1, time: 0, type: "ok", value, node: "n1", error: "true" },
    ];
  });
  const { history } = read(events.map((event) => `${lineOf(event)}\n`).join(""));
  expect(contents(read(serialize(history, format)).history)).toEqual(contents(history));
});

const partitioned: readonly HistoryEvent[] = [
  {
    index: 0,
    time: 0,
    process: "nemesis",
    type: "info",
    f: "partition",
    phase: "begin",
    fault: "p1",
    value: null,
  },
  { index: 1, time: 1, process: 0, type: "invoke", f: "read", key: null, value: null },
  { index: 2, time: 2, process: 0, type: "ok", f: "read", key: null, value: 1, siblings: [1, 2] },
  {
    index: 3,
    time: 3,
    process: "nemesis",
    type: "info",
    f: "partition",
    phase: "end",
    fault: "p1",
    value: { effective: true },
  },
];

test("both formats keep faults and siblings", () => {
  const { history } = read(partitioned.map((event) => `${lineOf(event)}\n`).join(""));
  for (const format of OUTPUT_FORMATS) {
    const copy = read(serialize(history, format)).history;
    expect([copy.faults, copy.operations[0]?.siblings]).toEqual([history.faults, [1, 2]]);
  }
});

test("transactions without a start time are converted without one", () => {
  const { history, hasRealTime } = read(`{:process 1, :type :ok, :f :txn, :value [[:w 0 1]]}
{:process 2, :type :ok, :f :txn, :value [[:r 0 1] [:w 0 2]]}`);
  const copy = read(serialize(history, "edn"));
  expect([hasRealTime, copy.hasRealTime]).toEqual([false, false]);
  expect(contents(copy.history)).toEqual(contents(history));
});

test("EDN has keywords and numbers as Jepsen's checkers expect them", () => {
  const lines = [
    { process: 0, type: "ok", f: "txn", value: [["append", "x", 1]] },
    { process: "nemesis", type: "info", f: "kill", value: ["n1"] },
  ].map((event) => `${JSON.stringify(event)}\n`);
  expect(serialize(read(lines.join("")).history, "edn")).toContain(
    '{:index 0, :time 0, :process 0, :type :ok, :f :txn, :value [[:append "x" 1]]}',
  );
});
