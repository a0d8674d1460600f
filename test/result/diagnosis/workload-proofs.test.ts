/**
 * The slow checkers must reject what a finding of a workload shows.
 *
 * A read alone would be rejected just because nobody wrote its value. So the writes that are not
 * shown stay in the history with an unknown outcome: a complete proof holds whatever became of them.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json } from "../../../checker/history/event.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { LEVELS, type LevelName } from "../../../checker/isolation/levels.js";
import { judgeHistory } from "../../../checker/judge.js";
import type { CheckableWorkload } from "../../../checker/workload/workload.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { holdsByAxioms } from "../../checker/isolation/axioms.js";
import { smallEvents } from "../../checker/isolation/random-history.js";
import { fromEvents, type TxnEvent } from "../../checker/isolation/txns.js";
import { generateHistory, isLinearizable } from "../../checker/workload/random-history.js";
import { between, type Draw, drawn, forAll } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { tellFirst } from "./first-story.js";

type Request = Pick<Operation, "f" | "value">;
type State = readonly number[];

/** The definition of an object, whose state is a list of numbers. */
interface Definition {
  readonly request: (draw: Draw, n: number) => Request;
  readonly apply: (state: State, request: Request) => readonly [after: State, result: Json];
  /** A further condition on the operations that are shown. */
  readonly allows?: (shown: readonly Operation[]) => boolean;
}

const READ = { f: "read", value: null };
const sum = (state: State): number => state.reduce((a, b) => a + b, 0);

const defineCounter = (least: number): Definition => ({
  request: (draw) => (draw() < 0.5 ? READ : { f: "add", value: between(draw, least, 3) }),
  apply: (state, { f, value }) =>
    f === "add" ? [[sum(state) + Number(value)], value] : [state, sum(state)],
});

const SET: Definition = {
  request: (draw, n) => (draw() < 0.5 ? READ : { f: "add", value: n }),
  apply: (state, { f, value }) =>
    f === "add" ? [[...state, Number(value)].sort((a, b) => a - b), value] : [state, state],
};

/** A read that follows all additions must also have each element that any other read has. */
const EVENTUAL_SET: Definition = {
  ...SET,
  allows: (shown) => {
    const reads = shown.filter(({ f }) => f === "read");
    const seen = reads.flatMap(({ result }) => result as State);
    return reads
      .filter(({ invoked }) => shown.every((op) => op.f === "read" || op.completed! < invoked))
      .every(({ result }) => seen.every((element) => (result as State).includes(element)));
  },
};

const QUEUE: Definition = {
  request: (draw, n) => (draw() < 0.5 ? { f: "dequeue", value: null } : { f: "enqueue", value: n }),
  apply: (state, { f, value }) =>
    f === "enqueue" ? [[...state, Number(value)], value] : [state.slice(1), state[0] ?? null],
};

const BANK: Definition = {
  request: (draw) =>
    draw() < 0.5 ? READ : { f: "transfer", value: { from: "a", to: "b", amount: 1 } },
  apply: ([a = 0, b = 0], { f, value }) =>
    f === "transfer" ? [[a - 1, b + 1], value] : [[a, b], { a, b }],
};

/** Histories of an object that sometimes loses a part of its state, or applies a request twice. */
const drawFaulty = ({ request, apply }: Definition) =>
  drawn((draw, shorten) => {
    let state: State = [];
    return generateHistory({
      draws: draw,
      operations: shorten(8),
      request: (n) => request(draw, n),
      apply: (op) => {
        const before = state;
        if (draw() < 0.2) state = state.slice(1);
        if (draw() < 0.1) [state] = apply(state, op);
        const [after, result] = apply(state, op);
        state = draw() < 0.2 ? before : after;
        return result;
      },
    });
  });

function isAllowed(
  history: History,
  shown: readonly number[],
  { apply, allows }: Definition,
): boolean {
  const isShown = ({ invoked }: Operation): boolean => shown.includes(invoked);
  if (allows?.(history.operations.filter(isShown)) === false) return false;

  const optional = history.operations
    .filter((op) => !isShown(op) && op.type !== "fail" && op.value !== null)
    .map((op): Operation => ({ ...op, type: "info" }));
  const operations = [...history.operations.filter(isShown), ...optional];

  return isLinearizable<State>({ ...history, operations }, [], (state, op) => {
    const [after, result] = apply(state, op);
    return op.type === "info" || JSON.stringify(result) === JSON.stringify(op.result)
      ? [after]
      : [];
  });
}

const CASES = 60 + rounds(600);

test.each([
  [{ name: "counter" }, defineCounter(1)],
  [{ name: "pn-counter" }, defineCounter(-3)],
  [{ name: "eventual-counter" }, defineCounter(-3)],
  [{ name: "set" }, SET],
  [{ name: "set-full" }, SET],
  [{ name: "eventual-set" }, EVENTUAL_SET],
  [{ name: "queue" }, QUEUE],
  [{ name: "total-queue" }, QUEUE],
  [{ name: "bank", accounts: ["a", "b"], total: 0, negative: true }, BANK],
] as const satisfies readonly (readonly [CheckableWorkload, Definition])[])(
  "no order allows what is shown against %j",
  (workload, definition) => {
    let proofs = 0;
    forAll(drawFaulty(definition), CASES, (history) => {
      const verdict = judgeHistory(history, {
        workload,
        expectedChecks: [workload.name],
        statistics: false,
      });
      for (const found of diagnose({ history, verdict }).violations) {
        const text = tellFirst([found], 100).join("\n");
        expect(isAllowed(history, found.violation.operations, definition), text).toBe(false);
        proofs++;
      }
    });
    expect(proofs).toBeGreaterThan(CASES / 50);
  },
);

/** Gives each committed transaction that is not shown an unknown outcome and a client of its own. */
function hideOthers(events: readonly TxnEvent[], shown: readonly number[]): readonly TxnEvent[] {
  return events.map((event, index) => {
    const invoked = events.findLastIndex(
      ({ process, type }, i) => i <= index && process === event.process && type === "invoke",
    );
    if (shown.includes(invoked)) return event;

    const type = event.type === "ok" ? "info" : event.type;
    return { ...event, type, process: 100 + invoked, value: events[invoked]!.value };
  });
}

longTest.each(["list-append", "rw-register"] as const)(
  "the axioms of a level reject the transactions that are shown against it in %s",
  (name) => {
    const levels = LEVELS.filter(({ rule }) => rule !== "uncommitted");
    const count = 40 + rounds(400);
    let proofs = 0;
    forAll(fc.tuple(smallEvents(name), fc.constantFrom(...levels)), count, ([events, level]) => {
      const lines = events.map((event) => JSON.stringify(event)).join("\n");
      const judged = checkHistory(lines, { workload: { name }, expect: level.name as LevelName });
      for (const found of diagnose(judged).violations) {
        const shown = fromEvents(hideOthers(events, found.violation.operations), name);
        expect(holdsByAxioms(shown, level), tellFirst([found], 100).join("\n")).toBe(false);
        proofs++;
      }
    });
    expect(proofs).toBeGreaterThan(count / 20);
  },
);
