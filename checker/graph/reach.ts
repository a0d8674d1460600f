/**
 * A table that says which nodes reach which, for a range of consecutive nodes of a topological
 * order. The table is valid until the order changes.
 *
 * The *index* of a node is its position within the range. Each node has a row of 32-bit words with
 * one bit per index: the bit for index i is bit `i & 31` of word `i >> 5`.
 */

import type { IncrementalOrder } from "./incremental-order.js";

export class Reach {
  /** Number of 32-bit words written, for budgets. */
  readonly work: number;
  readonly #position: Int32Array;
  /** The position in the order at which the range begins. */
  readonly #start: number;
  /** The number of nodes in the range. */
  readonly #size: number;
  /** The number of words in a row. */
  readonly #wordsPerRow: number;
  readonly #rows: Int32Array;

  /** `nodes` must be consecutive in the order, so that paths between them stay among them. */
  constructor(order: IncrementalOrder, nodes: Int32Array) {
    this.#position = order.position;
    this.#start = this.#position[nodes[0]!]!;
    this.#size = nodes.length;
    this.#wordsPerRow = (nodes.length + 31) >> 5;
    this.#rows = new Int32Array(nodes.length * this.#wordsPerRow);

    const rows = this.#rows;
    const words = this.#wordsPerRow;
    let work = 0;

    // Go backwards, so that the rows of a node's successors are complete before they are merged.
    for (let index = nodes.length - 1; index >= 0; index--) {
      const row = index * words;
      order.successors(nodes[index]!, (successor) => {
        const successorIndex = this.#position[successor]! - this.#start;
        if (successorIndex >= this.#size) return;

        // If the node reaches this successor already, it also reaches all that the successor does.
        const bit = 1 << (successorIndex & 31);
        if ((rows[row + (successorIndex >> 5)]! & bit) !== 0) return;
        rows[row + (successorIndex >> 5)]! |= bit;

        // A node reaches only later ones, so the words before it are empty.
        for (let word = successorIndex >> 5; word < words; word++) {
          rows[row + word]! |= rows[successorIndex * words + word]!;
        }
        work += words - (successorIndex >> 5);
      });
    }
    this.work = work;
  }

  /**
   * Whether a path leads from one node to the other. A node reaches itself. False if either is not
   * among the nodes.
   */
  has(from: number, to: number): boolean {
    const fromIndex = this.#position[from]! - this.#start;
    const toIndex = this.#position[to]! - this.#start;
    if (fromIndex < 0 || toIndex < 0 || fromIndex >= this.#size || toIndex >= this.#size) {
      return false;
    }
    return (
      fromIndex === toIndex ||
      (this.#rows[fromIndex * this.#wordsPerRow + (toIndex >> 5)]! & (1 << (toIndex & 31))) !== 0
    );
  }
}
