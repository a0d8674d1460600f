/** The answer to the question whether a history satisfies one isolation level. */

import type { Committed } from "./committed.js";
import type { Level } from "./levels.js";

export type Decision =
  | {
      readonly kind: "holds";
      /**
       * An order of events that explains the history. 2t stands for the begin of transaction t, and
       * 2t + 1 for its commit.
       */
      readonly events: Int32Array;
      /** The level for which `replay` has already confirmed the order. */
      readonly replayed?: Level;
      /** The history with the writers that the order assumes, if reads have alternatives. */
      readonly chosen?: Committed;
    }
  | {
      readonly kind: "violated";
      /**
       * Transactions that no order explains, whatever else the history contains. They are
       * ascending, and not minimal.
       */
      readonly txns: readonly number[];
      /** A part of the history that shows the contradiction for one choice of writers. */
      readonly likeliest?: Committed;
    }
  | { readonly kind: "unknown" };
