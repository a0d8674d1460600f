/**
 * Finds two reads of a register that differ although no write can have taken effect from the
 * beginning of the first to the end of the second, such as two final reads. They refute strict
 * serializability, whichever of several equal writes each of them has read.
 *
 * Sound but not complete. It needs no search.
 */

import { countBelow } from "../base/lists.js";
import { type Committed, INITIAL_VERSION, OPEN_END } from "./committed.js";

/** Returns the two readers and all their possible writers, or null if there are no such reads. */
export function findDifferingReads(committed: Committed): readonly number[] | null {
  const { begun, ended, readStart, readKey, readVersion, versionWriter, alternatives } = committed;
  const writesOfKeys = Array.from({ length: committed.keys }, (_, key) =>
    listWrites(committed, key),
  );
  /** By key and by the number of writes before it, the first read that overlaps no write. */
  const firstReads = new Map<string, { txn: number; versions: readonly number[] }>();

  for (let txn = 0; txn < committed.txns; txn++) {
    if (ended[txn] === OPEN_END) continue;

    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const { beginnings, busyUntil } = writesOfKeys[readKey[read]!]!;
      const writesBefore = countBelow(beginnings, ended[txn]! + 1);
      if (busyUntil[writesBefore]! >= begun[txn]!) continue;

      const versions = alternatives?.get(read) ?? [readVersion[read]!];
      const pause = `${readKey[read]} ${writesBefore}`;
      const first = firstReads.get(pause) ?? { txn, versions };
      firstReads.set(pause, first);
      if (versions.some((version) => first.versions.includes(version))) continue;

      const written = [...first.versions, ...versions].filter((one) => one !== INITIAL_VERSION);
      return [first.txn, txn, ...written.map((version) => versionWriter[version]!)];
    }
  }
  return null;
}

/** When the writes of a key began, ascending. The first n of them had ended at `busyUntil[n]`. */
function listWrites({ versionStart, versionWriter, begun, ended }: Committed, key: number) {
  const writers = [...versionWriter.subarray(versionStart[key], versionStart[key + 1])];
  writers.sort((a, b) => begun[a]! - begun[b]!);

  const busyUntil = [-1];
  for (const txn of writers) busyUntil.push(Math.max(busyUntil.at(-1)!, ended[txn]!));
  return { beginnings: writers.map((txn) => begun[txn]!), busyUntil };
}
