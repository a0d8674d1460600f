/**
 * Computes constraints that every sequentially consistent order of a history must satisfy.
 *
 * The first constraints are the order of each process, and every write before the reads that
 * returned it. If a read r returned the write w, any other write w' of the same key precedes w or
 * follows r. This gives two rules:
 *
 * 1. If w' precedes r, then w' precedes w.
 * 2. If w' follows w, then w' follows r.
 *
 * Applying the rules until nothing changes is called *saturation*. A cycle proves that no order
 * exists. (A cas is one node that reads and writes, so nothing can come between w and a cas that
 * read w either.)
 *
 * The constraints do not decide the question: finding an order is NP-complete even if every read
 * identifies its write (Gibbons and Korach, Testing shared memories, SIAM J. Computing 26, 1997,
 * section 4). `sequential-search.ts` continues from here.
 *
 * Uses a vector clock per node: for each process only the last write before r and the first write
 * after w need an edge.
 */

import { countBelow } from "../base/lists.js";
import { addEdge, type EdgeList, sortTopologically } from "./cycle.js";
import { type StepBudget, spend } from "./finding.js";
import { buildSessionAndReadEdges } from "./past.js";
import { INITIAL_VALUE, NONE, type Programs } from "./programs.js";

/** In `by`: the edge follows from a choice of the search. */
export const BY_CHOICE = -2;

export type ForcedOrder =
  | { readonly kind: "order" }
  /** `cycle` lists the numbers of its edges. */
  | { readonly kind: "cycle"; readonly cycle: readonly number[] }
  | { readonly kind: "budget" };

/**
 * The constraints, with two vector clocks for each node. The clocks are updated for each new edge,
 * and rebuilt after edges were undone.
 *
 * For each program, the `past` of a node holds the first node that is not known to precede it, and
 * its `future` holds the first node that is known to follow it. A node counts as a part of both its
 * own past and its own future.
 */
export class Saturation {
  readonly edges: EdgeList;
  readonly #programs: Programs;
  readonly #budget: StepBudget;
  /** For each key, the writes of each program that writes the key. */
  readonly #writesByKey: readonly (readonly Writes[])[];
  /** The number of programs, which is the number of entries in a clock. */
  readonly #width: number;
  /** In both tables of clocks, the entry of node n for program p is at `n * #width + p`. */
  readonly #past: Int32Array;
  readonly #future: Int32Array;
  readonly #outgoing: Links;
  readonly #incoming: Links;
  /** Nodes whose past or future grew and must still be propagated. */
  readonly #grownPast: WorkQueue;
  readonly #grownFuture: WorkQueue;
  /** Reads whose implied edges must be checked again. */
  readonly #readsToCheck: WorkQueue;
  /** For each write, the reads to check when its future grows. */
  readonly #readersOf: readonly (readonly number[] | undefined)[];
  /** For each node, 1 if it is a read whose implied edges matter (see `lastReaders`). */
  readonly #isReader: Uint8Array;
  /** Whether a new edge has closed a cycle since the clocks were last rebuilt. */
  #hasCycle = false;
  /** Whether new edges update the clocks immediately. */
  #isIncremental = true;
  /** Number of edges in the adjacency lists. */
  #linkedCount = 0;

  constructor(programs: Programs, budget: StepBudget) {
    const count = programs.count;
    this.#programs = programs;
    this.edges = buildSessionAndReadEdges({ session: programs.program, writer: programs.source });
    this.#budget = budget;
    this.#writesByKey = writesOf(programs);

    this.#width = programs.processes.length;
    const entries = count * this.#width;
    this.#past = new Int32Array(entries <= CLOCK_ENTRIES_MAX ? entries : 0);
    this.#future = new Int32Array(this.#past.length);

    this.#outgoing = new Links(count);
    this.#incoming = new Links(count);
    this.#grownPast = new WorkQueue(count);
    this.#grownFuture = new WorkQueue(count);
    this.#readsToCheck = new WorkQueue(count);

    this.#isReader = new Uint8Array(count);
    const readersOf: number[][] = [];
    for (const read of lastReaders(programs)) {
      this.#isReader[read] = 1;
      const write = programs.source[read] ?? INITIAL_VALUE;
      if (write < 0) continue;
      readersOf[write] ??= [];
      readersOf[write].push(read);
    }
    this.#readersOf = readersOf;
  }

  /**
   * Computes all constraints initially. This adds many edges, so the clocks are rebuilt in each
   * round.
   */
  saturate(): ForcedOrder {
    // The constructor leaves the clocks empty if they would take too much memory.
    if (this.#past.length < this.#programs.count * this.#width) {
      return { kind: "budget" };
    }

    for (;;) {
      const found = this.#rebuildClocks();
      if (found.kind !== "order") return found;

      const edgesBefore = this.edges.from.length;
      this.#isIncremental = false;
      for (const [node, isReader] of this.#isReader.entries()) {
        if (isReader === 1) this.#addImpliedEdges(node);
      }
      this.#isIncremental = true;
      if (this.edges.from.length === edgesBefore) return found;
    }
  }

  /** Adds choices of the search and all constraints that follow from them. */
  addChoices(pairs: readonly (readonly [number, number])[]): ForcedOrder {
    for (const [first, second] of pairs) this.#addEdge(first, second, BY_CHOICE);
    return this.#propagate();
  }

  /** Removes the latest edges until `length` are left. */
  undoTo(length: number): void {
    const { from, to, by } = this.edges;
    if (from.length === length) return;
    for (let edge = this.#linkedCount - 1; edge >= length; edge--) {
      this.#outgoing.unlink(from[edge]!, edge);
      this.#incoming.unlink(to[edge]!, edge);
    }
    this.#linkedCount = Math.min(this.#linkedCount, length);
    from.length = length;
    to.length = length;
    by.length = length;
    // The remaining edges were acyclic and saturated before, so only the clocks must be rebuilt.
    this.#rebuildClocks();
  }

  /** Works off the three queues. Clocks come first, so that the rules see complete clocks. */
  #propagate(): ForcedOrder {
    const stepsPerNode = 1 + 2 * this.#width;
    for (;;) {
      if (this.#hasCycle) {
        const found = sortTopologically(this.#programs.count, this.edges);
        return found.kind === "cycle" ? { kind: "cycle", cycle: found.edges } : { kind: "budget" };
      }
      if (!spend(this.#budget, stepsPerNode)) return { kind: "budget" };

      const past = this.#grownPast.take();
      if (past !== NONE) {
        this.#propagatePast(past);
        continue;
      }
      const future = this.#grownFuture.take();
      if (future !== NONE) {
        this.#propagateFuture(future);
        continue;
      }
      const read = this.#readsToCheck.take();
      if (read === NONE) return { kind: "order" };
      this.#addImpliedEdges(read);
    }
  }

  #addEdge(from: number, to: number, by: number): void {
    const edge = this.edges.from.length;
    addEdge(this.edges, from, to, by);
    if (!this.#isIncremental) return;
    this.#link(edge);
    this.#joinPast(from, to);
    this.#joinFuture(from, to);
  }

  #link(edge: number): void {
    this.#outgoing.link(this.edges.from[edge]!, edge);
    this.#incoming.link(this.edges.to[edge]!, edge);
    this.#linkedCount = edge + 1;
  }

  #propagatePast(node: number): void {
    for (let edge = this.#outgoing.first(node); edge !== NONE; edge = this.#outgoing.next(edge)) {
      this.#joinPast(node, this.edges.to[edge]!);
    }
  }

  #propagateFuture(node: number): void {
    for (let edge = this.#incoming.first(node); edge !== NONE; edge = this.#incoming.next(edge)) {
      this.#joinFuture(this.edges.from[edge]!, node);
    }
  }

  /** Merges the past of `from` into the past of `to`, for an edge between them. */
  #joinPast(from: number, to: number): void {
    const past = this.#past;
    const width = this.#width;
    const theirs = from * width;
    const mine = to * width;
    const targetPrecedesSource = past[theirs + this.#programs.program[to]!]! > to;
    if (targetPrecedesSource) this.#hasCycle = true;

    let grown = false;
    for (let p = 0; p < width; p++) {
      const entry = past[theirs + p]!;
      if (entry <= past[mine + p]!) continue;
      past[mine + p] = entry;
      grown = true;
    }

    if (!grown) return;
    this.#grownPast.add(to);
    if (this.#isReader[to] === 1) this.#readsToCheck.add(to);
  }

  /** Merges the future of `to` into the future of `from`, for an edge between them. */
  #joinFuture(from: number, to: number): void {
    const future = this.#future;
    const width = this.#width;
    const mine = from * width;
    const theirs = to * width;

    let grown = false;
    for (let p = 0; p < width; p++) {
      const entry = future[theirs + p]!;
      if (entry >= future[mine + p]!) continue;
      future[mine + p] = entry;
      grown = true;
    }

    if (!grown) return;
    this.#grownFuture.add(from);
    for (const read of this.#readersOf[from] ?? []) this.#readsToCheck.add(read);
  }

  /** Recomputes all clocks from the edges. */
  #rebuildClocks(): ForcedOrder {
    this.#hasCycle = false;
    for (const queue of [this.#grownPast, this.#grownFuture, this.#readsToCheck]) queue.clear();

    const { start, program } = this.#programs;
    const width = this.#width;
    const count = program.length;
    const found = sortTopologically(count, this.edges);
    if (found.kind === "cycle") return { kind: "cycle", cycle: found.edges };
    for (let edge = this.#linkedCount; edge < this.edges.from.length; edge++) this.#link(edge);
    if (!spend(this.#budget, (count + this.edges.from.length) * width)) return { kind: "budget" };

    // At first each clock contains only its node, and the nodes before or after it in its program.
    for (let node = 0; node < count; node++) {
      this.#past.set(start.subarray(0, width), node * width);
      this.#future.set(start.subarray(1, width + 1), node * width);
      this.#past[node * width + program[node]!] = node + 1;
      this.#future[node * width + program[node]!] = node;
    }
    for (const node of found.nodes) this.#propagatePast(node);
    for (const node of found.nodes.toReversed()) this.#propagateFuture(node);
    for (const queue of [this.#grownPast, this.#grownFuture, this.#readsToCheck]) queue.clear();
    return { kind: "order" };
  }

  /** Adds the edges that one read implies for the other writes of its key. */
  #addImpliedEdges(read: number): void {
    const { source, key, program, start } = this.#programs;
    const width = this.#width;
    const write = source[read] ?? INITIAL_VALUE;
    for (const { program: p, nodes } of this.#writesByKey[key[read]!] ?? []) {
      // Rule 1: the last write of program p before the read precedes the returned write. The edge
      // is added only if the clocks do not show this yet.
      if (write >= 0) {
        const until = p === program[read] ? read : this.#past[read * width + p]!;
        const last = nodes[countBelow(nodes, until) - 1];
        if (last !== undefined && last !== write && this.#past[write * width + p]! <= last) {
          this.#addEdge(last, write, read);
        }
      }

      // Rule 2: the first write of program p after the returned write follows the read. Every
      // write comes after the initial value.
      let since = start[p]!;
      if (write >= 0) since = p === program[write] ? write + 1 : this.#future[write * width + p]!;
      const place = countBelow(nodes, since);
      // A cas is itself the next write after the one that it read.
      const next = nodes[place] === read ? nodes[place + 1] : nodes[place];
      if (next !== undefined && this.#future[read * width + p]! > next) {
        this.#addEdge(read, next, read);
      }
    }
  }
}

/** Adjacency lists stored in arrays. Edges must be unlinked in the reverse order of linking. */
class Links {
  readonly #first: Int32Array;
  readonly #next: number[] = [];

  constructor(nodes: number) {
    this.#first = new Int32Array(nodes).fill(NONE);
  }

  first(node: number): number {
    return this.#first[node]!;
  }

  next(edge: number): number {
    return this.#next[edge]!;
  }

  link(node: number, edge: number): void {
    this.#next[edge] = this.first(node);
    this.#first[node] = edge;
  }

  unlink(node: number, edge: number): void {
    this.#first[node] = this.next(edge);
  }
}

/** A queue that holds each node at most once. */
class WorkQueue {
  readonly #waiting: Uint8Array;
  readonly #ring: Int32Array;
  #head = 0;
  #size = 0;

  constructor(nodes: number) {
    this.#waiting = new Uint8Array(nodes);
    this.#ring = new Int32Array(nodes);
  }

  add(node: number): void {
    if (this.#waiting[node] === 1) return;
    this.#waiting[node] = 1;
    this.#ring[(this.#head + this.#size++) % this.#ring.length] = node;
  }

  /** Returns `NONE` if the queue is empty. */
  take(): number {
    if (this.#size === 0) return NONE;
    const node = this.#ring[this.#head]!;
    this.#head = (this.#head + 1) % this.#ring.length;
    this.#size--;
    this.#waiting[node] = 0;
    return node;
  }

  clear(): void {
    while (this.take() !== NONE);
  }
}

/** This many entries take 400 MB, for the past and again for the future. */
const CLOCK_ENTRIES_MAX = 1e8;

/** The writes of one program to one key, ascending. */
interface Writes {
  readonly program: number;
  readonly nodes: number[];
}

const writesOf = ({ to, key, program, keys }: Programs): Writes[][] => {
  const byKey: Writes[][] = Array.from({ length: keys }, () => []);
  for (const [node, value] of to.entries()) {
    if (value === NONE) continue;
    const writesOfKey = byKey[key[node]!];
    const latest = writesOfKey?.at(-1);
    if (latest?.program === program[node]) latest?.nodes.push(node);
    else writesOfKey?.push({ program: program[node]!, nodes: [node] });
  }
  return byKey;
};

/**
 * The reads to which the rules must be applied: every cas, and each program's last read of each
 * value. The edges that an earlier read of the same value implies follow from those of the last.
 */
const lastReaders = ({ program, key, source, to, required }: Programs): number[] => {
  const last = new Map<number, number>();
  const readers: number[] = [];
  let currentProgram = -1;
  const flush = (): void => {
    readers.push(...last.values());
    last.clear();
  };

  for (const [node, write] of source.entries()) {
    if (program[node] !== currentProgram) flush();
    currentProgram = program[node]!;

    // An operation of unknown outcome may not have happened, so it implies nothing.
    const hasKnownSource = write >= INITIAL_VALUE;
    if (!hasKnownSource || required[node] === 0) continue;

    // A value is identified by its write, and an initial value by a negative number for its key.
    const valueId = write >= 0 ? write : -1 - key[node]!;
    if (to[node] === NONE) last.set(valueId, node);
    else readers.push(node);
  }
  flush();
  return readers;
};
