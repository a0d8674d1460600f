/**
 * Tries to build one order without backtracking. The order respects the known constraints, and
 * takes writes in the order of their estimated times (`anchors.ts`). To *place* an operation is to
 * append it to this order.
 *
 * Reads are placed as soon as possible. A write waits until all reads of the value that it replaces
 * are placed. If all processes wait for each other, there is a cycle of waits. Each step of the
 * cycle is either a constraint or a *choice*: the attempt put one write before another although
 * nothing forced that. No valid order can contain all choices of the cycle.
 */

import { addTo } from "../base/lists.js";
import { Heap } from "../graph/heap.js";
import { groupRows } from "../history/int-columns.js";
import type { EdgeList } from "./cycle.js";
import { INITIAL_VALUE, NONE, type Programs } from "./programs.js";

/** `first` was placed before `second`, a write to the same key, although this was not forced. */
export interface OrderChoice {
  readonly first: number;
  readonly second: number;
}

export type PlacementResult =
  | { readonly kind: "order"; readonly nodes: readonly number[] }
  /** No order contains all of the choices. `placed`: number of operations placed. */
  | { readonly kind: "stuck"; readonly choices: readonly OrderChoice[]; readonly placed: number };

/** Requires that every read identifies its write. */
export const scheduleOperations = (
  programs: Programs,
  edges: EdgeList,
  anchors: Float64Array,
): PlacementResult => new Schedule(programs, edges, anchors).run();

class Schedule {
  readonly #programs: Programs;
  readonly #edges: EdgeList;
  /**
   * The edges that leave node n are `#outgoingEdges[#outgoingStart[n]]` ..
   * `#outgoingEdges[#outgoingStart[n + 1] - 1]`.
   */
  readonly #outgoingStart: Int32Array;
  readonly #outgoingEdges: Int32Array;
  /** Per node: number of unplaced nodes that must precede it. */
  readonly #predecessorsLeft: Int32Array;
  /**
   * Per value: number of unplaced reads. A written value has the index of its write's node. The
   * initial value of key k has the index `number of nodes + k`.
   */
  readonly #readsLeft: Int32Array;
  /** Per key: the index in `#readsLeft` of its current value. */
  readonly #currentValue: Int32Array;
  /** Per key: the writes that wait for reads of the current value. */
  readonly #blockedWrites: number[][];
  /** The writes whose predecessors are all placed, with the earliest estimated time on top. */
  readonly #readyWrites: Heap;
  /** The reads whose predecessors are all placed. */
  readonly #readyReads: number[] = [];
  /** The placed nodes, in their order. */
  readonly #order: number[] = [];
  readonly #isPlaced: Uint8Array;

  constructor(programs: Programs, edges: EdgeList, anchors: Float64Array) {
    const count = programs.count;
    this.#programs = programs;
    this.#edges = edges;

    const outgoing = groupRows(Int32Array.from(edges.from), count);
    this.#outgoingStart = outgoing.start;
    this.#outgoingEdges = outgoing.rows;
    this.#predecessorsLeft = new Int32Array(count);
    for (const to of edges.to) this.#predecessorsLeft[to] = this.#predecessorsLeft[to]! + 1;

    this.#readsLeft = new Int32Array(count + programs.keys);
    for (let node = 0; node < count; node++) {
      const valueRead = this.#valueReadBy(node);
      if (valueRead !== NONE) this.#readsLeft[valueRead] = this.#readsLeft[valueRead]! + 1;
    }

    this.#currentValue = Int32Array.from({ length: programs.keys }, (_, key) => count + key);
    this.#blockedWrites = Array.from({ length: programs.keys }, () => []);
    this.#readyWrites = new Heap(anchors);
    this.#isPlaced = new Uint8Array(count);
  }

  run(): PlacementResult {
    const { key } = this.#programs;
    for (const [node, waiting] of this.#predecessorsLeft.entries()) {
      if (waiting === 0) this.#enqueue(node);
    }

    for (;;) {
      const read = this.#readyReads.pop();
      if (read !== undefined) {
        this.#place(read);
        continue;
      }

      const write = this.#readyWrites.pop();
      if (write === NONE) break;
      const register = key[write]!;
      if (this.#mayReplace(write)) {
        this.#place(write);
        this.#currentValue[register] = write;
      } else {
        this.#blockedWrites[register]?.push(write);
      }
    }

    if (this.#order.length === this.#isPlaced.length) return { kind: "order", nodes: this.#order };
    return { kind: "stuck", choices: this.#findShortestCycle(), placed: this.#order.length };
  }

  /**
   * Whether all reads of the current value are placed, except for `write` itself if it is a cas.
   */
  #mayReplace(write: number): boolean {
    const currentValue = this.#currentValue[this.#programs.key[write]!]!;
    const ownReads = this.#valueReadBy(write) === currentValue ? 1 : 0;
    return this.#readsLeft[currentValue] === ownReads;
  }

  /** The index in `#readsLeft` of the value that a node read, or `NONE` for a plain write. */
  #valueReadBy(node: number): number {
    const source = this.#programs.source[node]!;
    if (source >= 0) return source;
    return source === INITIAL_VALUE ? this.#programs.count + this.#programs.key[node]! : NONE;
  }

  #enqueue(node: number): void {
    if (this.#programs.to[node] === NONE) this.#readyReads.push(node);
    else this.#readyWrites.push(node);
  }

  #place(node: number): void {
    this.#isPlaced[node] = 1;
    this.#order.push(node);

    const valueRead = this.#valueReadBy(node);
    if (valueRead !== NONE) {
      const readsLeft = this.#readsLeft[valueRead]! - 1;
      this.#readsLeft[valueRead] = readsLeft;
      // Retry the blocked writes even if one read is left, because it may be a blocked cas.
      if (readsLeft <= 1) {
        const register = this.#programs.key[node]!;
        for (const write of this.#blockedWrites[register]?.splice(0) ?? []) {
          this.#readyWrites.push(write);
        }
      }
    }

    for (let i = this.#outgoingStart[node]!; i < this.#outgoingStart[node + 1]!; i++) {
      const next = this.#edges.to[this.#outgoingEdges[i]!]!;
      const waiting = this.#predecessorsLeft[next]! - 1;
      this.#predecessorsLeft[next] = waiting;
      if (waiting === 0) this.#enqueue(next);
    }
  }

  /** The choices of the cycle of waiting processes that contains the fewest. */
  #findShortestCycle(): readonly OrderChoice[] {
    const waits = this.#collectWaits();
    let best: readonly OrderChoice[] | null = null;
    for (const from of waits.keys()) {
      const found = findCycleThrough(from, waits);
      if (found !== null && (best === null || found.length < best.length)) best = found;
    }
    return best ?? [];
  }

  /**
   * For each unfinished program: the programs that its next operation waits for, with the choice
   * that caused the wait.
   */
  #collectWaits(): Waits {
    const { program, start, key } = this.#programs;
    const next = new Map<number, number>();
    for (let p = 0; p + 1 < start.length; p++) {
      for (let node = start[p]!; node < start[p + 1]! && !next.has(p); node++) {
        if (this.#isPlaced[node] === 0) next.set(p, node);
      }
    }

    // An operation waits for its unplaced predecessors.
    const programOf = new Map([...next].map(([p, node]) => [node, p]));
    const waits = new Map<number, Wait[]>();
    for (const p of next.keys()) waits.set(p, []);
    for (const [edge, to] of this.#edges.to.entries()) {
      const p = programOf.get(to);
      const from = this.#edges.from[edge]!;
      if (p !== undefined && this.#isPlaced[from] === 0) {
        waits.get(p)?.push({ on: program[from]!, choice: null });
      }
    }

    // A write without such predecessors waits for the reads of the value that it would replace.
    const readersLeft = new Map<number, number[]>();
    for (const [node, done] of this.#isPlaced.entries()) {
      const write = this.#valueReadBy(node);
      if (done === 1 || write === NONE) continue;
      addTo(readersLeft, write, node);
    }
    for (const [p, node] of next) {
      if (this.#predecessorsLeft[node] !== 0) continue;
      const currentValue = this.#currentValue[key[node]!]!;
      for (const read of readersLeft.get(currentValue) ?? []) {
        if (read !== node) {
          waits.get(p)?.push({ on: program[read]!, choice: { first: currentValue, second: node } });
        }
      }
    }
    return waits;
  }
}

interface Wait {
  /** The program that must advance first. */
  readonly on: number;
  /** The choice that caused the wait, or null if a constraint caused it. */
  readonly choice: OrderChoice | null;
}

/** The waits of each unfinished program. */
type Waits = ReadonlyMap<number, readonly Wait[]>;

/**
 * Finds the cycle of waits through the program `from` that has the fewest choices, and returns its
 * choices. Returns null if there is no such cycle. The search is breadth-first: layer n holds the
 * programs that are reached with n choices, so a wait without a choice stays within its layer.
 */
const findCycleThrough = (from: number, waits: Waits): readonly OrderChoice[] | null => {
  const reached = new Map<number, readonly OrderChoice[]>();
  let layer: { readonly at: number; readonly choices: readonly OrderChoice[] }[] = [
    { at: from, choices: [] },
  ];
  while (layer.length > 0) {
    const nextLayer: typeof layer = [];
    // The loop also visits entries that are added while it runs.
    for (const { at, choices } of layer) {
      for (const { on, choice } of waits.get(at) ?? []) {
        if (reached.has(on)) continue;
        if (choice === null) {
          if (on === from) return choices;
          reached.set(on, choices);
          layer.push({ at: on, choices });
        } else {
          nextLayer.push({ at: on, choices: [...choices, choice] });
        }
      }
    }

    layer = [];
    for (const step of nextLayer) {
      if (reached.has(step.at)) continue;
      if (step.at === from) return step.choices;
      reached.set(step.at, step.choices);
      layer.push(step);
    }
  }
  return null;
};
