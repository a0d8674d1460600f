/** Plain contradictions are found without a step of any search. */

import { expect, test } from "vitest";
import { loadHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { events, inTurn } from "../history/in-turn.js";

test.each([
  ["a register", "write 1", "write 2", "read nil -> 1", "read nil -> 2"],
  ["a counter", "add 1", "add 1", "read nil -> 4", "read nil -> 3"],
  ["a set", "add 1", "remove 1", "read nil -> [1]", "read nil -> []"],
  [
    "several registers",
    "txn [[:write 0 1]]",
    "txn [[:write 0 2]]",
    "txn [[:read 0 nil]] -> [[:read 0 1]]",
    "txn [[:read 0 nil]] -> [[:read 0 2]]",
  ],
])("two final reads of %s differ", (_, one, other, firstRead, secondRead) => {
  const begin = events(`1 invoke ${one}`, `2 invoke ${other}`);
  const end = events(`1 ok ${one}`, `2 ok ${other}`);
  const reads = inTurn(firstRead, secondRead);
  const statusOf = (...parts: string[]): string =>
    checkLinearizable(loadHistory(parts.join("\n")).history, { stepsMax: 0 }).status;

  expect(statusOf(begin, end, begin, end, reads)).toBe("invalid");
  // While the writes are in progress, the reads may differ.
  expect(statusOf(begin, end, begin, reads, end)).not.toBe("invalid");
});

test("reads of a set may list its elements in different orders", () => {
  const text = inTurn(
    "add 1",
    "add 2",
    "add 3",
    "remove 3",
    "read nil -> [1 2]",
    "read nil -> [2 1]",
  );
  expect(checkLinearizable(loadHistory(text).history).status).toBe("valid");
});
