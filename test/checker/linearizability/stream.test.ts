import { describe, expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import type { OperationObserver } from "../../../checker/history/history-builder.js";
import { HistoryReader, readHistory, type ReadResult } from "../../../checker/history/reader.js";
import { lineOf } from "../../../checker/history/write.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { RegisterStream, type StreamResult } from "../../../checker/linearizability/stream.js";
import { drawsOf, randomEvents } from "./random.js";
import { rounds } from "../../rounds.js";

const seed = Number(process.env["SEED"] ?? 611);

/** The result of the streaming check; null if the reader finds problems. */
function checkStream(bytes: Uint8Array, chunk: number): StreamResult | null {
  const stream = new RegisterStream();
  return readChunks(bytes, chunk, stream).ok ? stream.finish() : null;
}

function readChunks(bytes: Uint8Array, chunk: number, observer: OperationObserver): ReadResult {
  const reader = new HistoryReader({ observer });
  for (let at = 0; at < bytes.length; at += chunk) reader.push(bytes.subarray(at, at + chunk));
  return reader.end();
}

/** Writes the history with random keys and types of values, and sometimes in the form of other tools. */
function textOf(events: readonly OpEvent[], draw: () => number): string {
  const kind = Math.floor(draw() * 4);
  const keys = 1 + Math.floor(draw() * 3);
  const bare = draw() < 0.2;
  const value = (v: unknown): unknown => {
    if (v === null || typeof v !== "number") return Array.isArray(v) ? v.map(value) : v;
    return [v, `v${v}`, v % 2 === 0 ? v : `é${v}"`, { n: v, of: [v] }][kind];
  };
  return events
    .map((event) => {
      // Each process uses one key, so invocations and completions still match.
      const key = ["x", 7, "ключ"][event.process % keys];
      const { index, time, ...rest } = { ...event, key, value: value(event.value) };
      const fault = draw() < 0.02 && bare ? `{"process":"nemesis","type":"info","f":"cut","value":null}\n` : "";
      return `${fault}${JSON.stringify(bare ? rest : { index, time, ...rest })}\n`;
    })
    .join("");
}

describe("a streamed history has the same verdict as the whole history:", () => {
  test.each([
    [false, 0, 0],
    [false, 0.2, 0.1],
    [true, 0, 0],
    [true, 0.2, 0.1],
  ])("cas %s, unknown outcomes %s, failures %s", (cas, info, fail) => {
    const draw = drawsOf(seed);
    const seen = { valid: 0, invalid: 0, declined: 0 };
    for (let round = 0; round < rounds(800); round++) {
      const shape = { processes: 4, operations: 12, values: "distinct" as const, cas, info, fail, wrong: 0.12 };
      const text = textOf(randomEvents(draw, shape), draw);
      const bytes = new TextEncoder().encode(text);
      const context = `seed ${seed}, round ${round}\n${text}`;
      const read = readHistory(text);
      if (!read.ok) throw new Error(context);
      const whole = checkLinearizable(read.history);
      const answer = checkStream(bytes, 1 + Math.floor(draw() * 200))!;
      seen[answer.kind]++;
      if (answer.kind === "declined") continue;
      expect(answer.kind, context).toBe(whole.status);
      if (answer.kind === "valid") {
        expect(answer.verdict, context).toEqual(whole);
        continue;
      }
      readChunks(bytes, 100, answer.focus);
      const verdict = answer.focus.finish();
      expect(verdict.details, context).toEqual({ ...whole.details, steps: 0 });
      expect({ ...verdict, details: null }, context).toEqual({ ...whole, details: null });
    }
    expect(Math.min(seen.valid, seen.invalid)).toBeGreaterThan(rounds(75));
    // Some random histories write a value twice, or write the initial value.
    expect(seen.declined).toBeLessThan(rounds(250));
  });
});

test("a history with a value written twice is declined", () => {
  const events = pairsOf([
    [0, "write", 1],
    [1, "write", 1],
  ]);
  expect(checkStream(new TextEncoder().encode(events.map((e) => `${lineOf(e)}\n`).join("")), 50)).toEqual({
    kind: "declined",
    because: "a value is written twice",
  });
});

const pairsOf = (ops: readonly (readonly [number, string, number])[]): OpEvent[] =>
  ops.flatMap(([process, f, value], i) =>
    (["invoke", "ok"] as const).map((type, j) => ({ index: 2 * i + j, time: 0, process, type, f, key: null, value })),
  );
