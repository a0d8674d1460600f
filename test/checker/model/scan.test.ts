/** Range scans of a key-value store. */

import { describe, expect, test } from "vitest";
import { checkAsTransactions } from "../../../checker/check-as-transactions.js";
import { checkHistory, loadHistory } from "../../../checker/check-history.js";
import { checkIsolation } from "../../../checker/check-isolation.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { canonical } from "../../../checker/history/canonical.js";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type Operation } from "../../../checker/history/operation.js";
import { fromOperations } from "../../../checker/history/transactions.js";
import { createKv } from "../../../checker/model/kv.js";
import { createModel } from "../../../checker/model/models.js";
import { createScannedKv } from "../../../checker/model/scan.js";
import { type Draw, drawn, forAll, oneOf, type Shorten } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";

const judge = (...operations: string[]) => checkHistory(inTurn(...operations)).verdict;

test("a scan returns the rows from its lower bound up to its upper bound", () => {
  const puts = ["put [:a 1]", "put [:c 2]", "put [:d 3]"];
  expect(judge(...puts, "scan [:a :d] -> {:a 1 :c 2}").status).toBe("valid");
  expect(judge(...puts, "scan [:b nil] -> [[:d 3] [:c 2]]").status).toBe("valid");
  expect(judge(...puts, "scan [:b nil] -> [[:c 2] [:c 2]]").status).toBe("invalid");
  expect(judge(...puts, "scan [:b :d] -> {:a 1 :c 2}").status).toBe("invalid");
  expect(judge(...puts, "scan [:b :d] -> {:c 2 :d 3}").because).toMatchInlineSnapshot(
    `"undecided whether linearizable: scan at 6: scan ["b","d"] returned its upper bound: if ranges include it, record the key after it as the bound; if it is a count, record {from, limit}"`,
  );
  expect(judge("put [9 1]", "put [10 2]", "put [100 3]", "scan [9 11] -> {9 1 10 2}").status).toBe(
    "valid",
  );
});

test("a row that a scan misses is a phantom", () => {
  const { details } = checkLinearizable(
    checkHistory(inTurn("put [:a 1]", "put [:c 2]", "scan [:a :d] -> {:c 2}")).history,
  );
  expect(details.counterexamples).toMatchObject([
    { pattern: "phantom", operations: [{ f: "put", key: "a" }, { f: "scan" }] },
  ]);
});

test("an initial row that a read misses is called missing, and not a value that nobody wrote", () => {
  const explain = (read: string) =>
    checkLinearizable(checkHistory(inTurn("init {:b 0}", "put [:a 1]", read)).history);
  for (const read of ["scan [:a :z] -> {:a 1}", "get [:b nil] -> [:b nil]"]) {
    const { because, details } = explain(read);
    expect(because).toMatchSnapshot();
    expect(details.counterexamples[0]!.pattern).toBe("missing initial value");
  }
  expect(explain("scan [:a :z] -> {:a 1 :b 7}").because).toMatchInlineSnapshot(
    `"key b: client 0 read 7, but 7 was never written; client 0 read it with a scan of ["a","z"]"`,
  );
  expect(judge("init {:b 0}", "txn [[:w :a 1] [:r :b nil]]").because).toMatchInlineSnapshot(
    `"isolation: not strict-serializable: garbage-read. T1 read b = null, but it had an initial value, and no transaction deleted it"`,
  );
});

describe("after puts of a, b, c and d", () => {
  const puts = ["put [:a 1]", "put [:b 2]", "put [:c 3]", "put [:d 4]"];

  test.each([
    ["[:a :z 2]", "[[:a 1] [:b 2]]", "valid"],
    ["[:a :z 2]", "[[:a 1] [:c 3]]", "invalid"],
    ["[:a :z 2]", "[[:b 2] [:c 3]]", "invalid"],
    ["[:a :z 2]", "[[:a 1]]", "invalid"],
    ["[:a :z 2]", "[[:a 1] [:b 2] [:c 3]]", "invalid"],
    ["[:a :z 2]", "[[:d 4] [:c 3]]", "valid"],
    ["[:a :z 0]", "[]", "valid"],
    ["[:c :z 0]", "[[:c 3] [:d 4]]", "valid"],
    ["{:to :d :limit 2 :descending true}", "[[:c 3] [:b 2]]", "valid"],
    ["{:to :d :limit 2 :descending true}", "[[:b 2] [:a 1]]", "invalid"],
    ["[:z :0]", "[[:d 4] [:c 3] [:b 2] [:a 1]]", "valid"],
    ["[:z :0]", "[[:d 4] [:b 2] [:a 1]]", "invalid"],
    ["[:z :0 1]", "[[:d 4]]", "valid"],
    ["[:z :0 1]", "[[:c 3]]", "invalid"],
    // Stores differ in which of two reversed bounds they include, and some return nothing.
    ["[:c :a]", "[[:c 3] [:b 2]]", "valid"],
    ["[:c :a]", "[[:b 2] [:a 1]]", "valid"],
    ["[:c :a]", "[]", "valid"],
    ["[:c :a]", "[[:c 9] [:b 2]]", "invalid"],
    ["[:c :a]", "[[:d 4] [:c 3] [:b 2]]", "invalid"],
  ])("scan %s returning %s is %s, also in a transaction", (range, rows, status) => {
    expect(judge(...puts, `scan ${range} -> ${rows}`).status).toBe(status);
    const insert = "txn [[:w :a 1] [:w :b 2] [:w :c 3] [:w :d 4]]";
    expect(judge(insert, `txn [[:scan ${range} nil]] -> [[:scan ${range} ${rows}]]`).status).toBe(
      status,
    );
  });

  test.each([
    ["[:a :d 2]", "{:a 1 :b 2 :c 3}"],
    ["[:a :c]", "[[:a 1] [:a 1] [:b 2]]"],
    ["[:a :c]", "{:a 1 :b 2 :d 4}"],
  ])("scan %s returning %s is wrong, also in a transaction", (range, rows) => {
    expect(judge(...puts, `scan ${range} -> ${rows}`).because).toMatchSnapshot();
    const insert = "txn [[:w :a 1] [:w :b 2] [:w :c 3] [:w :d 4]]";
    expect(
      judge(insert, `txn [[:scan ${range} nil]] -> [[:scan ${range} ${rows}]]`).because,
    ).toMatchSnapshot();
  });

  test.each([
    ["{:from :a :reverse true :count 1}", "[[:d 4]]"],
    ['[:c ""]', "[[:c 3] [:d 4]]"],
    ["[:a :z -1]", "[]"],
    ["[:c nil]", "[[:c 3] [:b 2] [:a 1]]"],
    ["[nil :b]", "[[:d 4] [:c 3]]"],
  ])("scan %s returning %s accuses nobody, and says how to record it", (range, rows) => {
    const { status, because } = judge(...puts, `scan ${range} -> ${rows}`);
    expect(status).toBe("unknown");
    expect(because).toMatchSnapshot();
  });
});

test.each([
  ["[10 3]", "{10 1 11 1 12 1}", "unknown"],
  ["[12 3]", "{12 1}", "valid"],
  ["[1 2]", "{10 1 11 1}", "unknown"],
  ["[10 2]", "{10 1 11 1 12 1}", "invalid"],
  ["[11 13]", "{10 1 11 1 12 1}", "invalid"],
  ["{:from 10 :to 3}", "{10 1 11 1 12 1}", "invalid"],
  ["{:from 10 :limit 3}", "{10 1 11 1 12 1}", "valid"],
])("two numbers may be a start and a count: scan %s returning %s is %s", (range, rows, status) => {
  const verdict = judge("put [10 1]", "put [11 1]", "put [12 1]", `scan ${range} -> ${rows}`);
  expect(verdict.status).toBe(status);
  expect(verdict.because.includes("{from, limit}")).toBe(status === "unknown");
});

test("an ambiguous scan hides no violation of the other operations", () => {
  const before = ["put [10 1]", "put [11 1]", "scan [10 2] -> {10 1 11 1}", "put [10 2]"];
  expect(judge(...before, "get [10 nil] -> [10 1]").status).toBe("invalid");
  expect(judge(...before, "get [10 nil] -> [10 2]").status).toBe("unknown");
});

test("a scan with a limit and without bounds may sort numbers by size or as texts", () => {
  const after = (rows: string) =>
    judge("put [8 1]", "put [9 1]", "put [10 1]", `scan [nil nil 1] -> ${rows}`).status;
  expect([after("{8 1}"), after("{10 1}"), after("{9 1}")]).toEqual(["valid", "valid", "invalid"]);
});

// In UTF-8, U+FF5E comes before U+1F600. In UTF-16, it comes after it.
test.each([
  ["[nil nil 2]", '{"a" 1 "～" 2}', "valid"],
  ["[nil nil 2]", '{"a" 1 "😀" 3}', "valid"],
  ["{:limit 2 :descending false}", '{"～" 2 "😀" 3}', "invalid"],
  ["[nil nil 1]", '{"～" 2}', "invalid"],
  ["{:limit 1 :descending true}", '{"😀" 3}', "valid"],
  ["{:limit 1 :descending true}", '{"～" 2}', "valid"],
  ["{:limit 1 :descending true}", '{"a" 1}', "invalid"],
  ['["a" "😀"]', '{"a" 1 "～" 2}', "valid"],
  ['["a" "😀"]', '{"a" 1}', "valid"],
  ['["a" "😀"]', '{"～" 2}', "invalid"],
  ['["｟" nil]', '{"😀" 3}', "valid"],
  ['["｟" nil]', "{}", "valid"],
  ['["｟" nil]', '{"😀" 9}', "invalid"],
  ['["～" "😁"]', '{"～" 2 "😀" 3}', "valid"],
  ['["b" "｟"]', '{"😀" 3}', "invalid"],
])(
  "a scan may sort texts by code points or by UTF-16 code units: %s returning %s is %s",
  (range, rows, status) => {
    expect(
      judge('put ["a" 1]', 'put ["～" 2]', 'put ["😀" 3]', `scan ${range} -> ${rows}`).status,
    ).toBe(status);
    const insert = 'txn [[:w "a" 1] [:w "～" 2] [:w "😀" 3]]';
    expect(judge(insert, `txn [[:scan ${range} nil]] -> [[:scan ${range} ${rows}]]`).status).toBe(
      status,
    );
  },
);

describe("however many operations timed out,", () => {
  const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
  const timeOut = (client: number, operation: string): string =>
    events(`${client} invoke ${operation}`, `${client} info ${operation}`);
  const timeouts = keys.flatMap((key, i) => [
    timeOut(100 + i, `put [:${key} 1]`),
    timeOut(200 + i, `delete [:${key} nil]`),
  ]);
  const check = (...parts: string[]) =>
    checkLinearizable(
      loadHistory([...timeouts, inTurn("put [:a 0]", "delete [:a nil]"), ...parts].join("\n"))
        .history,
      { stepsMax: 100_000 },
    );

  test.each([
    ["is stale", [inTurn("put [:a 1]", "put [:a 2]", "scan [nil nil] -> {:a 1}")]],
    ["misses a row", [inTurn("put [:a 1]", "scan [nil nil] -> {}")]],
    [
      "misses a row that was read",
      [timeOut(1, "put [:a 1]"), inTurn("get [:a nil] -> [:a 1]", "scan [nil nil] -> {}")],
    ],
    [
      "repeats an overwritten row",
      [
        timeOut(1, "put [:a 1]"),
        inTurn("scan [nil nil] -> {:a 1}", "put [:a 2]", "scan [nil nil] -> {:a 1}"),
      ],
    ],
  ])("a scan that %s is found without a search", (_, parts) => {
    const { status, details } = check(...parts);
    expect([status, details.steps]).toEqual(["invalid", 0]);
    expect(details.counterexamples[0]!.operations.length).toBeLessThanOrEqual(4);
  });

  test("a scan that saw its keys at different moments is found near its place", () => {
    const busy = keys.flatMap((key) => [
      `put [:${key} 2]`,
      `get [:${key} nil] -> [:${key} 2]`,
      `put [:${key} 3]`,
    ]);
    const torn = [
      events("1 invoke scan [:a :c]"),
      inTurn("put [:a 1]", "put [:b 1]"),
      events("1 ok scan {:b 1}"),
    ];
    expect(check(inTurn("scan [nil nil] -> {}", ...busy), ...torn).status).toBe("invalid");
  });
});

type Store = { readonly [key: string]: Json };
type Range = {
  readonly from: string;
  readonly to: string;
  readonly limit: number | null;
  readonly descending: boolean;
};
type Request = Pick<Operation, "f" | "key" | "value">;

function execute(store: Store, { f, key, value }: Request): readonly [Store, Json] {
  const held = store[key!] ?? null;
  if (f === "get") return [store, held];
  if (f === "append") {
    return [{ ...store, [key!]: `${(held as string | null) ?? ""}${value as string}` }, null];
  }
  if (f === "cas") {
    const [from, to] = value as string[];
    return held === from ? [{ ...store, [key!]: to! }, true] : [store, false];
  }
  if (f !== "scan") return [{ ...store, [key!]: value }, null];
  const { from, to, limit, descending } = value as Range;
  const names = Object.keys(store)
    .filter((name) => store[name] !== null && name >= from && name < to)
    .sort();
  return [
    store,
    (descending ? names.reverse() : names)
      .slice(0, limit ?? undefined)
      .map((name) => [name, store[name]!]),
  ];
}

/** Tries every order. `steps`: the requests of an operation, each with its answer. */
function hasOrder(
  operations: readonly Operation[],
  listSteps = (op: Operation): readonly (Request & Pick<Operation, "result">)[] => [op],
): boolean {
  const tried = new Set<string>();
  const canContinue = (store: Store, left: readonly Operation[]): boolean => {
    if (left.every(({ type }) => type === "info")) return true;
    const name = canonical([store, left.map(({ invoked }) => invoked)]);
    if (tried.has(name)) return false;
    tried.add(name);
    const due = Math.min(...left.map(endOf));
    return left.some((op) => {
      if (op.invoked > due) return false;
      let after = store;
      for (const step of listSteps(op)) {
        const [next, answer] = execute(after, step);
        if (op.type === "ok" && canonical(answer) !== canonical(step.result)) return false;
        after = next;
      }
      return canContinue(
        after,
        left.filter((other) => other !== op),
      );
    });
  };
  return canContinue({}, operations);
}

/**
 * Operations that overlap their neighbours. `wrong`: the share that is answered from an older
 * state.
 */
function drawOperations(
  draw: Draw,
  shorten: Shorten,
  { length, names, wrong }: { length: number; names: readonly string[]; wrong: number },
): Operation[] {
  const pick = <Item>(...items: Item[]): Item => items[Math.floor(draw() * items.length)]!;
  const stores: Store[] = [{}];
  return Array.from({ length: shorten(length) }, (_, i): Operation => {
    const f = pick(...names);
    const range = {
      from: pick("a", "b"),
      to: pick("c", "d"),
      limit: pick(null, 1, 2),
      descending: pick(false, true),
    };
    const text = pick("x", "y", `v${i}`);
    const value = { scan: range, put: text, append: text, cas: [pick("x", "y"), text] }[f] ?? null;
    const request = { f, key: f === "scan" ? null : pick("a", "b", "c"), value };
    const type = draw() < 0.7 / length + 0.02 ? "info" : "ok";
    const seen = draw() < wrong ? pick(...stores.slice(-6)) : stores.at(-1)!;
    stores.push(execute(stores.at(-1)!, request)[0]);
    return {
      ...request,
      process: i,
      type,
      result: type === "ok" ? execute(seen, request)[1] : null,
      invoked: 100 * i,
      completed: 100 * (i + pick(0, 0, 1, 2)) + i + 1,
      invokedTime: 0,
      completedTime: 0,
      node: null,
      error: null,
      siblings: null,
    };
  });
}

const OF_ROWS = ["put", "put", "delete", "get", "scan", "scan"];

test.each([
  ["short histories with scans", 4000, { length: 7, names: OF_ROWS, wrong: 0.4 }],
  ["long histories with scans", 400, { length: 70, names: OF_ROWS, wrong: 0.04 }],
  [
    "long histories with scans, appends and cas",
    400,
    { length: 70, names: [...OF_ROWS, "append", "cas"], wrong: 0.04 },
  ],
  [
    "long histories of single keys",
    200,
    { length: 99, names: ["put", "get", "get", "append", "cas"], wrong: 0.04 },
  ],
])("%s are linearizable exactly if some order explains them", (_, count, shape) => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  const histories = drawn((draw, shorten) => drawOperations(draw, shorten, shape));
  forAll(histories, rounds(count), (operations) => {
    const { status } = checkLinearizable(
      { operations, faults: [], events: 11_000 },
      { model: "kv" },
    );
    counts[status]++;
    expect(status).toBe(hasOrder(operations) ? "valid" : "invalid");
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(count) / 15);
});

test("transactions with scans are strict serializable exactly if some order explains them", () => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  const shape = { length: 8, names: ["put", "put", "delete", "scan", "scan"], wrong: 0.3 };
  const histories = drawn((draw, shorten) => drawOperations(draw, shorten, shape));
  forAll(histories, rounds(1500), (steps) => {
    const pairs = steps
      .filter((_, i) => i % 2 === 0)
      .map((op): Operation => ({ ...op, type: "ok" }));
    // The answers of steps with an unknown outcome were not drawn.
    const listSteps = ({ process }: Operation) =>
      steps.slice(process, process + 2).filter(({ type }) => type === "ok");
    const operations = pairs.map((op) => {
      const value = listSteps(op).map((step) =>
        step.f === "scan" ? ["scan", step.value, step.result] : ["w", step.key, step.value],
      );
      return { ...op, f: "txn", key: null, value, result: value };
    });
    const { status } = checkIsolation(fromOperations(operations, "rw-register"), {
      workload: "rw-register",
    });
    counts[status]++;
    expect(status).toBe(hasOrder(pairs, listSteps) ? "valid" : "invalid");
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(100));
});

test("operations with scans are valid as transactions exactly if some order explains them", () => {
  let valid = 0;
  const shape = { length: 20, names: OF_ROWS, wrong: 0.3 };
  const histories = drawn((draw, shorten) => drawOperations(draw, shorten, shape));
  forAll(histories, rounds(1000), (all) => {
    const operations = all.filter(({ type, f }) => type === "ok" || f === "put" || f === "delete");
    const found = checkAsTransactions(
      createScannedKv(operations, () => createKv(null), []),
      operations,
    )!(1e6);
    valid += Number(found === "valid");
    expect(found).toEqual(hasOrder(operations) ? "valid" : expect.any(Object));
  });
  expect(Math.min(valid, rounds(1000) - valid)).toBeGreaterThan(rounds(100));
});

test("a multi-register gets no other answer as transactions", () => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  const cases = drawn((draw, shorten) => {
    const pick = (...items: Json[]): Json => oneOf(draw, items);
    const other = pick(0, "1", "", [], [1], { a: 1 }, false);
    const operations = drawOperations(draw, shorten, { length: 4, names: ["put"], wrong: 0 }).map(
      (op) => {
        const value = [0, 1].map(() => [pick("r", "w", "w"), pick("x", "y"), pick(null, 1, other)]);
        return { ...op, f: "txn", key: null, value, result: value };
      },
    );
    return { operations, initial: pick({}, { x: other }) };
  });
  forAll(cases, rounds(1000), ({ operations, initial }) => {
    const model = createModel("multi-register", initial);
    const found = checkAsTransactions(model, operations)?.(1e6) ?? "unknown";
    const status = typeof found === "string" ? found : "invalid";
    const history = { operations, faults: [], events: 1000 };
    // A copy of a model gets only the plain search.
    const plain = checkLinearizable(history, { model: { ...model }, explain: false });
    counts[status]++;
    expect([plain.status, "unknown"]).toContain(status);
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(100));
});
