import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { parseInitial } from "../../../checker/history/initial.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";

const read = (value: number | "nil"): string => inTurn(`txn [[:r :y ${value}]]`);
const write = (value: number, type = "ok"): string =>
  events(`1 invoke txn [[:w :y ${value}]]`, `1 ${type} txn [[:w :y ${value}]]`);

test.each([
  ["an empty register", "", "valid", [read("nil"), write(1)]],
  ["an empty register", "0", "invalid", [read("nil"), write(1)]],
  ["a failed write", "", "invalid", [write(2, "fail"), read(2), write(1)]],
  ["a write that came back", "", "invalid", [write(2, "info"), read(2), write(1), read(2)]],
  ["a write that came back", "2", "valid", [write(2, "info"), read(2), write(1), read(2)]],
  ["an unwritten value", "", "unknown", [read(99), write(1)]],
  ["an unwritten value", "null", "invalid", [read(99), write(1)]],
  ["an unwritten value", "99", "valid", [read(99), write(1)]],
  ["an unwritten value", "observed", "valid", [read(99), write(1)]],
  ["a zero that is written later", "", "unknown", [read(0), write(0)]],
  ["another value that is written later", "", "invalid", [read(7), write(7)]],
  ["a future value that repeats", "", "unknown", [read(7), write(7), write(7)]],
  ["a future value that repeats", "observed", "valid", [read(7), write(7), write(7)]],
  ["a future value that repeats", "null", "invalid", [read(7), write(7), write(7)]],
  ["a future value after a write", "", "invalid", [write(1), read(7), write(7), write(7)]],
  ["a future value after nothing", "", "invalid", [read("nil"), read(7), write(7), write(7)]],
  ["what another key began with", "", "unknown", [inTurn("txn [[:r :x 7] [:r :y 7] [:w :y 7]]")]],
  [
    "a future value beside old data",
    "",
    "unknown",
    [inTurn("txn [[:r :x 6]]"), read(7), write(7, "fail")],
  ],
  [
    "future values of two keys",
    "",
    "unknown",
    [read(7), inTurn("txn [[:r :x 6]]", "txn [[:w :x 6]]"), write(7)],
  ],
  [
    "a failed write beside mixed old data",
    "",
    "unknown",
    [inTurn("txn [[:r :x 5] [:r :z 6]]"), write(7, "fail"), read(7)],
  ],
  [
    "a failed write beside uniform old data",
    "",
    "invalid",
    [inTurn("txn [[:r :x 5] [:r :z 5]]"), write(7, "fail"), read(7)],
  ],
  ["what no key began with", "", "invalid", [inTurn("txn [[:r :x 6] [:r :y 7] [:w :y 7]]")]],
])(
  "a read of %s with the initial value '%s' is %s, however one asks",
  (_, given, status, lines) => {
    const initial = given === "" ? undefined : parseInitial(given);
    const judge = (text: string, options: CheckOptions): string =>
      checkHistory(text, { ...options, initial }).verdict.status;
    const text = lines.join("\n");
    const asInKnossos = text.replaceAll(":r ", ":read ").replaceAll(":w ", ":write ");

    expect(judge(text, { expect: "strict-serializable" })).toBe(status);
    expect(judge(text, { model: "multi-register" })).toBe(status);
    expect(judge(asInKnossos, {})).toBe(status);
  },
);

test.each([0, 1000])("without invocations, completions %i ns apart prove no stale read", (gap) => {
  const steps = [
    ["w", "y", 1],
    ["w", "y", 2],
    ["r", "y", 1],
  ];
  const completions = steps.map((step, process) => ({
    process,
    type: "ok",
    f: "txn",
    value: [step],
    time: gap * process,
  }));
  const { status, because } = checkHistory(completions, { model: "multi-register" }).verdict;
  expect([status, because]).toEqual(["unknown", expect.stringContaining("record the invocations")]);
});

test("a violation names --initial only if its proof rests on the initial value", () => {
  const listNotes = (...lines: string[]) => checkHistory(lines.join("\n")).notes;
  expect(listNotes(read(7), write(7))).toMatchInlineSnapshot(`
    [
      "key y may have held 7 before the history began: add --initial 7 if so, or --initial null if not",
    ]
  `);
  expect(listNotes(write(1), read(7), write(7))).toEqual([]);
});

test("an unwritten value that appears after a write is not explained as a stale initial one", () => {
  const { verdict, notes } = checkHistory([write(1), read(9)].join("\n"));
  expect(verdict.because).toMatchInlineSnapshot(
    `"isolation: not strict-serializable: garbage-read. T1 read y = 9, but no transaction ever wrote 9 to it"`,
  );
  expect(notes).toEqual([]);
});

test("a proof with guessed initial values says so", () => {
  const { notes } = checkHistory(inTurn("txn [[:r :x 4] [:r :y 5]]", "txn [[:r :y nil]]"));
  expect(notes.join()).toMatchInlineSnapshot(
    `"key x may have held 4 before the history began: add --initial observed if so, or --initial null if not (found by key: {"x":4,"y":5}); there is a violation either way, and the proof assumes the more lenient reading"`,
  );
});

longTest(
  "where values repeat, transactions are accused exactly if no initial values explain them",
  () => {
    type Step = ["r" | "w", "x" | "y", 1 | 2];
    const step: fc.Arbitrary<Step> = fc.tuple(
      fc.constantFrom("r", "w"),
      fc.constantFrom("x", "y"),
      fc.constantFrom(1, 2),
    );
    const call = fc.record({
      start: fc.nat(9),
      value: fc.array(step, { minLength: 1, maxLength: 3 }),
    });
    const question = fc.constantFrom<CheckOptions>(
      {},
      { model: "multi-register" },
      { initial: { kind: "observed" } },
    );
    const states = [1, 2].flatMap((x) => [1, 2].map((y) => ({ x, y })));
    const repeated = { start: 20, value: [["w", "z", 1]] };
    const seen = new Set<boolean>();

    const agrees = fc.property(
      fc.array(call, { minLength: 2, maxLength: 6 }),
      question,
      (calls, options) => {
        const history = [...calls, repeated, repeated].map(({ start, value }, process) => {
          return { process, type: "ok", f: "txn", value, start: 2 * start, end: 2 * start + 5 };
        });
        const isAccused = (asked: CheckOptions): boolean =>
          checkHistory(history, asked).verdict.status === "invalid";
        const isWrong = states.every((values) =>
          isAccused({ initial: { kind: "by key", values } }),
        );
        seen.add(isWrong);
        expect(isAccused(options)).toBe(isWrong);
      },
    );

    // Two reads of x that differ. A write explains that if it may come between them.
    const readOne = { start: 0, value: [["r", "x", 1] as Step] };
    const readTwo = { start: 3, value: [["r", "x", 2] as Step] };
    const writeTwo = (start: number) => ({ start, value: [["w", "x", 2] as Step] });
    const examples: [(typeof readOne)[], CheckOptions][] = [
      [[readOne, readTwo], {}],
      [[readOne, readTwo, writeTwo(5)], {}],
      [[readOne, readTwo, writeTwo(6)], { model: "multi-register" }],
    ];
    fc.assert(agrees, { examples, numRuns: examples.length + rounds(400) });
    expect(seen.size).toBe(2);
  },
);
