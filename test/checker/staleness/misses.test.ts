import { expect, test } from "vitest";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { findMisses } from "../../../checker/staleness/misses.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { historyOfPicture } from "../history/picture.js";
import { randomEvents } from "../linearizability/random.js";

test.each([
  ["|-r2-|", "kept"],
  ["|-w3-| |-r3-|", "overwritten"],
  ["|-r1-|", "missing"],
])("a write that a read missed, followed by %s, is %s", (later, fate) => {
  const misses = findMisses(historyOfPicture(`0: |-w1-| |-w2-| |-r1-| ${later}`));
  expect(misses).toMatchObject([
    { write: { value: 2 }, source: { value: 1 }, read: { result: 1 }, fate },
  ]);
});

/**
 * By the definition, for distinct values: an acknowledged write lies between the first proof of the
 * value and the read.
 */
function listStaleReads({ operations }: History): readonly Operation[] {
  const [reads, writes] = ["read", "write"].map((name) =>
    operations.filter(({ f, type }) => f === name && type !== "fail"),
  );
  return reads!.filter(({ type, key, result, invoked, completed }) => {
    const source = writes!.find(
      (op) => op.key === key && op.value === result && op.invoked < completed!,
    );
    if (type !== "ok" || (source === undefined && result !== null)) return false;
    const readers = reads!.filter(
      (op) => op.type === "ok" && op.key === key && op.result === result,
    );
    const proven =
      source === undefined
        ? -1
        : Math.min(endOf(source), ...readers.map(endOf).filter((end) => end > source.invoked));
    return writes!.some((op) => op.key === key && op.invoked > proven && endOf(op) < invoked);
  });
}

test("the misses of random histories are the stale reads of the definition", () => {
  let found = 0;
  const histories = drawn((draw, shorten) =>
    randomEvents(draw, {
      processes: 3,
      operations: shorten(20),
      values: "distinct",
      cas: false,
      info: 0.1,
      fail: 0.05,
      wrong: 0.2,
    }),
  );
  forAll(histories, 100 + rounds(2000), (events) => {
    const history = pairEvents(events);
    const [misses, stale] = [findMisses(history), listStaleReads(history)];
    expect(misses.reduce((sum, { reads }) => sum + reads, 0)).toBe(stale.length);
    for (const { read, write, fate } of misses) {
      expect([stale.includes(read), endOf(write) < read.invoked]).toEqual([true, true]);
      const later = history.operations.filter(
        (op) => op.f === "read" && op.type === "ok" && op.invoked > read.invoked,
      );
      if (fate === "kept") expect(later.some(({ result }) => result !== read.result)).toBe(true);
    }
    found += misses.length;
  });
  expect(found).toBeGreaterThan(50);
});
