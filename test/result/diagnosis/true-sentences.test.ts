/**
 * Draws histories of broken stores, takes the facts that their explanations state, and checks each
 * against the history with plain code. A clause that no rule here understands fails the test.
 */

import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { describeAnomaly } from "../../../checker/counterexample/describe-anomaly.js";
import type { Operation } from "../../../checker/history/operation.js";
import type { ExplainedAnomaly, IsolationDetails } from "../../../checker/isolation/details.js";
import { sentenceText } from "../../../checker/sentence.js";
import { createLimitChecker } from "../../../src/result/check/limits.js";
import { explainPattern } from "../../../src/result/diagnosis/patterns.js";
import { scoreVerdict } from "../../../src/result/diagnosis/scorecard.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { inTurn } from "../../checker/history/in-turn.js";
import { between, type Draw, drawn, forAll, oneOf, type Shorten } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";

type Step = readonly [f: string, key: number, value: number | readonly number[] | null];

/** The form of a clause, and whether it is true with these words in its gaps. */
type Rule = readonly [form: string, isTrue: (...words: string[]) => boolean];

/** In a form, T is a transaction and N a value. */
function requireTrue(clause: string, rules: readonly Rule[], used: Set<string>): void {
  for (const [form, isTrue] of rules) {
    const pattern = form
      .replaceAll("T", String.raw`(T\d+)`)
      .replaceAll("N", String.raw`(\d+|nil|null|empty|\[[\d, ]*\])`);
    const match = new RegExp(`^${pattern}$`, "i").exec(clause);
    if (match === null) continue;
    used.add(form);
    expect(isTrue(...match.slice(1)), clause).toBe(true);
    return;
  }
  expect.fail(`no rule understands: ${clause}`);
}

/** Overlapping transactions on a store that drops and misplaces writes, and returns old states. */
const drawTransactions =
  (write: "append" | "w") =>
  (draw: Draw, shorten: Shorten): object[] => {
    const lists: number[][] = [[], []];
    let last = 10;
    const drawStep = (): Step => {
      const key = between(draw, 0, 1);
      const list = lists[key]!;
      if (draw() < 0.5) {
        const seen = list.slice(0, draw() < 0.15 ? -1 : undefined);
        return ["r", key, write === "w" ? (seen.at(-1) ?? null) : seen];
      }
      last++;
      if (draw() < 0.85) list.splice(draw() < 0.1 ? -1 : list.length, 0, last);
      return [write, key, last];
    };
    return Array.from({ length: shorten(6) }, (_, i) => ({
      client: i % 3,
      op: "txn",
      value: Array.from({ length: between(draw, 1, 3) }, drawStep),
      start: 10 * i,
      end: 10 * i + oneOf(draw, [5, 15, 25]),
    }));
  };

function listTransactionRules(
  operations: readonly Operation[],
  { transactions }: ExplainedAnomaly,
): readonly Rule[] {
  const find = (name: string): Operation =>
    operations.find(
      ({ invoked }) => invoked === transactions.find((txn) => txn.name === name)!.invoked,
    )!;
  const listValues = (op: Operation, key: string, isRead: boolean): string[][] =>
    (op.result as readonly Step[])
      .filter((step) => (step[0] === "r") === isRead && step[1] === Number(key))
      .map((step) => [step[2] ?? []].flat().map(String));
  const reads = (txn: string, key: string) => listValues(find(txn), key, true);
  const writes = (txn: string, key: string) => listValues(find(txn), key, false).flat();
  const allReads = (key: string) => operations.flatMap((op) => listValues(op, key, true));
  const parse = (list: string): string[] => list.match(/\d+/g) ?? [];

  const wrote = (txn: string, key: string, n: string) => writes(txn, key).includes(n);
  const saw = (txn: string, key: string, n: string) =>
    reads(txn, key).some((list) => list.includes(n));
  const missed = (txn: string, key: string, n: string) =>
    reads(txn, key).some((list) => !list.includes(n));
  const got = (txn: string, key: string, list: string) =>
    reads(txn, key).some((one) => one.join() === parse(list).join());
  const precedes = (a: string, b: string) => find(a).completed! < find(b).invoked;
  const inSession = (a: string, b: string) => precedes(a, b) && find(a).process === find(b).process;
  const inOrder = (list: string[], m: string, n: string) =>
    list.includes(m) && list.indexOf(m) < list.indexOf(n);
  const isPrefix = (a: string, b: string) => parse(a).every((n, i) => parse(b)[i] === n);
  // A register does not show the order of its writes.
  const hasLists = JSON.stringify(operations).includes("append");
  const isOrderShown = (key: string, m: string, n: string) =>
    !hasLists || allReads(key).some((list) => inOrder(list, m, n));

  return [
    ["T read N from key N, which T wrote", (a, n, k, b) => saw(a, k, n) && wrote(b, k, n)],
    ["T read key N without N, which T wrote", (a, k, n, b) => missed(a, k, n) && wrote(b, k, n)],
    [
      "T wrote N to key N after T's N",
      (b, n, k, a, m) => wrote(a, k, m) && wrote(b, k, n) && isOrderShown(k, m, n),
    ],
    [
      "a read of key N has N, which T \\w+, but lacks N, which T \\w+",
      (k, m, a, n, b) =>
        wrote(a, k, m) &&
        wrote(b, k, n) &&
        allReads(k).some((list) => list.includes(m) && !list.includes(n)),
    ],
    ["T had finished before T began", precedes],
    ["T came before T in the same session", inSession],
    [
      "client \\d read key N without N, which it had written itself in an earlier transaction",
      (k, n) =>
        transactions.some((a) =>
          transactions.some(
            (b) => inSession(a.name, b.name) && wrote(a.name, k, n) && missed(b.name, k, n),
          ),
        ),
    ],
    [
      "T and T ran (overlapping|two) transactions, and each missed a write of the other",
      (a, b, how) =>
        (how === "two" || (!precedes(a, b) && !precedes(b, a))) &&
        [
          [a, b],
          [b, a],
        ].every(([reader, writer]) =>
          ["0", "1"].some((k) => writes(writer!, k).some((n) => missed(reader!, k, n))),
        ),
    ],
    [
      "T read N from key N, which T wrote, but not after N, which .* first",
      (a, n, k, b, m) =>
        inOrder(writes(b, k), m, n) &&
        reads(a, k).some((list) => list.includes(n) && !inOrder(list, m, n)),
    ],
    [
      "T read N from key N, which T wrote and then replaced itself, an intermediate state",
      (a, n, k, b) => saw(a, k, n) && writes(b, k).slice(0, -1).includes(n),
    ],
    [
      "T read key N = N, but its own earlier operations imply (?:a list that ends with )?N",
      (a, k, list, implied) => got(a, k, list) && list !== implied,
    ],
    [
      "T read key N = N but T read key N = N, and neither is a prefix of the other",
      (a, k, x, b, l, y) =>
        k === l && got(a, k, x) && got(b, k, y) && !isPrefix(x, y) && !isPrefix(y, x),
    ],
    [
      "(.*) (?:both|all) read key N (.*) and then each overwrote it without seeing the other's write",
      (who, k, state) =>
        who
          .match(/T\d/g)!
          .every((a) => writes(a, k).length > 0 && parse(state).every((n) => saw(a, k, n))),
    ],
    [
      "the reads and writes of N transactions? fit no order that .* allows",
      (count) => Number(count) <= transactions.length,
    ],
    // The forms of the checker's own reasons.
    [
      "T's append of N to key N must follow T's of N",
      (b, n, k, a, m) => wrote(a, k, m) && wrote(b, k, n),
    ],
    [
      "T appended N to key N, and T appended N after it",
      (a, m, k, b, n) => wrote(a, k, m) && wrote(b, k, n) && isOrderShown(k, m, n),
    ],
    [
      "T read key N as N, without N, which T appended to it",
      (a, k, list, n, b) => got(a, k, list) && !parse(list).includes(n) && wrote(b, k, n),
    ],
    [
      "T read key N as N, with N, which T appended",
      (a, k, list, n, b) => got(a, k, list) && parse(list).includes(n) && wrote(b, k, n),
    ],
    [
      "T read key N with N as its last element, which T appended",
      (a, k, n, b) => reads(a, k).some((list) => list.at(-1) === n) && wrote(b, k, n),
    ],
    ["T wrote key N = N, which T read", (a, k, n, b) => wrote(a, k, n) && saw(b, k, n)],
    [
      "T wrote key N = N, which T overwrote with N",
      (a, k, m, b, n) => wrote(a, k, m) && wrote(b, k, n),
    ],
    [
      "T read key N = N(?: from ..)?, which T overwrote with N",
      (a, k, m, b, n) => saw(a, k, m) && wrote(b, k, n),
    ],
    [
      "T read the initial state of key N, which T overwrote with N",
      (a, k, b, n) => got(a, k, "") && wrote(b, k, n),
    ],
    ["T completed .* before T was invoked .*", precedes],
    ["client \\d completed T .* before T", inSession],
  ];
}

/** The clauses that state facts, with the names of transactions in place of their clients. */
function listClauses(anomaly: ExplainedAnomaly): readonly string[] {
  const { what, why } = describeAnomaly(anomaly);
  const nameOf = (client: string, number: string): string => {
    const [only, other] = anomaly.transactions.filter(({ process }) => process === Number(number));
    return other === undefined ? only!.name : client;
  };
  return [sentenceText(what), sentenceText(why), anomaly.because]
    .flatMap((text) => text.replace(/\.$/, "").split(/; |\. If T\d came first, /))
    .map((clause) => clause.replace(/^(yet )?T\d precedes T\d, because /, "").split(": ")[0]!)
    .filter((clause) => clause !== "" && !/^either order of/i.test(clause))
    .map((clause) =>
      clause.replaceAll(/client \d's (?=T)/gi, "").replaceAll(/client (\d)/gi, nameOf),
    );
}

/** With fewer cases, some kinds of sentences would never be said. */
const CASES = Math.max(150, rounds(500));

longTest.each(["append", "w"] as const)(
  "what is said about transactions with %s is true",
  (write) => {
    const used = new Set<string>();
    forAll(drawn(drawTransactions(write)), CASES, (calls) => {
      for (const level of ["strict-serializable", "snapshot-isolation"] as const) {
        const name = write === "w" ? "rw-register" : "list-append";
        const { history, verdict } = checkHistory(calls, {
          workload: { name },
          expect: level,
          informational: [],
        });
        const details = verdict.verdicts[0]!.details as IsolationDetails | null;
        for (const anomaly of details?.anomalies ?? []) {
          const rules = listTransactionRules(history.operations, anomaly);
          for (const clause of listClauses(anomaly)) requireTrue(clause, rules, used);
        }
      }
    });
    expect(used.size).toBeGreaterThan(10);
  },
);

/** Each operation has a client of its own, and writes the number of that client. */
const drawRegister = (draw: Draw, shorten: Shorten): object[] =>
  Array.from({ length: shorten(5) }, (_, client) => {
    const call = { client, key: 7, start: 10 * client, end: 10 * client + oneOf(draw, [5, 5, 35]) };
    return draw() < 0.5
      ? { ...call, op: "write", value: client, type: oneOf(draw, ["ok", "ok", "info", "fail"]) }
      : { ...call, op: "read", result: oneOf(draw, [null, 0, 1, 2]), type: "ok" };
  });

function listRegisterRules(operations: readonly Operation[]): readonly Rule[] {
  const find = (client: string) => operations[Number(client)]!;
  const read = (a: string, n: string) =>
    find(a).f === "read" && JSON.stringify(find(a).result) === n.replace("nil", "null");
  const wrote = (a: string, n: string) => find(a).f === "write" && a === n;
  const precedes = (a: string, b: string) =>
    find(a).type === "ok" && find(a).completed! < find(b).invoked;
  const inTurns = "key 7: client N read N, and afterwards client N read N";
  return [
    [
      "client N read key 7 = N after client N's write of N had completed",
      (a, m, b, n) => read(a, m) && wrote(b, n) && m !== n && precedes(b, a),
    ],
    [
      "key 7: client N read N, but N was never written",
      (a, m, n) => read(a, m) && operations.every(({ value }) => value !== Number(n)),
    ],
    [
      "key 7: client N read N, but client N's write of N had failed",
      (a, m, b, n) => read(a, m) && wrote(b, n) && find(b).type === "fail",
    ],
    [
      "key 7: client N read N before client N's write of N began",
      (a, m, b, n) => read(a, m) && wrote(b, n) && precedes(a, b),
    ],
    [
      `${inTurns}, an older value`,
      (a, m, b, n) => read(a, m) && read(b, n) && precedes(a, b) && (n === "nil" || precedes(n, m)),
    ],
    [
      `${inTurns}, although the write of N had completed before both reads`,
      (a, m, b, n, c) => read(a, m) && read(b, n) && precedes(a, b) && precedes(c, a),
    ],
  ];
}

longTest("what is said about a register is true", () => {
  const used = new Set<string>();
  forAll(drawn(drawRegister), CASES, (calls) => {
    const checked = checkHistory(calls, { initial: { kind: "value", value: null } });
    // Without a pattern, the explanation is an argument about orders instead of a fact.
    const violations = diagnose(checked).violations.filter(
      ({ violation }) => violation.pattern !== "no order",
    );
    for (const { violation } of violations) {
      requireTrue(
        sentenceText(violation.what).slice(0, -1),
        listRegisterRules(checked.history.operations),
        used,
      );
    }
  });
  expect(used.size).toBeGreaterThan(3);
});

function summarize(text: string, options?: CheckOptions) {
  const checked = checkHistory(text, options);
  return {
    status: checked.verdict.status,
    patterns: diagnose(checked).violations.map(({ violation }) => violation.pattern),
    rows: Object.fromEntries(
      scoreVerdict(checked.verdict).map(({ name, detail }) => [name, detail]),
    ),
  };
}

test("an append that no read shows is missing, and final reads refute durability", () => {
  const appends = [1, 2, 3].map((n) => `txn [[:append 7 ${n}]]`);
  expect(summarize(inTurn(...appends, "txn [[:r 7 [1 3]]]"))).toMatchObject({
    patterns: ["lost append"],
    rows: { "lost writes": "the last reads lack 1 write, but may have been stale" },
  });
  expect(
    summarize(inTurn(...appends, "txn [[:r 7 [1 3]]] :final? true"), { expect: "durable" }),
  ).toMatchObject({ status: "invalid", patterns: ["lost write"] });
});

test("a stale read has no age in a file without times", () => {
  const text = inTurn("write 1", "write 2", "read nil -> 1");
  expect(summarize(text).rows["stale reads"]).not.toContain("out of date");
  expect(checkHistory(text, { expect: "fresh" }).verdict.because).not.toContain(" ms");
  expect(
    summarize(text, { expectedChecks: [], checkers: [createLimitChecker("staleness < 1s")] })
      .status,
  ).toBe("unknown");
});

test("the definition of a lost append is also true of a read that has no append at all", () => {
  const append = 'append "a" :key "x"';
  const text = inTurn(append, 'get "" :key "x"', append, 'get "aa" :key "x"');
  expect(summarize(text).patterns).toEqual(["lost append"]);
  expect(explainPattern("lost append").definition).toBe(
    "a read lacks an append that the database had confirmed",
  );
});
