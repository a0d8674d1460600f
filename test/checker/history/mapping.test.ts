/** Files of other tools are read exactly, or through a function of the user. */

import { describe, expect, test } from "vitest";
import { type CheckOptions, checkHistory, HistoryError } from "../../../checker/check-history.js";
import { writeHistory } from "../../../checker/history/convert.js";
import type { RecordFunction } from "../../../checker/history/record-map.js";
import { longTest } from "../../support/long-tests.js";
import { expectStatus } from "../../support/wording.js";
import { drawsOf } from "../linearizability/random.js";
import { inTurn } from "./in-turn.js";

/** The status, with the reason if it is unknown; or why the text is refused. */
function verdictOf(text: string, options: CheckOptions | RecordFunction = {}): string {
  try {
    const given = typeof options === "function" ? { map: options } : options;
    const { status, because } = checkHistory(text, { allowUntested: true, ...given }).verdict;
    return status === "unknown" ? `unknown: ${because}` : status;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return `refused: ${error.problems.map(({ message }) => message).join("; ")}`;
  }
}

const lines = (records: readonly object[]): string =>
  records.map((record) => JSON.stringify(record)).join("\n");
/** Calls that follow each other. */
const calls = (...records: readonly object[]): string =>
  lines(records.map((record, i) => ({ client: i % 2, ...record, start: 10 * i, end: 10 * i + 5 })));
type Fields = { readonly [name: string]: unknown };
const without = (name: string) => (record: Fields) => ({ ...record, [name]: undefined });

const write = (value: unknown, more: object = {}): object => ({ op: "write", value, ...more });
const read = (result: unknown, more: object = {}): object => ({ op: "read", result, ...more });
const cas = (from: number, to: number, more: object): object => ({
  op: "cas",
  value: [from, to],
  ...more,
});

describe("outcomes", () => {
  test("are stated by the type, and never by a word that is data", () => {
    expect(verdictOf(calls(write("failed"), write("up"), read("failed")))).toBe("invalid");
    const after = (type: string) =>
      verdictOf(calls(write(1, { type, error: "EOF" }), read(null, { type: "ok" })));
    expect(["ok", "fail", "info"].map(after)).toEqual(["invalid", "valid", "valid"]);
  });

  test.each([
    read(null, { error: "key not found" }),
    write(2, { type: "success" }),
    write(2, { type: "fail" }),
    write(2, { ok: false, unknown: true }),
    write(2, { result: "timeout" }),
    write(2, { result: false }),
    cas(5, 2, { result: 0 }),
    read(200, { value: 1 }),
  ])("are not guessed from %j", (record) => {
    expect(expectStatus("refused", verdictOf(calls(write(1), record)))).toMatchSnapshot();
  });

  test("a success needs an end", () => {
    expect(verdictOf(lines([write(1, { type: "ok", start: 1 })]))).toMatchInlineSnapshot(
      `"refused: "type" is ok, but "end" is missing"`,
    );
  });

  test("may hide in a result that is unlike every written value", () => {
    expect(
      expectStatus("unknown", verdictOf(calls(write(1), read(1), read("timeout")))),
    ).toMatchInlineSnapshot(
      `"the read of line 3 has "timeout", but written values look like 1, so they could never match: give both the same form with --map"`,
    );
  });
});

test("increments that return their argument may have lost an update", () => {
  const increment = (result: number): object => ({ op: "increment", value: 1, result });
  const text = calls(increment(1), increment(1));
  expect(expectStatus("refused", verdictOf(text))).toMatchInlineSnapshot(
    `"every update of the counter returned its argument: with --map, return the result as { count } if it is the count, or leave it out if not"`,
  );
  expect(verdictOf(text, (call: Fields) => ({ ...call, result: { count: call["result"] } }))).toBe(
    "invalid",
  );
  expect(verdictOf(text, without("result"))).toBe("valid");
  expect(verdictOf(calls(increment(1), increment(2)))).toBe("valid");
  expect(verdictOf(calls(increment(1), read(1)))).toBe("valid");
});

test("increments of Jepsen repeat their argument, also after a conversion", () => {
  const text = inTurn("increment 1", "increment 1");
  const converted = [...writeHistory(checkHistory(text).history, "jsonl")].join("");
  expect([verdictOf(text), verdictOf(converted)]).toEqual(["valid", "valid"]);
});

describe("an unknown field", () => {
  const asKey = ({ path, ...rest }: Fields) => ({ ...rest, key: path });

  test("is refused in JSON, also if a function passes it on", () => {
    const text = calls(write(1, { path: "/a" }), write(2, { path: "/b" }), read(1, { path: "/a" }));
    expect(verdictOf(text)).toMatch(/^refused: unknown fields: path /);
    expect(verdictOf(text, (call: Fields) => call)).toMatch(/^refused: unknown fields: path /);
    expect(verdictOf(text, asKey)).toBe("valid");
    expect(verdictOf(text, without("path"))).toBe("invalid");
  });

  test("of Jepsen matters only if the operations of a violation differ in it", () => {
    const text = inTurn("write 1 :path a", "write 2 :path b", "read nil :path a -> 1 :path a");
    expect(expectStatus("refused", verdictOf(text))).toMatchInlineSnapshot(
      `"the verdict may depend on path, which kvtest did not use: say with --map what that means, or set it to null there if it does not matter"`,
    );
    expect(verdictOf(text, asKey)).toBe("valid");
    expect(verdictOf(text.replaceAll(":path b", ":path a"))).toBe("invalid");
    expect(checkHistory(inTurn("write 1 :client a :op b")).notes).toEqual(["not used: client, op"]);
  });

  test("that only numbers Jepsen's operations hides no violation", () => {
    const text = inTurn("add 1 :op-index 1", "add 1 :op-index 2", "read nil :op-index 3 -> 1");
    expect(verdictOf(text)).toBe("invalid");
    expect(verdictOf(text.replaceAll(":op-index 2", ":op-index 2 :path b"))).toMatch(
      /^refused: the verdict may depend on path, which/,
    );
  });
});

describe("a function", () => {
  test("gets records of JSON and EDN, and lines of any other text", () => {
    const map = (record: Fields | string): object | null => {
      const [at, op, value] =
        typeof record === "string"
          ? record.slice(1).split(/\]? /)
          : [record["at"], record["cmd"], record["arg"]];
      return op === "ping"
        ? null
        : { op, value: Number(value), start: at, end: BigInt(Number(at) + 1) };
    };
    for (const text of [
      '{"at":1,"cmd":"write","arg":1}\n{"at":3,"cmd":"ping"}\n{"at":5,"cmd":"read","arg":2}',
      "{:at 1 :cmd :write :arg 1}\n{:at 3 :cmd :ping}\n{:at 5 :cmd :read :arg 2}",
      "[1] write 1\r\n[3] ping\n\n[5] read 2",
    ]) {
      expect(verdictOf(text)).toMatch(/^refused: /);
      expect(verdictOf(text, map)).toBe("invalid");
      expect(verdictOf(text.replace("2", "1"), map)).toBe("valid");
    }
  });

  test("gets the operations of Jepsen's logs", () => {
    const text =
      "0 :invoke :txn [[:w 1 5]]\n0 :fail :txn [[:w 1 5]] timeout\n1 :invoke :txn [[:r 1 nil]]\n1 :ok :txn [[:r 1 5]]";
    expect(verdictOf(text)).toBe("invalid");
    expect(
      verdictOf(text, (op: Fields) => (op["error"] === "timeout" ? { ...op, type: "info" } : op)),
    ).toBe("valid");
  });

  test("may return several operations", () => {
    const text = `{"seed": 1, "calls": [${calls(write(1), read(null)).replace("\n", ",")}]}`;
    expect(verdictOf(text, (file: { calls: object[] }) => file.calls)).toBe("invalid");
  });

  test("may leave records out, which the result says, and which hides no missing line", () => {
    const events = ["write", "ping", "read", "read"]
      .flatMap((f) => ["invoke", "ok"].map((type) => ({ process: 0, type, f, value: 1 })))
      .map((event, index) => ({ index, ...event }));
    const map = (event: Fields) => (event["f"] === "ping" ? null : event);
    const result = checkHistory(events, { map });
    expect(result).toMatchObject({ verdict: { status: "valid" } });
    expect(result.notes).toMatchInlineSnapshot(`
      [
        "not checked: 2 records that --map left out: ping (2)",
      ]
    `);
    expect(checkHistory(events.with(7, { ...events[7]!, index: 8 }), { map }).notes).toContainEqual(
      expect.stringMatching(/^1 event missing in the file/),
    );
  });

  test.each<[problem: string, map: (call: Fields) => unknown]>([
    ["it returned undefined", () => undefined],
    ["it returned [object Promise]", (call) => Promise.resolve(call)],
    ['"type" is undefined', (call) => ({ ...call, type: call["status"] })],
    ['"end" is NaN', (call) => ({ ...call, end: Number(call["finish"]) })],
    ["Invalid count value", () => "x".repeat(-1)],
  ])("with a mistake gives no verdict: %s", (_, map) => {
    const reason = expectStatus("refused", verdictOf(calls(write(1)), map as RecordFunction));
    // The details of this error are up to Node.js.
    expect(reason.replace(/(Invalid count value).*/, "$1")).toMatchSnapshot();
  });
});

describe("values of another shape", () => {
  test.each([
    "write [8]; cas [8 6]; read [nil] -> [6]",
    "put 8; get nil -> [8]",
    'write 8; read nil -> "8"',
    'write {:a "8"}; read nil -> {:a 8}',
    'add 8; read nil -> ["8"]',
    "enqueue 8; dequeue nil -> {:body 8}",
    'txn [[:append 1 8]]; txn [[:r 1 nil]] -> [[:r 1 ["8"]]]',
  ])("are a question: %s", (operations) => {
    const reason = expectStatus("unknown", verdictOf(inTurn(...operations.split("; "))));
    expect(reason).toMatchSnapshot();
  });

  test.each<CheckOptions>([
    {},
    { initial: { kind: "observed" } },
    { initial: { kind: "value", value: 5 } },
  ])("are a question even if the initial value has that shape: %j", (options) => {
    const registers = inTurn("read nil -> 5", 'write "?"', "read nil -> 6");
    const transactions = inTurn('txn [[:r 1 5] [:w 1 "?"]]', "txn [[:r 1 6]]");
    expect(verdictOf(registers, options)).toContain('written values look like "?"');
    expect(verdictOf(transactions, options)).toContain('written values look like "?"');
  });

  test("do not excuse a stale read of the initial value that the user gave", () => {
    const text = inTurn('write "a"', "read nil -> 5");
    expect(verdictOf(text, { initial: { kind: "value", value: 5 } })).toBe("invalid");
  });

  test.each([
    'write "1"; write 1; read nil -> "1"',
    'write 1; read nil -> 1; read nil -> "garbage"',
    'write 1; read nil -> "1"; read nil',
    "enqueue 1; dequeue nil -> 1; dequeue nil -> 7",
  ])("do not excuse %s", (operations) => {
    expect(verdictOf(inTurn(...operations.split("; ")))).toBe("invalid");
  });
});

describe("times", () => {
  test("that cannot be read are refused, but a call may have no end", () => {
    const text = (end: unknown): string =>
      lines([
        { ...write(1), start: 1, end },
        { ...read(null), start: 8, end: 9 },
      ]);
    for (const end of ["5ms", true, {}]) {
      expect(expectStatus("refused", verdictOf(text(end)))).toMatchInlineSnapshot(
        `"the time of the return is neither a number nor a date"`,
      );
    }
    for (const end of [null, "", undefined]) expect(verdictOf(text(end))).toBe("valid");
  });

  test("show that logs were joined, whatever their unit", () => {
    const events = [
      [1, "invoke", "read", null, 3],
      [1, "ok", "read", null, 4],
      [0, "invoke", "write", 1, 1],
      [0, "ok", "write", 1, 2],
    ];
    const json = lines(
      events.map(([process, type, f, value, time]) => ({ process, type, f, value, time })),
    );
    for (const text of [json, json.replace(/"(\w+)":/g, ":$1 ").replaceAll("null", "nil")]) {
      expect(expectStatus("refused", verdictOf(text))).toMatchSnapshot();
      expect(verdictOf(text, without("time"))).toBe("valid");
    }
  });

  test("that are equal keep the order of a client, or leave the verdict open", () => {
    const at = (client: number, record: object): object => ({
      client,
      ...record,
      start: 5,
      end: 5,
    });
    const forgetful = [at(0, write(1)), at(0, read(null))];
    expect(verdictOf(lines(forgetful))).toBe("invalid");
    const both = lines([
      at(1, read(null, { key: "y" })),
      at(1, read(null, { key: "y" })),
      ...forgetful,
      { client: 2, ...read(null, { key: "y" }), start: 6, end: 6 },
    ]);
    expect(expectStatus("unknown", verdictOf(both))).toMatchInlineSnapshot(
      `"the clock is too coarse to order the calls of each client, which may hide a violation: record finer times, or leave the clients out with --map"`,
    );
    expect(verdictOf(both, without("client"))).toBe("valid");
  });

  longTest("of a coarse clock never accuse a correct register", () => {
    const draw = drawsOf(5);
    const seen = new Set<string>();
    for (let round = 0; round < 300; round++) {
      // Each step of a client is the invocation, the effect or the completion of its call.
      const open = new Map<number, { [name: string]: unknown }>();
      const done: object[] = [];
      let state: number | null = null;
      for (let step = 0; step < 40 || open.size > 0; step++) {
        const [client, time] = [Math.floor(draw() * 3), Math.floor(step / 7)];
        const call = open.get(client);
        if (call === undefined) {
          if (step < 40) open.set(client, { client, start: time });
        } else if (call["op"] === undefined) {
          Object.assign(call, draw() < 0.5 ? write((state = step)) : read(state));
        } else if (open.delete(client)) done.push({ ...call, end: time });
      }
      seen.add(verdictOf(lines(done)).split(":")[0]!);
      expect(verdictOf(lines(done), without("client")), lines(done)).toBe("valid");
    }
    expect([...seen].sort()).toEqual(["unknown", "valid"]);
  });
});

describe("another initial value", () => {
  test("leaves the verdict open and is named", () => {
    const text = calls(read(0), write(0), write(5), read(5));
    expect(verdictOf(text)).toMatch(/^unknown: .*held 0 .*--initial 0 /);
    expect(verdictOf(text, { initial: { kind: "observed" } })).toBe("valid");
    expect(verdictOf(text, { initial: { kind: "value", value: null } })).toBe("invalid");
    expect(
      expectStatus("unknown", verdictOf(calls(read(7, { key: "a" }), read(8, { key: "b" })))),
    ).toMatchInlineSnapshot(
      `"key a may have held 7 before the history began: add --initial observed if so, or --initial null if not (found by key: {"a":7,"b":8})"`,
    );
    expect(verdictOf(calls(write(4, { type: "info" }), read(0, { type: "ok" })))).toMatch(
      /^unknown: /,
    );
  });

  test("may be that of another key where values repeat", () => {
    const ofOtherKey = write(4, { key: "a" });
    expect(verdictOf(calls(ofOtherKey, ofOtherKey, read(4, { key: "b" })))).toMatch(
      /^unknown: .*--initial 4/,
    );
  });

  test("of a counter may show only in the answers to its updates", () => {
    expect(verdictOf(inTurn("decrement 6 -> 94", "increment 2 -> 96"))).toMatch(
      /^unknown: .*--initial 100 /,
    );
    expect(verdictOf(inTurn("decrement 6 -> 94", "increment 2 -> 102"))).toBe("invalid");
  });

  test("is ruled out in the history of a run", () => {
    const events = ["invoke", "ok"].map((type) => ({ process: 0, type, f: "read", value: 0 }));
    const start = { process: "nemesis", type: "info", f: "start", phase: "run", value: {} };
    expect(verdictOf(lines(events))).toMatch(/^unknown: .*--initial 0/);
    expect(verdictOf(lines([start, ...events]))).toBe("invalid");
  });

  test("excuses no other violation", () => {
    expect(verdictOf(calls(read(0), write(0), write(5), read(0)))).toBe("invalid");
    expect(verdictOf(calls(read(null), read(0)))).toBe("invalid");
    expect(verdictOf(calls(write(4, { key: "a" }), read(4, { key: "b" })))).toBe("invalid");
  });
});

test("a scan with a field that may be its limit is not accused of missing rows", () => {
  const text = inTurn("init {a 1 b 2}", "scan [a z] :count 1 -> {a 1}");
  expect(expectStatus("refused", verdictOf(text))).toMatchInlineSnapshot(
    `"the verdict may depend on count, which kvtest did not use: say with --map what that means, or set it to null there if it does not matter"`,
  );
  expect(verdictOf(text, without("count"))).toBe("invalid");
});
