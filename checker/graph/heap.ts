/**
 * A binary heap of nodes, smallest rank first. Of two nodes with the same rank, the one with the
 * lower number comes first. The caller owns the array of ranks.
 */
export class Heap {
  readonly #rank: ArrayLike<number>;
  /** The tree, level by level: the children of index i are at 2i + 1 and 2i + 2. */
  readonly #nodes: number[] = [];
  /** The index of each node in `#nodes`, or -1 if the node is not in the heap. */
  readonly #place: number[];

  constructor(rank: ArrayLike<number>) {
    this.#rank = rank;
    this.#place = Array<number>(rank.length).fill(-1);
  }

  /** Adds a node, or moves up a node that is in the heap already and whose rank has decreased. */
  push(node: number): void {
    const nodes = this.#nodes;
    let index = this.#place[node] ?? -1;
    if (index < 0) index = nodes.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const parentNode = nodes[parent]!;
      if (!this.#comesBefore(node, parentNode)) break;
      this.#put(parentNode, index);
      index = parent;
    }
    this.#put(node, index);
  }

  /** Removes and returns the node with the smallest rank, or -1 if the heap is empty. */
  pop(): number {
    const nodes = this.#nodes;
    const last = nodes.pop();
    if (last === undefined) return -1;

    const top = nodes[0] ?? last;
    this.#place[top] = -1;
    if (nodes.length === 0) return top;

    // Move the last node down from the root, until neither child comes before it.
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= nodes.length) break;
      if (child + 1 < nodes.length && this.#comesBefore(nodes[child + 1]!, nodes[child]!)) child++;
      const childNode = nodes[child]!;
      if (!this.#comesBefore(childNode, last)) break;
      this.#put(childNode, index);
      index = child;
    }
    this.#put(last, index);
    return top;
  }

  #put(node: number, index: number): void {
    this.#nodes[index] = node;
    this.#place[node] = index;
  }

  #comesBefore(a: number, b: number): boolean {
    const difference = this.#rank[a]! - this.#rank[b]!;
    return difference < 0 || (difference === 0 && a < b);
  }
}
