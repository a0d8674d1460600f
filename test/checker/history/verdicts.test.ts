/**
 * Short histories in the notations of other tools, with the verdict that a careful reader gives.
 */

import { expect, test } from "vitest";
import { checkHistory, HistoryError } from "../../../checker/check-history.js";
import { events, inTurn } from "./in-turn.js";

/** The verdict, or why the text is refused. */
function verdictOf(text: string, map?: (record: { readonly value: unknown }) => object): string {
  try {
    return checkHistory(text, { map, allowUntested: true }).verdict.status;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return error.problems.map(({ message }) => message).join("; ");
  }
}

test.each<[what: string, text: string, verdict: string]>([
  ["a cas that returned false", inTurn("write 1", "cas [5 6] -> false", "read nil -> 1"), "valid"],
  ["a cas that returned true", inTurn("write 1", "cas [1 6] -> true", "read nil -> 1"), "invalid"],
  [
    "an acquire that returned false",
    inTurn("acquire nil -> true", "acquire nil -> false"),
    "valid",
  ],
  [
    "an acquire that returned true",
    inTurn("acquire nil -> true", "acquire nil -> true"),
    "invalid",
  ],
  ["a write whose value is known at its end", inTurn("write nil -> 5", "read nil -> 5"), "valid"],
  ["a stale read after such a write", inTurn("write nil -> 5", "read nil -> nil"), "invalid"],
  [
    "a write of nothing that returned ok",
    inTurn("write 1", "write nil -> :ok", "read nil -> nil"),
    "valid",
  ],
  [
    "a queue that says it is empty",
    inTurn("dequeue nil -> :empty", "enqueue 1", "dequeue nil -> 1"),
    "unknown",
  ],
  ["a stack that says so with -1", inTurn("push 1", "pop nil -> 1", "pop nil -> -1"), "unknown"],
  ["a queue that wrongly says so", inTurn("enqueue 1", "dequeue nil -> :empty"), "invalid"],
  [
    "an element that is called empty",
    inTurn("push :empty", "pop nil -> :empty", "pop nil -> :empty"),
    "invalid",
  ],
  [
    "keys that are lists",
    inTurn("write [[a 1] 5]", "write [[a 2] 6]", "read [[a 1] nil] -> [[a 1] 5]"),
    "valid",
  ],
  ["a stale read of such a key", inTurn("write [[a 1] 5]", "read [[a 1] nil]"), "invalid"],
  ["a cas from one list to another", inTurn("write [1 2]", "cas [[1 2] [3 4]]"), "valid"],
  [
    "a key as a number and as a text",
    inTurn("txn [[:w 1 5]]", 'txn [[:r "1" nil]] -> [[:r "1" 5]]'),
    expect.stringContaining('the keys 1 and "1" differ'),
  ],
  [
    "a stale read of its text",
    inTurn("txn [[:w 1 5]]", 'txn [[:r "1" nil]]'),
    expect.stringContaining('the keys 1 and "1" differ'),
  ],
  [
    "infinity, and a map with a namespace",
    inTurn("write #:a{:b ##Inf}", "read nil -> #:a{:b ##-Inf}"),
    "invalid",
  ],
  [
    "a map with a namespace, spelt out",
    inTurn("write #:a{:b 1 :_/c 2}", "read nil -> {:a/b 1 :c 2}"),
    "valid",
  ],
  [
    "the same map in another namespace",
    inTurn("write #:a{:b 1}", "read nil -> #:c{:b 1}"),
    "invalid",
  ],
  [
    "one instant in two time zones",
    inTurn(
      'write #inst "2020-01-01T00:00:00Z"',
      'read nil -> #inst "2020-01-01T01:00:00.000+01:00"',
    ),
    "valid",
  ],
  [
    "instants that are a nanosecond apart",
    inTurn(
      'write #inst "2020-01-01T00:00:00Z"',
      'read nil -> #inst "2020-01-01T00:00:00.000000001Z"',
    ),
    "invalid",
  ],
  [
    "comments that end at a carriage return",
    inTurn("write 1", "write 2", "read nil -> 1").replaceAll("\n", " ; note\r"),
    "invalid",
  ],
  [
    "a record with two values",
    inTurn("write 1", "write 2", "read nil -> 1 :value 2"),
    expect.stringContaining("value is there twice"),
  ],
  [
    "different texts that are no instants",
    inTurn('write #inst "a 1"', 'read nil -> #inst "b 1"'),
    "invalid",
  ],
  ["a write of false", inTurn("write false", "read nil -> nil"), "invalid"],
  [
    "numbers in a map",
    inTurn("put 1", "set 2", "get nil -> 2", "delete nil", "get nil -> nil"),
    "valid",
  ],
  ["a stale number in a map", inTurn("put 1", "put 2", "get nil -> 1"), "invalid"],
  [
    "balances in a list",
    inTurn("transfer {}", "read nil -> [10 5]", "read nil -> [5 10]"),
    "valid",
  ],
  [
    "a wrong total in a list",
    inTurn("transfer {}", "read nil -> [10 5]", "read nil -> [5 5]"),
    "invalid",
  ],
  [
    "balances that are not numbers",
    inTurn("transfer {}", 'read nil -> {0 "5"}', 'read nil -> {0 "6"}'),
    "unknown",
  ],
  [
    "a log that is read as a whole",
    inTurn("write 1", "write 2", "read nil -> [1 2]"),
    expect.stringContaining("no model was found"),
  ],
  [
    "registers beside transactions",
    inTurn("write 1", "read nil -> nil", "txn [[:w x 1]]"),
    expect.stringContaining("rw-register does not know write (1), read (1)"),
  ],
])("%s", (_, text, verdict) => {
  expect(verdictOf(text)).toEqual(verdict);
});

/** A write of 1, with further members, and a later read of nothing. */
const staleUnless = (write: object): string =>
  [
    { client: 0, op: "write", value: 1, start: 1, end: 2, ...write },
    { client: 1, op: "read", value: null, start: 3, end: 4 },
  ]
    .map((call) => JSON.stringify(call))
    .join("\n");

test("a call may have succeeded only if nothing says otherwise", () => {
  for (const write of [{}, { error: null }, { error: "" }, { result: "ok" }, { result: true }]) {
    expect(verdictOf(staleUnless(write)), JSON.stringify(write)).toBe("invalid");
  }
});

test("the times of calls can be strings and dates", () => {
  const call = (client: number, f: string, start: string, end: string): string =>
    JSON.stringify({ client, f, value: f === "write" ? 1 : null, start, end });
  const day = "2024-05-01T10:00";
  for (const [first, second] of [
    ["9", "10"],
    [`${day}:01.000000009Z`, `${day}:01.00000001Z`],
    [`${day}:01+02:00`, "2024-05-01 08:00:02"],
  ] as const) {
    expect(
      verdictOf([call(0, "write", first, first), call(1, "read", second, second)].join("\n")),
    ).toBe("invalid");
    expect(
      verdictOf([call(0, "write", second, second), call(1, "read", first, first)].join("\n")),
    ).toBe("valid");
  }
});

test("values of locks are ambiguous if the history is valid only with one lock for each", () => {
  expect(verdictOf(inTurn("acquire a", "acquire b"), (op) => ({ ...op, key: op.value }))).toBe(
    "valid",
  );
  expect(checkHistory(inTurn("acquire a", "acquire b")).verdict.because).toMatchInlineSnapshot(
    `"the values of acquire and release are either the names of several locks (make them keys with --map) or the owners of one lock (add --model lock)"`,
  );
  expect(verdictOf(inTurn("acquire a", "release a", "acquire b"))).toBe("valid");
  expect(verdictOf(inTurn("acquire a", "acquire b", "acquire a"))).toBe("invalid");
  expect(
    verdictOf(
      events("1 invoke acquire 1", "1 ok acquire 1", "2 invoke acquire 2", "2 ok acquire 2"),
    ),
  ).toBe("invalid");
});

test("a client can begin a call at the time at which its previous one ended", () => {
  const toCall = (text: string): string =>
    text.replace(
      /(.) (\w+) (.) (\d+)-(\d+)/,
      '{"client":$1,"op":"$2","value":$3,"start":$4,"end":$5}',
    );
  const after = (...reads: string[]): string =>
    verdictOf(
      ["0 write 1 0-10", "0 write 2 10-20", "0 write 3 20-30", ...reads].map(toCall).join("\n"),
    );
  expect(after("0 read 3 30-40")).toBe("valid");
  expect(after("0 read 2 30-40")).toBe("invalid");
  // Calls of different clients stay concurrent, also if both clients continue at that time.
  expect(after("0 read 3 30-40", "1 read 2 25-30", "1 read 2 30-40")).toBe("unknown");
  expect(after("1 read 2 25-30", "1 read 2 30-40", "0 read 3 30-40")).toBe("unknown");
  // This client does not wait for its calls.
  expect(after("0 read 2 25-26", "0 read 2 30-40")).toBe("valid");
});
