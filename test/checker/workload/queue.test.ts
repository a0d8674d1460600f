import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import type { Operation } from "../../../checker/history/operation.js";
import { checkFifoQueue } from "../../../checker/workload/queue.js";
import { checkTotalQueue } from "../../../checker/workload/total-queue.js";
import { resultOf } from "../../result/check/result-of.js";
import { drawn, forAll } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { inTurn } from "../history/in-turn.js";
import { okRows } from "./ok-rows.js";
import { generateHistory, historyOf, isLinearizable, VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

interface Shape {
  readonly maxErrorRate: number;
  readonly info: number;
  readonly bag: boolean;
}

/**
 * Eight operations on a queue that sometimes loses, repeats or reorders elements, or wrongly seems
 * empty.
 */
const queues = ({ maxErrorRate, info, bag }: Shape) =>
  drawn((draws, shorten) => {
    let items: Json[] = [];
    const errorRate = draws() < 0.5 ? 0 : maxErrorRate;
    return generateHistory({
      draws,
      operations: shorten(8),
      info,
      request: (n) => (draws() < 0.5 ? { f: "enqueue", value: n } : { f: "dequeue", value: null }),
      apply: ({ f, value }) => {
        const odd = draws() < errorRate ? draws() : 1;
        if (f === "enqueue") {
          if (odd > 0.3) items = [...items, value];
          return value;
        }
        if (odd < 0.2) return null;
        if (odd < 0.4) return items[0] ?? null;
        const at = bag || odd < 0.8 ? Math.floor(draws() * items.length) : 0;
        const taken = items[at] ?? null;
        items = items.toSpliced(at, 1);
        return taken;
      },
    });
  });

/** The definition of a queue or a bag. A dequeue of unknown outcome may have removed an element. */
const stepOf =
  (bag: boolean) =>
  (items: readonly Json[], { f, type, value, result }: Operation): readonly (readonly Json[])[] => {
    if (f === "enqueue") return [[...items, value]];
    const without = (i: number): readonly Json[] => items.toSpliced(i, 1);
    const places = [...items.keys()].filter((i) => bag || i === 0);
    if (type === "info") return [items, ...places.map(without)];
    if (result === null) return items.length === 0 ? [items] : [];
    return places.filter((i) => items[i] === result).map(without);
  };

longTest("queue: the verdict agrees with trying all orders", () => {
  const answers = new VerdictCounts();
  forAll(queues({ maxErrorRate: 0.25, info: 0.1, bag: false }), rounds(12_000), (history) => {
    const { status } = checkFifoQueue(history);
    answers.add(status);
    const isEmpty = !history.operations.some(
      ({ f, type, result }) => f === "dequeue" && type === "ok" && result !== null,
    );
    let right: "valid" | "unknown" | "invalid" = "valid";
    if (!isLinearizable(history, [], stepOf(false))) right = "invalid";
    else if (isEmpty) right = "unknown";

    expect(status).toBe(right);
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(500));
});

test("total-queue: a correct bag is never invalid, and most errors of a faulty one are found", () => {
  const answers = new VerdictCounts();
  forAll(queues({ maxErrorRate: 0.2, info: 0.1, bag: true }), rounds(4000), (history) => {
    const { status } = checkTotalQueue(history, { delivery: "exactly-once" });
    const right = isLinearizable(history, [], stepOf(true));
    answers.add(`${status} ${right}`);
    if (status !== "invalid") return;

    expect(right).toBe(false);
    // No proof can show that nobody took an element, so the dequeues that it lacks are left out.
    expectCompleteProof(history, { name: "total-queue", delivery: "exactly-once" }, (shown) => {
      const operations = shown.operations.filter(({ f, type }) => f === "enqueue" || type === "ok");
      return isLinearizable({ ...shown, operations }, [], stepOf(true));
    });
  });
  expect(answers.least("valid true", "invalid false")).toBeGreaterThan(rounds(100));
});

const row = (process: number, f: string, value: Json) =>
  okRows(process, f, f === "enqueue" ? value : null, value);

test("two elements dequeued in the wrong order are proven by both enqueues and both dequeues", () => {
  const history = historyOf([
    ...row(0, "enqueue", "a"),
    ...row(0, "enqueue", "b"),
    ...row(1, "dequeue", "b"),
    ...row(1, "dequeue", "a"),
  ]);
  const verdict = checkFifoQueue(history);
  expect(verdict.status).toBe("invalid");
  expect(verdict.details.counterexamples[0]!.pattern).toBe("overtaken in the queue");
  expect(verdict.witness).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect(verdict.because).toMatchInlineSnapshot(
    `"not a FIFO queue: client 1's dequeue returned "b", but "a", enqueued before it, was dequeued later, by client 1"`,
  );
  expect(checkTotalQueue(history).status).toBe("valid");
});

test("an empty result is an error only if the queue cannot have been empty", () => {
  const empty = [...row(0, "enqueue", 1), ...row(1, "dequeue", null), ...row(1, "dequeue", 1)];
  expect(checkFifoQueue(historyOf(empty)).status).toBe("invalid");
  const between = [
    ...row(0, "enqueue", 1),
    ...row(1, "dequeue", 1),
    ...row(1, "dequeue", null),
    ...row(0, "enqueue", 2),
  ];
  expect(checkFifoQueue(historyOf(between)).status).toBe("valid");
});

test("an element missing from an empty queue is lost, unless a dequeue of unknown outcome may have removed it", () => {
  const gone = [
    ...row(0, "enqueue", 1),
    ...row(0, "enqueue", 2),
    ...row(1, "dequeue", 2),
    ...row(1, "dequeue", null),
  ];
  expect(checkTotalQueue(historyOf(gone)).details).toMatchObject({ lostCount: 1, lost: [1] });
  expect(checkFifoQueue(historyOf(gone)).status).toBe("invalid");
  const indefinite = [
    [7, "invoke", "dequeue", null],
    [7, "info", "dequeue", null],
  ] as const;
  const taken = historyOf([...gone.slice(0, 4), ...indefinite, ...gone.slice(4)]);
  expect(checkTotalQueue(taken)).toMatchObject({
    status: "valid",
    details: { lostCount: 0, unaccounted: 1 },
  });
  expect(checkFifoQueue(taken).status).toBe("valid");
  const still = historyOf(gone.slice(0, 6));
  expect(checkTotalQueue(still)).toMatchObject({ status: "valid", details: { remaining: 1 } });
});

test("a drain counts as its dequeues and an empty queue; with unknown outcome the verdict is unknown", () => {
  const enqueued = [...row(0, "enqueue", 1), ...row(0, "enqueue", 2)];
  expect(checkTotalQueue(historyOf([...enqueued, ...row(1, "drain", [2, 1])])).status).toBe(
    "valid",
  );
  expect(checkTotalQueue(historyOf([...enqueued, ...row(1, "drain", [2])])).details.lost).toEqual([
    1,
  ]);
  expect(
    checkTotalQueue(
      historyOf([...enqueued, [1, "invoke", "drain", null], [1, "info", "drain", null]]),
    ).status,
  ).toBe("unknown");
});

test("an element dequeued twice is a duplicate, unless at-least-once delivery is allowed", () => {
  const twice = historyOf([
    ...row(0, "enqueue", 1),
    ...row(1, "dequeue", 1),
    ...row(2, "dequeue", 1),
  ]);
  expect(checkTotalQueue(twice).details).toMatchObject({ duplicatedCount: 1, duplicated: [1] });
  expect(checkTotalQueue(twice, { delivery: "exactly-once" }).status).toBe("invalid");
  expect(checkTotalQueue(twice).status).toBe("valid");
  expect(checkTotalQueue(twice, { delivery: "at-most-once" }).status).toBe("invalid");
  expect(checkFifoQueue(twice).details.counterexamples[0]!.pattern).toBe("taken twice");
});

test("an element that was never enqueued, or whose enqueue failed, is unexpected", () => {
  const phantom = historyOf([...row(0, "enqueue", 1), ...row(1, "dequeue", 9)]);
  expect(checkTotalQueue(phantom).details.unexpected).toEqual([9]);
  const failed = historyOf([
    [0, "invoke", "enqueue", 1],
    [0, "fail", "enqueue", 1],
    ...row(1, "dequeue", 1),
  ]);
  expect(checkTotalQueue(failed).status).toBe("invalid");
  expect(checkFifoQueue(failed).details.counterexamples[0]!.pattern).toBe("value never added");
});

test("repeated elements are supported", () => {
  const again = historyOf([
    ...row(0, "enqueue", 1),
    ...row(0, "enqueue", 1),
    ...row(1, "dequeue", 1),
    ...row(1, "dequeue", 1),
  ]);
  expect(checkFifoQueue(again).status).toBe("valid");
  expect(checkTotalQueue(again).status).toBe("valid");
});

test("a pass of total-queue says that the order was not tested", () => {
  const text = inTurn("enqueue 1", "enqueue 2", "drain nil -> [2 1]");
  expect(resultOf(text).untested).toEqual(["the order of the elements"]);
});
