/** Compares the verdicts of the checker with the axioms of each level. */

import type { Arbitrary } from "fast-check";
import { expect } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import type { TransactionWorkload } from "../../../checker/history/transaction-columns.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import { forAll } from "../../support/drawn.js";
import { holdsByAxioms } from "./axioms.js";
import { fromEvents, type TxnEvent } from "./txns.js";

/** The number of histories that satisfy and that violate each level. */
interface Counts {
  [level: string]: { holds: number; violated: number };
}

/** @throws with a small history on which the checker and the axioms disagree */
export function compareWithAxioms(
  histories: Arbitrary<readonly TxnEvent[]>,
  workload: TransactionWorkload,
  count: number,
): Counts {
  const counts: Counts = {};
  forAll(histories, count, (events) => {
    const history = fromEvents(events, workload);
    const { status, details } = checkIsolation(history, { workload });
    // No transaction committed, so there is nothing to compare.
    if (status === "unknown") return;
    const violated = new Set([...details.not, ...details.alsoNot]);
    for (const level of LEVELS) {
      // If uncommitted reads disagree about a list, they prove nothing about its order.
      if (level.rule === "uncommitted" && "incompatible-order" in details.counts) continue;
      const holds = holdsByAxioms(history, level);
      if (holds === null) continue;
      const tally = (counts[level.name] ??= { holds: 0, violated: 0 });
      tally[holds ? "holds" : "violated"]++;
      expect(!violated.has(level.name), level.name).toBe(holds);
    }
  });
  return counts;
}
