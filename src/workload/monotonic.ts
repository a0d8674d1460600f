/** Counters that only grow. */

import { uniformIndex } from "../../checker/base/random.js";
import type { WorkloadDefinition } from "./definition.js";
import { generateOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { finalTxnReads, readOf, shuffle, txn, txnWorkload } from "./micro-ops.js";

export interface MonotonicOptions {
  readonly keyCount: number;
}

export const MONOTONIC: WorkloadDefinition<MonotonicOptions> = {
  operations: "increments, reads of several counters",
  finds: "counters that go backwards",
  property: "Monotonic values",
  violation: "value that went back",
  options: { keyCount: { kind: "integer", min: 2, max: 1000, default: "4", help: "number of counters" } },
  create: (options, { seed, concurrency }) =>
    txnWorkload(monotonicOps(options, seed), (keys) => finalTxnReads(keys, concurrency)),
};

/** Counters c0, c1, ...: a transaction increments and reads one counter, or reads several. */
const monotonicOps = ({ keyCount }: MonotonicOptions, seed: number): Generator =>
  generateOps(seed, (_, random) => {
    const keys = shuffle(keyCount, random).map((i) => `c${i}`);
    const [first = "c0"] = keys;
    if (random("f") < 0.5) return txn([["add", first, 1], readOf(first)]);
    return txn(keys.slice(0, 2 + uniformIndex(random("count"), Math.max(1, keyCount - 1))).map(readOf));
  });
