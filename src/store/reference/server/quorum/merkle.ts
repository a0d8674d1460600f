/**
 * A Merkle tree over (key, digest of its state), which finds the differences between two replicas
 * by comparing few hashes (Merkle 1987; DeCandia et al. 2007, "Dynamo", section 4.7).
 *
 * The hash of a key's name determines its leaf: two hexadecimal digits for one of 256 leaves, of
 * which the first selects one of their 16 parents. The hash of a node is the exclusive or of the
 * digests of all keys below it, so a write updates a constant number of hashes. That protects
 * against accidental collisions, but not against malicious ones.
 */

import { draw } from "../../../../../checker/base/random.js";

const FAN_OUT = 16;
/** Hexadecimal digits of a leaf's prefix. */
export const MERKLE_DEPTH = 2;
const DIGITS = Array.from({ length: FAN_OUT }, (_, digit) => digit.toString(16));

export class MerkleTree {
  /** The hash of each node by its prefix: 64 bits as two 32-bit halves. */
  readonly #hashes = new Map<string, readonly [number, number]>();
  /** For each leaf, the digests of its keys. */
  readonly #leaves = new Map<string, Map<string, string>>();

  /** Sets the digest of a key, which has 16 hexadecimal digits. Null removes the key. */
  set(key: string, digest: string | null): void {
    const leaf = leafOf(key);
    const digests = this.#leaves.get(leaf) ?? new Map<string, string>();
    this.#leaves.set(leaf, digests);

    const before = digests.get(key);
    if (before !== undefined) this.#toggle(leaf, before);
    if (digest === null) {
      digests.delete(key);
    } else {
      digests.set(key, digest);
      this.#toggle(leaf, digest);
    }
  }

  /** The hashes of the sixteen children of an inner node. */
  hashesBelow(prefix: string): readonly string[] {
    return DIGITS.map((digit) => {
      const [high, low] = this.#hashes.get(prefix + digit) ?? [0, 0];
      return hex(high) + hex(low);
    });
  }

  /** The digest of each key of a leaf. */
  digestsOf(leaf: string): ReadonlyMap<string, string> {
    return this.#leaves.get(leaf) ?? new Map<string, string>();
  }

  /**
   * Adds a digest to the hashes of a leaf and its parent. Exclusive or is its own inverse, so a
   * second call removes the digest again.
   */
  #toggle(leaf: string, digest: string): void {
    const high = Number.parseInt(digest.slice(0, 8), 16);
    const low = Number.parseInt(digest.slice(8), 16);
    for (let length = 1; length <= MERKLE_DEPTH; length++) {
      const prefix = leaf.slice(0, length);
      const [a, b] = this.#hashes.get(prefix) ?? [0, 0];
      this.#hashes.set(prefix, [a ^ high, b ^ low]);
    }
  }
}

/** The child prefixes at which two lists of sixteen hashes differ. */
export function differingPrefixes(
  prefix: string,
  a: readonly string[],
  b: readonly string[],
): readonly string[] {
  return DIGITS.flatMap((digit, i) => (a[i] === b[i] ? [] : [prefix + digit]));
}

function leafOf(key: string): string {
  return hex(draw(1, 0, key) * 2 ** 32).slice(0, MERKLE_DEPTH);
}

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}
