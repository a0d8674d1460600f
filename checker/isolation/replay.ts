/**
 * Verifies a commit order by replaying it: does every transaction read what the level lets it see?
 *
 * Independent of the search, and simple enough to be obviously correct.
 */

import { type Committed, INITIAL_VERSION, OPEN_END } from "./committed.js";
import type { Level } from "./levels.js";

/**
 * In `events`, 2t stands for the begin of transaction t and 2t + 1 for its commit. Supports the
 * levels in which a transaction sees everything that had committed when it began: serializable,
 * snapshot isolation and prefix. Returns null for others.
 */
export const replay = (committed: Committed, level: Level, events: Int32Array): boolean | null => {
  const { rule } = level;
  if (rule !== "serializable" && rule !== "snapshot" && rule !== "prefix") return null;

  const { txns, keys, cumulative, versionKey, versionWriter, versionStart, ordered } = committed;
  const { readStart, readKey, readVersion, writeStart, writeVersion } = committed;
  const current = new Int32Array(keys).fill(INITIAL_VERSION);
  // The index in `events` at which each transaction began and committed, or -1 if it has not yet.
  const began = new Int32Array(txns).fill(-1);
  const commits = new Int32Array(txns).fill(-1);

  for (let time = 0; time < events.length; time++) {
    const txn = events[time]! >> 1;
    const isBegin = (events[time]! & 1) === 0;
    if (isBegin) {
      began[txn] = time;
      for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
        if (current[readKey[read]!] !== readVersion[read]) return false;
      }
      continue;
    }

    commits[txn] = time;

    // In a serial order, nothing comes between the begin and the commit of a transaction.
    if (began[txn]! < 0) return false;
    if (rule === "serializable" && began[txn] !== time - 1) return false;

    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      const version = writeVersion[i]!;
      const key = versionKey[version]!;
      const before = current[key]!;

      // With snapshot isolation, nobody else may have committed the key since this transaction
      // began.
      if (rule === "snapshot" && before >= 0 && commits[versionWriter[before]!]! > began[txn]!) {
        return false;
      }

      // A list grows in the order that its reads show.
      const place = version - versionStart[key]!;
      const isOrdered = cumulative && place < ordered[key]!;
      if (isOrdered && before !== (place === 0 ? INITIAL_VERSION : version - 1)) return false;
      current[key] = version;
    }
  }
  return !commits.includes(-1) && respectsGivenOrder(committed, level, began, commits);
};

/**
 * Whether each transaction began only after the commits of all transactions that precede it in the
 * level's given order.
 */
const respectsGivenOrder = (
  { txns, process, begun, ended }: Committed,
  { order }: Level,
  began: Int32Array,
  commits: Int32Array,
): boolean => {
  if (order === "process") {
    const latest = new Map<number, number>();
    for (let txn = 0; txn < txns; txn++) {
      const before = latest.get(process[txn]!);
      if (before !== undefined && commits[before]! > began[txn]!) return false;
      if (ended[txn] !== OPEN_END) latest.set(process[txn]!, txn);
    }
  } else if (order === "realtime") {
    const eventAt = new Int32Array(2 * txns);
    for (let txn = 0; txn < txns; txn++) {
      eventAt[began[txn]!] = 2 * txn;
      eventAt[commits[txn]!] = 2 * txn + 1;
    }

    // Go backwards, and keep the earliest completion among the transactions that commit later. None
    // of those may have completed before the transaction that begins here was invoked.
    let earliestEnd = OPEN_END;
    for (let time = eventAt.length - 1; time >= 0; time--) {
      const txn = eventAt[time]! >> 1;
      const isCommit = (eventAt[time]! & 1) === 1;
      if (isCommit) earliestEnd = Math.min(earliestEnd, ended[txn]!);
      else if (earliestEnd < begun[txn]!) return false;
    }
  }
  return true;
};
