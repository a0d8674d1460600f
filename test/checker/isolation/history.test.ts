/**
 * Reads histories of transactions from bytes and from objects, with random chunks, spacing and
 * values.
 */

import { describe, expect, test } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import type { Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { HistoryReader, readHistory } from "../../../checker/history/reader.js";
import {
  type TransactionWorkload,
  type TxnHistory,
  TYPE_NAMES,
  txnValue,
} from "../../../checker/history/transaction-columns.js";
import { fromOperations } from "../../../checker/history/transactions.js";
import { rounds } from "../../support/rounds.js";
import { drawsOf } from "../linearizability/random.js";
import { Draws } from "./random.js";
import { events, fromEvents, history, type TxnEvent } from "./txns.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const transactionsIn = (
  text: string,
  workload: TransactionWorkload = "list-append",
): TxnHistory => {
  const found = readHistory(text, { workload });
  if (!found.ok) throw new Error(JSON.stringify(found.problems));
  return found.transactions!;
};

/** The history as plain data. */
const plain = (h: TxnHistory) =>
  Array.from({ length: h.txns }, (_, txn) => ({
    process: h.txnProcess[txn],
    type: TYPE_NAMES[h.txnType[txn]! as 0 | 1 | 2],
    invoked: h.txnInvoked[txn],
    completed: h.txnCompleted[txn],
    times: [h.txnInvokedTime[txn], h.txnCompletedTime[txn]],
    value: txnValue(h, txn),
  }));

const SEED = 99_173;

const key = (draws: Draws): Json =>
  [
    draws.below(5),
    "x",
    'quo"te\\',
    "käse ☃ 💾",
    -3,
    1.5,
    12_345_678_901,
    ["a", 1],
    { k: [] },
    true,
  ][draws.below(10)]!;

const randomEvents = (draws: Draws, workload: TransactionWorkload): readonly TxnEvent[] => {
  const result: TxnEvent[] = [];
  let value = 0;
  for (let i = 0; i < 12; i++) {
    const write = workload === "list-append" ? "append" : "w";
    const mops = Array.from({ length: draws.below(4) }, (): Json => {
      const name = key(draws);
      if (draws.chance(0.5)) return [write, name, draws.chance(0.8) ? ++value : `v"${++value}`];
      return ["r", name, null];
    });
    const filled = mops.map((mop): Json => {
      const [f, name, argument] = mop as readonly Json[];
      if (f !== "r" || draws.chance(0.3)) return [f!, name!, argument!];
      if (workload === "rw-register") return ["r", name!, draws.below(20)];
      return [
        "r",
        name!,
        Array.from({ length: draws.below(5) }, (_, n) => (draws.chance(0.9) ? n + 1 : key(draws))),
      ];
    });
    const type = ["ok", "ok", "ok", "info", "fail"][draws.below(5)]!;
    const process = draws.chance(0.1) ? "nemesis" : i;
    result.push({ index: 2 * i, time: 10 * i, process, type: "invoke", f: "txn", value: mops });
    result.push({
      index: 2 * i + 1,
      time: 10 * i + 5,
      process,
      type,
      f: "txn",
      value: type === "ok" ? filled : mops,
    });
  }
  return result;
};

const spaced = (draws: Draws, value: Json): string => {
  const gap = (): string => ["", "", " ", "\t", "  "][draws.below(5)]!;
  if (Array.isArray(value)) {
    return `[${gap()}${value.map((item) => spaced(draws, item)).join(`${gap()},${gap()}`)}${gap()}]`;
  }
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.entries(value as { [name: string]: Json }).map(
    ([name, item]) =>
      `${gap()}${JSON.stringify(name)}${gap()}:${gap()}${spaced(draws, item)}${gap()}`,
  );
  return `{${fields.join(",")}}`;
};

const shuffled = (draws: Draws, event: TxnEvent): Json => {
  const fields = Object.entries({ ...event, error: { nested: ['"}]', [1]] }, node: "n1" });
  return Object.fromEntries(draws.chance(0.5) ? fields : fields.sort(() => draws.next() - 0.5));
};

const operation = (
  process: number,
  invoked: number,
  completed: number | null,
  value: Json,
  result: Json,
  f = "txn",
): Operation => ({
  process,
  f,
  key: null,
  type: completed === null ? "info" : "ok",
  value,
  result,
  invoked,
  completed,
  invokedTime: invoked * 1e6,
  completedTime: completed === null ? null : completed * 1e6,
  node: null,
  error: null,
  siblings: null,
});

const validEvent = JSON.stringify({
  index: 0,
  process: 0,
  type: "invoke",
  f: "txn",
  value: [["append", "x", 1]],
});
/** Problems of the reader or, if there are none, of the transactions. */
const problems = (text: string, workload: TransactionWorkload = "list-append"): string[] => {
  const found = readHistory(text, { workload });
  return (found.ok ? found.transactions!.problems : found.problems).map(
    ({ line, message }) => `${line}: ${message}`,
  );
};

describe("bytes and objects give the same history", () => {
  for (const workload of ["list-append", "rw-register"] as const) {
    test(`${workload}, with any spacing, order of fields and chunks (seed ${SEED})`, () => {
      const draws = new Draws(drawsOf(SEED));
      let reads = 0;
      for (let round = 0; round < rounds(300); round++) {
        const given = randomEvents(draws, workload);
        const text = bytes(
          given
            .map((event) => spaced(draws, shuffled(draws, event)))
            .join(draws.chance(0.5) ? "\n" : "\r\n"),
        );
        const reader = new HistoryReader({ workload });
        for (let at = 0; at < text.length; ) {
          const next = Math.min(text.length, at + 1 + draws.below(draws.chance(0.5) ? 7 : 400));
          reader.push(text.subarray(at, next));
          at = next;
        }
        const found = reader.end();
        if (!found.ok) throw new Error(JSON.stringify(found.problems));
        const fromBytes = found.transactions!;
        const operations = pairEvents(
          given.map((event) => ({ ...event, key: null }) as HistoryEvent),
        ).operations;
        const fromObjects = fromOperations(operations, workload);
        expect(plain(fromBytes)).toEqual(plain(fromObjects));
        expect(fromBytes.problems.map(({ line, kind }) => [line, kind])).toEqual(
          fromObjects.problems.map(({ line, kind }) => [line, kind]),
        );
        reads += plain(fromBytes)
          .flatMap(({ value }) => value)
          .filter(([f, , v]) => f === "r" && v !== null).length;
      }
      expect(reads).toBeGreaterThan(rounds(300));
    });
  }

  test("operations give the same history, and those other than transactions are ignored", () => {
    const operations = [
      operation(0, 0, 3, [["append", "x", 1]], [["append", "x", 1]]),
      operation(1, 1, 2, [["r", "x", null]], [["r", "x", [1]]]),
      operation(2, 4, null, [["append", "x", 2]], null),
      operation(3, 5, 6, null, null, "dump"),
    ];
    const picture = `
      0 invoke append x 1
      1 invoke r x
      1 ok     r x [1]
      0 ok     append x 1
      2 invoke append x 2`;
    expect(plain(fromOperations(operations, "list-append"))).toEqual(
      plain(history(picture, "list-append")),
    );
  });
});

describe("input errors are reported with their line, not as anomalies", () => {
  test("invalid events", () => {
    expect(problems(`${validEvent}\n{"process": 1,`)).toMatchInlineSnapshot(`
      [
        "2: the file ends before this event does",
      ]
    `);
    expect(
      problems(`{"process":0,"type":"ok","f":"txn","value":[["r","x",7]]}`),
    ).toMatchInlineSnapshot(`
      [
        "1: a write w, or a read of a single value, in a history of list-append: one history cannot have both",
      ]
    `);
    expect(problems(`{"process":0,"type":"ok","f":"txn","value":[["r","x",[1,}]]}`)).toHaveLength(
      1,
    );
    expect(
      problems(`{"process":0,"type":"invoke","f":"txn","value":[["r","x"],["frob","x",1]]}`),
    ).toMatchInlineSnapshot(`
      [
        "1: unknown micro-operation "frob" (expected append, r, scan, rp, w, insert, delete)",
      ]
    `);
  });

  test("a value written twice", () => {
    const again = JSON.stringify({
      index: 1,
      process: 1,
      type: "invoke",
      f: "txn",
      value: [
        ["append", "y", 1],
        ["append", "y", 1],
      ],
    });
    expect(problems(`${validEvent}\n${again}`)).toMatchInlineSnapshot(`
      [
        "2: 1 is appended to key "y" a second time: elements must be unique per key, unless the other append failed or timed out",
      ]
    `);
  });

  test("micro-operations of another workload", () => {
    expect(
      problems(`{"process":0,"type":"invoke","f":"txn","value":[["w","x",1]]}`)[0],
    ).toMatchInlineSnapshot(
      `"1: a write w, or a read of a single value, in a history of list-append: one history cannot have both"`,
    );
  });

  test("a history with problems is unknown, with the first problem as the reason", () => {
    const again = validEvent
      .replace('"index":0,"process":0', '"index":1,"process":1')
      .replace("]]", '],["append","x",1]]');
    const verdict = checkIsolation(transactionsIn(`${validEvent}\n${again}`), {
      workload: "list-append",
    });
    expect(verdict.status).toBe("unknown");
    expect(verdict.because).toMatchInlineSnapshot(
      `"not a history that can be judged: line 2: 1 is appended to key "x" a second time: elements must be unique per key, unless the other append failed or timed out"`,
    );
    expect(verdict.details.problemCount).toBeGreaterThan(0);
  });
});

test("a value that the invocation leaves out is taken from the completion", () => {
  const h = fromEvents(
    events(`
      0 invoke append x
      0 ok     append x 2`),
    "list-append",
  );
  expect(h.problems).toEqual([]);
  expect(txnValue(h, 0)).toEqual([["append", "x", 2]]);
});

test("reads that are prefixes of one list share its storage, and other lists are stored separately", () => {
  const lines = [
    `{"process":0,"type":"invoke","f":"txn","value":[]}`,
    `{"process":0,"type":"ok","f":"txn","value":[["r",1,[1,2,3]],["r",1,[1,2,3,4]],["r",1,[1,2]],["r",1,[1,9]]]}`,
  ];
  const h = transactionsIn(lines.join("\n"));
  expect(h.lists.map((list) => list.map((element) => h.elementValue(element)))).toEqual([
    [1, 2, 3, 4],
    [1, 9],
  ]);
});

test("a large key is still recognized after smaller keys were added", () => {
  const keys = [5000, 100, 1000, 2000, 5000];
  const steps = keys.map((key, i) =>
    i === 0 ? ["w", key, 1] : ["r", key, i === keys.length - 1 ? 1 : null],
  );
  const parsed = fromEvents(
    steps.flatMap((step, i) =>
      ["invoke", "ok"].map((type, j) => ({
        index: 2 * i + j,
        time: 0,
        process: 0,
        type,
        f: "txn",
        value: [step],
      })),
    ),
    "rw-register",
  );
  expect(parsed.keys).toBe(4);
  expect(checkIsolation(parsed, { workload: "rw-register" }).status).toBe("valid");
});
