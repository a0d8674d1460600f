import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { checkConvergence } from "../../../checker/run/convergence.js";
import { readHistory } from "../../../checker/history/reader.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { historyOfPicture } from "../history/picture.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { endOf, type Operation } from "../../../checker/history/operation.js";
import { INITIAL_ID, registersOf } from "../../../checker/history/registers.js";
import { findDisappearedWrites } from "../../../checker/staleness/lost.js";
import { randomEvents } from "../linearizability/random.js";
import { drawn, forAll, oneOf } from "../../drawn.js";
import { rounds } from "../../rounds.js";

test("in a recorded run with last-write-wins, reads and replicas show the same lost write", () => {
  // One key of `kvtest run --mode gossip --set versioning=none --set anti-entropy=200 --nemesis
  // partition,kill --seed 3`.
  const read = readHistory(readFileSync(new URL("lost-write.jsonl", import.meta.url), "utf8"));
  if (!read.ok) throw new Error("the recorded run cannot be read");
  const lost = { key: "k1", value: 7, invoked: 13 };
  expect(registersOf(read.history).flatMap(findDisappearedWrites)).toMatchObject([lost]);
  expect(checkConvergence(read.history, { timeoutMs: 0 }).details).toMatchObject({
    lostCount: 1,
    lost: [lost],
  });
});

const disappeared = (picture: string): readonly unknown[] =>
  registersOf(historyOfPicture(picture)).flatMap((register) =>
    findDisappearedWrites(register).map(({ value }) => value),
  );

test("an acknowledged write disappeared if a later read returned an older value, also if it was overwritten since", () => {
  expect(
    disappeared(`
    0: |-w1-| |-w2-|        |-w3-|
    1:               |-r1-|        |-r3-|`),
  ).toEqual([2]);
  expect(
    disappeared(`
    0: |-w1-| |-w2-|
    1:               |-r1-| |-r2-|`),
    "it was read again, so the first read was only stale",
  ).toEqual([]);
});

test("disappeared writes are exactly those that the definition names, and a linearizable history has none", () => {
  const tally = { some: 0, linearizable: 0 };
  const histories = drawn((draw, shorten) =>
    randomEvents(draw, {
      processes: 2,
      operations: shorten(7),
      values: oneOf(draw, ["distinct", 3]),
      cas: oneOf(draw, [false, false, true]),
      info: 0.05,
      fail: 0.05,
      wrong: oneOf(draw, [0, 0.6, 0.6, 0.6]),
    }),
  );
  forAll(histories, rounds(3000), (events) => {
    const history = pairEvents(events);
    const found = registersOf(history).flatMap(findDisappearedWrites);
    const expected = registersOf(history).flatMap(({ writes, written, reads, returned }) =>
      writes.filter((write, i) => {
        const isAfterLastReturn = (read: Operation): boolean =>
          read.invoked > write.completed! &&
          reads.every((other, k) => returned[k] !== written[i] || endOf(other) < read.invoked);
        const isOlder = (value: number): boolean =>
          writes.every((other, k) => written[k] !== value || endOf(other) < write.invoked) &&
          (value === INITIAL_ID || written.includes(value));
        return (
          write.type === "ok" &&
          reads.some((read, k) => isAfterLastReturn(read) && isOlder(returned[k]!))
        );
      }),
    );
    expect(found).toEqual(expected);
    if (found.length > 0) tally.some++;
    if (checkLinearizable(history).status !== "valid") return;
    tally.linearizable++;
    expect(found).toEqual([]);
  });
  expect(Math.min(tally.some, tally.linearizable)).toBeGreaterThan(rounds(200));
});
