/**
 * Numbers vectors of integers, so that equal vectors have equal numbers. Vector 0 has only zeros.
 *
 * A vector is a binary tree in which each pair of children is stored once. A changed copy therefore
 * takes logarithmic time and memory, which matters with thousands of keys. The bits of an index,
 * from the highest down, choose the path to its entry. The number of a vector is that of its root,
 * and the children of the lowest nodes are the entries themselves.
 */

import { Ints } from "../history/growable.js";
import { mixHash } from "./state.js";

export class Vectors {
  /** The bit of an index that chooses the child of the root. */
  readonly #topBit: number;
  /** The children of node n are at n and n + 1. */
  readonly #children = new Ints();
  /** A hash table of the nodes, with linear probing. 0 marks a free place. */
  #table = new Int32Array(64);

  constructor(length: number) {
    this.#topBit = 31 - Math.clz32(Math.max(1, length - 1));

    // Node 0 is both of its own children, so it stands for zeros at every depth.
    this.#children.push(0);
    this.#children.push(0);
  }

  /** The memory in use, in units of 4 bytes. */
  get weight(): number {
    return this.#children.buffer.length + this.#table.length;
  }

  get(vector: number, index: number): number {
    const children = this.#children.buffer;
    let node = vector;
    for (let bit = this.#topBit; bit >= 0; bit--) node = children[node + ((index >> bit) & 1)]!;
    return node;
  }

  /** The vector that differs from the given one only by having `value` at `index`. */
  with(vector: number, index: number, value: number, bit = this.#topBit): number {
    if (bit < 0) return value;
    const left = this.#children.buffer[vector]!;
    const right = this.#children.buffer[vector + 1]!;
    return ((index >> bit) & 1) === 0
      ? this.#join(this.with(left, index, value, bit - 1), right)
      : this.#join(left, this.with(right, index, value, bit - 1));
  }

  /** The node with these two children. It is created if it does not exist yet. */
  #join(left: number, right: number): number {
    const children = this.#children;
    if (left === 0 && right === 0) return 0;
    // Each node takes two entries of `children`, so this keeps the table about half empty.
    if (children.length > this.#table.length) this.#growTable();

    const place = this.#findPlace(left, right);
    if (this.#table[place] === 0) {
      this.#table[place] = children.length;
      children.push(left);
      children.push(right);
    }
    return this.#table[place]!;
  }

  /** The place in the table of the node with these children, or the free place where it belongs. */
  #findPlace(left: number, right: number): number {
    const children = this.#children.buffer;
    const mask = this.#table.length - 1;
    for (let place = mixHash(left, right) & mask; ; place = (place + 1) & mask) {
      const node = this.#table[place]!;
      if (node === 0 || (children[node] === left && children[node + 1] === right)) return place;
    }
  }

  #growTable(): void {
    const { buffer, length } = this.#children;
    this.#table = new Int32Array(2 * this.#table.length);
    for (let node = 2; node < length; node += 2) {
      this.#table[this.#findPlace(buffer[node]!, buffer[node + 1]!)] = node;
    }
  }
}
