import { describe, expect, test } from "vitest";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { createModel, type ModelName } from "../../../checker/model/models.js";
import { bruteForceOf, randomObjectEvents, SIMULATED } from "./objects.js";
import { findProofProblems } from "./proof.js";
import { drawsOf } from "./random.js";
import { rounds } from "../../rounds.js";

const seed = Number(process.env["SEED"] ?? 31);
const names = Object.keys(SIMULATED) as (keyof typeof SIMULATED)[];
const initialOf = (name: ModelName) => (name === "multi-register" ? { x: 0, y: 0 } : undefined);

const cases = names.flatMap((name) =>
  ([2, "distinct"] as const).flatMap((values) => [0, 0.2].map((info) => ({ name, values, info }))),
);

describe("the checker agrees with the definition:", () => {
  test.each(cases)("$name, values $values, unknown outcomes $info", ({ name, values, info }) => {
    const draw = drawsOf(seed);
    const initial = initialOf(name);
    const choice = { model: name, ...(initial === undefined ? {} : { initial }) };
    const model = createModel(name, initial);
    const counts = { valid: 0, invalid: 0, unknown: 0 };
    for (let round = 0; round < rounds(600); round++) {
      const wrong = round % 3 === 0 ? 0 : 1;
      const events = randomObjectEvents(draw, name, {
        processes: 4,
        operations: 7,
        values,
        info,
        wrong,
      });
      const history = pairEvents(events);
      const verdict = checkLinearizable(history, choice);
      counts[verdict.status]++;
      const context = `seed ${seed}, round ${round}\n${events.map((e) => JSON.stringify(e)).join("\n")}`;
      // A wrong result can have a type that the object never returns. The verdict is then unknown.
      if (verdict.status === "unknown") {
        expect(wrong, context).toBeGreaterThan(0);
        continue;
      }
      expect(verdict.status, context).toBe(
        bruteForceOf(model, history.operations) ? "valid" : "invalid",
      );
      if (wrong === 0) expect(verdict.status, context).toBe("valid");
      if (verdict.status === "valid") continue;
      const [found] = verdict.details.counterexamples;
      expect(
        findProofProblems(model, history.operations, found!),
        `${found!.because}\n${context}`,
      ).toEqual([]);
    }
    expect(counts.valid).toBeGreaterThan(rounds(100));
    expect(counts.invalid).toBeGreaterThan(0);
  });
});

test("objects with different keys are checked separately", () => {
  const draw = drawsOf(seed);
  let invalid = 0;
  for (let round = 0; round < rounds(600); round++) {
    const shape = {
      processes: 4,
      operations: 14,
      values: "distinct" as const,
      info: 0.1,
      wrong: 0.1,
      keys: 3,
    };
    const history = pairEvents(randomObjectEvents(draw, "queue", shape));
    const verdict = checkLinearizable(history);
    const expected = ["k0", "k1", "k2"].filter(
      (key) =>
        !bruteForceOf(
          createModel("queue"),
          history.operations.filter((op) => op.key === key),
        ),
    );
    expect(verdict.details.invalidKeys, `seed ${seed}, round ${round}`).toEqual(expected);
    if (expected.length > 0) invalid++;
  }
  expect(invalid).toBeGreaterThan(rounds(60));
});
