/**
 * For lists: finds a read that shows a transaction's append to one key while another read misses
 * its append to a second key.
 *
 * A read shows all appends before its last element, so it may show thousands of transactions. A
 * version of one key *implies* a version of a second key if one transaction wrote both. For each
 * pair of keys with a common writer, this file stores the latest version of the second key that
 * each prefix of the first key implies.
 */

import { type Committed, INITIAL_VERSION } from "./committed.js";

/** The points at which the latest implied version rises. The three arrays are parallel. */
interface Implied {
  /** The versions of the first key that imply a later version of the other key, ascending. */
  readonly at: number[];
  /** The implied version of the other key. */
  readonly version: number[];
  /** The transaction that wrote both versions. */
  readonly writer: number[];
}

export class CommonWriters {
  readonly #keys: number;
  readonly #versionWriter: Int32Array;
  /** Indexed by `first key * #keys + second key`. */
  readonly #implied = new Map<number, Implied>();

  constructor({
    keys,
    versionStart,
    versionWriter,
    versionKey,
    ordered,
    writeStart,
    writeVersion,
  }: Committed) {
    this.#keys = keys;
    this.#versionWriter = versionWriter;

    // The versions of a key are numbered from `versionStart[key]` on, and the order of the first
    // `ordered[key]` of them is known. The writes of a transaction begin at its `writeStart`.
    for (let key = 0; key < keys; key++) {
      const orderedEnd = versionStart[key]! + ordered[key]!;
      for (let version = versionStart[key]!; version < orderedEnd; version++) {
        const writer = versionWriter[version]!;
        for (let i = writeStart[writer]!; i < writeStart[writer + 1]!; i++) {
          const otherVersion = writeVersion[i]!;
          const otherKey = versionKey[otherVersion]!;
          if (otherKey === key) continue;

          const keyPair = key * keys + otherKey;
          let implied = this.#implied.get(keyPair);
          if (implied === undefined) {
            implied = { at: [], version: [], writer: [] };
            this.#implied.set(keyPair, implied);
          }

          const isAlreadyImplied =
            implied.version.length > 0 && implied.version.at(-1)! >= otherVersion;
          if (isAlreadyImplied) continue;
          implied.at.push(version);
          implied.version.push(otherVersion);
          implied.writer.push(writer);
        }
      }
    }
  }

  /**
   * Takes one read of `key` at `version`, and one of the key `other` at `otherVersion`. Returns a
   * transaction that the first read shows and the second read misses, or -1 if there is none.
   */
  missedBy(key: number, version: number, other: number, otherVersion: number): number {
    if (version === INITIAL_VERSION) return -1;
    if (key === other) return version > otherVersion ? this.#versionWriter[version]! : -1;
    const implied = this.#implied.get(key * this.#keys + other);
    if (implied === undefined) return -1;

    // Count the entries that the first read shows. The last of them implies the latest version.
    let low = 0;
    let high = implied.at.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (implied.at[middle]! <= version) low = middle + 1;
      else high = middle;
    }
    return low > 0 && implied.version[low - 1]! > otherVersion ? implied.writer[low - 1]! : -1;
  }
}
