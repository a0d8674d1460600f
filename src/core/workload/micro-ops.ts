/** Shared code of workloads whose operations are lists of reads and writes. */

import { isArray, type Json } from "../../../checker/base/json.js";
import type { MicroOp } from "../../../checker/base/micro-op.js";
import { retryUntilOk } from "./final-reads.js";
import type { Op, Random } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { andThen } from "./sequence.js";
import { eachThread } from "./threads.js";
import { probeWith, resultAt } from "./txn.js";
import type { TxnMapping, WorkloadParts } from "./workload.js";

/** `step` is the kind of step with which the transactions of `generate` write. */
export const txnWorkload = (
  step: "w" | "append" | "add",
  generate: (seed: number) => Generator,
): WorkloadParts => ({
  generator: ({ seed }) => generate(seed),
  isSessionless: true,
  probe: probeWith(step),
  readBack: (keys, { concurrency }) => finalTxnReads(keys, concurrency),
  mapping: microOpMapping,
  keysOf: ({ value }) => txnKeys(value),
});

/**
 * The value of the operation is the transaction itself, except that a scan is
 * `["scan", [from, to], rows]`.
 */
export const microOpMapping: TxnMapping = {
  steps: (_, value) => {
    if (!Array.isArray(value)) {
      throw new Error(`invalid transaction: ${JSON.stringify(value)} (expected a list of steps)`);
    }
    // The generators below created the steps.
    return (value as readonly RecordedStep[]).map((step) =>
      step[0] === "scan" ? ["scan", ...step[1]] : step,
    );
  },
  result: (_, value, done) =>
    done.map((step, i) => {
      // `steps` has validated the value.
      const asked = (value as readonly RecordedStep[])[i];
      return asked?.[0] === "scan" ? ["scan", asked[1], resultAt(done, i)] : step;
    }),
};

/** A step as the history has it. */
type RecordedStep =
  | Exclude<MicroOp, readonly ["scan", ...Json[]]>
  | readonly ["scan", readonly [string, string], null];

export const txn = (steps: readonly MicroOp[]): Op => ({
  f: "txn",
  key: null,
  value: steps.map(
    (step): RecordedStep => (step[0] === "scan" ? ["scan", [step[1], step[2]], null] : step),
  ),
});
export const readOf = (key: string): MicroOp => ["r", key, null];

/** The number of keys that one transaction of the read-back reads. */
const FINAL_KEYS = 8;

/**
 * Reads every key once, several keys per transaction, and distributes the transactions over the
 * threads.
 */
export function finalTxnReads(
  keys: readonly string[],
  concurrency: number,
  keysPerTxn = FINAL_KEYS,
): Generator {
  const parts: string[][] = [];
  for (let i = 0; i < keys.length; i += keysPerTxn) parts.push(keys.slice(i, i + keysPerTxn));
  return eachThread((thread) =>
    andThen(
      ...parts
        .filter((_, i) => i % concurrency === thread)
        .map((part) => retryUntilOk(txn(part.map(readOf)))),
    ),
  );
}

/** The keys that the steps of a transaction name. */
function txnKeys(value: Json): readonly string[] {
  if (!isArray(value)) return [];
  return value.flatMap((step) => {
    const key = isArray(step) ? step[1] : null;
    return typeof key === "string" ? [key] : [];
  });
}

/** Returns the numbers 0 to n-1 in random order. */
export const shuffle = (n: number, random: Random): readonly number[] =>
  Array.from({ length: n }, (_, i) => [random(`order ${i}`), i] as const)
    .sort(([a], [b]) => a - b)
    .map(([, i]) => i);
