/** Histories in the shapes of Jepsen's own suites. No part of an answer is dropped or rewritten. */

import { expect, test } from "vitest";
import { type CheckOptions, checkHistory, HistoryError } from "../../../checker/check-history.js";
import { events, inTurn } from "./in-turn.js";

/** The verdict, or why the text is refused. */
function verdictOf(text: string, options: CheckOptions = {}): string {
  try {
    return checkHistory(text, { allowVacuous: true, ...options }).verdict.status;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return error.problems.map(({ message }) => message).join("; ");
  }
}

test("a value that is chosen at execution counts, also under a key", () => {
  const adds = ["add [3 nil] -> [3 10]", "add [3 nil] -> [3 11]"];
  expect(verdictOf(inTurn(...adds, "read [3 nil] -> [3 #{10 11}]"))).toBe("valid");
  expect(verdictOf(inTurn(...adds, "read [3 nil] -> [3 #{11}]"))).toBe("invalid");
  expect(verdictOf(inTurn("write [3 nil] -> [3 10]", "read [3 nil] -> [3 10]"))).toBe("valid");
  expect(verdictOf(inTurn("write [3 nil] -> [3 10]", "read [3 nil]"))).toBe("invalid");
});

test("each such operation without an answer explains one unknown value", () => {
  const after = (f: string, ...rest: string[]) =>
    `${events(`1 invoke ${f} nil`, `1 info ${f} nil`)}\n${inTurn(...rest)}`;
  expect(verdictOf(after("add", "add nil -> 10", "read nil -> #{10 11}"))).toBe("valid");
  expect(verdictOf(after("add", "add nil -> 10", "read nil -> #{10 11 12}"))).toBe("invalid");
  expect(verdictOf(after("write", "write nil -> 10", "read nil -> 11"))).toBe("valid");
  expect(verdictOf(after("write", "write nil -> 10", "read nil -> 11", "read nil -> 10"))).toBe("invalid");
});
