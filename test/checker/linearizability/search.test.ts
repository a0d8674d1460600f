import { expect, test } from "vitest";
import { loadHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { OpEvent } from "../../../checker/history/event.js";
import { copyOperation, endOf, type Operation } from "../../../checker/history/operation.js";
import { columnsFrom } from "../../../checker/history/operation-columns.js";
import { ModelAutomaton } from "../../../checker/linearizability/automaton.js";
import { Backtracking } from "../../../checker/linearizability/backtracking.js";
import { mergeResults } from "../../../checker/linearizability/merge.js";
import { forbidLateEffects, Portfolio } from "../../../checker/linearizability/portfolio.js";
import { registersIn } from "../../../checker/linearizability/register-history.js";
import { Search } from "../../../checker/linearizability/search.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { createModel } from "../../../checker/model/models.js";
import { casRegister } from "../../../checker/model/register.js";
import { defineModel } from "../../../checker/model/user.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";
import { bruteForce, operationsOf, randomEvents } from "./random.js";

const HISTORIES = drawn((draw, shorten) =>
  randomEvents(draw, {
    processes: 5,
    operations: shorten(8),
    values: oneOf(draw, [3, "distinct"]),
    cas: true,
    info: 0.2,
    fail: 0.05,
    wrong: 0.15,
  }),
);

const inputOf = (recorded: readonly OpEvent[]) => {
  const operations = operationsOf(recorded);
  const [history] = registersIn(columnsFrom(operations));
  if (history === undefined) return null;
  const automaton = new ModelAutomaton(casRegister, history.operations);
  const recordedEnd = history.operations.map(
    ({ completed }) => completed ?? Number.POSITIVE_INFINITY,
  );
  return { operations, input: { automaton, start: history.start, end: history.end, recordedEnd } };
};

test("each search alone, without hints and without the fast check, agrees with the definition", () => {
  const counts = { valid: 0, invalid: 0 };
  forAll(HISTORIES, rounds(4000), (recorded) => {
    const sample = inputOf(recorded);
    if (sample === null) return;
    const expected = bruteForce(sample.operations) ? "valid" : "invalid";
    counts[expected]++;
    expect(new Search(sample.input).run(1e6)).toBe(expected);
    expect(new Backtracking(sample.input).run(1e6)).toBe(expected);
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(400));
});

test("allowing crashed operations to take effect repeatedly never makes a legal history illegal", () => {
  let decided = 0;
  forAll(HISTORIES, rounds(4000), (recorded) => {
    const sample = inputOf(recorded);
    if (sample === null || new Search(sample.input, { unlimited: true }).run(1e6) !== "invalid") {
      return;
    }
    decided++;
    expect(bruteForce(sample.operations)).toBe(false);
  });
  expect(decided).toBeGreaterThan(rounds(400));
});

test("without late effects, a search finds an order exactly if each timeout can count as a success or a failure", () => {
  const hasTimelyOrder = (operations: readonly Operation[]): boolean => {
    const at = operations.findIndex(
      ({ f, type, completed }) => f !== "read" && type === "info" && completed !== null,
    );
    if (at === -1) return bruteForce(operations);
    return (["ok", "fail"] as const).some((type) =>
      hasTimelyOrder(operations.with(at, copyOperation(operations[at]!, { type }))),
    );
  };
  const counts = { timely: 0, late: 0, invalid: 0 };
  forAll(HISTORIES, rounds(8000), (recorded) => {
    const sample = inputOf(recorded);
    const timely = sample && forbidLateEffects(sample.input);
    if (sample === null || timely === null) return;
    const isFound = new Search(timely).run(1e6) === "valid";
    const isLegal = bruteForce(sample.operations);
    const whenNotFound = isLegal ? "late" : "invalid";
    counts[isFound ? "timely" : whenNotFound]++;
    expect(isFound).toBe(isLegal && hasTimelyOrder(sample.operations));
  });
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(rounds(20));
});

test("timeouts that never took effect do not keep a user's model from passing, and one may still take effect late", () => {
  const model = defineModel<number>({
    name: "sum",
    init: 0,
    step: (sum, { f, value, result }) => {
      if (f === "grow") return sum + Number(value);
      return result === sum ? sum : INCONSISTENT;
    },
  });
  const check = (timeouts: number, seen: number) => {
    const lost = Array.from({ length: timeouts }, (_, i) =>
      events(`${i + 2} invoke grow ${2 ** (i + 2)}`, `${i + 2} info grow nil`),
    );
    // The first look sees only the later one of two concurrent updates.
    const race = [
      events("1 invoke grow 1"),
      inTurn("grow 2", "look nil -> 2"),
      events("1 ok grow 1"),
    ];
    const { history } = loadHistory([...lost, ...race, inTurn(`look nil -> ${seen}`)].join("\n"), {
      model,
    });
    return checkLinearizable(history, { model, stepsMax: 100_000 }).status;
  };
  expect([check(30, 3), check(5, 3 + 8), check(5, 2)]).toEqual(["valid", "valid", "invalid"]);
});

test("a search that stopped at its budget can continue, and reaches the same verdict", () => {
  let stopped = 0;
  forAll(HISTORIES, rounds(500), (recorded) => {
    const sample = inputOf(recorded);
    if (sample === null) return;
    const search = new Search(sample.input);
    while (search.run(1) === "unknown") stopped++;
    expect(search.answer).toBe(new Search(sample.input).run(1e6));
  });
  expect(stopped).toBeGreaterThan(rounds(500));
});

test("all searches of a key share one limit of memory", () => {
  // The queue has a state for each order of the enqueues, and none of them explains the dequeue.
  const enqueues = Array.from({ length: 12 }, (_, i) => `${i + 1} TYPE enqueue ${i}`);
  const overlapping = ["invoke", "ok"].flatMap((type) =>
    enqueues.map((line) => line.replace("TYPE", type)),
  );
  const { operations } = loadHistory(
    `${events(...overlapping)}\n${inTurn("dequeue nil -> 99")}`,
  ).history;
  const automaton = new ModelAutomaton(createModel("queue"), operations);
  const input = {
    automaton,
    start: operations.map(({ invoked }) => invoked),
    end: operations.map(endOf),
  };

  const portfolio = new Portfolio(input, 200_000);
  expect(portfolio.run(1e6)).toBe("unknown");
  expect(portfolio.exhausted).toBe(true);
  expect(portfolio.weight).toBeGreaterThan(100_000);
  expect(portfolio.weight).toBeLessThan(200_000);
});

test("a search that runs out of memory is unknown", () => {
  let exhausted = 0;
  forAll(HISTORIES, rounds(200), (recorded) => {
    const sample = inputOf(recorded);
    if (sample === null) return;
    const search = new Search(sample.input);
    const answer = search.run(1e6, 60);
    if (answer !== "unknown") {
      expect(answer).toBe(bruteForce(sample.operations) ? "valid" : "invalid");
    } else {
      exhausted++;
      expect(search.exhausted).toBe(true);
    }
  });
  expect(exhausted).toBeGreaterThan(rounds(10));
});

test.each([true, false])(
  "unknown names the limit that was hit: out of memory %s",
  (isOutOfMemory) => {
    const result = {
      key: "x",
      operations: 9,
      answer: "unknown",
      steps: 5,
      reached: 3,
      counterexample: null,
    } as const;
    const { because } = mergeResults({
      model: "kv",
      results: [{ ...result, isOutOfMemory }],
      stepsMax: 1000,
      problem: null,
    });
    expect(because).toMatchSnapshot();
  },
);
