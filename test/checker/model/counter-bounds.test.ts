import { expect, test } from "vitest";
import { loadHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { createCounter } from "../../../checker/model/counter.js";
import { events, inTurn } from "../history/in-turn.js";

/** Additions of 1 to 40 and of -5 are open, and one of 100 has completed. */
function readAmidTimeouts(count: number) {
  const open = Array.from({ length: 40 }, (_, i) => `${i + 1} invoke add ${i + 1}`);
  const completed = inTurn("add 100", `read nil -> ${count}`, "add 7");
  return loadHistory(`${events(...open, "41 invoke add -5")}\n${completed}`).history;
}

test.each([94, 921])("a read of %i is refuted without trying all open additions", (count) => {
  const options = { model: "counter", stepsMax: 10_000, explain: false } as const;
  expect(checkLinearizable(readAmidTimeouts(count), options).status).toBe("invalid");
});

test.each([95, 920])("a read of %i is within the bounds", (count) => {
  const { operations } = readAmidTimeouts(count);
  expect(createCounter(0).rulesOut!(operations.at(-2)!, operations)).toBe(false);
});
