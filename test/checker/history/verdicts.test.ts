/**
 * Short histories in the notations of other tools, with the verdict that a careful reader gives.
 */

import { expect, test } from "vitest";
import { checkHistory, HistoryError } from "../../../checker/check-history.js";
import { events, inTurn } from "./in-turn.js";

/** The verdict, or why the text is refused. */
function verdictOf(text: string, map?: string): string {
  try {
    return checkHistory(text, { map, allowVacuous: true }).verdict.status;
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
    "valid",
  ],
  ["a stack that says so with -1", inTurn("push 1", "pop nil -> 1", "pop nil -> -1"), "valid"],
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
    "valid",
  ],
  ["a stale read of its text", inTurn("txn [[:w 1 5]]", 'txn [[:r "1" nil]]'), "invalid"],
  ["False in a table", 'op,value,result,start,end\ncas,"[1,2]",False,1,2', "valid"],
  ["True in a table", 'op,value,result,start,end\ncas,"[1,2]",True,3,4\nread,,,1,2', "invalid"],
  [
    "a cell with several lines",
    'op,value,start,end,error\nwrite,1,0,1,"a ""b""\n\nc"\nread,,2,3,',
    "valid",
  ],
  [
    "a cell without an end",
    'op,value,start,end,error\nwrite,1,0,1,"a\nread,,2,3,',
    "a quoted cell does not end",
  ],
  [
    "infinity, and a map with a namespace",
    inTurn("write #:a{:b ##Inf}", "read nil -> #:a{:b ##-Inf}"),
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
    "names in upper case",
    events("0 INVOKE Write 1", "0 OK Write 1", "0 Invoke READ nil", "0 Ok READ nil"),
    "invalid",
  ],
  [
    "calls and returns",
    events("0 call write 1", "0 return write 1", "0 call read nil", "0 return read nil"),
    "invalid",
  ],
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
  ["a log that is read as a whole", inTurn("write 1", "write 2", "read nil -> [1 2]"), "unknown"],
  [
    "registers beside transactions",
    inTurn("write 1", "read nil -> nil", "txn [[:w x 1]]"),
    "write is no transaction, but others are: check them in separate files; read is no transaction, but others are: check them in separate files",
  ],
])("%s", (_, text, verdict) => {
  expect(verdictOf(text)).toBe(verdict);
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
  for (const write of [
    { error: "refused" },
    { result: "timeout" },
    { result: "failed" },
    { result: false },
  ]) {
    expect(verdictOf(staleUnless(write)), JSON.stringify(write)).toBe("valid");
  }
});

test("a call that says only that a read succeeded is refused", () => {
  const call = {
    client: 1,
    op: "get",
    key: "x",
    value: null,
    start: 3,
    end: 4,
    result: "ok",
    output: { value: 1 },
  };
  expect(verdictOf(JSON.stringify(call))).toContain("a get returned ok, which nobody wrote");
});

test.each([
  [{ Op: "write", Key: "x", Value: 1 }, { Ok: false }],
  [{ Op: "write", Key: "x", Value: 1 }, { Err: "timed out" }],
  [{ Op: "write", Key: "x", Value: 1 }, { Unknown: true }],
])("the output of a call can say that it failed: %j %j", (Input, Output) => {
  const read = {
    ClientId: 1,
    Input: { Op: "read", Key: "x" },
    Call: 3,
    Output: "Ok" in Output ? { Ok: true } : {},
    Return: 4,
  };
  const calls = [{ ClientId: 0, Input, Call: 1, Output, Return: 2 }, read];
  expect(verdictOf(calls.map((call) => JSON.stringify(call)).join("\n"))).toBe("valid");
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
    expect(
      verdictOf(`f,value,start,end\nwrite,1,${first},${first}\nread,,${second},${second}\n`),
    ).toBe("invalid");
  }
});

test("texts of numbers are other values in Jepsen's formats, unless the user says otherwise", () => {
  const check = (...operations: readonly string[]): string =>
    verdictOf(inTurn(...operations), "values=numbers");
  expect(verdictOf(inTurn("write 1", 'read nil -> "1"'))).toBe("invalid");
  expect(check("write 1", 'read nil -> "1"')).toBe("valid");
  expect(check("write 1700000000000001", 'read "1700000000000001"')).toBe("valid");
  expect(check('write {:a ["1"]}', "read nil -> {:a [1]}")).toBe("valid");
  expect(check("write 1", "write 2", 'read nil -> "1"')).toBe("invalid");
  expect(check("write 1", 'read nil -> "01"')).toBe("invalid");
});

test("values of locks are ambiguous if the history is valid only with one lock for each", () => {
  expect(verdictOf(inTurn("acquire a", "acquire b"), "key=value")).toBe("valid");
  expect(verdictOf(inTurn("acquire a", "acquire b"))).toContain(
    "either the names of several locks",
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
  const calls = "client,op,value,start,end\n0,write,1,0,10\n0,write,2,10,20\n0,write,3,20,30\n";
  expect(verdictOf(`${calls}0,read,3,30,40`)).toBe("valid");
  expect(verdictOf(`${calls}0,read,2,30,40`)).toBe("invalid");
  // Calls of different clients stay concurrent, also if both clients continue at that time.
  expect(
    verdictOf(`${calls}0,read,3,30,40\n1,read,2,25,30\n1,read,2,30,40`, "ties=concurrent"),
  ).toBe("valid");
  expect(
    verdictOf(`${calls}1,read,2,25,30\n1,read,2,30,40\n0,read,3,30,40`, "ties=concurrent"),
  ).toBe("valid");
  // This client does not wait for its calls.
  expect(verdictOf(`${calls}0,read,2,25,26\n0,read,2,30,40`)).toBe("valid");
});

test("if a record has several names for a field, the most specific one counts", () => {
  const event = (process: number, type: string, f: string, value: number | null): object => ({
    thread: 0,
    v: 9,
    kind: "client",
    process,
    type,
    f,
    value,
    ok: type === "ok",
  });
  const [invoked, completed] = [event(0, "invoke", "write", 1), event(0, "info", "write", 1)];
  const reads = [event(1, "invoke", "read", null), event(1, "ok", "read", null)];
  const ignored = "ignore=thread,ignore=v,ignore=kind,ignore=ok,ignore=status";
  for (const lines of [
    [invoked, completed, ...reads],
    [...reads, invoked, completed],
  ]) {
    expect(verdictOf(lines.map((line) => JSON.stringify(line)).join("\n"), ignored)).toBe("valid");
  }
  const table =
    "thread,start,end,op,kind,value,v,status,outcome\n0,1,2,write,a,1,7,200,ok\n0,3,4,read,a,1,8,200,ok\n";
  expect(verdictOf(table)).toContain("may depend on");
  expect(verdictOf(table, ignored)).toBe("valid");
});
