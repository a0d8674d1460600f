/** Indexes the transactions of a history by the versions that they read. */

import type { Committed } from "./committed.js";

/**
 * The transactions that read each version, in ascending order. Every version has a slot, and the
 * readers of slot s are `txn[start[s]]` to `txn[start[s + 1] - 1]`.
 */
export interface Readers {
  readonly start: Int32Array;
  /** A transaction that has read the same version twice occurs twice in succession. */
  readonly txn: Int32Array;
  /** The slot of a version. A negative version is the initial state of the key. */
  readonly slot: (key: number, version: number) => number;
  /** Visits each transaction that read this version, once. */
  each(key: number, version: number, visit: (txn: number) => void): void;
}

/** Sorts the reads by their version with a counting sort, in linear time. */
export const readersOf = (committed: Committed): Readers => {
  const { txns, keys, versionWriter, readStart, readKey, readVersion } = committed;

  // The slots of the written versions come first, and then one for the initial state of each key.
  const versions = versionWriter.length;
  const slots = versions + keys;
  const slot = (key: number, version: number): number => (version < 0 ? versions + key : version);

  // Count the reads of slot s in `start[s + 2]`. The running sum then leaves the beginning of
  // slot s in `start[s + 1]`, one place further than where it belongs.
  const start = new Int32Array(slots + 2);
  for (let read = 0; read < readVersion.length; read++) {
    start[slot(readKey[read]!, readVersion[read]!) + 2]!++;
  }
  for (let s = 1; s <= slots; s++) start[s + 1]! += start[s]!;

  // Use `start[s + 1]` as the next free place of slot s. When the slot is full, that is the
  // beginning of slot s + 1, so no second array of positions is needed.
  const readers = new Int32Array(readVersion.length);
  for (let txn = 0; txn < txns; txn++) {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const place = start[slot(readKey[read]!, readVersion[read]!) + 1]!++;
      readers[place] = txn;
    }
  }

  return {
    start,
    txn: readers,
    slot,
    each(key, version, visit) {
      const s = slot(key, version);
      for (let i = start[s]!; i < start[s + 1]!; i++) {
        const isRepeated = i > start[s]! && readers[i] === readers[i - 1];
        if (!isRepeated) visit(readers[i]!);
      }
    },
  };
};
