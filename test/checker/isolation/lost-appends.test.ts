import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { checkIsolation } from "../../../checker/check-isolation.js";
import type { Json } from "../../../checker/history/event.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { note, toHistory } from "../run/complete-run.js";
import { Draws } from "./random.js";
import { fromEvents, lists, type TxnEvent } from "./txns.js";

test("an acknowledged append that is missing in the last read is counted, even if the expectation allows it", () => {
  const { status, because, details } = lists(
    `
    0 invoke append x 1
    0 ok     append x 1
    0 invoke append x 2
    0 ok     append x 2
    1 invoke r x
    1 ok     r x [1]
  `,
    { consistency: ["serializable"] },
  );
  expect(status).toBe("valid");
  expect(details.lostAppends).toEqual({ judged: 2, lost: 1, proven: [] });
  expect(because).toMatchInlineSnapshot(
    `"serializable: an order of all 3 commits explains every read; 1 of 2 acknowledged appends is missing in the last reads"`,
  );
});

const transact = (node: string, step: Json) =>
  ["invoke", "ok"].map((type) => ({ process: 0, type, f: "txn", value: [step], node }));
const MISS = transact("n2", ["r", "x", []]);
const awaitReplicas = (outcome: string) => [...note("read-back"), ...note("replicas", { outcome })];

test.each([
  ["just before an interruption", 0, [MISS, note("end", { interrupted: true })]],
  ["in a final phase that was cut short", 0, [note("final"), MISS]],
  ["before final reads of other keys", 0, [MISS, note("final"), note("final-reads")]],
  ["while the replicas still change", 0, [awaitReplicas("changing"), MISS]],
  ["among the final reads", 1, [note("final"), MISS, note("final-reads")]],
  ["after the replicas have agreed", 1, [awaitReplicas("agreed"), MISS]],
  ["at the node that acknowledged it", 1, [transact("n1", ["r", "x", []])]],
])("a run that misses an append %s proves %i lost", (_, count, rest) => {
  const history = toHistory(
    note("start", {}),
    awaitReplicas("agreed"),
    transact("n1", ["append", "x", 1]),
    ...rest,
  );
  const { verdicts } = checkHistory(history).verdict;
  const { lostWrites } = verdicts.find(({ checker }) => checker === "isolation")!;
  expect(lostWrites).toMatchObject({ count, possibly: 1 - count });
});

interface Line {
  readonly f: "append" | "r";
  readonly value: number | readonly number[];
  readonly invoked: number;
  readonly completed: number;
  readonly type: "ok" | "fail" | "info";
}

test("lost appends are exactly those that are missing in all last reads", () => {
  const tally = { lost: 0, kept: 0 };
  const histories = drawn((draw, shorten) => {
    const draws = new Draws(draw);
    const count = shorten(2 + draws.below(6));
    // Random intervals, one process for each.
    const places = Array.from({ length: 2 * count }, (_, place) => ({ place, order: draws.next() }))
      .toSorted((a, b) => a.order - b.order)
      .map(({ place }) => place);
    return Array.from({ length: count }, (_, i): Line => {
      const [a, b] = [places[2 * i]!, places[2 * i + 1]!];
      const when = { invoked: Math.min(a, b), completed: Math.max(a, b) };
      let type: "ok" | "fail" | "info" = "fail";
      if (draws.chance(0.8)) type = "ok";
      else if (draws.chance(0.5)) type = "info";

      if (draws.chance(0.5)) return { f: "append", value: i, ...when, type };
      const value = Array.from({ length: count }, (_, element) => element).filter(() =>
        draws.chance(0.5),
      );
      return { f: "r", value, ...when, type };
    });
  });
  forAll(histories, rounds(3000), (lines) => {
    const events: TxnEvent[] = [];
    lines.forEach(({ f, value, invoked, completed, type }, process) => {
      const event = (index: number, kind: string, result: unknown): TxnEvent =>
        ({
          index,
          time: index,
          process,
          type: kind,
          f: "txn",
          value: [[f, "x", result]],
        }) as TxnEvent;
      events[invoked] = event(invoked, "invoke", f === "r" ? null : value);
      events[completed] = event(completed, type, value);
    });
    const reads = lines.filter(({ f, type }) => f === "r" && type === "ok");
    const last = reads.filter((read) => reads.every(({ invoked }) => invoked < read.completed));
    const judged = lines.filter(
      ({ f, type, completed }) =>
        f === "append" && type === "ok" && last.some((read) => read.invoked > completed),
    );
    const lost = judged.filter(
      ({ value }) => !last.some((read) => (read.value as number[]).includes(value as number)),
    );
    const { details } = checkIsolation(fromEvents(events, "list-append"), {
      workload: "list-append",
    });
    expect(details.lostAppends).toEqual({
      judged: judged.length,
      lost: lost.length,
      proven: [],
    });
    tally[lost.length > 0 ? "lost" : "kept"]++;
  });
  expect(Math.min(tally.lost, tally.kept)).toBeGreaterThan(rounds(300));
});
