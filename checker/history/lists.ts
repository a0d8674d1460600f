/**
 * Stores the lists that reads returned as a few *branches* per key: a read is a prefix of a branch,
 * given by its length.
 *
 * In a correct history each key has one branch, which grows with longer reads, and each read takes
 * one comparison per element. A read that differs from all branches starts a new one, which is
 * rare.
 */

import type { Elements } from "./elements.js";
import { Ints } from "./growable.js";

/**
 * Maximum number of branches to compare with. Beyond it, the same list may be stored twice, which
 * is harmless.
 */
const BRANCHES_TRIED_MAX = 8;

export class Lists {
  /** The elements of each branch. */
  readonly elements: number[][] = [];
  /** The key of each branch. */
  readonly key: number[] = [];
  /** For each key, its first branch, or -1. */
  readonly #first = new Ints();
  /** For each branch, the next one of its key, or -1. */
  readonly #next = new Ints();
  readonly #elements: Elements;

  constructor(elements: Elements) {
    this.#elements = elements;
  }

  /**
   * Returns a branch of `key` that begins with `codes[0..count-1]`. Extends a branch or adds a new
   * one if necessary.
   */
  branch(key: number, codes: Int32Array, count: number): number {
    while (this.#first.length <= key) this.#first.push(-1);
    let list = this.#first.buffer[key]!;
    let last = -1;
    for (let tried = 0; list >= 0 && tried < BRANCHES_TRIED_MAX; tried++) {
      if (this.#extend(list, codes, count)) return list;
      last = list;
      list = this.#next.buffer[list]!;
    }

    const added = this.elements.length;
    this.elements.push([]);
    this.key.push(key);

    // The first branch of a key stays the first, because most reads agree with it. A further branch
    // is linked in right after it, so that the latest branches are tried next.
    if (last < 0) {
      this.#next.push(-1);
      this.#first.buffer[key] = added;
    } else {
      const first = this.#first.buffer[key]!;
      this.#next.push(this.#next.buffer[first]!);
      this.#next.buffer[first] = added;
    }
    this.#extend(added, codes, count);
    return added;
  }

  /**
   * Returns false if the list and the codes differ. Otherwise extends the list to the length of the
   * codes.
   */
  #extend(list: number, codes: Int32Array, count: number): boolean {
    const elements = this.elements[list]!;
    const known = this.#elements.codes.buffer;
    const shared = Math.min(elements.length, count);
    for (let i = 0; i < shared; i++) if (known[elements[i]!] !== codes[i]) return false;
    for (let i = shared; i < count; i++) {
      elements.push(this.#elements.intern(this.key[list]!, codes[i]!));
    }
    return true;
  }
}
