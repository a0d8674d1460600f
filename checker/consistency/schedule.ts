/**
 * Tries to build one order without backtracking: it respects the known constraints and takes writes
 * in the order of their estimated times (`anchors.ts`).
 *
 * Reads are placed as soon as possible. A write waits until all reads of the value that it replaces
 * are placed. If all processes wait for each other, there is a cycle of waits. The only steps of it
 * that were not forced are choices between two writes, and no order can contain all of these
 * choices.
 */

import { groupRows } from "../history/int-columns.js";
import type { EdgeList } from "./cycle.js";
import { INITIAL_VALUE, NONE, type Programs } from "./programs.js";
import { Heap } from "../graph/heap.js";
import { addTo } from "../base/lists.js";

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
  /** The edges that leave node n are `#list[#first[n]]` .. `#list[#first[n + 1] - 1]`. */
  readonly #first: Int32Array;
  readonly #list: Int32Array;
  /** Per node: number of unplaced nodes that must precede it. */
  readonly #waiting: Int32Array;
  /** Number of unplaced reads per write, followed by those of the initial value per key. */
  readonly #due: Int32Array;
  /** Per key: index in `due` of the current value. */
  readonly #current: Int32Array;
  /** Per key: the writes that wait for reads of the current value. */
  readonly #blockedWrites: number[][];
  readonly #ready: Heap;
  readonly #reads: number[] = [];
  readonly #nodes: number[] = [];
  readonly #done: Uint8Array;

  constructor(programs: Programs, edges: EdgeList, anchors: Float64Array) {
    const count = programs.operations.length;
    this.#programs = programs;
    this.#edges = edges;

    const outgoing = groupRows(Int32Array.from(edges.from), count);
    this.#first = outgoing.start;
    this.#list = outgoing.rows;
    this.#waiting = new Int32Array(count);
    for (const to of edges.to) this.#waiting[to] = this.#waiting[to]! + 1;

    this.#due = new Int32Array(count + programs.keys);
    for (let node = 0; node < count; node++) {
      const seen = this.#seen(node);
      if (seen !== NONE) this.#due[seen] = this.#due[seen]! + 1;
    }

    this.#current = Int32Array.from({ length: programs.keys }, (_, key) => count + key);
    this.#blockedWrites = Array.from({ length: programs.keys }, () => []);
    this.#ready = new Heap(anchors);
    this.#done = new Uint8Array(count);
  }

  run(): PlacementResult {
    const { key } = this.#programs;
    for (const [node, waiting] of this.#waiting.entries()) if (waiting === 0) this.#enqueue(node);

    for (;;) {
      const read = this.#reads.pop();
      if (read !== undefined) {
        this.#place(read);
        continue;
      }

      const write = this.#ready.pop();
      if (write === NONE) break;
      const register = key[write]!;
      if (this.#mayReplace(write)) {
        this.#place(write);
        this.#current[register] = write;
      } else {
        this.#blockedWrites[register]?.push(write);
      }
    }

    if (this.#nodes.length === this.#done.length) return { kind: "order", nodes: this.#nodes };
    return { kind: "stuck", choices: this.#findShortestCycle(), placed: this.#nodes.length };
  }

  /**
   * Whether all reads of the current value are placed, except for `write` itself if it is a cas.
   */
  #mayReplace(write: number): boolean {
    const present = this.#current[this.#programs.key[write]!]!;
    return this.#due[present] === (this.#seen(write) === present ? 1 : 0);
  }

  /** Index in `due` of the value that a node read; NONE for a plain write. */
  #seen(node: number): number {
    const source = this.#programs.source[node]!;
    if (source >= 0) return source;
    return source === INITIAL_VALUE
      ? this.#programs.operations.length + this.#programs.key[node]!
      : NONE;
  }

  #enqueue(node: number): void {
    if (this.#programs.to[node] === NONE) this.#reads.push(node);
    else this.#ready.push(node);
  }

  #place(node: number): void {
    this.#done[node] = 1;
    this.#nodes.push(node);

    const seen = this.#seen(node);
    if (seen !== NONE) {
      const due = this.#due[seen]! - 1;
      this.#due[seen] = due;
      // The last unplaced read may be a waiting cas.
      if (due <= 1) {
        const register = this.#programs.key[node]!;
        for (const write of this.#blockedWrites[register]?.splice(0) ?? []) this.#ready.push(write);
      }
    }

    for (let i = this.#first[node]!; i < this.#first[node + 1]!; i++) {
      const next = this.#edges.to[this.#list[i]!]!;
      const waiting = this.#waiting[next]! - 1;
      this.#waiting[next] = waiting;
      if (waiting === 0) this.#enqueue(next);
    }
  }

  /** The choices of the cycle of waiting processes that contains the fewest. */
  #findShortestCycle(): readonly OrderChoice[] {
    const waits = this.#waits();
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
  #waits(): Waits {
    const { program, start, key } = this.#programs;
    const next = new Map<number, number>();
    for (let p = 0; p + 1 < start.length; p++) {
      for (let node = start[p]!; node < start[p + 1]! && !next.has(p); node++) {
        if (this.#done[node] === 0) next.set(p, node);
      }
    }

    // An operation waits for its unplaced predecessors.
    const programOf = new Map([...next].map(([p, node]) => [node, p]));
    const waits = new Map<number, { readonly on: number; readonly choice: OrderChoice | null }[]>();
    for (const p of next.keys()) waits.set(p, []);
    for (const [edge, to] of this.#edges.to.entries()) {
      const p = programOf.get(to);
      const from = this.#edges.from[edge]!;
      if (p !== undefined && this.#done[from] === 0) {
        waits.get(p)?.push({ on: program[from]!, choice: null });
      }
    }

    // A write without such predecessors waits for the reads of the value that it would replace.
    const readersLeft = new Map<number, number[]>();
    for (const [node, done] of this.#done.entries()) {
      const write = this.#seen(node);
      if (done === 1 || write === NONE) continue;
      addTo(readersLeft, write, node);
    }
    for (const [p, node] of next) {
      if (this.#waiting[node] !== 0) continue;
      const present = this.#current[key[node]!]!;
      for (const read of readersLeft.get(present) ?? []) {
        if (read !== node) {
          waits.get(p)?.push({ on: program[read]!, choice: { first: present, second: node } });
        }
      }
    }
    return waits;
  }
}

type Waits = ReadonlyMap<
  number,
  readonly { readonly on: number; readonly choice: OrderChoice | null }[]
>;

/**
 * The choices of the cycle through `from` with the fewest choices, or null. Breadth-first by number
 * of choices.
 */
const findCycleThrough = (from: number, waits: Waits): readonly OrderChoice[] | null => {
  const reached = new Map<number, readonly OrderChoice[]>();
  let layer: { readonly at: number; readonly choices: readonly OrderChoice[] }[] = [
    { at: from, choices: [] },
  ];
  while (layer.length > 0) {
    const later: typeof layer = [];
    // The loop also visits entries that are added while it runs.
    for (const { at, choices } of layer) {
      for (const { on, choice } of waits.get(at) ?? []) {
        if (reached.has(on)) continue;
        if (choice === null) {
          if (on === from) return choices;
          reached.set(on, choices);
          layer.push({ at: on, choices });
        } else {
          later.push({ at: on, choices: [...choices, choice] });
        }
      }
    }

    layer = [];
    for (const step of later) {
      if (reached.has(step.at)) continue;
      if (step.at === from) return step.choices;
      reached.set(step.at, step.choices);
      layer.push(step);
    }
  }
  return null;
};
