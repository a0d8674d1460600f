/** Details of the verdict on sequential consistency. */

import type { ShownOperation } from "../linearizability/details.js";

export interface SequentialDetails {
  /** Number of checked operations: ok, or of unknown outcome but observed. */
  readonly operations: number;
  readonly processes: number;
  readonly keys: number;
  /**
   * Reads that were not checked: they returned siblings, or operations other than read, write and
   * cas changed their key.
   */
  readonly leftOut: number;
  /**
   * Reads of values with several writes. If there are any, a slower search over all orders is
   * needed.
   */
  readonly severalWriters: number;
  /** Kind of the violation: "thin air", "cycle" or "no order"; null if there is none. */
  readonly pattern: string | null;
  /** A small set of operations that have no order, sorted by invocation. Empty unless invalid. */
  readonly counterexample: readonly ShownOperation[];
  /** The largest number of operations placed in one order. */
  readonly placed: number;
  readonly steps: number;
  readonly stepsMax: number;
}
