/**
 * The search of Wing and Gong (1993) with Lowe's memory of visited states ("Testing for
 * linearizability", 2017): places one operation after the other, in order of invocation, and
 * backtracks when one completes that is not placed.
 *
 * It complements `search.ts`, which delays every operation as long as it can. An operation of
 * unknown outcome usually took effect at once or never, and a queue shows that only much later.
 * Both searches are sound and complete.
 *
 * This search skips what cannot help: the alternatives to a read that matches the state, and
 * operations of unknown outcome that change nothing or that equal an earlier one that is not
 * placed. A visited node takes 24 bytes however long the history is, because its set of placed
 * operations is not stored: it is the node's path in the search tree.
 */

import { Ints } from "../history/growable.js";
import { mixHash } from "../model/state.js";
import { LOST, NO_STEP } from "./automaton.js";
import type { SearchInput } from "./levels.js";
import { type Answer, NUMBERS_MAX, type Searcher } from "./search.js";

/** A node of the search tree is WIDTH consecutive numbers. These are their offsets. */
const PARENT = 0;
const OPERATION = 1;
const STATE = 2;
const HASH = 3;
const WIDTH = 4;
const ROOT = 0;
const NONE = -1;
/** Work is counted in looks at an operation or a node. This many looks make one step. */
const LOOKS_PER_STEP = 16;
/**
 * The most memory for each number of the nodes. It is needed when the nodes and their hash table
 * double, because the old arrays then exist beside the new ones.
 */
const PEAK_PER_NUMBER = 3.5;

export class Backtracking implements Searcher {
  answer: Answer = "unknown";
  exhausted = false;
  stuckAt = NONE;
  stuckState = 0;
  readonly #input: SearchInput;
  readonly #count: number;
  /**
   * The events that are not placed, as a doubly linked ring. With n operations, the invocation of
   * operation i is the event i, its completion is n + i, and the head of the ring is 2n.
   */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #isRead: Uint8Array;
  /** For an operation of unknown outcome, the previous such operation of its class, or NONE. */
  readonly #earlierTwin: Int32Array;
  readonly #isPlaced: Uint8Array;
  readonly #nodes = new Ints();
  /** Hash table of the nodes, with linear probing. ROOT marks a free place. */
  #table = new Int32Array(64);
  #current = ROOT;
  /** The node that first reached `stuckAt`. */
  #furthest = ROOT;
  /**
   * `#advance` continues behind this event. It is the operation that was taken back last, or the
   * head of the ring if the current node is new.
   */
  #resume: number;
  /** Hash of the set of placed operations. */
  #placedHash = 0;
  /** The number of operations that have completed and are not placed yet. */
  #unplacedCompleted = 0;
  #looks = 0;

  constructor(input: SearchInput) {
    const { automaton, start, end } = input;
    const n = automaton.classOf.length;
    this.#input = input;
    this.#count = n;
    this.#next = new Int32Array(2 * n + 1);
    this.#previous = new Int32Array(2 * n + 1);
    this.#isRead = new Uint8Array(n);
    this.#earlierTwin = new Int32Array(n).fill(NONE);
    this.#isPlaced = new Uint8Array(n);

    const byEnd: number[] = [];
    const lastOfClass = new Map<number, number>();
    for (let i = 0; i < n; i++) {
      const cls = automaton.classOf[i]!;
      if (automaton.effects[cls] === "read") this.#isRead[i] = 1;
      if (end[i] !== Number.POSITIVE_INFINITY) {
        byEnd.push(i);
      } else {
        this.#earlierTwin[i] = lastOfClass.get(cls) ?? NONE;
        lastOfClass.set(cls, i);
      }
    }
    byEnd.sort((a, b) => end[a]! - end[b]!);
    this.#unplacedCompleted = byEnd.length;

    // Merge the invocations and the completions into the ring, in the order of the history.
    const head = 2 * n;
    let last = head;
    for (let begun = 0, ended = 0; ended < byEnd.length; ) {
      const isCompletion = begun === n || end[byEnd[ended]!]! < start[begun]!;
      const event = isCompletion ? n + byEnd[ended++]! : begun++;
      this.#previous[event] = last;
      this.#next[last] = event;
      last = event;
    }
    this.#next[last] = head;
    this.#resume = head;

    // The root has no parent and no operation, and the initial state.
    for (const number of [NONE, NONE, 0, 0]) this.#nodes.push(number);
  }

  get steps(): number {
    return Math.ceil(this.#looks / LOOKS_PER_STEP);
  }

  get reached(): number {
    return this.stuckAt === NONE ? 0 : this.#input.end[this.stuckAt]!;
  }

  /** The positions in the order that got furthest. If the answer is "valid", a linearization. */
  get order(): number[] {
    const nodes: Int32Array = this.#nodes.buffer;
    const order: number[] = [];
    const last = this.answer === "valid" ? this.#current : this.#furthest;
    for (let node = last; node !== ROOT; node = nodes[node + PARENT]!) {
      order.push(nodes[node + OPERATION]!);
    }
    return order.reverse();
  }

  get weight(): number {
    return PEAK_PER_NUMBER * this.#nodes.length;
  }

  run(stepsMax: number, numbersMax = NUMBERS_MAX): Answer {
    const { automaton } = this.#input;
    const until = this.#looks + stepsMax * LOOKS_PER_STEP;
    const head = 2 * this.#count;
    while (this.answer === "unknown" && !this.exhausted && this.#looks < until) {
      if (this.#unplacedCompleted === 0) this.answer = "valid";
      else if (this.#advance()) this.#resume = head;
      else if (this.#current === ROOT) this.answer = "invalid";
      else this.#takeBack();
      this.exhausted = this.weight + automaton.weight > numbersMax;
    }
    return this.answer;
  }

  /**
   * Moves to the next child of the current node that was not visited. Returns false if there is
   * none.
   */
  #advance(): boolean {
    const { automaton, end, pruner = null, mayComeNext } = this.#input;
    const n = this.#count;
    const next = this.#next;
    const state = this.#nodes.buffer[this.#current + STATE]!;
    const isNew = this.#resume === 2 * n;

    // A read that matched has been tried and has failed. No alternative can do better, because
    // whatever can follow instead of such a read can also follow after it.
    if (!isNew && this.#isRead[this.#resume] === 1) return false;

    // Try the reads that have begun before the first completion.
    let event = next[this.#resume]!;
    for (; event < n; event = next[event]!) {
      this.#looks++;
      if (!isNew || this.#isRead[event] === 0) continue;
      if (automaton.next(state, automaton.classOf[event]!) !== NO_STEP) {
        return this.#visit(event, state);
      }
    }

    // The operation of that completion must be placed before anything that begins later.
    const due = event - n;
    if (this.stuckAt === NONE || end[due]! > end[this.stuckAt]!) {
      this.stuckAt = due;
      this.stuckState = state;
      this.#furthest = this.#current;
    }
    if (isNew && pruner?.allows(automaton.stateOf(state), due, end[due]!) === false) return false;

    // Try the other operations that have begun.
    for (let i = next[this.#resume]!; i < n; i = next[i]!) {
      const isTwinWaiting =
        this.#earlierTwin[i] !== NONE && this.#isPlaced[this.#earlierTwin[i]!] === 0;
      if (this.#isRead[i] === 1 || isTwinWaiting) continue;
      if (mayComeNext?.(i, this.#isPlaced, end[due]!) === false) continue;

      const after = automaton.next(state, automaton.classOf[i]!);
      if (after === NO_STEP) continue;
      const isOptional = end[i] === Number.POSITIVE_INFINITY;
      if (isOptional && (after === state || after === LOST)) continue;
      if (this.#visit(i, after)) return true;
    }
    return false;
  }

  /** Places an operation, unless the same operations have led to the same state before. */
  #visit(i: number, state: number): boolean {
    const { automaton } = this.#input;
    const hash = mixHash(this.#placedHash ^ hashPosition(i), automaton.hashOf?.(state) ?? state);
    const nodes = this.#nodes;
    const mask = this.#table.length - 1;
    this.#looks += LOOKS_PER_STEP / 2;

    let at = hash & mask;
    for (; this.#table[at] !== ROOT; at = (at + 1) & mask) {
      const known = this.#table[at]!;
      this.#looks++;
      if (nodes.buffer[known + HASH] !== hash) continue;

      const other = nodes.buffer[known + STATE]!;
      const isSameState = other === state || automaton.isAlike?.(other, state) === true;
      if (isSameState && this.#hasSameOperations(known, i)) return false;
    }

    const node = nodes.length;
    this.#table[at] = node;
    nodes.push(this.#current);
    nodes.push(i);
    nodes.push(state);
    nodes.push(hash);
    const isTableHalfFull = 2 * nodes.length > WIDTH * mask;
    if (isTableHalfFull) this.#growTable();

    this.#current = node;
    this.#placedHash ^= hashPosition(i);
    this.#isPlaced[i] = 1;
    this.#unlink(i);
    if (this.#input.end[i] !== Number.POSITIVE_INFINITY) {
      this.#unlink(this.#count + i);
      this.#unplacedCompleted--;
    }
    return true;
  }

  /**
   * Whether the operations on the path to `node` are exactly those of the current node plus the
   * operation `i`. Walks up both paths in step, until they meet in a common ancestor.
   */
  #hasSameOperations(node: number, i: number): boolean {
    const nodes = this.#nodes.buffer;
    let theirs = node;
    let ours = this.#current;

    // Paths have no repetitions, so two of the same length have the same operations if one contains
    // the other.
    while (nodes[theirs + PARENT] !== ours) {
      const operation = nodes[theirs + OPERATION]!;
      if (ours === ROOT || theirs === ROOT) return false;
      if (operation !== i && this.#isPlaced[operation] === 0) return false;

      this.#looks++;
      theirs = nodes[theirs + PARENT]!;
      ours = nodes[ours + PARENT]!;
    }
    return nodes[theirs + OPERATION] === i || this.#isPlaced[nodes[theirs + OPERATION]!] === 1;
  }

  #growTable(): void {
    const table = new Int32Array(2 * this.#table.length);
    this.#table = table;

    const { buffer, length } = this.#nodes;
    for (let node = WIDTH; node < length; node += WIDTH) {
      let at = buffer[node + HASH]! & (table.length - 1);
      while (table[at] !== ROOT) at = (at + 1) & (table.length - 1);
      table[at] = node;
    }
  }

  /**
   * Undoes the last placement. Its events are linked again in the reverse order of their removal,
   * so each returns to its old place.
   */
  #takeBack(): void {
    const i = this.#nodes.buffer[this.#current + OPERATION]!;
    this.#resume = i;
    this.#current = this.#nodes.buffer[this.#current + PARENT]!;
    this.#placedHash ^= hashPosition(i);
    this.#isPlaced[i] = 0;
    if (this.#input.end[i] !== Number.POSITIVE_INFINITY) {
      this.#link(this.#count + i);
      this.#unplacedCompleted++;
    }
    this.#link(i);
  }

  #unlink(event: number): void {
    this.#next[this.#previous[event]!] = this.#next[event]!;
    this.#previous[this.#next[event]!] = this.#previous[event]!;
  }

  #link(event: number): void {
    this.#next[this.#previous[event]!] = event;
    this.#previous[this.#next[event]!] = event;
  }
}

const hashPosition = (i: number): number => mixHash(mixHash(0, i), i);
