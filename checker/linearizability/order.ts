/**
 * Tries to find an order of a register's operations quickly: depth-first, with reads of the current
 * value placed immediately, other operations in order of invocation, and without remembering failed
 * attempts. Most linearizable registers need no more, and preparing the general search
 * (`search.ts`) would take longer.
 *
 * Sound: an order that it finds is a proof. Not complete: it gives up after a few steps per
 * operation.
 */

import { NONE, INIT, markRelevant, type RegisterNumbers } from "./register-history.js";

/** Number of operations to look at, per operation of the history, before it gives up. */
const LOOKS_PER_OPERATION = 30;

/** Whether it found an order. False proves nothing. */
export function findsOrder(columns: RegisterNumbers): boolean {
  const n = columns.from.length;
  const buffers = n <= REUSED_MAX ? REUSED : createBuffers(n);
  const completed = sortCompletions(columns.end, buffers.byEnd);
  if (completed === null) return false;

  linkEvents(columns, markRelevant(columns), completed, buffers);
  return new Attempt(columns, completed, buffers).succeeds();
}

const createBuffers = (n: number) => ({
  byEnd: new Int32Array(n),
  next: new Int32Array(2 * n + 1),
  previous: new Int32Array(2 * n + 1),
  placed: new Int32Array(n),
  before: new Int32Array(n),
});
type Buffers = ReturnType<typeof createBuffers>;

/**
 * Registers with up to this many operations share their buffers, because new memory takes as long
 * as the check.
 */
const REUSED_MAX = 4096;
const REUSED = createBuffers(REUSED_MAX);

/**
 * Fills `byEnd` with the completed operations, in the order of their completions, and returns their
 * number. Returns null if operations are open for so long that sorting would be slow.
 */
function sortCompletions(end: Float64Array, byEnd: Int32Array): number | null {
  let completed = 0;
  let left = LOOKS_PER_OPERATION * end.length;
  for (let i = 0; i < end.length; i++) {
    const until = end[i]!;
    if (until === Number.POSITIVE_INFINITY) continue;

    // Insertion sort: the completions are almost sorted, because only concurrent operations are out
    // of order.
    let at = completed++;
    for (; at > 0 && end[byEnd[at - 1]!]! > until; at--) {
      byEnd[at] = byEnd[at - 1]!;
      if (--left < 0) return null;
    }
    byEnd[at] = i;
  }
  return completed;
}

/**
 * Links invocations (position) and completions (position + n) in the order of their events, as a
 * ring with the head 2n.
 */
function linkEvents(
  { start, end }: RegisterNumbers,
  keep: Uint8Array,
  completed: number,
  buffers: Buffers,
): void {
  const { byEnd, next, previous } = buffers;
  const n = start.length;

  let last = 2 * n;
  for (let begun = 0, ended = 0; begun < n || ended < completed; ) {
    const isCompletion = begun === n || (ended < completed && end[byEnd[ended]!]! < start[begun]!);
    const moment = isCompletion ? n + byEnd[ended++]! : begun++;
    if (!isCompletion && keep[moment] === 0) continue;
    next[last] = moment;
    previous[moment] = last;
    last = moment;
  }
  next[last] = 2 * n;
  previous[2 * n] = last;
}

/**
 * The events as a linked list. An operation is removed when it is placed, and inserted again when
 * that is undone.
 */
class Attempt {
  readonly #from: Int32Array;
  readonly #to: Int32Array;
  readonly #end: Float64Array;
  readonly #n: number;
  /** The head of the ring, which stands before the first event. */
  readonly #head: number;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** The operations placed so far, and the state before each. */
  readonly #placed: Int32Array;
  readonly #before: Int32Array;
  #depth = 0;
  #state = INIT;
  /** Number of completed operations that are not placed yet. */
  #owed: number;
  /** The number of looks that are left before it gives up. */
  #looks: number;

  constructor({ from, to, end }: RegisterNumbers, completed: number, buffers: Buffers) {
    this.#from = from;
    this.#to = to;
    this.#end = end;
    const n = from.length;
    this.#n = n;
    this.#head = 2 * n;
    this.#next = buffers.next;
    this.#previous = buffers.previous;
    this.#placed = buffers.placed;
    this.#before = buffers.before;
    this.#owed = completed;
    this.#looks = LOOKS_PER_OPERATION * n;
  }

  succeeds(): boolean {
    let after = this.#head;
    while (this.#owed > 0 && this.#looks > 0) {
      let chosen = after === this.#head ? this.#read() : NONE;
      if (chosen === NONE) chosen = this.#change(after);
      if (chosen !== NONE) {
        this.#place(chosen);
        after = this.#head;
        continue;
      }

      // Placing a read of the current value is never wrong: whatever follows it can follow it later
      // as well.
      do {
        if (this.#depth === 0) return false;
        after = this.#takeBack();
      } while (this.#to[after] === NONE);
    }
    return this.#owed === 0;
  }

  /** The first open read of the current value, or NONE. */
  #read(): number {
    for (let i = this.#next[this.#head]!; i < this.#n; i = this.#next[i]!) {
      this.#looks--;
      if (this.#to[i] === NONE && this.#from[i] === this.#state) return i;
    }
    return NONE;
  }

  /** The first open write, or cas that fits, that follows the operation `after`; or NONE. */
  #change(after: number): number {
    for (let i = this.#next[after]!; i < this.#n; i = this.#next[i]!) {
      this.#looks--;
      if (this.#to[i] === NONE) continue;
      if (this.#from[i] === NONE || this.#from[i] === this.#state) return i;
    }
    return NONE;
  }

  #place(i: number): void {
    this.#placed[this.#depth] = i;
    this.#before[this.#depth++] = this.#state;
    const made = this.#to[i]!;
    if (made !== NONE) this.#state = made;

    this.#remove(i);
    if (this.#end[i] === Number.POSITIVE_INFINITY) return;
    this.#remove(this.#n + i);
    this.#owed--;
  }

  /**
   * Undoes the last placement. Operations are inserted again in reverse order, so each returns to
   * its old place.
   */
  #takeBack(): number {
    const i = this.#placed[--this.#depth]!;
    this.#state = this.#before[this.#depth] ?? INIT;
    if (this.#end[i] !== Number.POSITIVE_INFINITY) {
      this.#putBack(this.#n + i);
      this.#owed++;
    }
    this.#putBack(i);
    return i;
  }

  #remove(moment: number): void {
    const previous = this.#previous[moment]!;
    const next = this.#next[moment]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #putBack(moment: number): void {
    this.#next[this.#previous[moment]!] = moment;
    this.#previous[this.#next[moment]!] = moment;
  }
}
