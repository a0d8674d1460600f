/**
 * Selects up to ten anomalies for the verdict: of as many types as possible, the clearest first.
 */

import { sumBy } from "es-toolkit";
import { CYCLE_TYPES } from "../graph/cycle.js";
import type { TxnHistory } from "../history/transaction-columns.js";
import type { ExplainedAnomaly } from "../isolation/details.js";
import { type InferredAnomalies, txnsOf } from "../isolation/inferred-anomaly.js";
import type { Writers } from "../isolation/writers.js";
import { explainAnomaly } from "./anomaly.js";

const SHOWN_MAX = 10;
/** In the size of an anomaly, one transaction counts as much as this many micro-operations. */
const TXN_WEIGHT = 1000;

/**
 * Anomalies that single reads prove come first because they are easier to understand than cycles.
 */
const TYPE_ORDER = [
  "G1a",
  "G1b",
  "garbage-read",
  "wrong-row",
  "duplicate-elements",
  "incompatible-order",
  "skipped-append",
  "internal",
  "future-read",
  "dirty-update",
  "lost-update",
  ...CYCLE_TYPES,
];

const rank = (type: string): number => {
  const at = TYPE_ORDER.indexOf(type);
  return at < 0 ? TYPE_ORDER.length : at;
};

/** An anomaly that may be shown. */
export interface Candidate {
  readonly type: string;
  /** Its transactions, as numbered in the history. */
  readonly txns: readonly number[];
  readonly explain: () => ExplainedAnomaly;
}

export const candidatesOf = (
  history: TxnHistory,
  writers: Writers,
  findings: InferredAnomalies,
  types: readonly string[],
): readonly Candidate[] =>
  types.flatMap((type) =>
    (findings.samples.get(type) ?? []).map((finding) => ({
      type,
      txns: txnsOf(finding),
      explain: () => explainAnomaly(history, writers, type, finding),
    })),
  );

export const selectAnomalies = (
  history: TxnHistory,
  candidates: readonly Candidate[],
): { readonly anomalies: readonly ExplainedAnomaly[]; readonly txns: readonly number[] } => {
  // An anomaly is easier to read if it has fewer transactions, and then fewer micro-operations.
  const size = ({ txns }: Candidate): number =>
    txns.length * TXN_WEIGHT + sumBy(txns, (txn) => history.mopCount[txn]!);
  const types = [...new Set(candidates.map(({ type }) => type))];
  const byType = types
    .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1))
    .map((type) => candidates.filter((one) => one.type === type).sort((a, b) => size(a) - size(b)));

  // Take one of each type in turn.
  const chosen: Candidate[] = [];
  for (let round = 0; byType.some((all) => all.length > round); round++) {
    chosen.push(...byType.flatMap((all) => all[round] ?? []));
  }
  const shown = chosen.slice(0, SHOWN_MAX);
  return {
    anomalies: shown.map(({ explain }) => explain()),
    txns: shown.flatMap(({ txns }) => txns),
  };
};
