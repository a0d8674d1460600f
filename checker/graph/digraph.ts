/**
 * Directed graphs in typed arrays. Edges are added in any order, and read as successors of a node.
 */

import { widened } from "../history/growable.js";
import { countRows, groupRows, pickRows } from "../history/int-columns.js";

export interface Digraph {
  readonly nodes: number;
  /** The successors of node n are to[start[n]] .. to[start[n + 1] - 1]. */
  readonly start: Int32Array;
  readonly to: Int32Array;
}

/**
 * Room beyond the expected edges. It also keeps the arrays from being empty, so they can double.
 */
const SPARE_EDGES = 16;

/** Collects edges, and turns them into a `Digraph`. */
export class EdgeList {
  #from: Int32Array<ArrayBuffer>;
  #to: Int32Array<ArrayBuffer>;
  #count = 0;

  /** `expected` is the approximate number of edges. The list grows if there are more. */
  constructor(expected: number) {
    this.#from = new Int32Array(expected + SPARE_EDGES);
    this.#to = new Int32Array(expected + SPARE_EDGES);
  }

  get length(): number {
    return this.#count;
  }

  /** Ignores edges from a node to itself. */
  add(from: number, to: number): void {
    if (from === to) return;
    if (this.#count === this.#from.length) {
      this.#from = widened(this.#from, new Int32Array(2 * this.#count));
      this.#to = widened(this.#to, new Int32Array(2 * this.#count));
    }
    this.#from[this.#count] = from;
    this.#to[this.#count++] = to;
  }

  /** Edges are numbered in the order in which they were added. */
  at(edge: number): readonly [from: number, to: number] {
    return [this.#from[edge]!, this.#to[edge]!];
  }

  forwards(nodes: number): Digraph {
    return groupBySource(nodes, this.#from, this.#to, this.#count);
  }

  /** The graph with reversed edges. */
  backwards(nodes: number): Digraph {
    return groupBySource(nodes, this.#to, this.#from, this.#count);
  }
}

const groupBySource = (nodes: number, from: Int32Array, to: Int32Array, count: number): Digraph => {
  const { start, rows } = groupRows(from.subarray(0, count), nodes);
  return { nodes, start, to: pickRows(to, rows, rows) };
};

/**
 * Returns the nodes in topological order (Kahn's algorithm), or null if there is a cycle.
 *
 * `more` holds additional edges that the order must respect. It may cover only the first nodes of
 * the graph, and its edges that lead to -1 are ignored.
 */
export const topological = (graph: Digraph, more: Digraph = NO_EDGES): Int32Array | null => {
  // A node joins the sequence once it waits for no predecessor any more.
  const predecessorsLeft = new Int32Array(graph.nodes);
  countRows(graph.to, predecessorsLeft);
  countRows(more.to, predecessorsLeft);

  const sequence = new Int32Array(graph.nodes);
  let count = 0;
  for (
    let node = predecessorsLeft.indexOf(0);
    node !== -1;
    node = predecessorsLeft.indexOf(0, node + 1)
  ) {
    sequence[count++] = node;
  }

  const release = ({ start, to }: Digraph, node: number): void => {
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      const next = to[edge]!;
      if (next < 0) continue;
      const wasLastPredecessor = predecessorsLeft[next]!-- === 1;
      if (wasLastPredecessor) sequence[count++] = next;
    }
  };
  for (let i = 0; i < count; i++) {
    release(graph, sequence[i]!);
    if (sequence[i]! < more.nodes) release(more, sequence[i]!);
  }
  return count === graph.nodes ? sequence : null;
};

const NO_EDGES: Digraph = { nodes: 0, start: new Int32Array(1), to: new Int32Array(0) };
