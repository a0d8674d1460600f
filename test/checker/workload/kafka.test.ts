import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkKafka } from "../../../checker/workload/kafka.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";
import { VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

type Row = readonly [process: number, f: string, key: string | null, value: Json, result: Json];

/** Sequential operations that all succeed. */
const historyOf = (rows: readonly Row[]): History =>
  pairEvents(
    rows.flatMap(([process, f, key, value, result], i): readonly OpEvent[] => [
      { index: 2 * i, time: 2 * i, process, type: "invoke", f, key, value },
      { index: 2 * i + 1, time: 2 * i + 1, process, type: "ok", f, key, value: result },
    ]),
  );

const send = (process: number, message: Json, offset: number): Row => [
  process,
  "send",
  "a",
  message,
  offset,
];
const poll = (process: number, from: number, ...messages: readonly Json[]): Row => [
  process,
  "poll",
  null,
  ["a"],
  { a: { from, messages } },
];
const replay = (process: number, ...messages: readonly Json[]): Row => [
  process,
  "replay",
  null,
  ["a"],
  { a: { from: 0, messages } },
];

const kinds = (...rows: readonly Row[]): readonly string[] =>
  Object.keys(checkKafka(historyOf(rows)).details.counts).sort();

test("a log with gaps is valid if all readers see the same order", () => {
  const verdict = checkKafka(
    historyOf([
      send(0, 1, 0),
      send(1, 2, 5),
      poll(2, 0, [0, 1]),
      poll(2, 1, [5, 2]),
      replay(3, [0, 1], [5, 2]),
    ]),
  );
  expect(verdict.status).toBe("valid");
  expect(verdict.because).toMatchInlineSnapshot(
    `"the polls returned 2 messages of 1 log in the same order, among them all that were acknowledged"`,
  );
});

test("each kind of error is detected", () => {
  expect(kinds(send(0, 1, 0), poll(1, 0, [0, 1], [1, 9]))).toEqual(["phantom"]);
  expect(kinds(send(0, 1, 0), send(1, 2, 0), poll(2, 0, [0, 1]))).toEqual(["inconsistent-offset"]);
  expect(kinds(send(0, 1, 0), poll(1, 0, [0, 1], [1, 1]))).toEqual(["duplicate"]);
  expect(kinds(send(0, 1, 4), send(0, 2, 3), poll(1, 0, [3, 2], [4, 1]))).toEqual([
    "nonmonotonic-send",
  ]);
  expect(kinds(send(0, 1, 0), send(0, 2, 1), poll(1, 0, [1, 2], [0, 1]))).toEqual([
    "nonmonotonic-poll",
    "skip",
  ]);
  expect(kinds(send(0, 1, 0), send(0, 2, 1), poll(1, 0, [1, 2]))).toEqual(["skip"]);
  expect(kinds(send(0, 1, 0), send(0, 2, 1), replay(1, [0, 1]))).toEqual(["lost"]);
});

test("the witness of many lost messages is one of them, and the replay without it", () => {
  const sends = [send(0, 1, 0), send(0, 2, 1), send(0, 3, 2)];
  expect(checkKafka(historyOf([...sends, replay(1)])).witness).toEqual([0, 1, 6, 7]);
});

const pollFromCommitted = (committed: number): Row => [
  3,
  "poll",
  null,
  ["a"],
  { a: { from: committed, committed, messages: [] } },
];

test("a committed offset beyond all commits is an error if readers miss a message", () => {
  const before = [send(0, 1, 0), send(0, 2, 1), send(0, 3, 2), poll(1, 0, [0, 1])];
  expect(kinds(...before, pollFromCommitted(0))).toEqual([]);
  // The next offset after the committed one is allowed.
  expect(kinds(...before, pollFromCommitted(1))).toEqual([]);
  expect(kinds(...before, pollFromCommitted(2))).toEqual(["committed-too-far"]);
});

test("a committed offset is checked although other polls have none, and before any commit", () => {
  const sends = [send(0, 1, 0), send(0, 2, 1)];
  expect(kinds(...sends, pollFromCommitted(1))).toEqual(["committed-too-far"]);
  expect(kinds(...sends, pollFromCommitted(0))).toEqual([]);
  expect(kinds(...sends, pollFromCommitted(1), poll(1, 0))).toEqual(["committed-too-far"]);
});

test("a poll that begins later does not explain a committed offset", () => {
  const sends = [send(0, 1, 0), send(0, 2, 1)];
  const readBoth = poll(1, 0, [0, 1], [1, 2]);
  expect(kinds(...sends, pollFromCommitted(2), readBoth)).toEqual(["committed-too-far"]);
  expect(kinds(...sends, readBoth, pollFromCommitted(2))).toEqual([]);
});

test("the final replay commits nothing", () => {
  const read = [send(0, 1, 0), send(0, 2, 1), replay(1, [0, 1], [1, 2])];
  expect(kinds(...read, pollFromCommitted(2))).toEqual(["committed-too-far"]);
});

/** Sends and polls of one log that sometimes returns wrong offsets or skips messages. */
const LOGS = drawn((draws, shorten) => {
  const errorRate = draws() < 0.5 ? 0 : 0.15;
  const log: number[] = [];
  const rows: Row[] = [];
  let next = 0;
  for (let n = 1; n <= shorten(8); n++) {
    const odd = draws() < errorRate;
    if (draws() < 0.6) {
      log.push(n);
      const offset = odd && log.length > 1 ? log.length - 2 : log.length - 1;
      rows.push(send(n % 2, n, offset));
    } else {
      const some = log.slice(next).map((message, i) => [next + i, message] as const);
      const seen = odd ? some.slice(1) : some;
      rows.push(poll(2, next, ...seen));
      next = (seen.at(-1)?.[0] ?? next - 1) + 1;
    }
  }
  return historyOf([...rows, replay(3, ...log.map((message, i) => [i, message]))]);
});

/**
 * Whether there is a log that is consistent with all sends, and of which every poll returns a
 * contiguous part.
 */
const isOneLog = (history: History): boolean => {
  const operations = history.operations.filter(({ type }) => type === "ok");
  const log = new Map<number, Json>();
  const put = (offset: number, message: Json): boolean => {
    const free = !log.has(offset) && ![...log.values()].includes(message);
    if (free) log.set(offset, message);
    return log.get(offset) === message;
  };
  type Part = { readonly from: number; readonly messages: readonly (readonly [number, Json])[] };
  const parts = operations.flatMap(({ f, result }) =>
    f === "send" ? [] : [(result as { readonly a: Part }).a],
  );
  const agreed = [
    ...operations.map(({ f, value, result }) => f !== "send" || put(Number(result), value)),
    ...parts.flatMap(({ messages }) => messages.map(([offset, message]) => put(offset, message))),
  ].every(Boolean);
  const rising = [0, 1].every((process) => {
    const offsets = operations
      .filter((op) => op.f === "send" && op.process === process)
      .map(({ result }) => Number(result));
    return offsets.every((offset, i) => i === 0 || offset > offsets[i - 1]!);
  });
  const whole = parts.every(({ from, messages }) => {
    const last = messages.at(-1)?.[0] ?? -1;
    const there = [...log.keys()]
      .filter((offset) => offset >= from && offset <= last)
      .toSorted((a, b) => a - b);
    return JSON.stringify(there) === JSON.stringify(messages.map(([offset]) => offset));
  });
  return agreed && rising && whole;
};

test("invalid exactly if no log explains all sends and polls", () => {
  const answers = new VerdictCounts();
  forAll(LOGS, rounds(3000), (history) => {
    const { status } = checkKafka(history);
    answers.add(status);
    expect(status === "invalid").toBe(!isOneLog(history));
    if (status === "invalid") expectCompleteProof(history, { name: "kafka" }, isOneLog);
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(300));
});

test("the restart of a client needs no answer, but a request does", () => {
  const served = inTurn(
    'send [[:send "k" 5]] -> [[:send "k" [0 5]]]',
    'poll [[:poll]] -> [[:poll {"k" [[0 5]]}]]',
  );
  const judge = (f: string): string =>
    checkHistory(`${served}\n${events(`1 invoke ${f} nil`, `1 info ${f} nil`)}`).verdict.status;
  expect([judge("crash"), judge("assign")]).toEqual(["valid", "unknown"]);
});
