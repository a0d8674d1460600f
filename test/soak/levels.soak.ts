/**
 * Compares the decisions about isolation levels with their axioms, on many small histories. Takes
 * some minutes.
 */

import { expect, test } from "vitest";
import type { TransactionWorkload } from "../../checker/history/transaction-columns.js";
import { limit } from "../../src/core/workload/bounds.js";
import { WORKLOADS as PRESETS } from "../../src/core/workload/presets.js";
import { compareWithAxioms } from "../checker/isolation/decisions.js";
import { smallEvents } from "../checker/isolation/random-history.js";
import { simulateHistory } from "../core/workload/simulate-generator.js";
import { type TxnAnomaly, transactionalStore } from "../core/workload/transactional-store.js";
import { between, drawn } from "../support/drawn.js";
import { rounds } from "../support/rounds.js";

const WORKLOADS = ["list-append", "rw-register"] as const;

test.each(WORKLOADS)("%s: random histories", (workload) => {
  const counts = compareWithAxioms(smallEvents(workload), workload, rounds(20_000));
  console.log(workload, counts);
  expect(counts["serializable"]?.violated).toBeGreaterThan(rounds(100));
});

const ANOMALIES = ["stale", "fractured", "aborted"] as const;
const cases = WORKLOADS.flatMap((workload) =>
  ANOMALIES.map((anomaly) => [workload, anomaly] as const),
);

test.each(cases)("%s: histories of a store with %s transactions", (workload, anomaly) => {
  const counts = compareWithAxioms(simulatedEvents(workload, anomaly), workload, rounds(2_000));
  console.log(workload, anomaly, counts["strict-serializable"]);
  expect(counts["strict-serializable"]?.violated).toBeGreaterThan(rounds(100));
});

/**
 * Seven transactions of three clients on two keys can have every anomaly, and the axioms can still
 * be evaluated.
 */
const simulatedEvents = (workload: TransactionWorkload, kind: TxnAnomaly) =>
  drawn((draw, shorten) => {
    const seed = between(draw, 1, 2 ** 31);
    const { generator, mapping } = PRESETS.get(workload)!({ keyCount: 2, keyDist: "uniform" });
    const main = generator!({ seed, concurrency: 3 });
    const store = transactionalStore({
      seed,
      mapping: mapping!,
      lost: 0.03,
      anomaly: { kind, share: 0.3 },
    });
    return simulateHistory(limit(shorten(7), main), store, { concurrency: 3 });
  });
