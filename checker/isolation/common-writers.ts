/**
 * For lists: finds a read that shows a transaction's append to one key while another read misses
 * its append to a second key.
 *
 * A read shows all appends before its last element, so it may show thousands of transactions. For
 * each pair of keys that some transactions appended to, this stores the latest version of the
 * second key that each prefix of the first implies.
 */

import { type Committed, INITIAL_VERSION } from "./committed.js";

interface Implied {
  /** The versions of the first key that imply a later version of the other key, ascending. */
  readonly at: number[];
  /** The implied version of the other key. */
  readonly version: number[];
  /** The transaction that wrote both. */
  readonly writer: number[];
}

export class CommonWriters {
  readonly #keys: number;
  readonly #writer: Int32Array;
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
    this.#writer = versionWriter;
    for (let key = 0; key < keys; key++) {
      const orderedEnd = versionStart[key]! + ordered[key]!;
      for (let version = versionStart[key]!; version < orderedEnd; version++) {
        const writer = versionWriter[version]!;
        for (let i = writeStart[writer]!; i < writeStart[writer + 1]!; i++) {
          const other = writeVersion[i]!;
          const name = key * keys + versionKey[other]!;
          let implied = this.#implied.get(name);
          if (implied === undefined) {
            if (versionKey[other] === key) continue;
            implied = { at: [], version: [], writer: [] };
            this.#implied.set(name, implied);
          }
          if (implied.version.length > 0 && implied.version.at(-1)! >= other) continue;
          implied.at.push(version);
          implied.version.push(other);
          implied.writer.push(writer);
        }
      }
    }
  }

  /**
   * A transaction that the read of `key` shows, but whose append to `other` the second read misses;
   * -1 if there is none.
   */
  missedBy(key: number, version: number, other: number, otherVersion: number): number {
    if (version === INITIAL_VERSION) return -1;
    if (key === other) return version > otherVersion ? this.#writer[version]! : -1;
    const implied = this.#implied.get(key * this.#keys + other);
    if (implied === undefined) return -1;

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
