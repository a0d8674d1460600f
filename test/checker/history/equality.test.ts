/** Different values are never read as equal, nor equal ones as different, by any way in. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  type CheckOptions,
  checkHistory,
  type HistoryEvent,
  pairEvents,
} from "../../../checker/index.js";
import { toHistory } from "../../../src/library/matchers.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { parseReply } from "../../../src/store/database/templates/template.js";
import { longTest } from "../../support/long-tests.js";
import { events, inTurn } from "./in-turn.js";

type Given = Parameters<typeof checkHistory>[0];

/** The status, or the message of the refusal. */
function judge(given: Given | (() => Given), options?: CheckOptions): string {
  try {
    return checkHistory(typeof given === "function" ? given() : given, {
      allowUntested: true,
      ...options,
    }).verdict.status;
  } catch (error) {
    return String(error);
  }
}

/** Each family has values that are easily confused, and each value has all its spellings. */
type Families<Value> = readonly (readonly (readonly Value[])[])[];

const NUMBERS: Families<string> = [
  [["9007199254740993", "9007199254740993.0", "9.007199254740993e15"], ["9007199254740992"]],
  [["7", "7.0", "70e-1"], ["7.000000000000000000001", "7.0000000000000000000010"], ['"7"']],
  [["1e23", "100000000000000000000000"], ["99999999999999991611392"]],
  [["0", "-0.0"], ["1e-330"], ["false"], ['""']],
  [['"1.1"', '"\\u0031.1"'], ['"1.10"'], ["1.1", "1.10"]],
];
const IN_JSON: Families<string> = [
  ...NUMBERS,
  [["12345678901234567890"], ['"12345678901234567890"']],
];
const IN_EDN: Families<string> = [
  ...IN_JSON,
  [[":a"], ['"a"'], ["a"], ["\\a"], ["#x :a"], ['#x "a"']],
  [["[1 2]", "(1, 2)"], ["#{1 2}", "#{2 1}"], ["[2 1]"]],
  [["{:a 1 :b 2}", "{:b 2 :a 1}"], ['{"a" 1 :b 2}'], ["#x{:a 1 :b 2}"], ["#y{:a 1 :b 2}"]],
  [["1", "1N"], ["#x 1"], ["#y 1"], ["{1 1}"], ['{"1" 1}']],
];
const IN_CODE: Families<unknown> = [
  [[new Set([1])], [new Set([2])], [new Map([[1, 2]])], [{}], [/a/]],
  [[new Date(1), new Date(1)], [new Date(2)], [Buffer.from("a")], [Buffer.from("b")]],
  [[2n ** 60n, 2 ** 60], [2n ** 60n + 1n], [5n, 5], ["5"]],
  [[[Number.NaN]], [[Number.POSITIVE_INFINITY]], [[null]], [[Symbol("a")]]],
];

// Each history writes all values but the last, and then reads the last.
const asEdn = (values: readonly string[]) =>
  inTurn(
    ...values.map((value, i) =>
      i < values.length - 1 ? `write ${value}` : `read nil -> ${value}`,
    ),
  );
const asTransactions = (values: readonly string[]) =>
  inTurn(
    ...values.map((value, i) =>
      i < values.length - 1
        ? `txn [[:w "w" ${value}]]`
        : `txn [[:r "w" nil]] -> [[:r "w" ${value}]]`,
    ),
  );
const asLog = (values: readonly string[]) =>
  asEdn(values).replaceAll(/^\{:process | :type| :f| :value|\}$/gm, "");
const asCalls = (values: readonly string[]) =>
  values
    .map(
      (value, i) =>
        `{"op":"${i < values.length - 1 ? "write" : "read"}","key":"k","value":${value},"start":${2 * i},"end":${2 * i + 1}}`,
    )
    .join("\n");
const asEvents = (values: readonly unknown[]) =>
  values.flatMap((value, i) => {
    const f = i < values.length - 1 ? "write" : "read";
    const common = { process: 0, f, key: "k", time: i };
    return [
      { ...common, index: 2 * i, type: "invoke", value: f === "write" ? value : null },
      { ...common, index: 2 * i + 1, type: "ok", value },
    ] as HistoryEvent[];
  });

function testWayIn<Value>(
  name: string,
  families: Families<Value>,
  read: (values: readonly Value[]) => Given,
  options?: CheckOptions,
): void {
  const nest = (value: Value) => (families === IN_CODE ? [value] : `[${String(value)}]`) as Value;
  const cases = fc
    .constantFrom(...families)
    .chain((family) => fc.shuffledSubarray([...family], { minLength: 2, maxLength: 2 }))
    .chain(([one, other]) =>
      fc.tuple(fc.constantFrom(...one!), fc.constantFrom(...other!), fc.constantFrom(...one!)),
    );

  longTest(
    `${name}: a read of an equal value passes, and one of a different value never does`,
    () => {
      const outcomes = new Set<string>();
      fc.assert(
        fc.property(cases, fc.boolean(), (drawn, isNested) => {
          const values = isNested ? drawn.map(nest) : drawn;
          const fresh = judge(() => read(values.toSpliced(1, 1)), options);
          const stale = judge(() => read(values), options);
          expect(fresh).toMatch(/^valid$|expected a value of JSON/);
          expect(stale).toMatch(/^invalid$|differ only in their type|expected a value of JSON/);
          outcomes.add(fresh).add(stale);
        }),
      );
      expect([...outcomes]).toEqual(expect.arrayContaining(["valid", "invalid"]));
    },
  );
}

const UNCHANGED = { map: (record: object) => record };
testWayIn("JSON", IN_JSON, asCalls);
testWayIn("JSON with a map", IN_JSON, asCalls, UNCHANGED);
testWayIn("EDN", IN_EDN, asEdn);
testWayIn("EDN with a map", IN_EDN, asEdn, UNCHANGED);
testWayIn("transactions", IN_EDN, asTransactions);
testWayIn("a log", IN_EDN, asLog);
testWayIn("a log with a map", IN_EDN, asLog, UNCHANGED);
testWayIn("replies", NUMBERS, (texts) =>
  asEvents(texts.map((text) => parseReply({ status: 200, text }).json)),
);
testWayIn("events", IN_CODE, asEvents);
testWayIn("paired events", IN_CODE, (values) => pairEvents(asEvents(values)));
testWayIn("the matchers", IN_CODE, (values) => toHistory(asEvents(values)));
testWayIn(
  "the results of a map",
  IN_CODE,
  (values) => checkHistory("a line", { map: () => asEvents(values) }).history,
);

const HALF = 5_000_000_000_000_000;
const MAX = Number.MAX_SAFE_INTEGER;

test.each<[operations: string, expected: string, options?: CheckOptions]>([
  ['write :on; write "on"', ':on and "on" differ'],
  ['write "ok"; write "value"; write {:value 1}; read nil -> {:value 1}', "^valid"],
  ["add [1 1]; add [1 2]; read [1 nil] -> [1 #{1 2}]", "^valid"],
  ['write [1 5]; read ["1" nil] -> ["1" 5]', 'the keys 1 and "1" differ'],
  ['txn [[:w 1 5] [:w "1" 6]]', 'the keys 1 and "1" differ'],
  [
    'txn [[:append "1.1" 1] [:append "1.10" 2]]; txn [[:r "1.1" nil]] -> [[:r "1.1" [1]]]',
    "^valid",
  ],
  ["write 7.000000000000000000001; read nil -> 7", "^invalid"],
  [`read nil -> {0 ${HALF} 1 ${HALF}}; read nil -> {0 ${HALF - 1} 1 ${HALF}}`, "^invalid"],
  [`read nil -> {0 ${HALF} 1 ${HALF}}; read nil -> {0 1 1 9999999999999999}`, "^valid"],
  [`add ${MAX}; add 2; add -${MAX}; read nil -> 2`, "^valid"],
  [`add ${MAX}; add 2; add -${MAX}; read nil -> 1`, "^invalid"],
  [
    `add ${MAX}; add 2; add -${MAX}; read nil -> 1`,
    "^unknown",
    { workload: { name: "pn-counter" } },
  ],
  [
    `add ${MAX}; add 2; read nil -> ${MAX + 1}`,
    "^unknown",
    { workload: { name: "eventual-counter" } },
  ],
  [
    "put [10000000000000001 1]; scan {:from 9999999999999998 :to 20000000000000000} -> {10000000000000001 1}",
    "^valid",
  ],
  [
    "put [10000000000000001 1]; scan {:from 10000000000000000 :to 20000000000000000} -> {}",
    "^invalid",
  ],
  ['get nil; put ""; delete nil; get nil -> ""', "^unknown"],
  ['get nil; put ""; get nil -> ""', "^valid"],
  ['get nil -> ""; put "a"; delete nil; get nil -> ""', "^valid"],
  ['enqueue "a"; dequeue nil -> "a"; dequeue nil -> "b"', "^invalid"],
  ["enqueue 1; dequeue nil -> 1; dequeue nil -> 4000000000", "^invalid"],
  ["enqueue 1; dequeue nil -> 1; dequeue nil; dequeue nil -> -1", "^invalid"],
])("%s gives %s", (operations, expected, options) => {
  expect(judge(inTurn(...operations.split("; ")), options)).toMatch(new RegExp(expected));
});

test("a pair with null that a read returned is no sign of independent keys", () => {
  const calls = asCalls(['["ann",null]', '["bob",5]', '["ann",null]']);
  expect(judge(calls)).toBe("invalid");
  expect(judge(calls.replaceAll('"key":"k",', ""))).toMatchInlineSnapshot(`
    "Error: invalid history:
    line 3: ["ann",null] is either one value, or a key and its value (expected a "key" in each operation)"
  `);
});

test("the history of one independent key may lack whole operations, or a completion", () => {
  const lines = [
    "0 invoke write 1 :index 4",
    ":nemesis info start nil :index 6",
    "0 ok write 1 :index 9",
    "1 invoke read nil :index 20",
    "1 ok read 1 :index 21",
  ];
  expect(judge(events(...lines))).toBe("valid");
  expect(judge(events(...lines.toSpliced(2, 1)))).toBe("valid");
});

test("an overdrawn account is named with its balance, and no money is said to be missing", () => {
  const checked = checkHistory(inTurn("read nil -> {0 10 5 0}", "read nil -> {0 12 5 -2}"));
  expect(checked.verdict.because).toMatchInlineSnapshot(
    `"bank: 1 of 2 reads returned impossible balances (negative-balance 1 time). Client 0 read a negative balance of -2 in account 5 (#2)"`,
  );
  expect(diagnose(checked).violations[0]!.violation.title).toMatchInlineSnapshot(
    `"an account had an impossible balance"`,
  );
});
