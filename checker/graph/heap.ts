/** A binary heap of nodes, smallest rank first. */
export class Heap {
  readonly #rank: ArrayLike<number>;
  readonly #nodes: number[] = [];
  /** The index of each node in `#nodes`; -1 if it was removed. */
  readonly #place: number[];

  constructor(rank: ArrayLike<number>) {
    this.#rank = rank;
    this.#place = Array<number>(rank.length).fill(-1);
  }

  /** Adds a node. If the heap contains it already, only its rank may have decreased. */
  push(node: number): void {
    const nodes = this.#nodes;
    let at = this.#place[node] ?? -1;
    if (at < 0) at = nodes.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = nodes[parent]!;
      if (!this.#before(node, above)) break;
      this.#put(above, at);
      at = parent;
    }
    this.#put(node, at);
  }

  /** Removes and returns the node with the smallest rank, or -1 if the heap is empty. */
  pop(): number {
    const nodes = this.#nodes;
    const last = nodes.pop();
    if (last === undefined) return -1;

    const top = nodes[0] ?? last;
    this.#place[top] = -1;
    if (nodes.length === 0) return top;

    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= nodes.length) break;
      if (child + 1 < nodes.length && this.#before(nodes[child + 1]!, nodes[child]!)) child++;
      const below = nodes[child]!;
      if (!this.#before(below, last)) break;
      this.#put(below, at);
      at = child;
    }
    this.#put(last, at);
    return top;
  }

  #put(node: number, at: number): void {
    this.#nodes[at] = node;
    this.#place[node] = at;
  }

  #before(a: number, b: number): boolean {
    const difference = this.#rank[a]! - this.#rank[b]!;
    return difference < 0 || (difference === 0 && a < b);
  }
}
