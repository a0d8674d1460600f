/**
 * Maintains a topological order while edges are added and removed.
 *
 * Pearce and Kelly, "A dynamic topological sort algorithm for directed acyclic graphs" (JEA 11,
 * 2006): an edge that agrees with the order costs nothing, and any other edge moves only nodes that
 * lie between its two ends. Removing an edge never invalidates the order.
 *
 * The *initial* edges are those of the graph given to the constructor, and are never removed. The
 * *added* edges form a stack, and each has a *label* by which the caller recognizes it in a cycle.
 */

import type { Digraph } from "./digraph.js";

/** Label of edges that are never removed. */
export const PERMANENT = -1;

export interface Cycle {
  /** In order. The last node leads back to the first. */
  readonly nodes: readonly number[];
  /** Distinct labels of its edges that can be removed. */
  readonly labels: readonly number[];
}

export class IncrementalOrder {
  /** The position of each node in the order. */
  readonly position: Int32Array;
  /** Number of edges visited so far, for budgets. */
  work = 0;

  readonly #forwards: Digraph;
  readonly #backwards: Digraph;

  // The added edges are numbered by their place on the stack. Each node has one linked list of its
  // outgoing and one of its incoming added edges, the latest first. A list ends with -1.
  readonly #firstOut: Int32Array;
  readonly #firstIn: Int32Array;
  readonly #from: number[] = [];
  readonly #to: number[] = [];
  readonly #label: number[] = [];
  readonly #nextOut: number[] = [];
  readonly #nextIn: number[] = [];

  /** For each node, the number of the latest search that visited it. This saves clearing marks. */
  readonly #visitedIn: Int32Array;
  /** For each visited node, the node from which the search reached it. */
  readonly #parent: Int32Array;
  /** For each visited node, the label of the edge by which the search reached it. */
  readonly #parentLabel: Int32Array;
  /** The number of the current search. */
  #searchNumber = 0;

  /** For each node, 1 if it is in `#moved`. */
  readonly #isMoved: Uint8Array;
  #moved: number[] = [];

  /**
   * `backwards` is the same graph with reversed edges. `position` must be a topological order of
   * the graph, and is changed in place.
   */
  constructor(graph: Digraph, backwards: Digraph, position: Int32Array) {
    this.#forwards = graph;
    this.#backwards = backwards;
    this.position = position;
    this.#firstOut = new Int32Array(graph.nodes).fill(-1);
    this.#firstIn = new Int32Array(graph.nodes).fill(-1);
    this.#visitedIn = new Int32Array(graph.nodes);
    this.#parent = new Int32Array(graph.nodes);
    this.#parentLabel = new Int32Array(graph.nodes);
    this.#isMoved = new Uint8Array(graph.nodes);
  }

  /** Number of added edges that were not removed. */
  get added(): number {
    return this.#from.length;
  }

  /** The nodes whose positions changed since the last call. */
  takeMoved(): readonly number[] {
    const moved = this.#moved;
    this.#moved = [];
    for (const node of moved) this.#isMoved[node] = 0;
    return moved;
  }

  /** Removes the latest edges until `count` added ones are left. */
  removeTo(count: number): void {
    while (this.#from.length > count) {
      const edge = this.#from.length - 1;
      this.#firstOut[this.#from[edge]!] = this.#nextOut[edge]!;
      this.#firstIn[this.#to[edge]!] = this.#nextIn[edge]!;
      this.#from.pop();
      this.#to.pop();
      this.#label.pop();
      this.#nextOut.pop();
      this.#nextIn.pop();
    }
  }

  /** Adds an edge. If it would close a cycle, returns the cycle and changes nothing. */
  add(from: number, to: number, label: number): Cycle | null {
    const position = this.position;
    if (position[from]! >= position[to]!) {
      // The edge points backwards. What `to` reaches must move behind what reaches `from`.
      const after = this.#reach(to, from, true);
      if (after === null) return this.#traceCycle(from, to, label);
      const before = this.#reach(from, to, false);
      this.#reorder(before!, after);
    }

    this.#nextOut.push(this.#firstOut[from]!);
    this.#nextIn.push(this.#firstIn[to]!);
    this.#firstOut[from] = this.#from.length;
    this.#firstIn[to] = this.#from.length;
    this.#from.push(from);
    this.#to.push(to);
    this.#label.push(label);
    return null;
  }

  /**
   * Visits the successors of a node with the labels of the edges. Of the added edges, it follows
   * only the first `added`.
   */
  successors(
    node: number,
    visit: (successor: number, label: number) => void,
    added = this.added,
  ): void {
    const { start, to } = this.#forwards;
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) visit(to[edge]!, PERMANENT);
    for (let edge = this.#firstOut[node]!; edge >= 0; edge = this.#nextOut[edge]!) {
      if (edge < added) visit(this.#to[edge]!, this.#label[edge]!);
    }
  }

  /**
   * Collects the nodes that `origin` reaches or, if `forwards` is false, the nodes that reach
   * `origin`. The search does not go past the position of `bound`. Returns null if a forward search
   * reaches `bound` itself.
   */
  #reach(origin: number, bound: number, forwards: boolean): number[] | null {
    const { start, to } = forwards ? this.#forwards : this.#backwards;
    const first = forwards ? this.#firstOut : this.#firstIn;
    const next = forwards ? this.#nextOut : this.#nextIn;
    const end = forwards ? this.#to : this.#from;

    const position = this.position;
    const visitedIn = this.#visitedIn;
    const parent = this.#parent;
    const parentLabel = this.#parentLabel;

    const searchNumber = ++this.#searchNumber;
    const limit = position[bound]!;
    const found = [origin];
    visitedIn[origin] = searchNumber;
    if (origin === bound && forwards) return null;

    // Search breadth first, along the initial edges of each node and then along the added ones.
    for (let i = 0; i < found.length; i++) {
      const node = found[i]!;
      const edgesEnd = start[node + 1]!;
      this.work += 1 + edgesEnd - start[node]!;

      for (let edge = start[node]!; edge < edgesEnd; edge++) {
        const other = to[edge]!;
        if (visitedIn[other] === searchNumber) continue;
        const isPastBound = forwards ? position[other]! > limit : position[other]! < limit;
        if (isPastBound) continue;
        visitedIn[other] = searchNumber;
        parent[other] = node;
        parentLabel[other] = PERMANENT;
        if (other === bound && forwards) return null;
        found.push(other);
      }

      for (let edge = first[node]!; edge >= 0; edge = next[edge]!) {
        const other = end[edge]!;
        this.work++;
        if (visitedIn[other] === searchNumber) continue;
        const isPastBound = forwards ? position[other]! > limit : position[other]! < limit;
        if (isPastBound) continue;
        visitedIn[other] = searchNumber;
        parent[other] = node;
        parentLabel[other] = this.#label[edge]!;
        if (other === bound && forwards) return null;
        found.push(other);
      }
    }
    return found;
  }

  /** The cycle found by a forward search from `to` that reached `from`. */
  #traceCycle(from: number, to: number, label: number): Cycle {
    const nodes: number[] = [];
    const labels = new Set(label === PERMANENT ? [] : [label]);
    for (let node = from; node !== to; node = this.#parent[node]!) {
      nodes.push(node);
      if (this.#parentLabel[node] !== PERMANENT) labels.add(this.#parentLabel[node]!);
    }
    nodes.push(to);
    return { nodes: nodes.reverse(), labels: [...labels] };
  }

  /**
   * Moves all nodes of `before` before all of `after`, within the positions that they have
   * together.
   */
  #reorder(before: number[], after: number[]): void {
    const position = this.position;
    const byPosition = (a: number, b: number): number => position[a]! - position[b]!;
    const moved = [...before.sort(byPosition), ...after.sort(byPosition)];
    const places = moved.map((node) => position[node]!).sort((a, b) => a - b);
    moved.forEach((node, i) => {
      position[node] = places[i]!;
      if (this.#isMoved[node] === 1) return;
      this.#isMoved[node] = 1;
      this.#moved.push(node);
    });
  }
}
