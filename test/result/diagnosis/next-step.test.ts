import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { ADVICE } from "../../../src/result/diagnosis/advice.js";
import { findNextStep } from "../../../src/result/diagnosis/next-step.js";
import { events, inTurn } from "../../checker/history/in-turn.js";
import { COMPLETE, inject, toHistory } from "../../checker/run/complete-run.js";

test.each<[string, string, CheckOptions]>([
  ["has no success", events("0 invoke write 1", "0 fail write 1"), {}],
  ["may have an initial value", inTurn("read nil -> 7", "write 1"), {}],
  ["has no final reads", inTurn("write 1", "read nil -> 1"), { expect: "converges" }],
])("an imported history that %s gets no advice about running a database", (_, text, options) => {
  const advice = ADVICE[findNextStep(checkHistory(text, options).verdict)!];
  expect(advice).not.toMatch(/doctor|--time-limit|converges within/);
});

test("the history of a run gets advice about the run", () => {
  const history = toHistory(...Object.values({ ...COMPLETE, reads: [] }));
  expect(findNextStep(checkHistory(history).verdict)).toBe("the-run-did-not-finish");
});

test("an action whose undo failed gets the advice to correct it", () => {
  const end = { effective: true, stuck: true, evidence: "its undo failed: exit code 3" };
  const during = [...COMPLETE.during, ...inject("replace", {}, end)];
  const history = toHistory(...Object.values({ ...COMPLETE, during }));
  expect(findNextStep(checkHistory(history).verdict)).toBe("a-fault-had-no-effect");
});
