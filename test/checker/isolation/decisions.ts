/** Compares the verdicts of the checker with the axioms of each level. */

import { checkIsolation } from "../../../checker/check-isolation.js";
import type { TxnHistory } from "../../../checker/history/transaction-columns.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import { holdsByAxioms } from "./axioms.js";

export interface Comparison {
  /** The first few histories and levels on which they disagree. */
  readonly wrong: readonly string[];
  /** Number of histories that satisfy and that violate each level. */
  readonly counts: {
    readonly [level: string]: { readonly holds: number; readonly violated: number };
  };
}

export const compareWithAxioms = (histories: Iterable<TxnHistory>): Comparison => {
  const wrong: string[] = [];
  const counts: { [level: string]: { holds: number; violated: number } } = {};
  let i = -1;
  for (const history of histories) {
    i++;
    const { status, details } = checkIsolation(history, { workload: history.workload });
    // No transaction committed, so there is nothing to compare.
    if (status === "unknown") continue;
    const violated = new Set([...details.not, ...details.alsoNot]);
    for (const level of LEVELS) {
      // If uncommitted reads disagree about a list, they prove nothing about its order.
      if (level.rule === "uncommitted" && "incompatible-order" in details.counts) continue;
      const holds = holdsByAxioms(history, level);
      if (holds === null) continue;
      const count = (counts[level.name] ??= { holds: 0, violated: 0 });
      count[holds ? "holds" : "violated"]++;
      if (holds === violated.has(level.name)) {
        wrong.push(`history ${i}: ${level.name} ${holds ? "holds" : "is violated"}`);
      }
    }
  }
  return { wrong: wrong.slice(0, 5), counts };
};
