/**
 * Compares verdicts with published ones on sessions of read-write transactions, which were recorded
 * from real databases or generated. The published verdicts follow the definitions of Biswas and
 * Enea (OOPSLA 2019).
 */

import { expect, test } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import { readHistory } from "../../../checker/history/reader.js";
import type { TxnHistory } from "../../../checker/history/transaction-columns.js";
import { formatJsonLines, type SessionTransaction } from "../../corpus/research-formats.js";
import { readLines } from "./elle-corpus.js";

interface SessionsRow {
  readonly name: string;
  readonly txns: readonly {
    readonly session: number;
    readonly ops: readonly (readonly [f: string, key: number, value: number | null])[];
    readonly committed: boolean;
  }[];
  readonly verdict: { readonly [model: string]: boolean | null };
}

/** Their levels include session order, and their read committed is monotonic. */
const LEVELS = {
  rc: "strong-session-monotonic-atomic-view",
  ra: "strong-session-read-atomic",
  cc: "causal",
  si: "strong-session-snapshot-isolation",
  ser: "strong-session-serializable",
} as const;

const name = (key: number, value: number | null): string => JSON.stringify([key, value]);

/** Values that were read but never written are initial values. */
const historyOf = ({ txns }: SessionsRow): TxnHistory => {
  const written = new Set(
    txns.flatMap(({ ops }) => ops.flatMap(([f, k, v]) => (f === "w" ? [name(k, v)] : []))),
  );
  const transactions = txns.map(
    ({ session, ops, committed }): SessionTransaction => ({
      process: session,
      type: committed ? "ok" : "fail",
      value: ops.map(([f, key, value]) => [f, key, written.has(name(key, value)) ? value : null]),
    }),
  );
  const read = readHistory(formatJsonLines(transactions), { workload: "rw-register" });
  if (!read.ok || read.transactions === null) {
    throw new Error(`cannot read the transactions: ${JSON.stringify(read)}`);
  }
  return read.transactions;
};

test("verdicts match the published ones", () => {
  const counts = { holds: 0, violated: 0 };
  for (const row of readLines("sessions") as readonly SessionsRow[]) {
    const history = historyOf(row);
    expect(history.problems).toEqual([]);
    for (const [short, level] of Object.entries(LEVELS)) {
      const published = row.verdict[short];
      if (typeof published !== "boolean") continue;
      const { status } = checkIsolation(history, { workload: "rw-register", consistency: [level] });
      expect([row.name, level, status]).toEqual([row.name, level, published ? "valid" : "invalid"]);
      counts[published ? "holds" : "violated"]++;
    }
  }
  process.stdout.write(`\npublished verdicts: ${JSON.stringify(counts)}\n`);
  expect(counts.holds).toBeGreaterThan(100);
  expect(counts.violated).toBeGreaterThan(100);
});
