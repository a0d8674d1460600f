import { describe, expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json } from "../../../checker/history/event.js";
import { type Initial, observedInitial, withInitial } from "../../../checker/history/initial.js";
import { readHistory } from "../../../checker/history/reader.js";
import { checkStaleness } from "../../../checker/staleness/staleness.js";
import { checkWorkload } from "../../../checker/workload/workload.js";
import { events, inTurn } from "./in-turn.js";
import { historyOfPicture } from "./picture.js";

/** The initial value of x is 5, that of y is null. */
const history = historyOfPicture(`
  0: |-x.r5-| |-x.w1-| |-x.r1-|
  1: |-y.r_-| |-y.w5-| |-y.r5-|
`);

const check = (initial: Initial | null): string =>
  checkLinearizable(initial === null ? history : withInitial(history, initial)).status;

test("a read of an initial value other than null is valid if that value is given or observed", () => {
  expect(check(null)).toBe("invalid");
  expect(check({ kind: "by key", values: { x: 5 } })).toBe("valid");
  expect(check({ kind: "observed" })).toBe("valid");
  expect(check({ kind: "value", value: 5 })).toBe("invalid");
});

test("observed initial values were read before any write of them, and apply to other checkers too", () => {
  expect([...observedInitial(history)]).toEqual([["x", 5]]);
  expect(checkStaleness(history).details.unwritten).toBe(1);
  expect(checkStaleness(withInitial(history, { kind: "observed" })).details.unwritten).toBe(0);
});

test("maps can begin with values", () => {
  const text =
    "0 :invoke :get nil\n0 :ok :get 5\n0 :invoke :put 6\n0 :ok :put 6\n0 :invoke :get nil\n0 :ok :get 6\n";
  const read = readHistory(text);
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  expect(checkLinearizable(read.history).status).toBe("invalid");
  for (const initial of [{ kind: "value", value: 5 }, { kind: "observed" }] as const) {
    expect(checkLinearizable(withInitial(read.history, initial)).status).toBe("valid");
  }
});

test("counters and semaphores begin with the initial value, which must be a number", () => {
  const text = [":f :add :value 2", ":f :read :value 7"]
    .flatMap((operation) =>
      ["invoke", "ok"].map((type) => `{:process 0 :type :${type} ${operation}}`),
    )
    .join("\n");
  const read = readHistory(text);
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  const check = (value: Json): string =>
    checkLinearizable(withInitial(read.history, { kind: "value", value })).status;
  expect([5, 4, "5"].map(check)).toEqual(["valid", "invalid", "unknown"]);
});

test("reads of the initial value by transactions precede all writes of the key", () => {
  const check = (operations: readonly string[], initial: Initial): string => {
    const events = operations.flatMap((value) =>
      ["invoke", "ok"].map((type) => `{:process 0 :type :${type} :value ${value}}`),
    );
    const read = readHistory(events.join("\n"));
    if (!read.ok) throw new Error(JSON.stringify(read.problems));
    const workload = { name: "rw-register", consistency: ["serializable"] } as const;
    return checkWorkload(withInitial(read.history, initial), workload).status;
  };
  const before = ["[[:r x 0] [:r y 0]]", "[[:w x 1]]"];
  for (const initial of [
    { kind: "value", value: 0 },
    { kind: "by key", values: { x: 0, y: 0 } },
    { kind: "observed" },
  ] as const) {
    expect(check(before, initial)).toBe("valid");
    expect(check([...before, "[[:r y 7]]"], initial)).toBe("invalid");
    // The second transaction may have read the initial value or the write.
    expect(check(["[[:w x 0]]", ...before], initial)).toBe("valid");
  }
});

describe("a first operation init gives the initial rows", () => {
  const judge = (text: string, options: CheckOptions = {}) =>
    checkHistory(text, { allowUntested: true, ...options }).verdict.status;
  const serializable = { workload: { consistency: ["serializable"] } };

  test.each([
    ["txn [[:rp [:= 0] nil] [:w :x 1]] -> [[:rp [:= 0] {:x 0 :y 0}] [:w :x 1]]", "valid"],
    ["txn [[:rp [:= 0] nil] [:w :x 1]] -> [[:rp [:= 0] {:x 0}] [:w :x 1]]", "invalid"],
    ["txn [[:rp true nil]] -> [[:rp true {}]]", "invalid"],
    ["txn [[:r :x nil] [:r :z nil]] -> [[:r :x 0] [:r :z nil]]", "valid"],
    ["txn [[:r :x nil]] -> [[:r :x nil]]", "invalid"],
    ["txn [[:r :z nil]] -> [[:r :z 0]]", "invalid"],
    ["txn [[:delete :x] [:rp true nil]] -> [[:delete :x] [:rp true {:y 0}]]", "valid"],
  ])("%s is %s, even if the order of transactions is free", (txn, status) => {
    expect(judge(inTurn("init {:x 0 :y 0}", txn), serializable)).toBe(status);
    expect(judge(`${events("9 ok init {:x 0 :y 0}")}\n${inTurn(txn)}`, serializable)).toBe(status);
  });

  test("of a key-value store", () => {
    const after = (scanned: string) =>
      judge(inTurn("init {:a 1 :b 2}", "put [:a 3]", `scan [nil nil] -> ${scanned}`));
    expect([after("{:a 3 :b 2}"), after("{:a 3}"), after("{:a 1 :b 2}")]).toEqual([
      "valid",
      "invalid",
      "invalid",
    ]);
    expect(judge(inTurn("init {:a 1}", "read [:a nil] -> [:a 1]"))).toBe("valid");
    expect(judge(inTurn("init {:a 1}", "read [:a nil] -> [:a nil]"))).toBe("invalid");
  });

  test("but a later one is refused", () => {
    expect(() =>
      judge(inTurn("txn [[:rp true nil]] -> [[:rp true {}]]", "init {:x 0}")),
    ).toThrowErrorMatchingInlineSnapshot(`
      [Error: invalid history:
      the workload rw-register does not know init (1) (expected txn)
      rename operations or leave them out with --map, or choose what knows them all: --model FILE]
    `);
  });
});

test("a violation that needs no early read stands, although a key may have had an initial value", () => {
  const text = [
    events("1 invoke put [:x :a]"),
    inTurn("get [:x nil] -> [:x :a]"),
    events("1 ok put [:x :a]"),
    inTurn("put [:x :b]", "append [:x :c]", "get [:x nil] -> [:x :b]"),
  ].join("\n");
  expect(checkHistory(text)).toMatchObject({ verdict: { status: "invalid" }, notes: [] });
});
