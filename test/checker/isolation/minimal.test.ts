import { expect, test } from "vitest";
import type { Committed } from "../../../checker/isolation/committed.js";
import { minimalTransactions } from "../../../checker/isolation/minimal.js";
import { longTest } from "../../support/long-tests.js";
import { check, fromEvents } from "./txns.js";

const COUNT = 9;
const TXNS = Array.from({ length: COUNT }, (_, i) => i);
const [each, none, empty] = [Int32Array.from(TXNS), new Int32Array(0), new Int32Array(COUNT + 1)];
/** Transactions that read and write nothing. */
const committed: Committed = {
  txns: COUNT,
  id: each,
  process: each,
  begun: each,
  ended: each,
  keys: 0,
  keyId: none,
  versionStart: new Int32Array(1),
  versionKey: none,
  versionWriter: none,
  ordered: none,
  cumulative: false,
  readStart: empty,
  readKey: none,
  readVersion: none,
  readWriter: none,
  alternatives: null,
  readStep: null,
  writeStart: empty,
  writeKey: none,
  writeVersion: none,
};

test.each([[[4]], [[0, 8]], [[1, 2, 6]]])(
  "only the transactions %j that contradict each other are kept",
  (needed) => {
    const contradicts = ({ id }: Committed): boolean => needed.every((txn) => id.includes(txn));
    expect(minimalTransactions(committed, TXNS, contradicts)).toEqual(needed);
  },
);

/**
 * Each transaction misses the write of the next one, and the last that of the first. None can be
 * left out.
 */
function checkRing(size: number) {
  const ring = (type: string) =>
    Array.from({ length: size }, (_, i) => ({
      process: i,
      type,
      f: "txn",
      value: [
        ["r", (i + 1) % size, null],
        ["w", i, 1],
      ],
    }));
  return check(fromEvents([...ring("invoke"), ...ring("ok")], "rw-register"), {
    consistency: ["serializable"],
  });
}

longTest(
  "a cycle that cannot be shortened is named while the budget lasts, and stays a proof when it is used up",
  () => {
    const [short, long] = [checkRing(20), checkRing(2000)];
    expect([short.status, short.details.anomalyTypes]).toEqual(["invalid", ["G2-item"]]);
    expect(short.details.explainSteps).toBeLessThan(1e7);
    expect([long.status, long.witness.length]).toEqual(["invalid", 4000]);
    // Trying to remove each of its transactions would take more than a billion.
    expect(long.details.explainSteps).toBeGreaterThan(4e7);
    expect(long.details.explainSteps).toBeLessThan(4.2e7);
  },
);
