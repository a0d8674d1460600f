import { expect, test } from "vitest";
import { shownOperation } from "../../../checker/counterexample/counterexample.js";
import { drawOperations } from "../../../checker/counterexample/picture.js";
import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import { clientOf, type History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { readHistory } from "../../../checker/history/reader.js";
import { transactionsOf } from "../../../checker/history/transactions.js";
import { lineOf } from "../../../checker/history/write.js";
import { checkLinearizable } from "../../../checker/index.js";

type Step = readonly [
  process: number,
  type: "ok" | "fail" | "info",
  f: string,
  value: Json,
  result?: Json,
];

const START = {
  faults: [],
  serving: [],
  optional: [],
  seesExits: true,
  load: { clients: 5, timeLimitMs: 1 },
};

/** The same events, paired in memory and read from a file. */
function record(steps: readonly Step[], isRun = true): readonly History[] {
  const events = [
    ...(isRun
      ? [{ process: "nemesis", type: "info", f: "start", phase: "run", value: START } as const]
      : []),
    ...steps.flatMap(([process, type, f, value, result = value]) => {
      const key = f === "txn" ? null : "x";
      return [
        { process, type: "invoke", f, key, value } as const,
        { process, type, f, key, value: result },
      ];
    }),
  ].map((event, index): HistoryEvent => ({ ...event, index, time: index }));
  const read = readHistory(events.map((event) => lineOf(event).trimEnd()).join("\n"));
  if (!read.ok) throw new Error(JSON.stringify(read));
  return [pairEvents(events), read.history];
}

const STALE: readonly Step[] = [
  [111, "ok", "write", 1],
  [112, "ok", "read", null],
];

test("in a run of kvtest a sentence names the client thread, and elsewhere the process", () => {
  for (const history of record(STALE)) {
    expect(checkLinearizable(history).because).toMatch(/lient 2 read.*client 1's/);
  }
  for (const history of record(STALE, false)) {
    expect(checkLinearizable(history).because).toMatch(/lient 112 read.*client 111's/);
  }
});

test("a transaction keeps its process for the checks, and has the number of its client", () => {
  for (const history of record([[13, "ok", "txn", [["w", "x", 1]]]])) {
    const { txnProcess, txnClient } = transactionsOf(history)!;
    expect([txnProcess[0], txnClient[0], clientOf(history.operations[0]!)]).toEqual([13, 3, 3]);
  }
});

test("a client goes on in a new row after an unknown outcome, and a read without an answer has no value", () => {
  const [history] = record([
    [1, "info", "write", 7],
    [6, "fail", "read", null],
  ]);
  expect(drawOperations(history!.operations.map(shownOperation), 80).split("\n")).toEqual([
    "client 1  |--write 7--->",
    "client 1   |-read -> ?-!",
    "event     1            4",
  ]);
});
