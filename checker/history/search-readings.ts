/** Searches for assumptions under which a history of transactions has no violation. */

import type { IsolationDetails } from "../isolation/details.js";
import type { Verdict } from "../verdict.js";
import type { History } from "./operation.js";
import { columnsOf } from "./operation-columns.js";

/** Limit for all repeated checks together, in operations. */
const CHECKED_MAX = 200_000;
/** Each check counts as at least this many operations. */
const CHECK_MIN = 1000;

interface Search<Assumption> {
  readonly read: (assumed: readonly Assumption[]) => History;
  readonly judge: (reading: History) => readonly Verdict<unknown>[];
  /** The further assumptions that might remove the anomaly with these events. */
  readonly listSuspects: (
    events: ReadonlySet<number | null>,
    assumed: readonly Assumption[],
    details: IsolationDetails,
  ) => readonly Assumption[];
}

/**
 * An anomaly can only disappear through an assumption about its own transactions. So the search
 * takes the anomaly with the fewest of them, tries each, and continues with the anomalies that are
 * left. Returns null if a violation always remains. `isOpen` in the result says that the search
 * gave up at that reading.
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
  // The loop also visits the candidates that are added meanwhile.
  const candidates = new Map<string, readonly Assumption[]>([["", []]]);
  let left = CHECKED_MAX;
  for (const assumed of candidates.values()) {
    const history = read(assumed);
    if (left <= 0) return { assumed, history, isOpen: true };
    left -= Math.max(CHECK_MIN, columnsOf(history).count);

    const verdict = judge(history).find(({ checker }) => checker === "isolation");
    if (verdict?.status !== "invalid") return { assumed, history, isOpen: false };

    // Created by this process, so the details need no validation.
    const details = verdict.details as IsolationDetails;
    // The witness has the events of all anomalies, also of transactions that they omit.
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
