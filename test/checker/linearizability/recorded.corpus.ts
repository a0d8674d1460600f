/** Compares verdicts with those of other checkers on recorded histories. Any difference fails. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { afterAll, describe, expect, test } from "vitest";
import {
  checkLinearizable,
  type LinearizableOptions,
} from "../../../checker/check-linearizable.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { readHistory } from "../../../checker/history/reader.js";
import { suggestModel } from "../../../checker/history/suggest-model.js";

const repoRoot = fileURLToPath(new URL("../../../", import.meta.url));
const corpus = join(repoRoot, "../shared/corpus/linearizability");
const present = existsSync(corpus);
if (!present) console.log(`no ${corpus}: the tests against recorded histories are skipped`);

interface Answers {
  readonly inline: readonly {
    name: string;
    model: string;
    initial: Json;
    verdict: "ok" | "illegal";
    ops: readonly {
      c: number;
      f: string;
      value: Json;
      call: number;
      return: number | null;
      type?: "info" | "fail";
    }[];
  }[];
  readonly histories: readonly { file: string; model: string; verdict: "ok" | "illegal" }[];
}

const answers = (): Answers =>
  JSON.parse(readFileSync(join(corpus, "answers.json"), "utf8")) as Answers;
const rowsOf = (file: string): unknown[] =>
  gunzipSync(readFileSync(join(corpus, file)))
    .toString()
    .trim()
    .split("\n")
    .map((row) => JSON.parse(row) as unknown);
const expected = { ok: "valid", illegal: "invalid" } as const;

const table: string[] = [];
/** Compares all verdicts at once, so that a failure shows every difference. */
function expectAgreement(
  name: string,
  rows: readonly { name: string; expected: string; actual: string }[],
): void {
  const right = rows.filter((row) => row.actual === row.expected).length;
  table.push(`${name.padEnd(46)} ${right} of ${rows.length}`);
  expect(rows.map((row) => `${row.name} ${row.actual}`)).toEqual(
    rows.map((row) => `${row.name} ${row.expected}`),
  );
}

/**
 * Converts intervals to events. In some sources, intervals that touch overlap; in others, they
 * follow each other.
 */
function eventsOf(
  touching: "overlaps" | "follows",
  ops: readonly {
    process: number;
    f: string;
    value: Json;
    result: Json;
    from: number;
    to: number | null;
    type: OpEvent["type"];
  }[],
): OpEvent[] {
  const events = ops.flatMap((op, process) => {
    const begin = {
      at: op.from,
      late: 0,
      process,
      type: "invoke" as const,
      f: op.f,
      value: op.value,
    };
    return op.to === null
      ? [begin]
      : [begin, { ...begin, at: op.to, late: 1, type: op.type, value: op.result }];
  });
  const late = touching === "overlaps" ? 1 : -1;
  events.sort((a, b) => a.at - b.at || late * (a.late - b.late));
  return events.map(({ process, type, f, value, at }, index) => ({
    index,
    time: at,
    process,
    type,
    f,
    key: null,
    value,
  }));
}

describe.skipIf(!present)("verdicts match those of other checkers", () => {
  afterAll(() => console.log(["agreement with recorded verdicts:", ...table].join("\n  ")));

  test.each([
    ["etcd", "log", "cas-register", 40],
    ["kv", "edn", "kv", 4],
    ["edn", "edn", "cas-register", 50],
  ])("%s, recognised as %s", (folder, format, model, least) => {
    const files = answers().histories.filter(
      ({ file }) => file.startsWith(`${folder}/`) && existsSync(join(corpus, file)),
    );
    expect(files.length).toBeGreaterThanOrEqual(least);
    expect(files.length).toBe(readdirSync(join(corpus, folder)).length);
    expectAgreement(
      `${folder} (${format})`,
      files.map(({ file, verdict }) => {
        const read = readHistory(readFileSync(join(corpus, file)));
        expect(read, file).toMatchObject({ ok: true, format });
        if (!read.ok) throw new Error(file);
        expect(["register", "lock", "multi-register", model], file).toContain(
          suggestModel(read.history),
        );
        return {
          name: file,
          expected: expected[verdict],
          actual: checkLinearizable(read.history).status,
        };
      }),
    );
  });

  test("small random cas-registers on which other checkers agree", () => {
    const rows = rowsOf("fuzz.jsonl.gz") as {
      name: string;
      verdict: "ok" | "illegal";
      events: unknown[];
    }[];
    expect(rows.length).toBeGreaterThan(100);
    expectAgreement(
      "small random cas-registers",
      rows.map(({ name, verdict, events }) => {
        const read = readHistory(events.map((event) => `${JSON.stringify(event)}\n`).join(""));
        if (!read.ok) throw new Error(name);
        return {
          name,
          expected: expected[verdict],
          actual: checkLinearizable(read.history).status,
        };
      }),
    );
  });

  test("examples from the tests of other checkers, for models that kvtest has", () => {
    const known = answers().inline.filter(({ model }) =>
      ["register", "cas-register", "set", "kv"].includes(model),
    );
    expect(known.length).toBeGreaterThan(12);
    expectAgreement(
      "examples of other checkers",
      known.map(({ name, model, initial, verdict, ops }) => {
        const history = pairEvents(
          eventsOf(
            "overlaps",
            ops
              // A read with an unknown result proves nothing.
              .filter(({ value }) => value !== "unknown")
              .map((op) => ({
                process: op.c,
                f: op.f,
                value: op.f === "read" ? null : op.value,
                result: op.value,
                from: op.call,
                to: op.return,
                type: op.type ?? "ok",
              })),
          ),
        );
        const choice = {
          model,
          ...(model === "set" || model === "kv" ? {} : { initial }),
        } as LinearizableOptions;
        return {
          name,
          expected: expected[verdict],
          actual: checkLinearizable(history, choice).status,
        };
      }),
    );
  });

  test("queues, stacks, sets, priority queues and semaphores", () => {
    const rows = rowsOf("objects.jsonl.gz") as ObjectRow[];
    expect(rows.length).toBeGreaterThan(60);
    expectAgreement(
      "recorded objects",
      rows.map((row) => ({
        name: row.name,
        expected: row.expected.linearizable ? "valid" : "invalid",
        actual: checkLinearizable(objectHistory(row), { model: MODEL[row.model] ?? "auto" }).status,
      })),
    );
  });
});

interface ObjectRow {
  readonly name: string;
  readonly model: string;
  readonly expected: { readonly linearizable: boolean };
  readonly events: readonly (
    | { p: number; type: OpEvent["type"]; f: string; v: Json }
    | { p: number; s: number; e: number; f: string; args: readonly number[] }
  )[];
}

const MODEL: { readonly [name: string]: NonNullable<LinearizableOptions["model"]> } = {
  queue: "queue",
  stack: "stack",
  set: "set",
  semaphore: "semaphore",
  // In the corpus, it returns the largest element first.
  priorityqueue: "max-priority-queue",
};

/** Names of operations in the corpus, and those of kvtest. */
const NAMES: { readonly [model: string]: { readonly [f: string]: string } } = {
  queue: { add: "enqueue", remove: "dequeue", enq: "enqueue", deq: "dequeue" },
  stack: { add: "push", remove: "pop" },
  set: { insert: "add" },
  semaphore: { incr: "increment", decr: "decrement" },
  priorityqueue: {},
};

function objectHistory({ events, model }: ObjectRow): History {
  const nameOf = (f: string): string => NAMES[model]?.[f] ?? f;
  const recorded = events.flatMap((event, index): OpEvent[] => {
    if (!("type" in event)) return [];
    const { p, type, f, v } = event;
    const value = f === "remove" && type === "invoke" ? null : v;
    return [{ index, time: index, process: p, type, f: nameOf(f), key: null, value }];
  });
  if (recorded.length > 0) return pairEvents(recorded);
  const ops = events.flatMap((event) => {
    if (!("s" in event)) return [];
    const [first = null, second] = event.args;
    const takes = ["deq", "pop", "poll", "peek"].includes(event.f);
    let answer: number | boolean | null;
    if (model === "semaphore") answer = first === 1;
    else if (second === undefined) answer = first === -1 ? null : first;
    else answer = second === 1;

    const value = takes || model === "semaphore" ? null : first;
    return [
      {
        process: event.p,
        f: nameOf(event.f),
        value,
        result: answer,
        from: event.s,
        to: event.e,
        type: "ok" as const,
      },
    ];
  });
  return pairEvents(eventsOf("follows", ops));
}
