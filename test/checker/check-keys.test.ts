import { expect, test } from "vitest";
import { pairEvents } from "../../checker/history/pair.js";
import { checkLinearizable } from "../../checker/check-linearizable.js";
import { checkKey, type KeyTask, mergeKeys, splitHistory } from "../../checker/check-keys.js";
import type { KeyResult } from "../../checker/linearizability/key-check.js";
import { randomObjectEvents } from "./linearizability/objects.js";
import { drawsOf, randomEvents } from "./linearizability/random.js";
import { rounds } from "../rounds.js";

const SEED = 5;
/** Copies data as a message between threads does. */
const transfer = <T>(data: T): T => structuredClone(data);

test("keys checked separately give the same verdict as the whole history", () => {
  const draw = drawsOf(SEED);
  const verdicts = new Set<string>();
  for (let round = 0; round < rounds(400); round++) {
    const shape = { processes: 4, operations: 20, info: 0.1, wrong: 0.05, keys: 4 };
    const events =
      round % 2 === 0
        ? randomObjectEvents(draw, "queue", { ...shape, values: "distinct" })
        : randomEvents(draw, { ...shape, values: 3, cas: true, fail: 0.1 }).map((event) => ({
            ...event,
            key: `k${event.process % 3}`,
          }));
    const history = pairEvents(events);
    const whole = checkLinearizable(history);
    const parts = splitHistory(history, {});
    if (parts.kind === "verdict") {
      expect(parts.verdict).toEqual(whole);
      continue;
    }
    const results = parts.tasks.map((task: KeyTask): KeyResult => transfer(checkKey(transfer(task))));
    expect(mergeKeys(parts.model, results), `seed ${SEED}, round ${round}`).toEqual(whole);
    verdicts.add(whole.status);
  }
  expect([...verdicts].sort()).toEqual(["invalid", "valid"]);
});
