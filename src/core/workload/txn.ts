/**
 * Maps the operations of a workload to transactions, which a store executes atomically, and their
 * results back.
 */

import { isArray, type Json } from "../../../checker/base/json.js";
import type { Probe } from "./workload.js";

/** The value that step `at` found; null if there is no such step. */
export function resultAt(done: readonly Json[], at: number): Json {
  const step = done[at] ?? null;
  return isArray(step) ? (step[2] ?? null) : null;
}

/**
 * Probes a key with a transaction of one step. `step` must be a kind with which the workload
 * writes, because a client may have no other.
 */
export const probeWith = (step: "w" | "append" | "include" | "add"): Probe => ({
  write: (key) => ({ f: "write", key: null, value: key }),
  read: (key) => ({ f: "read", key: null, value: key }),
  mapping: {
    // The value of a probe is its key.
    steps: (f, key) => [f === "read" ? ["r", key as string, null] : [step, key as string, 1]],
    result: (_f, _key, done) => resultAt(done, 0),
  },
});
