/** Maps the operations of a workload to transactions, which a store executes atomically, and their results back. */

import type { Json } from "../../checker/history/event.js";
import type { MicroOp } from "../../checker/base/micro-op.js";

export interface TxnMapping {
  /** The transaction that executes the operation. */
  steps(f: string, value: Json): readonly MicroOp[];
  /** The result for the client, from the steps in the store's reply, where `r` and `pop` carry the value they found. */
  result(f: string, value: Json, done: readonly Json[]): Json;
}

/** The value that step `at` found; null if there is no such step. */
export function resultAt(done: readonly Json[], at: number): Json {
  const step = done[at] ?? null;
  return Array.isArray(step) ? ((step as readonly Json[])[2] ?? null) : null;
}
