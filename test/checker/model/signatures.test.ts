/**
 * The reader, the detection and the check `tested` agree, because they ask one table.
 */

import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { createModel, MODEL_NAMES } from "../../../checker/model/models.js";
import { defineModel } from "../../../checker/model/user.js";
import { inTurn } from "../history/in-turn.js";

test.each([
  [["insert 1", "insert 2"]],
  [["set 1", "put 2", "delete nil"]],
  [["increment nil", "increment 2", "decrement 1"]],
  [["add 1", "remove 1"]],
  [["push 1 -> :ok"]],
  [["txn [[:write :a 1]]"]],
])("%j is no pass, because no answer could be wrong", (operations) => {
  const { status, because } = checkHistory(inTurn(...operations)).verdict;
  expect(status).toBe("unknown");
  expect(because).toMatchInlineSnapshot(`"Inconclusive: no read succeeded."`);
});

test.each([
  [["insert 1", "poll nil -> 1"]],
  [["put 2", "delete nil -> true"]],
  [["increment nil -> 1", "increment nil -> 2"]],
  [["add 1 -> true", "remove 1 -> true"]],
  [["acquire nil", "release nil"]],
  [["txn [[:write :a 1]]", "txn [[:read :a nil]] -> [[:read :a 1]]"]],
])("%j is a pass, because an answer could be wrong", (operations) => {
  expect(checkHistory(inTurn(...operations)).verdict.status).toBe("valid");
});

test("a user's model says which of its operations have answers", () => {
  const spec = {
    name: "ids",
    init: 0,
    step: (n: number, { result }: { result: unknown }) => (result === n ? n + 1 : INCONSISTENT),
  };
  const history = inTurn("insert :a -> 0", "insert :b -> 1");
  const operations = { insert: { argument: "value", answer: "none", writes: true } } as const;
  expect(checkHistory(history, { model: defineModel<number>(spec) }).verdict.status).toBe("valid");
  expect(
    checkHistory(history, { model: defineModel<number>({ ...spec, operations }) }).verdict.status,
  ).toBe("unknown");
});

test("an operation that is declared not to write is a read in its model", () => {
  const { operations } = checkHistory(inTurn("read nil")).history;
  for (const model of MODEL_NAMES.map((name) => createModel(name))) {
    for (const [f, { writes }] of Object.entries(model.operations!).filter(
      ([name]) => name !== "txn",
    )) {
      const effect = model.effect({
        ...JSON.parse(JSON.stringify(operations[0])),
        f,
        value: [1, 2],
      });
      expect(effect !== "read", `${f} of ${model.name}`).toBe(writes);
    }
  }
});
