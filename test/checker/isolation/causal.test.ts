/** Causal consistency of transactions from very many processes, as timeouts leave them. */

import { expect, test } from "vitest";
import type { TransactionWorkload } from "../../../checker/history/transaction-columns.js";
import { decide } from "../../../checker/isolation/decide.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import { observe } from "../../../checker/isolation/observed.js";
import { separateWrites } from "../../../checker/isolation/repeats.js";
import { forAll } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { smallEvents } from "./random-history.js";
import { fromEvents, type TxnEvent } from "./txns.js";

const CAUSAL = LEVELS.find(({ rule, order }) => rule === "causal" && order === "process")!;

/** Decides without a budget, which only the clocks can. */
function decideCausal(events: readonly TxnEvent[], workload: TransactionWorkload): string {
  const numbered = events.map((event, index) => ({ ...event, index, time: index }));
  return decide(observe(separateWrites(fromEvents(numbered, workload))).committed, CAUSAL, 0).kind;
}

const runAlone = (process: number, value: TxnEvent["value"]): TxnEvent[] =>
  ["invoke", "ok"].map((type) => ({ process, type, f: "txn", value }));

test.each([
  ["rw-register", "w"],
  ["list-append", "append"],
] as const)(
  "%s: processes that have nothing to do with the others change no verdict",
  (workload, write) => {
    const kinds = new Set<string>();
    forAll(smallEvents(workload), 100 + rounds(400), (events) => {
      // The strangers come between the processes, and so move those to other branches of the clocks.
      let strangers = 0;
      const runStranger = (): TxnEvent[] =>
        runAlone(1000 + ++strangers, [[write, "other", strangers]]);
      const mixed = events.flatMap((event) => [
        ...Array.from({ length: 5 }, runStranger).flat(),
        event,
      ]);

      const kind = decideCausal(events, workload);
      kinds.add(kind);
      expect(decideCausal(mixed, workload)).toBe(kind);
    });
    expect(kinds).toEqual(new Set(["holds", "violated"]));
  },
);

test("a list must have an append that only the writer of its last element has seen", () => {
  const events = [
    ...runAlone(0, [
      ["append", "x", 1],
      ["append", "y", 1],
    ]),
    ...runAlone(1, [
      ["r", "y", [1]],
      ["append", "x", 2],
    ]),
  ];
  const decideAfterReading = (x: number[]): string =>
    decideCausal([...events, ...runAlone(2, [["r", "x", x]])], "list-append");

  expect(decideAfterReading([1, 2])).toBe("holds");
  expect(decideAfterReading([2])).toBe("violated");
});

longTest("a stale read is found behind 15,000 processes that each have seen the one before", () => {
  const COUNT = 15_000;
  const chain = Array.from({ length: COUNT }, (_, i) =>
    runAlone(i, [
      ["r", "y", i || null],
      ["w", "y", i + 1],
      ["w", "x", i + 1],
    ]),
  ).flat();
  const decideAfterReading = (x: number): string =>
    decideCausal(
      [...chain, ...runAlone(COUNT, [["r", "y", COUNT]]), ...runAlone(COUNT, [["r", "x", x]])],
      "rw-register",
    );

  expect([decideAfterReading(COUNT), decideAfterReading(1)]).toEqual(["holds", "violated"]);
});
