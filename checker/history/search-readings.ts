/**
 * Searches for assumptions under which a history of transactions has no violation. The history
 * under a set of assumptions is a *reading* (see `../check-history.ts`).
 */

import { findDetails } from "../checks.js";
import type { IsolationDetails } from "../isolation/details.js";
import type { CheckResult } from "../verdict.js";
import type { History } from "./operation.js";
import { columnsOf } from "./operation-columns.js";

/** The history under an assumption, and the question that asks the user whether it holds. */
export interface Reading {
  readonly history: History;
  readonly because: string;
  /** What is said instead of `because` if the reading has a violation too. */
  readonly note?: string;
  /** Whether the assumption is too unlikely to excuse a violation. It is then only mentioned. */
  readonly isRemote?: boolean;
  /** Whether the violation cannot count until the user has answered, whatever `history` shows. */
  readonly isOpen?: boolean;
}

/**
 * Looks for a reading that may explain a violation, and returns null if there is none. `judge`
 * checks a reading, which helps to choose among several.
 */
export type FindReading = (
  history: History,
  judge: (reading: History) => readonly CheckResult[],
) => Reading | null;

/** Limit for all repeated checks together, in operations. */
const CHECKED_MAX = 200_000;
/** Each check counts as at least this many operations. */
const CHECK_MIN = 1000;

interface Search<Assumption> {
  /** Builds the reading for a set of assumptions. */
  readonly read: (assumed: readonly Assumption[]) => History;
  /** Checks a reading. Only the verdict of the isolation checker is used. */
  readonly judge: (reading: History) => readonly CheckResult[];
  /** The further assumptions that might remove the anomaly with these events. */
  readonly listSuspects: (
    events: ReadonlySet<number | null>,
    assumed: readonly Assumption[],
    details: IsolationDetails,
  ) => readonly Assumption[];
}

/**
 * Searches breadth-first for a reading without a violation, beginning with no assumptions.
 *
 * An anomaly can only disappear through an assumption about its own transactions, a *suspect*. So
 * the search takes the anomaly with the fewest suspects, and tries each of them as one further
 * assumption.
 *
 * Returns null if every reading has a violation. `isOpen` in the result says that the search used
 * up its budget before it could check the returned reading.
 */
export function searchReadings<Assumption extends string | number>({
  read,
  judge,
  listSuspects,
}: Search<Assumption>): {
  assumed: readonly Assumption[];
  history: History;
  isOpen: boolean;
} | null {
  // The sets of assumptions, keyed by their sorted members so that each set is tried once. The loop
  // also visits the sets that are added while it runs.
  const candidates = new Map<string, readonly Assumption[]>([["", []]]);
  let budget = CHECKED_MAX;
  for (const assumed of candidates.values()) {
    const history = read(assumed);
    if (budget <= 0) return { assumed, history, isOpen: true };
    budget -= Math.max(CHECK_MIN, columnsOf(history).count);

    const verdict = judge(history).find(({ checker }) => checker === "isolation");
    if (verdict?.status !== "invalid") return { assumed, history, isOpen: false };

    const details = findDetails([verdict], "isolation")!;
    // If an anomaly omits some of its transactions, the witness is used instead, which has the
    // events of all anomalies.
    const proofs = details.anomalies.map(({ transactions, omitted }) =>
      omitted > 0
        ? verdict.witness
        : transactions.map(({ invoked, completed }) => invoked ?? completed),
    );
    const [fewest = []] = proofs
      .map((events) => listSuspects(new Set(events), assumed, details))
      .sort((a, b) => a.length - b.length);
    for (const suspect of fewest) {
      const more = [...assumed, suspect];
      candidates.set(more.map(String).sort().join(), more);
    }
  }
  return null;
}
