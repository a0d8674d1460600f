import { expect, test } from "vitest";
import type { Committed } from "../../../checker/isolation/committed.js";
import { minimalTransactions } from "../../../checker/isolation/minimal.js";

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

test.each([[[4]], [[0, 8]], [[1, 2, 6]]])("only the transactions %j that contradict each other are kept", (needed) => {
  const contradicts = ({ id }: Committed): boolean => needed.every((txn) => id.includes(txn));
  expect(minimalTransactions(committed, TXNS, contradicts)).toEqual(needed);
});
