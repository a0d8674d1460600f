/** Each name of a defect, next to a history that is wrong in the opposite way. */

import { expect, test } from "vitest";
import { checkHistory } from "../../checker/check-history.js";
import { describeExample, describeRest } from "../../src/diagnosis/diagnosis-text.js";
import { diagnose } from "../../src/diagnosis/violations.js";
import { events, inTurn } from "../checker/history/in-turn.js";

/** Operations in turn, separated by semicolons. One that begins with a client is a single event. */
function findViolation(picture: string, options = {}) {
  const lines = picture.split("; ").map((one) => (/^\d/.test(one) ? events(one) : inTurn(one)));
  return diagnose(checkHistory(lines.join("\n"), options)).violations[0]!.violation;
}

const SCAN = "scan [:a :z] ->";
const overlap = (a: string, b: string): string =>
  `1 invoke ${a}; 2 invoke ${b}; 1 ok ${a}; 2 ok ${b}`;

test.each([
  ["phantom", `put [:a 1]; ${SCAN} {}`],
  ["deleted row", `put [:a 1]; delete [:a nil]; ${SCAN} {:a 1}`],
  ["phantom", `put [:a 1]; delete [:a nil]; put [:a 2]; ${SCAN} {}`],
  ["stale read", `put [:a 1]; put [:a 2]; ${SCAN} {:a 1}`],
  ["read from the future", `delete [:a nil]; ${SCAN} {:a 1}; put [:a 1]`],
  ["value never written", `delete [:a nil]; ${SCAN} {:a 7}`],
  ["wrong row", "put [:a 1]; scan [:b :z] -> {:a 1}"],
  ["phantom", "1 invoke scan [:a :z]; put [:a 1]; put [:b 1]; 1 ok scan {:b 1}"],
  [
    "deleted row",
    "put [:a 1]; 1 invoke scan [:a :z]; delete [:a nil]; put [:b 1]; 1 ok scan {:a 1 :b 1}",
  ],
  ["phantom", "txn [[:w :a 1]]; txn [[:scan [:a :z] {}]]"],
  ["stale read", "txn [[:w :a 1]]; txn [[:w :a nil]]; txn [[:scan [:a :z] {:a 1}]]"],

  ["stale read", "write 1; write 2; read nil -> 1"],
  ["read from the future", "write 1; read nil -> 2; write 2"],
  ["value never written", "write 1; read nil -> 2"],
  ["read of a failed write", "write 1; 1 invoke write 2; 1 fail write 2; read nil -> 2"],
  ["new-old inversion", "write 1; 1 invoke write 2; read nil -> 2; read nil -> 1; 1 ok write 2"],
  ["conflicting reads", `${overlap("write 1", "write 2")}; read nil -> 2; read nil -> 1`],
  ["stale cas", "write 1; write 2; cas [1 3]"],
  ["lost update", `write 1; ${overlap("cas [1 2]", "cas [1 3]")}`],

  ["write skew", overlap("txn [[:r :x nil] [:w :y 1]]", "txn [[:r :y nil] [:w :x 1]]")],
  ["circular information flow", overlap("txn [[:r :x 1] [:w :y 1]]", "txn [[:r :y 1] [:w :x 1]]")],
  ["read skew", overlap("txn [[:w :x 1] [:w :y 1]]", "txn [[:r :x nil] [:r :y 1]]")],
  ["lost update", overlap("txn [[:r :x nil] [:w :x 1]]", "txn [[:r :x nil] [:w :x 2]]")],
  [
    "aborted read",
    "txn [[:w :x 0]]; 1 invoke txn [[:w :x 1]]; 1 fail txn [[:w :x 1]]; txn [[:r :x 1]]",
  ],
  ["intermediate read", "txn [[:w :x 1] [:w :x 2]]; txn [[:r :x 1]]"],
  ["skipped append", "txn [[:append :x 1] [:append :x 2]]; txn [[:r :x [2]]]"],
  ["future read", "txn [[:w :x 0]]; txn [[:r :x 1] [:w :x 1]]"],
  ["inconsistent transaction", "txn [[:w :x 1] [:r :x nil]]"],

  ["taken twice", "enqueue 1; dequeue nil -> 1; dequeue nil -> 1"],
  ["value never added", "enqueue 1; dequeue nil -> 2"],
  ["overtaken in the queue", "enqueue 1; enqueue 2; dequeue nil -> 2"],
  ["taken before it was added", "dequeue nil -> 1; enqueue 1"],
])("the pattern is %s: %s", (pattern, picture) => {
  expect(findViolation(picture).pattern).toBe(pattern);
});

test.each([
  ["txn [[:append :x 1]]; txn ", "[[:r :x [1 1]]]", "[[:r :x []]]", {}],
  ['append [:x "a"]; append [:x "b"]; get [:x nil] -> ', '[:x "aab"]', '[:x "ba"]', {}],
  ["append 1; append 2; read nil -> ", "[1 1 2]", "[2]", {}],
  ["enqueue 1; dequeue nil -> 1; dequeue nil -> ", "1", "2", {}],
  ["add 1; read nil -> ", "[1 1]", "[1 2]", { workload: { name: "set-full" } }],
  ["add 1; read nil -> ", "2", "0", {}],
  ["add 1; read nil -> ", "2", "0", { workload: { name: "counter" } }],
])(
  "only a write that took effect twice is put down to a retry: %s%s",
  (before, twice, other, options) => {
    const explain = (answer: string): string => {
      const violation = findViolation(before + answer, options);
      return describeExample(violation) + describeRest(violation);
    };
    expect(explain(twice)).toContain("a client that retries");
    expect(explain(other)).not.toContain("retries");
  },
);
