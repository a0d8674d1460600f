import { expect, test } from "vitest";
import { events, inTurn } from "../../checker/history/in-turn.js";
import { resultOf } from "./result-of.js";

/** Operations that end without success, each with its own client and one of the errors. */
const failing = (type: string, operation: string, errors: readonly string[]): string =>
  events(
    ...errors.flatMap((error, i) => {
      const request = operation.replace("N", String(10 + i));
      return [`${i + 1} invoke ${request}`, `${i + 1} ${type} ${request} :error "${error}"`];
    }),
  );

const ERRORS = ["busy", "busy", "no table 1", "no table 2", "no table 3"];
const QUOTED = 'most operations did not succeed; the most frequent error was "no table 1"';

test.each([
  ["txn [[:append 1 N]]", ["txn [[:append 2 1]]", "txn [[:r 2 nil]] -> [[:r 2 [1]]]"]],
  ["write N", ["write 1", "read nil -> 1"]],
  ["write N", ["write 1", "write 2", "read nil -> 1"]],
  ["enqueue N", ["enqueue 1", "dequeue nil -> 1"]],
  [
    "send [[:send 1 N]]",
    ["send [[:send 1 1]] -> [[:send 1 [0 1]]]", "poll [[:poll]] -> [[:poll {}]]"],
  ],
])("if most of %s fail beside %j, the result quotes the commonest error", (request, served) => {
  for (const type of ["fail", "info"]) {
    const text = `${inTurn(...served)}\n${failing(type, request, ERRORS)}`;
    expect(resultOf(text).notes).toContain(QUOTED);
    expect(resultOf(text, { allowUntested: true, informational: [] }).notes).toContain(QUOTED);
  }
});

test("a minority of failures, and refusals of a taken lock, are not quoted", () => {
  const few = `${inTurn("write 1", "read nil -> 1")}\n${failing("fail", "write N", ["busy"])}`;
  const refused = `${inTurn("acquire nil")}\n${failing("fail", "acquire nil", ["mismatch", "mismatch"])}`;
  expect([few, refused].flatMap((text) => resultOf(text).notes).join()).not.toContain("most");
});

test.each([
  [
    ':exception {:via [{:type java.io.IOException :message "outer"}] :cause "no route"}',
    "no route",
  ],
  [':exception {:via [{:type A :message "outer"} {:type B}] :trace []} :error nil', "outer"],
  [":exception {:via [{:type java.net.SocketException}]}", "java.net.SocketException"],
  [':exception "refused"', "refused"],
  [':error :timeout :exception {:cause "no route"}', "timeout"],
])("failures with %s are quoted as %s", (members, quoted) => {
  const failures = [1, 2, 3].flatMap((client) => [
    `${client} invoke write 2`,
    `${client} fail write 2 ${members}`,
  ]);
  expect(resultOf(`${inTurn("write 1", "read nil -> 1")}\n${events(...failures)}`).notes).toEqual([
    `most operations did not succeed; the most frequent error was "${quoted}"`,
  ]);
});
