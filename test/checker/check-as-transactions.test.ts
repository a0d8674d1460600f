/** A long history of `multi-register` is decided as transactions, without the model's search. */

import { expect, test } from "vitest";
import { decideAsTransactions } from "../../checker/check-as-transactions.js";
import { checkLinearizable } from "../../checker/check-linearizable.js";
import type { Json } from "../../checker/history/event.js";
import { type Initial, withInitial } from "../../checker/history/initial.js";
import type { History } from "../../checker/history/operation.js";
import { choose } from "../../checker/linearizability/split.js";
import { forAll } from "../support/drawn.js";
import { longTest } from "../support/long-tests.js";
import { rounds } from "../support/rounds.js";
import { smallEvents } from "./isolation/random-history.js";
import { readEvents, type TxnEvent } from "./isolation/txns.js";

function read(events: readonly TxnEvent[]): History {
  const result = readEvents(events, "rw-register");
  if (!result.ok) throw new Error("the history was refused");
  return result.history;
}

/** One client runs these transactions, one after the other. */
const runInTurn = (transactions: readonly TxnEvent["value"][]): History =>
  read(
    transactions
      .flatMap((value) => ["invoke", "ok"].map((type) => ({ process: 0, type, f: "txn", value })))
      .map((event, index) => ({ ...event, index, time: index })),
  );

const ONES: Initial = { kind: "value", value: 1 };

longTest.each<[string, number | undefined, Initial?, Json?]>([
  ["unique values", undefined],
  ["repeated values and deletes", 3],
  ["initial values of the model", 3, undefined, { x: 1, y: 2 }],
  ["initial values of the history", 3, ONES],
  ["initial values that were observed", undefined, { kind: "observed" }],
  ["other initial values in the history than in the model", 3, ONES, { x: 1, y: 2 }],
])("with %s, it gives the answer of the search", (_, values, ofHistory, ofModel) => {
  const choice = { model: "multi-register", initial: ofModel } as const;
  const answers = new Set<string | undefined>();

  forAll(smallEvents("rw-register", values), rounds(1500), (events) => {
    const history = ofHistory ? withInitial(read(events), ofHistory) : read(events);
    const chosen = choose(history, choice);
    if (chosen.kind === "none") throw new Error(chosen.because);

    const decided = decideAsTransactions(chosen.model, history, Infinity);
    answers.add(decided?.answer);
    if (decided === null) return;

    const { status, details } = checkLinearizable(history, { ...choice, explain: false });
    expect([decided.answer, decided.operations]).toEqual([status, details.operations]);
  });
  expect([...answers]).toEqual(expect.arrayContaining(["valid", "invalid"]));
});

longTest("a long history needs no step of the search, and its stale read is shown", () => {
  const correct = Array.from({ length: 10_001 }, (_, i) => [
    ["r", "x", i || null],
    ["w", "x", i + 1],
  ]);
  const check = (history: History) => checkLinearizable(history, { model: "multi-register" });
  expect(check(runInTurn(correct))).toMatchObject({ status: "valid", details: { steps: 0 } });

  const stale = check(runInTurn([...correct, [["r", "x", 10_000]]]));
  expect(stale).toMatchObject({ status: "invalid", details: { steps: 0 } });
  expect(stale.witness).toContain(2 * correct.length);
});

test("a long history may begin with a read of an initial value", () => {
  const writes = Array.from({ length: 10_001 }, (_, i) => [["w", "x", i + 2]]);
  const history = withInitial(runInTurn([[["r", "y", 1]], ...writes]), ONES);
  expect(checkLinearizable(history, { model: "multi-register" })).toMatchObject({
    status: "valid",
    details: { steps: 0 },
  });
});
