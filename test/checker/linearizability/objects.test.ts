import { describe, expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { createModel, type ModelName } from "../../../checker/model/models.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { bruteForceOf, randomObjectEvents, SIMULATED } from "./objects.js";
import { findProofProblems } from "./proof.js";

const names = Object.keys(SIMULATED) as (keyof typeof SIMULATED)[];
const initialOf = (name: ModelName) => (name === "multi-register" ? { x: 0, y: 0 } : undefined);

const cases = names.flatMap((name) =>
  ([2, "distinct"] as const).flatMap((values) => [0, 0.2].map((info) => ({ name, values, info }))),
);

describe("the checker agrees with the definition:", () => {
  test.each(cases)("$name, values $values, unknown outcomes $info", ({ name, values, info }) => {
    const initial = initialOf(name);
    const choice = { model: name, ...(initial === undefined ? {} : { initial }) };
    const model = createModel(name, initial);
    const counts = { valid: 0, invalid: 0, unknown: 0 };
    const histories = drawn((draw, shorten) => {
      const wrong = oneOf(draw, [0, 1, 1]);
      const shape = { processes: 4, operations: shorten(7), values, info, wrong };
      return { wrong, events: randomObjectEvents(draw, name, shape) };
    });
    forAll(histories, rounds(600), ({ wrong, events }) => {
      const history = pairEvents(events);
      const verdict = checkLinearizable(history, choice);
      counts[verdict.status]++;
      // A wrong result can have a type that the object never returns. The verdict is then unknown.
      if (verdict.status === "unknown") {
        expect(wrong).toBeGreaterThan(0);
        return;
      }
      expect(verdict.status).toBe(bruteForceOf(model, history.operations) ? "valid" : "invalid");
      if (wrong === 0) expect(verdict.status).toBe("valid");
      if (verdict.status === "valid") return;
      const [found] = verdict.details.counterexamples;
      expect(findProofProblems(model, history.operations, found!), found!.because).toEqual([]);
    });
    expect(counts.valid).toBeGreaterThan(rounds(100));
    expect(counts.invalid).toBeGreaterThan(0);
  });
});

test("objects with different keys are checked separately", () => {
  let invalid = 0;
  const histories = drawn((draw, shorten) =>
    randomObjectEvents(draw, "queue", {
      processes: 4,
      operations: shorten(14),
      values: "distinct",
      info: 0.1,
      wrong: 0.1,
      keys: 3,
    }),
  );
  forAll(histories, rounds(600), (events) => {
    const history = pairEvents(events);
    const verdict = checkLinearizable(history);
    const expected = ["k0", "k1", "k2"].filter(
      (key) =>
        !bruteForceOf(
          createModel("queue"),
          history.operations.filter((op) => op.key === key),
        ),
    );
    expect(verdict.details.invalidKeys).toEqual(expected);
    if (expected.length > 0) invalid++;
  });
  expect(invalid).toBeGreaterThan(rounds(60));
});
