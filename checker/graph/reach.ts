/**
 * Reachability between consecutive nodes of a topological order, with one bit per pair. Valid until
 * the order changes.
 */

import type { IncrementalOrder } from "./incremental-order.js";

export class Reach {
  /** Number of 32-bit words written, for budgets. */
  readonly work: number;
  readonly #position: Int32Array;
  readonly #start: number;
  readonly #size: number;
  readonly #words: number;
  readonly #rows: Int32Array;

  /** `nodes` must be consecutive in the order, so that paths between them stay among them. */
  constructor(order: IncrementalOrder, nodes: Int32Array) {
    this.#position = order.position;
    this.#start = this.#position[nodes[0]!]!;
    this.#size = nodes.length;
    this.#words = (nodes.length + 31) >> 5;
    this.#rows = new Int32Array(nodes.length * this.#words);

    const rows = this.#rows;
    const words = this.#words;
    let work = 0;

    for (let at = nodes.length - 1; at >= 0; at--) {
      const row = at * words;
      order.successors(nodes[at]!, (successor) => {
        const other = this.#position[successor]! - this.#start;
        if (other >= this.#size) return;

        // If the node reaches this successor already, it also reaches all that the successor does.
        const bit = 1 << (other & 31);
        if ((rows[row + (other >> 5)]! & bit) !== 0) return;
        rows[row + (other >> 5)]! |= bit;

        // A node reaches only later ones, so the words before it are empty.
        for (let word = other >> 5; word < words; word++) {
          rows[row + word]! |= rows[other * words + word]!;
        }
        work += words - (other >> 5);
      });
    }
    this.work = work;
  }

  /**
   * Whether a path leads from one node to the other. A node reaches itself. False if either is not
   * among the nodes.
   */
  has(from: number, to: number): boolean {
    const a = this.#position[from]! - this.#start;
    const b = this.#position[to]! - this.#start;
    if (a < 0 || b < 0 || a >= this.#size || b >= this.#size) return false;
    return a === b || (this.#rows[a * this.#words + (b >> 5)]! & (1 << (b & 31))) !== 0;
  }
}
