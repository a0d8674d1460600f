import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { HistoryEvent, OpEvent } from "../../checker/history/event.js";
import type { Client, Completion } from "../../src/core/client.js";
import type {
  Generator,
  GeneratorContext,
  GeneratorStep,
  Invocation,
} from "../../src/core/workload/generator.js";
import { HistoryWriter } from "../../src/result/directory/history-writer.js";
import { ClientThreads, interpret } from "../../src/run/interpreter.js";
import { freshDir } from "../cli/kvtest.js";

let journal: HistoryWriter | null = null;
afterEach(() => journal?.close());

const never = new AbortController().signal;

/** `count` writes of 0, 1, 2, ..., each by the first free process, due at its own time. */
function writes(count: number, everyNs = 0, n = 0): Generator {
  const self: Generator = {
    next(context: GeneratorContext): GeneratorStep {
      const process = context.free[0];
      if (n >= count) return { kind: "done" };
      if (process === undefined) return { kind: "pending", until: null };
      const op: Invocation = { process, f: "write", key: "k", value: n, time: n * everyNs };
      return { kind: "op", op, next: writes(count, everyNs, n + 1) };
    },
    update: () => self,
  };
  return self;
}

/**
 * A client that completes every operation with the given result, in the next microtask or after
 * `afterMs`.
 */
const createClient = (end: (op: Invocation) => Partial<Completion>, afterMs?: number): Client => ({
  nodeFor: () => "n1",
  async invoke(op) {
    if (afterMs !== undefined) await new Promise((resolve) => setTimeout(resolve, afterMs));
    return { type: "ok", value: op.value, node: "n1", ...end(op) };
  },
  close: () => undefined,
});

async function runGenerator(
  generator: Generator,
  client: Client,
  threads: number,
  signal = never,
): Promise<readonly HistoryEvent[]> {
  const file = join(freshDir(), "history.jsonl");
  journal = new HistoryWriter(file);
  await interpret({
    generator,
    threads: new ClientThreads(threads, () => client),
    history: journal,
    signal,
  });
  journal.close();
  return readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as HistoryEvent);
}

const ops = (events: readonly HistoryEvent[]): readonly OpEvent[] =>
  events.filter((event): event is OpEvent => event.process !== "nemesis");

test("event n is line n + 1, and times never decrease", async () => {
  const events = await runGenerator(
    writes(100),
    createClient(() => ({})),
    5,
  );
  expect(events.map(({ index }) => index)).toEqual(Array.from({ length: 200 }, (_, i) => i));
  expect(events.every((event, i) => i === 0 || event.time >= (events[i - 1]?.time ?? 0))).toBe(
    true,
  );
});

test("a process has at most one open operation, and all threads are used", async () => {
  const events = ops(
    await runGenerator(
      writes(60),
      createClient(() => ({}), 1),
      4,
    ),
  );
  const open = new Set<number>();
  for (const { type, process } of events) {
    if (type === "invoke") {
      expect(open.has(process)).toBe(false);
      open.add(process);
    } else open.delete(process);
  }
  expect(new Set(events.map(({ process }) => process))).toEqual(new Set([0, 1, 2, 3]));
});

test("after an info completion a new process replaces the old one on its thread", async () => {
  const events = ops(
    await runGenerator(
      writes(9),
      createClient(() => ({ type: "info", error: "timeout" })),
      3,
    ),
  );
  const invoked = events.filter(({ type }) => type === "invoke").map(({ process }) => process);
  expect(new Set(invoked).size).toBe(9);
  expect(invoked.toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
});

test("completions that have arrived are recorded before the next operation is drawn", async () => {
  // Both operations complete in the same turn of the event loop, so no invocation may be recorded
  // between them.
  let waiting: (() => void)[] = [];
  const client: Client = {
    nodeFor: () => "n1",
    invoke: (op) =>
      new Promise((resolve) => {
        waiting.push(() => resolve({ type: "ok", value: op.value, node: "n1" }));
        if (waiting.length === 2) {
          const both = waiting;
          waiting = [];
          setTimeout(() => both.forEach((finish) => finish()), 1);
        }
      }),
    close: () => undefined,
  };
  const events = ops(await runGenerator(writes(20), client, 2));
  const shape = events.map(({ type }) => (type === "invoke" ? "(" : ")")).join("");
  expect(shape).toBe("(())".repeat(10));
});

test("an open loop invokes overdue operations immediately and others on time", async () => {
  const events = ops(
    await runGenerator(
      writes(20, 5e6),
      createClient(() => ({})),
      2,
    ),
  ).filter(({ type }) => type === "invoke");
  // Relative to the start of the history, and independent of delays of earlier operations.
  events.forEach(({ time }, n) => expect(time).toBeGreaterThanOrEqual(n * 5e6));
});

test("after an abort no operation is invoked, and open operations are awaited", async () => {
  const controller = new AbortController();
  const client = createClient((op) => {
    if (op.value === 10) controller.abort();
    return {};
  }, 2);
  const events = ops(await runGenerator(writes(1000), client, 3, controller.signal));
  expect(events.filter(({ type }) => type === "invoke").length).toBeLessThan(20);
  expect(events.filter(({ type }) => type === "invoke").length).toBe(
    events.filter(({ type }) => type !== "invoke").length,
  );
});

test("a generator that uses a busy process causes an error", async () => {
  const busy: Generator = {
    next: () => ({
      kind: "op",
      op: { process: 0, f: "read", key: "k", value: null, time: 0 },
      next: busy,
    }),
    update: () => busy,
  };
  await expect(
    runGenerator(
      busy,
      createClient(() => ({}), 5),
      2,
    ),
  ).rejects.toThrowErrorMatchingInlineSnapshot(
    `[Error: invalid operation from the generator: process 0 is not free]`,
  );
});
