import { expect, test } from "vitest";
import { shownOperation } from "../../../checker/counterexample/counterexample.js";
import { mergeResults } from "../../../checker/linearizability/merge.js";
import { history, type Line } from "../staleness/histories.js";

test("a counterexample that could not be shrunk becomes an excerpt, which says where the rest is", () => {
  const writes = Array.from(
    { length: 3000 },
    (_, i): Line => ({ process: 0, from: 2 * i, to: 2 * i + 1, f: "write", value: i }),
  );
  const operations = history(writes).operations.map(shownOperation);
  const counterexample = {
    key: null,
    because: "no order",
    pattern: "no order",
    operations,
  } as const;
  const result = { key: null, operations: 3000, steps: 0, reached: 0, isOutOfMemory: false };

  const { status, details } = mergeResults({
    model: "list",
    results: [{ ...result, answer: "invalid", counterexample }],
    stepsMax: 0,
    problem: null,
  });

  expect(status).toBe("invalid");
  expect(details.counterexamples[0]!.operations).toEqual(operations.slice(2000));
  expect(details.counterexamples[0]!.wholeProof).toEqual({ operations: 3000, from: 0, to: 5999 });
});
