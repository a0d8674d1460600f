/** Each name of a defect, next to a history that is wrong in the opposite way. */

import { expect, expectTypeOf, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { findDetails } from "../../../checker/checks.js";
import { nameAnomaly } from "../../../checker/counterexample/describe-anomaly.js";
import { describeRest } from "../../../src/result/diagnosis/diagnosis-text.js";
import { PATTERN_NAMES } from "../../../src/result/diagnosis/patterns.js";
import { describeExample } from "../../../src/result/diagnosis/story-text.js";
import { diagnose, type Violation } from "../../../src/result/diagnosis/violations.js";
import { events, inTurn } from "../../checker/history/in-turn.js";
import { COMPLETE, call, exit, fault, note, toHistory } from "../../checker/run/complete-run.js";

/** Operations in turn, separated by semicolons. One that begins with a client is a single event. */
function listViolations(picture: string, options = {}) {
  const lines = picture.split("; ").map((one) => (/^\d/.test(one) ? events(one) : inTurn(one)));
  return diagnose(checkHistory(lines.join("\n"), options)).violations.map((one) => one.violation);
}

const findViolation = (picture: string, options = {}) => listViolations(picture, options)[0]!;

const SCAN = "scan [:a :z] ->";
const overlap = (a: string, b: string): string =>
  `1 invoke ${a}; 2 invoke ${b}; 1 ok ${a}; 2 ok ${b}`;

const OPPOSITES = [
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
] as const;

test.each(OPPOSITES)("the pattern is %s: %s", (pattern, picture) => {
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

test.each([
  "enqueue 1; dequeue 1; dequeue 1",
  "txn [[:write :y 1]]; txn [[:read :y nil]]",
  `put [:a 1]; delete [:a nil]; ${SCAN} {:a 1}`,
  `put [:a 1]; ${SCAN} {}`,
])("the sentences name the operations as they were: %s", (picture) => {
  const violation = findViolation(picture);
  expect(describeExample(violation) + describeRest(violation)).toMatchSnapshot();
});

const named = (name: string) => ({ workload: { name } });
const failed = (operation: string): string => `1 invoke ${operation}; 1 fail ${operation}`;
const together = (...operations: readonly string[]): string =>
  ["invoke", "ok"]
    .flatMap((type) => operations.map((one, i) => `${i + 1} ${type} ${one}`))
    .join("; ");
const lease = (owner: number): string => `{:owner ${owner} :leaseMs 100 :redeliveryMs 100}`;

/** A picture with a `?`, what shows the pattern in that place, and what does not. */
const TWINS: readonly (readonly [string, string, string, string, object?])[] = [
  ["wrong refusal", "write 1; cas ?", "[1 2] -> false", "[3 2]"],
  ["missing initial value", "read nil -> ?", "nil", "2", { initial: { kind: "value", value: 1 } }],
  ["duplicate elements", `append "a"; ${failed("append ?")}; get nil -> "aa"`, '"b"', '"a"'],
  ["duplicate elements", `append 1; ${failed("append ?")}; read nil -> [1 1]`, "2", "1"],
  ["excess count", "add 1; read nil -> ?", "2", "0"],
  ["no order", "add 1; read nil -> ?", "0", "2"],

  ["garbage read", "txn [[:append :x 1]]; txn [[:r :x ?]]", "[1 2]", "[]"],
  [
    "dirty update",
    `${failed("txn [[:append :x 1]]")}; txn [[:append :x 2]]; txn [[:r :x ?]]`,
    "[1 2]",
    "[2 1]",
  ],
  [
    "dirty write",
    `${overlap("txn [[:append :x 1] [:append :y 1]]", "txn [[:append :x 2] [:append :y 2]]")}; txn [[:r :x [1 2]] [:r :y ?]]`,
    "[2 1]",
    "[1]",
  ],
  [
    "incompatible order",
    "txn [[:append :x 1]]; txn [[:append :x 2]]; txn [[:r :x [1 2]]]; txn [[:r :x ?]]",
    "[2 1]",
    "[1]",
  ],
  ["lost append", "txn [[:append :x 1]]; txn [[:append :x 2]]; txn [[:r :x ?]]", "[2]", "[2 1]"],
  [
    "reordered transactions",
    "txn [[:append :x 1]]; txn [[:append :x 2]]; txn [[:r :x ?]]",
    "[2 1]",
    "[1]",
  ],
  [
    "predicate write skew",
    overlap("txn [[:scan [:a :z] {}] [:w :a 1]]", "txn [[:scan [:a :z] ?] [:w :b 1]]"),
    "{}",
    "{:a 1}",
  ],
  [
    "long fork",
    together(
      "txn [[:w :x 1]]",
      "txn [[:w :y 1]]",
      "txn [[:r :x 1] [:r :y nil]]",
      "txn [[:r :x ?] [:r :y 1]]",
    ),
    "nil",
    "1",
  ],

  [
    "wrong total",
    "read nil -> {0 5 1 5}; read nil -> {0 4 1 ?}",
    "5",
    "6",
    { workload: { name: "bank", total: 10 } },
  ],
  ["impossible balance", "read nil -> {0 5 1 5}; read nil -> ?", "{0 11 1 -1}", "{0 10 1 0}"],
  ["wrong count", "add 1; read nil -> ?", "0", "1", named("counter")],
  ["wrong elements", "add 1; read nil -> ?", "[1 2]", "[1]", named("set")],
  [
    "wrong messages",
    "send [[:send 0 1]] -> [[:send 0 [0 1]]]; poll [[:poll]] -> [[:poll {0 [[0 ?]]}]]",
    "2",
    "1",
    named("kafka"),
  ],
  [
    "wrong changes",
    'write 1 :key "k"; watch {:subscriber 0} -> {:stream "new" :changes [?]}',
    '["k" 1] ["k" 1]',
    '["k" 1]',
    named("watch"),
  ],
  ["queue out of order", "enqueue 1; enqueue 2; dequeue nil -> ?", "2", "1", named("queue")],
  ["duplicate id", "generate nil -> 1; generate nil -> ?", "1", "2", named("unique-ids")],
  [
    "broken mutual exclusion",
    `acquire ${lease(1)} -> 2; ? ${lease(1)}; acquire ${lease(2)} -> 3`,
    "renew",
    "release",
    named("lock"),
  ],
  [
    "mishandled job",
    `enqueue 1; enqueue 2; take ${lease(1)} -> 1; take ${lease(2)} -> ?`,
    "1",
    "2",
    named("jobs"),
  ],
  [
    "causal reverse",
    "txn [[:w :x 1]]; txn [[:w :y 1]]; txn [?]",
    "[:r :x nil] [:r :y 1]",
    "[:r :x 1] [:r :y nil]",
    named("causal-reverse"),
  ],
  [
    "non-monotonic value",
    "txn [[:add :x 1]]; txn [[:r :x 1] [:r :y 0]]; txn [[:r :x ?] [:r :y 1]]",
    "0",
    "1",
    named("monotonic"),
  ],
  ["wrong reply", "echo 1 -> ?", "2", "1", named("echo")],
  [
    "protocol violation",
    '1 invoke write 1; 1 info write 1 :error "?"',
    "malformed-reply",
    "timeout",
    { expectedChecks: ["protocol"] },
  ],
  [
    "too many failures",
    "read nil; 1 invoke write 1; 1 ? write 1",
    "info",
    "ok",
    { availability: 1 },
  ],
];

test.for(TWINS)("%s is found in %s with %s, and not with %s", (row) => {
  const [pattern, picture, shown, other, options] = row;
  const listPatterns = (part: string): readonly string[] =>
    listViolations(picture.replaceAll("?", part), options).map((one) => one.pattern);
  expect(listPatterns(shown)).toContain(pattern);
  expect(listPatterns(other)).not.toContain(pattern);
});

test("a cycle that does not show what its type says is only a dependency cycle", () => {
  const picture = overlap("txn [[:w :x 1] [:w :y 1]]", "txn [[:r :x nil] [:r :y 1]]");
  const { verdict } = checkHistory(events(...picture.split("; ")));
  const anomaly = findDetails(verdict.verdicts, "isolation")!.anomalies[0]!;
  expect(nameAnomaly(anomaly)).toBe("read skew");
  expect(nameAnomaly({ ...anomaly, type: "G2-item" })).toBe("dependency cycle");
});

type Changes = Partial<typeof COMPLETE>;

const smokeTest = (finding: string): Changes => ({
  start: note("start", { [finding]: [{ what: "long keys", why: "it went wrong" }] }),
});
const replicasHold = (first: number, second: number): Changes => ({
  readN1: call("n1", "dump", { k: [first] }),
  readN2: call("n2", "dump", { k: [second] }),
  reads: note("replicas", {
    nodes: ["n1", "n2"],
    expectsConvergence: true,
    outcome: first === second ? "agreed" : "stalled",
  }),
});
const exitWhile = (state: string): Changes => ({ during: exit({ state }) });
const logPanic = (isForbidden: boolean): Changes => ({
  during: note("logged", { node: "n2", text: "panic", isForbidden }),
});
/** Afterwards, n2 serves a read, but no write. */
const giveUpOn = (kind: string): Changes => ({
  start: [...COMPLETE.start, ...note("baseline", { services: [{ node: "n2", kind }] })],
  final: [
    ...note("unrecovered", { lost: [{ node: "n2", kind, error: "HTTP 503" }], waitedMs: 1000 }),
    ...COMPLETE.final,
  ],
});
const report = (state: string): Changes => ({
  during: note("assertion", { node: "n2", kind: "always", message: "terms grow", state }),
});
const blockFor = (waitedMs: number): Changes => ({
  during: [
    ...fault("hang", "begin", "disk"),
    ...note("service", { during: "a disk hung", waitedMs, isServed: true, promisedMs: 100 }),
    ...fault("hang", "end", "disk"),
  ],
});
const MISSED = { what: "no read returned 1", node: "n2", exchanges: [] };
/** The changes to a correct run that show the pattern, and similar ones that do not. */
const TWINS_OF_RUNS: readonly (readonly [string, Changes, Changes])[] = [
  ["changed data", smokeTest("changed"), smokeTest("harmful")],
  ["harmful data", smokeTest("harmful"), smokeTest("changed")],
  ["lost write", replicasHold(1, 1), replicasHold(2, 1)],
  ["missed first write", { during: note("missed", MISSED) }, exitWhile("first-start")],
  ["diverged replicas", replicasHold(2, 1), replicasHold(1, 1)],
  ["crash", exitWhile("running"), exitWhile("starting")],
  ["no restart", exitWhile("starting"), exitWhile("running")],
  ["logged failure", logPanic(true), logPanic(false)],
  ["broken assertion", report("broken"), report("reached")],
  ["blocked majority", blockFor(101), blockFor(100)],
  ["no service", giveUpOn("write"), giveUpOn("read")],
];

test.each(TWINS_OF_RUNS)("%s is found in a run, and not in its twin", (pattern, shown, other) => {
  const listPatterns = (changes: Changes): readonly string[] => {
    const history = toHistory(...Object.values({ ...COMPLETE, ...changes }));
    const checked = checkHistory(history, { expectedChecks: ["linearizable", "durable"] });
    return diagnose(checked).violations.map(({ violation }) => violation.pattern);
  };
  expect(listPatterns(shown)).toEqual([pattern]);
  expect(listPatterns(other)).not.toContain(pattern);
});

test("every pattern has a case", () => {
  const tested = new Set([...OPPOSITES, ...TWINS, ...TWINS_OF_RUNS].map(([pattern]) => pattern));
  tested.add("dependency cycle");
  // It needs a whole run; see test/run/takeovers.test.ts.
  tested.add("split brain");
  expect(PATTERN_NAMES.filter((name) => !tested.has(name))).toEqual([]);
});

test("a misspelt pattern does not compile", () => {
  expectTypeOf<"stale read">().toExtend<Violation["pattern"]>();
  expectTypeOf<"stale raed">().not.toExtend<Violation["pattern"]>();
});
