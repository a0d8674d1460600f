/** Counters that only grow. */

import { uniformIndex } from "../../../checker/base/random.js";
import { integer, option } from "../option.js";
import { generateOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { readOf, shuffle, txn, txnWorkload } from "./micro-ops.js";
import { defineWorkload } from "./workload.js";

export const monotonic = defineWorkload("monotonic", {
  operations: "increments, reads of several counters",
  finds: "counters that go backwards",
  options: {
    keyCount: option("number of counters", integer({ min: 2, max: 1000 }), { default: 4 }),
  },
  create: ({ keyCount }) => ({
    ...txnWorkload("add", (seed) => monotonicOps(keyCount, seed)),
    needsFreshReads: true,
  }),
});

/** Counters c0, c1, ...: a transaction increments and reads one counter, or reads several. */
const monotonicOps = (keyCount: number, seed: number): Generator =>
  generateOps(seed, (_, random) => {
    const keys = shuffle(keyCount, random).map((i) => `c${i}`);
    const first = keys[0]!;
    if (random("f") < 0.5) return txn([["add", first, 1], readOf(first)]);

    const count = 2 + uniformIndex(random("count"), keyCount - 1);
    return txn(keys.slice(0, count).map(readOf));
  });
