/** The answer to the question whether a history satisfies one isolation level. */

import type { Committed } from "./committed.js";
import type { Level } from "./levels.js";

export type Decision =
  /**
   * `events`: 2t for the begin of transaction t, 2t + 1 for its commit, in an order that explains
   * the history. `replayed`: the level for which `replay` has already confirmed it. `chosen`: the
   * history with the writers that it assumes, if reads have alternatives.
   */
  | {
      readonly kind: "holds";
      readonly events: Int32Array;
      readonly replayed?: Level;
      readonly chosen?: Committed;
    }
  /**
   * Transactions that no order explains, whatever else the history contains. Ascending, not
   * minimal. `likeliest`: a part of them that shows the contradiction for one choice of writers.
   */
  | { readonly kind: "violated"; readonly txns: readonly number[]; readonly likeliest?: Committed }
  | { readonly kind: "unknown" };
