import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { errorMessage } from "../../../checker/base/text.js";
import { defineModel, INCONSISTENT } from "../../../checker/index.js";
import { matchers, toHistory } from "../../../src/vitest.js";
import { kvtest, repoRoot } from "../../cli/kvtest.js";
import { longTest } from "../../support/long-tests.js";

const lines = (...events: readonly string[]): string =>
  events
    .map((event) => {
      const [process, type, f, value = "null"] = event.split(" ");
      return `{"process":${process},"type":"${type}","f":"${f}","value":${value}}`;
    })
    .join("\n");
const FRESH = lines("0 invoke write 1", "0 ok write 1", "1 invoke read", "1 ok read 1");
const STALE = lines(
  "0 invoke write 1",
  "0 ok write 1",
  "0 invoke write 2",
  "0 ok write 2",
  "1 invoke read",
  "1 ok read 1",
);
const NOTHING = lines("0 invoke write 1", "0 info write 1");

/** The message of a failed matcher; null when it passed. */
function failureOf(run: () => void): string | null {
  try {
    run();
    return null;
  } catch (error) {
    return errorMessage(error);
  }
}

/**
 * An impossible history for each workload or model. Its operations run one after the other, as
 * `f value -> result`.
 */
const IMPOSSIBLE: readonly (readonly [judgedAs: string, ...operations: readonly string[]])[] = [
  ["register", "write 1", "write 2", "read null -> 1"],
  ["lock", "acquire null", "acquire null"],
  ["semaphore", "increment null", "decrement null -> true", "decrement null -> true"],
  ["queue", "enqueue 1", "enqueue 2", "dequeue null -> 2"],
  ["stack", "push 1", "push 2", "pop null -> 1"],
  ["set", "add 1", "read null -> []"],
  ["counter", "increment 1", "read null -> 2"],
  ["kv", 'put "a"', 'get null -> "b"'],
  ["bank", 'read null -> {"a":5,"b":5}', 'read null -> {"a":5,"b":4}'],
  ["unique-ids", "generate null -> 1", "generate null -> 1"],
  ["total-queue", "enqueue 1", "drain null -> [2]"],
  [
    "monotonic",
    'txn [["add","x",1]]',
    'txn [["r","x",null]] -> [["r","x",1]]',
    'txn [["r","x",null]] -> [["r","x",0]]',
  ],
  ["list-append", 'txn [["append","x",1]]', 'txn [["r","x",null]] -> [["r","x",[]]]'],
  ["rw-register", 'txn [["w","x",1]]', 'txn [["r","x",null]] -> [["r","x",null]]'],
];

longTest("the command line and the matchers agree on histories of every workload", async () => {
  const answers = await Promise.all(
    IMPOSSIBLE.map(async ([judgedAs, ...operations]) => {
      const events = operations.flatMap((operation, process) => {
        const [, f = "", value = "", result = value] =
          /^(\S+) (.*?)(?: -> (.*))?$/.exec(operation) ?? [];
        return [`${process} invoke ${f} ${value}`, `${process} ok ${f} ${result}`];
      });
      const text = lines(...events);
      const { exitCode, stdout } = await kvtest(["check", "-"], repoRoot, text);
      const isRefuted =
        failureOf(() => expect(text).toBeValid()) !== null &&
        failureOf(() => expect(text).not.toBeValid()) === null;
      return [/judged as ([\w-]+)/.exec(stdout)?.[1], exitCode, isRefuted, judgedAs];
    }),
  );
  expect(answers).toEqual(IMPOSSIBLE.map(([judgedAs]) => [judgedAs, 1, true, judgedAs]));
});

describe("matchers", () => {
  test("toBeLinearizable passes for linearizable histories only", () => {
    expect(FRESH).toBeLinearizable();
    expect(STALE).not.toBeLinearizable();
    expect(failureOf(() => expect(STALE).toBeLinearizable())).toMatchInlineSnapshot(`
      "expected that the history is linearizable: 

      1. Reads returned old values
         Client 1 read 1 after client 0's write of 2 had completed.

         client 0  |-write 1-||-write 2-|
         client 1                        |-read -> 1-|
         event     0         1          3            5

         Stale read (not linearizable): a read misses a write that had completed before it began. It
         affects 1 read.
      "
    `);
    expect(failureOf(() => expect(FRESH).not.toBeLinearizable())).toMatchInlineSnapshot(
      `"expected that the history is not linearizable: all 2 operations on 1 key are linearizable"`,
    );
  });

  test("text, events and paired histories are accepted", () => {
    const paired = toHistory(STALE);
    expect(paired).not.toBeLinearizable();
    const events = STALE.split("\n").map((line, index) => ({
      ...(JSON.parse(line) as object),
      index,
      time: index,
      key: null,
    }));
    expect(events).not.toBeLinearizable();
    const kept = readFileSync(
      join(repoRoot, "runs/gallery/stale-read-from-a-follower/history.jsonl"),
      "utf8",
    );
    expect(kept).not.toBeLinearizable();
    expect(kept).not.toHaveFreshReads();
    expect(kept).toConverge();
    expect(kept).toMeetLimit("stale reads < 20 %");
    expect(kept).not.toMeetLimit("stale reads < 1 %");
  });

  test("events need neither an index, a time nor a key", () => {
    const write = { process: 0, f: "write", value: 1 };
    const read = { process: 1, f: "read", value: null };
    const before = [
      { ...write, type: "invoke" },
      { ...write, type: "ok" },
      { ...read, type: "invoke" },
    ];
    expect([...before, { ...read, type: "ok", value: 1 }]).toBeLinearizable();
    expect([...before, { ...read, type: "ok", value: null }]).not.toBeLinearizable();
    expect(failureOf(() => expect([...before, { type: "ok" }]).toBeLinearizable())).toContain(
      "line 4",
    );
  });

  test("an unknown verdict fails the matcher and its negation", () => {
    for (const [history, options] of [
      [NOTHING, {}],
      ["", {}],
    ] as const) {
      expect(failureOf(() => expect(history).toBeLinearizable(options))).toContain(
        "unknown whether",
      );
      expect(failureOf(() => expect(history).not.toBeLinearizable(options))).toContain(
        "unknown whether",
      );
    }
    // The history has neither dumps nor faults.
    expect(failureOf(() => expect(FRESH).toConverge())).toContain("unknown whether");
    expect(failureOf(() => expect(FRESH).not.toConverge())).toContain("unknown whether");
    expect(
      failureOf(() => expect(FRESH).toMeetLimit("p99 < 1ms during partition")),
    ).toMatchInlineSnapshot(
      `"unknown whether the history is within p99 < 1ms during partition: the history has no times"`,
    );
    expect(
      failureOf(() => expect(FRESH).not.toMeetLimit("p99 < 1ms during partition")),
    ).toMatchInlineSnapshot(
      `"unknown whether the history is within p99 < 1ms during partition: the history has no times"`,
    );
  });

  test("options are passed to the checker", () => {
    const queue = lines(
      "0 invoke enqueue 1",
      "0 ok enqueue 1",
      "1 invoke dequeue",
      "1 ok dequeue 2",
    );
    expect(queue).not.toBeLinearizable({ model: "queue", stepsMax: 1000 });
  });

  test("invalid histories and limits are reported", () => {
    expect(failureOf(() => expect("{}\nrubbish").toBeLinearizable())).toMatch(
      /invalid history:\n.*line 1/,
    );
    expect(failureOf(() => expect(7).toBeLinearizable())).toContain("got number");
    expect(failureOf(() => expect(FRESH).toMeetLimit("speed < 3"))).toContain("speed");
    expect(failureOf(() => expect(FRESH).toMeetLimit("linearizable"))).toMatchInlineSnapshot(
      `""linearizable" is a check, not a limit"`,
    );
  });
});

test("all matchers are exported for expect.extend", () => {
  expect(Object.keys(matchers)).toEqual([
    "toBeValid",
    "toBeLinearizable",
    "toHaveFreshReads",
    "toConverge",
    "toMeetLimit",
  ]);
});

test("a client may read the text of a number that it wrote, as with kvtest check", () => {
  const map = (op: { value: unknown }) =>
    typeof op.value === "string" ? { ...op, value: Number(op.value) } : op;
  expect(
    lines("0 invoke write 1", "0 ok write 1", "1 invoke read", '1 ok read "1"'),
  ).toBeLinearizable({
    map,
  });
  expect(
    lines("0 invoke write 1", "0 ok write 1", "1 invoke read", '1 ok read "2"'),
  ).not.toBeLinearizable({ map });
});

longTest(
  "locks whose values may be names or owners are undecided until an option decides it",
  async () => {
    const text = lines(
      '0 invoke acquire "a"',
      '0 ok acquire "a"',
      '1 invoke acquire "b"',
      '1 ok acquire "b"',
    );
    expect(failureOf(() => expect(text).toBeValid())).toMatchInlineSnapshot(
      `"unknown whether the history is valid: the values of acquire and release are either the names of several locks (make them keys with --map) or the owners of one lock (add --model lock)"`,
    );
    expect(text).not.toBeValid({ model: "lock" });
    expect(text).toBeValid({ map: (op: { value: string }) => ({ ...op, key: op.value }) });
    const flags = [[], ["--model", "lock"]];
    const results = await Promise.all(
      flags.map((each) => kvtest(["check", "-", ...each], repoRoot, text)),
    );
    expect(results.map(({ exitCode }) => exitCode)).toEqual([2, 1]);
  },
);

test("a model decides the verdict, whatever workload the operations resemble", () => {
  const model = defineModel<number>({
    name: "sequence",
    init: 0,
    step: (last, { result }) => (Number(result) > last ? Number(result) : INCONSISTENT),
  });
  const ids = (...values: readonly number[]) =>
    lines(...values.flatMap((id) => ["0 invoke generate", `0 ok generate ${id}`]));
  expect(ids(2, 1)).toBeValid();
  expect(ids(2, 1)).not.toBeValid({ model });
  expect(ids(1, 2)).toBeValid({ model });
  expect(() => expect(FRESH).toHaveFreshReads({ model })).toThrowErrorMatchingInlineSnapshot(
    `[TypeError: the option model has no effect on this matcher (expected none)]`,
  );
});
