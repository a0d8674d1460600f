/**
 * Compares the decisions about isolation levels with their axioms, on many small histories. Takes
 * some minutes.
 */

import { expect, test } from "vitest";
import type { TransactionWorkload, TxnHistory } from "../../checker/history/transaction-columns.js";
import { limit } from "../../src/workload/bounds.js";
import { WORKLOADS as PRESETS } from "../../src/workload/presets.js";
import { compareWithAxioms } from "../checker/isolation/decisions.js";
import { smallHistories } from "../checker/isolation/random-history.js";
import { fromEvents } from "../checker/isolation/txns.js";
import { simulateHistory } from "../workload/simulate-generator.js";
import { transactionalStore, type TxnAnomaly } from "../workload/transactional-store.js";

const SEED = Number(process.env["SEED"] ?? 1);
const WORKLOADS = ["list-append", "rw-register"] as const;

test.each(WORKLOADS)("%s: 20,000 random histories", (workload) => {
  const { wrong, counts } = compareWithAxioms(smallHistories(workload, 20_000, SEED));
  console.log(workload, counts);
  expect(wrong).toEqual([]);
});

const ANOMALIES = ["stale", "fractured", "aborted"] as const;
const cases = WORKLOADS.flatMap((workload) =>
  ANOMALIES.map((anomaly) => [workload, anomaly] as const),
);

test.each(cases)("%s: 2,000 histories of a store with %s transactions", (workload, anomaly) => {
  const { wrong, counts } = compareWithAxioms(simulatedHistories(workload, anomaly, 2_000));
  console.log(workload, anomaly, counts["strict-serializable"]);
  expect(wrong).toEqual([]);
  expect(counts["strict-serializable"]?.violated).toBeGreaterThan(100);
});

/**
 * Seven transactions of three clients on two keys can have every anomaly, and the axioms can still
 * be evaluated.
 */
function* simulatedHistories(
  workload: TransactionWorkload,
  kind: TxnAnomaly,
  count: number,
): Iterable<TxnHistory> {
  for (let seed = SEED; seed < SEED + count; seed++) {
    const { generator, mapping } = PRESETS.get(workload)!({ keyCount: 2, keyDist: "uniform" });
    const main = generator!({ seed, concurrency: 3 });
    const store = transactionalStore({
      seed,
      mapping: mapping!,
      lost: 0.03,
      anomaly: { kind, share: 0.3 },
    });
    yield fromEvents(simulateHistory(limit(7, main), store, { concurrency: 3 }), workload);
  }
}
