import { expect, test } from "vitest";
import { loadHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { endOf } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { defineModel } from "../../../checker/model/user.js";
import { type Draw, drawn, forAll, type Shorten } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { bruteForceOf } from "./objects.js";

/** `report` raises a maximum, and `ask` returns it. Each node has its own. */
const maximum = defineModel<{ readonly best: number }>({
  name: "maximum",
  init: { best: 0 },
  operations: {
    report: { argument: "value", answer: "none", writes: true },
    ask: { argument: "none", answer: "value", writes: false },
  },
  step: ({ best }, op) => {
    if (op.f === "report") return { best: Math.max(best, Number(op.value)) };
    return op.type !== "ok" || op.result === best ? { best } : INCONSISTENT;
  },
  equal: (a, b) => a.best === b.best,
  hash: ({ best }) => best % 3,
  partition: (op) => op.node,
  readonly: (op) => op.f === "ask",
});

function randomEvents(draw: Draw, shorten: Shorten): OpEvent[] {
  const best = [0, 0];
  const events: OpEvent[] = [];
  const open = new Map<number, { f: string; value: Json; node: string; result: Json }>();
  for (let i = 0; i < shorten(14); i++) {
    const process = Math.floor(draw() * 3);
    const base = { index: i, time: i, process, key: null };
    const op = open.get(process);
    if (op === undefined) {
      const node = Math.floor(draw() * 2);
      const value = 1 + Math.floor(draw() * 9);
      const f = draw() < 0.5 ? "report" : "ask";
      if (f === "report") best[node] = Math.max(best[node]!, value);
      const result = draw() < 0.2 ? value : best[node]!;
      open.set(process, { f, value: f === "report" ? value : null, node: `n${node}`, result });
      events.push({
        ...base,
        type: "invoke",
        f,
        value: f === "report" ? value : null,
        node: `n${node}`,
      });
    } else {
      open.delete(process);
      events.push({
        ...base,
        type: "ok",
        f: op.f,
        value: op.f === "ask" ? op.result : op.value,
        node: op.node,
      });
    }
  }
  return events;
}

test("a user-defined model is checked correctly, and separately for each partition", () => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  forAll(drawn(randomEvents), rounds(600), (events) => {
    const history = pairEvents(events);
    const legal = ["n0", "n1"].every((node) =>
      bruteForceOf(
        maximum,
        history.operations.filter((op) => op.node === node),
      ),
    );
    const { status } = checkLinearizable(history, { model: maximum });
    counts[status]++;
    expect(status).toBe(legal ? "valid" : "invalid");
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(50));
});

test("an operation that the model does not support makes the verdict unknown", () => {
  const history = pairEvents([
    { index: 0, time: 0, process: 0, type: "invoke", f: "explode", key: null, value: null },
  ]);
  const verdict = checkLinearizable(history, { model: maximum });
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(
    `"the model maximum does not support explode (#0)"`,
  );
  const judged = checkLinearizable(history);
  expect(judged.status).toBe("unknown");
  expect(judged.because).toMatchInlineSnapshot(
    `"no model supports all of these operations: explode; specify a model"`,
  );
});

test("an unknown model name is rejected", () => {
  const history = pairEvents([]);
  expect(() => checkLinearizable(history, { model: "regsiter" as "register" })).toThrow(
    "unknown model: regsiter",
  );
});

test("a step that rejects with false or undefined is an error, but such states are allowed", () => {
  const check = (rejection: unknown, written: Json, seen: Json): string => {
    const model = defineModel<unknown>({
      name: "cell",
      init: null,
      step: (state, op) => {
        if (op.f === "write") return op.value;
        return op.result === state ? state : rejection;
      },
    });
    const text = [
      { f: "write", value: written, start: 0, end: 1 },
      { f: "read", result: seen, start: 2, end: 3 },
    ];
    return checkLinearizable(loadHistory(JSON.stringify(text)).history, { model }).status;
  };
  for (const rejection of [false, undefined]) {
    expect(() => check(rejection, 1, 2)).toThrow("INCONSISTENT");
  }
  expect([check(INCONSISTENT, false, false), check(INCONSISTENT, false, true)]).toEqual([
    "valid",
    "invalid",
  ]);
});

test("an operation that the model does not support is ignored if it failed, or is a dump", () => {
  const call = (f: string, type: "ok" | "fail", index: number): OpEvent[] =>
    (["invoke", type] as const).map((one, i) => ({
      index: index + i,
      time: 0,
      process: 0,
      type: one,
      f,
      key: null,
      value: null,
    }));
  const history = pairEvents([
    ...call("explode", "fail", 0),
    ...call("dump", "ok", 2),
    ...call("report", "ok", 4),
  ]);
  expect(checkLinearizable(history, { model: maximum }).status).toBe("valid");
});

test("a model's own comparison of states is used, and its errors are named", () => {
  const spec = { name: "parity", init: 0, step: (n: number) => n + 1 };
  const parity = defineModel<number>({ ...spec, equal: (a, b) => a % 2 === b % 2 });
  expect([parity.equal?.(1, 3), parity.equal?.(1, 2)]).toEqual([true, false]);
  const throwing = defineModel<number>({ ...spec, equal: () => JSON.parse("{") as boolean });
  expect(() => throwing.equal?.(1, 2)).toThrow("equal");
});

test("the longest order of a user's model is legal, has the states of the model, and nothing that is left fits", () => {
  let checked = 0;
  forAll(drawn(randomEvents), 200, (events) => {
    const history = pairEvents(events);
    for (const { longestOrder } of checkLinearizable(history, { model: maximum }).details
      .counterexamples) {
      const { before, steps, rejected } = longestOrder!;
      const find = ({ operation }: (typeof rejected)[number]) =>
        history.operations.find(({ invoked }) => invoked === operation.invoked)!;
      let state: unknown = JSON.parse(before);
      for (const [i, step] of steps.entries()) {
        state = maximum.step(state as { best: number }, find(step));
        expect(JSON.stringify(state)).toBe(step.state);
        for (const later of [...steps.slice(i), ...rejected]) {
          expect(endOf(find(later))).toBeGreaterThan(find(step).invoked);
        }
      }
      expect(rejected).not.toEqual([]);
      for (const left of rejected) {
        expect(maximum.step(state as { best: number }, find(left))).toBe(INCONSISTENT);
      }
      checked += steps.length;
    }
  });
  expect(checked).toBeGreaterThan(20);
});
