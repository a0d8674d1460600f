/** Indexes the transactions of a history by the versions that they read. */

import type { Committed } from "./committed.js";

/** The transactions that read each version, ascending. */
export interface Readers {
  /**
   * The readers of slot s are txn[start[s]] .. txn[start[s + 1] - 1]. Some occur twice in
   * succession.
   */
  readonly start: Int32Array;
  readonly txn: Int32Array;
  readonly slot: (key: number, version: number) => number;
  /** Visits all transactions that read this version. */
  each(key: number, version: number, visit: (txn: number) => void): void;
}

export const readersOf = ({
  txns,
  keys,
  versionWriter,
  readStart,
  readKey,
  readVersion,
}: Committed): Readers => {
  const versions = versionWriter.length;
  const slot = (key: number, version: number): number => (version < 0 ? versions + key : version);

  const start = new Int32Array(versions + keys + 2);
  for (let read = 0; read < readVersion.length; read++) {
    start[slot(readKey[read]!, readVersion[read]!) + 2]!++;
  }
  for (let each = 1; each <= versions + keys; each++) start[each + 1]! += start[each]!;

  const to = new Int32Array(readVersion.length);
  for (let txn = 0; txn < txns; txn++) {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      to[start[slot(readKey[read]!, readVersion[read]!) + 1]!++] = txn;
    }
  }

  return {
    start,
    txn: to,
    slot,
    each(key, version, visit) {
      const at = slot(key, version);
      for (let i = start[at]!; i < start[at + 1]!; i++) {
        if (i === start[at] || to[i] !== to[i - 1]) visit(to[i]!);
      }
    },
  };
};
