/**
 * Mistakes in a user's model or client are not reported as violations, and violations are not
 * excused as mistakes.
 */

import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import type { Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkLinearizable, defineModel, INCONSISTENT } from "../../../checker/index.js";
import { HistoryWriter } from "../../../src/result/directory/history-writer.js";

type Call = readonly [f: string, value: Json, result?: Json];
type Step = (level: Json, op: Operation) => Json | typeof INCONSISTENT;

/**
 * Records the calls one after the other, as a run does. One without a result has returned nothing.
 */
function check(step: Step | "queue", ...calls: readonly Call[]) {
  const events: HistoryEvent[] = [];
  const writer = new HistoryWriter(null, { listener: (event) => events.push(event) });
  for (const [f, value, result] of calls) {
    const op = { process: 0, f, key: null, value, time: 0 };
    writer.invoke(op, "n1");
    writer.complete(op, {
      type: "ok",
      value: result ?? null,
      node: "n1",
      ...(result === undefined && { hasNoResult: true }),
    });
  }
  const model = step === "queue" ? step : defineModel<Json>({ name: "tank", init: 0, step });
  return checkLinearizable(pairEvents(events), { model });
}

const ignoresAnswerOfFill: Step = (level, { f, value, result }) => {
  if (f === "fill") return value;
  return result === level ? level : INCONSISTENT;
};

test("a model that takes the value for the result is told so", () => {
  const step: Step = (level, { f, value }) => {
    if (f === "fill") return value;
    return value === level ? level : INCONSISTENT;
  };
  expect(() =>
    check(step, ["fill", 3, null], ["level", null, 3]),
  ).toThrowErrorMatchingInlineSnapshot(
    `[ModelError: the model tank looks for the result of level in op.value, which is its argument (null): use op.result (3)]`,
  );
});

test("so is a model that does this for an operation with an argument", () => {
  const step: Step = (last, { value }) => (value === Number(last) + 1 ? value : INCONSISTENT);
  expect(() =>
    check(step, ["ticket", "ann", 1], ["ticket", "bob", 2]),
  ).toThrowErrorMatchingInlineSnapshot(
    `[ModelError: the model tank looks for the result of ticket in op.value, which is its argument ("ann"): use op.result (1)]`,
  );
});

test("a model that needs only the arguments finds its violation, although the result would fit as an argument", () => {
  const step: Step = (level, { value }) =>
    Number(level) + Number(value) <= 5 ? Number(level) + Number(value) : INCONSISTENT;
  expect(check(step, ["add", 3, 2], ["add", 4, 0]).status).toBe("invalid");
});

test("an event with a result is refused, because its completion would have none", () => {
  const read = { process: 0, f: "read", key: null, value: null, time: 0 };
  const events = [
    { ...read, index: 0, type: "invoke" },
    { ...read, index: 1, type: "ok", result: 3 },
  ] as const;
  expect(() => pairEvents(events)).toThrowErrorMatchingInlineSnapshot(
    `[Error: event 1: "result" must be named "value" (checkHistory accepts a list of events as in a file, without pairEvents)]`,
  );
});

test("a model that uses both the value and the result finds its violation", () => {
  const step: Step = (level, { value, result }) =>
    result === (value ?? level) ? result : INCONSISTENT;
  expect(check(step, ["fill", 3, 3], ["level", null, 3], ["level", null, 2]).status).toBe(
    "invalid",
  );
});

test.each<[string, Step]>([
  [
    "allows",
    (_, { type, value, result }) => (type !== "ok" || result === value ? value : INCONSISTENT),
  ],
  ["forgets", (_, { value, result }) => (result === value ? value : INCONSISTENT)],
])(
  "a missing result is the mistake of the client, for a model that %s unknown outcomes",
  (_, step) => {
    expect(() => check(step, ["fill", 3])).toThrowErrorMatchingInlineSnapshot(
      `[ModelError: the client returned nothing for fill, but the model tank needs a result: return it, or null if there is none]`,
    );
    expect(check(step, ["fill", 3, null]).status).toBe("invalid");
  },
);

test("a write without a result neither hides a violation nor prevents a pass", () => {
  expect(check(ignoresAnswerOfFill, ["fill", 3], ["level", null, 3]).status).toBe("valid");
  expect(check(ignoresAnswerOfFill, ["fill", 3], ["level", null, 0]).status).toBe("invalid");
});

test("a built-in model needs the result of a dequeue, and not that of an enqueue", () => {
  expect(() =>
    check("queue", ["enqueue", 1], ["dequeue", null]),
  ).toThrowErrorMatchingInlineSnapshot(
    `[ModelError: the client returned nothing for dequeue, but the model queue needs a result: return it, or null if there is none]`,
  );
  expect(check("queue", ["enqueue", 1], ["dequeue", null, 2]).status).toBe("invalid");
});

test.each<[unknown, Json]>([
  [3, "3"],
  ["3", 3],
  [3n, 3],
  [[3n], [3]],
  [Number.NaN, null],
])(
  "a state and a result that differ only in their types are printed differently: %#",
  (state, result) => {
    const step: Step = (_, op) => (op.f === "fill" ? (state as Json) : INCONSISTENT);
    expect(check(step, ["fill", 3, null], ["level", null, result]).because).toMatchSnapshot();
  },
);
