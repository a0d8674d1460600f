import { describe, expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { bruteForce, operationsOf, randomEvents, type Shape } from "./random.js";

const shapes: readonly (Shape & { name: string; rounds: number })[] = (
  [
    ["registers, distinct values", "distinct", false],
    ["registers, two values", 2, false],
    ["registers, three values", 3, false],
    ["cas-registers, distinct values", "distinct", true],
    ["cas-registers, two values", 2, true],
    ["cas-registers, three values", 3, true],
  ] as const
).flatMap(([name, values, cas]) =>
  [0, 0.25].map((info) => ({
    name: `${name}${info > 0 ? ", outcomes unknown" : ""}`,
    rounds: rounds(1500),
    processes: 4,
    operations: 8,
    values,
    cas,
    info,
    fail: 0.05,
    wrong: 0.15,
  })),
);

describe("the checker agrees with the definition", () => {
  test.each(shapes)("$name", (shape) => {
    const counts = { valid: 0, invalid: 0 };
    const histories = drawn((draw, shorten) =>
      randomEvents(draw, { ...shape, operations: shorten(shape.operations) }),
    );
    forAll(histories, shape.rounds, (events) => {
      const expected = bruteForce(operationsOf(events)) ? "valid" : "invalid";
      const { status } = checkLinearizable(pairEvents(events));
      counts[expected]++;
      expect(status).toBe(expected);
    });
    // Both verdicts are common.
    expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(shape.rounds / 20);
  });
});
