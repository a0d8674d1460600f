/**
 * Tries to find an order of a register's operations quickly: depth-first, with reads of the current
 * value placed immediately, other operations in order of invocation, and without remembering failed
 * attempts. Most linearizable registers need no more, and preparing the general search
 * (`search.ts`) would take longer.
 *
 * Sound: an order that is found is a proof. Not complete: the attempt gives up after a few steps
 * per operation.
 */

import { INIT, markRelevant, NONE, type RegisterNumbers } from "./register-history.js";

/** The attempt gives up after this many looks at an operation, per operation of the history. */
const LOOKS_PER_OPERATION = 30;

/** Whether a legal order was found. False proves nothing. */
export function findsOrder(columns: RegisterNumbers): boolean {
  const n = columns.from.length;
  const buffers = n <= REUSED_MAX ? REUSED : createBuffers(n);
  const completed = sortCompletions(columns.end, buffers.byEnd);
  if (completed === null) return false;

  linkEvents(columns, markRelevant(columns), completed, buffers);
  return new DepthFirstSearch(columns, completed, buffers).succeeds();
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
 * Registers with up to this many operations share their buffers, because allocating new ones would
 * take as long as the check.
 */
const REUSED_MAX = 4096;
const REUSED = createBuffers(REUSED_MAX);

/**
 * Fills `byEnd` with the completed operations, in the order of their completions, and returns their
 * number. Returns null if operations are open for so long that sorting would be slow.
 */
function sortCompletions(end: Float64Array, byEnd: Int32Array): number | null {
  let completed = 0;
  let movesLeft = LOOKS_PER_OPERATION * end.length;
  for (let i = 0; i < end.length; i++) {
    const until = end[i]!;
    if (until === Number.POSITIVE_INFINITY) continue;

    // Insertion sort: the completions are almost sorted, because only concurrent operations are out
    // of order.
    let at = completed++;
    for (; at > 0 && end[byEnd[at - 1]!]! > until; at--) {
      byEnd[at] = byEnd[at - 1]!;
      if (--movesLeft < 0) return null;
    }
    byEnd[at] = i;
  }
  return completed;
}

/**
 * Links the events in the order of the history, as a ring. With n operations, the invocation of
 * operation i is the event i, its completion is n + i, and the head of the ring is 2n. So a walk
 * from the head visits the operations that can come next until it meets an event of n or more.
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
    const event = isCompletion ? n + byEnd[ended++]! : begun++;
    if (!isCompletion && keep[event] === 0) continue;
    next[last] = event;
    previous[event] = last;
    last = event;
  }
  next[last] = 2 * n;
  previous[2 * n] = last;
}

/**
 * One depth-first search over the ring of `linkEvents`. The events of an operation are removed when
 * it is placed, and inserted again when that is undone.
 */
class DepthFirstSearch {
  readonly #from: Int32Array;
  readonly #to: Int32Array;
  readonly #end: Float64Array;
  readonly #count: number;
  /** The head of the ring, which stands before the first event. */
  readonly #head: number;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** The operations placed so far, as a stack of `#depth` entries. */
  readonly #placed: Int32Array;
  /** The state before each of the placed operations. */
  readonly #stateBefore: Int32Array;
  #depth = 0;
  #state = INIT;
  /** Number of completed operations that are not placed yet. */
  #unplacedCompleted: number;
  /** The number of looks that are left before the attempt gives up. */
  #looksLeft: number;

  constructor({ from, to, end }: RegisterNumbers, completed: number, buffers: Buffers) {
    this.#from = from;
    this.#to = to;
    this.#end = end;
    const n = from.length;
    this.#count = n;
    this.#head = 2 * n;
    this.#next = buffers.next;
    this.#previous = buffers.previous;
    this.#placed = buffers.placed;
    this.#stateBefore = buffers.before;
    this.#unplacedCompleted = completed;
    this.#looksLeft = LOOKS_PER_OPERATION * n;
  }

  succeeds(): boolean {
    // The next operation is looked for behind this event: the head of the ring, or the operation
    // that was just taken back.
    let after = this.#head;
    while (this.#unplacedCompleted > 0 && this.#looksLeft > 0) {
      let chosen = after === this.#head ? this.#findRead() : NONE;
      if (chosen === NONE) chosen = this.#findChange(after);
      if (chosen !== NONE) {
        this.#place(chosen);
        after = this.#head;
        continue;
      }

      // Backtrack to the latest write or cas. Placing a read of the current value is never wrong,
      // so a read has no alternative to try.
      do {
        if (this.#depth === 0) return false;
        after = this.#takeBack();
      } while (this.#to[after] === NONE);
    }
    return this.#unplacedCompleted === 0;
  }

  /** The first open read of the current value, or NONE. */
  #findRead(): number {
    for (let i = this.#next[this.#head]!; i < this.#count; i = this.#next[i]!) {
      this.#looksLeft--;
      if (this.#to[i] === NONE && this.#from[i] === this.#state) return i;
    }
    return NONE;
  }

  /** The first open write, or cas that fits, that follows the operation `after`; or NONE. */
  #findChange(after: number): number {
    for (let i = this.#next[after]!; i < this.#count; i = this.#next[i]!) {
      this.#looksLeft--;
      if (this.#to[i] === NONE) continue;
      if (this.#from[i] === NONE || this.#from[i] === this.#state) return i;
    }
    return NONE;
  }

  #place(i: number): void {
    this.#placed[this.#depth] = i;
    this.#stateBefore[this.#depth++] = this.#state;
    const written = this.#to[i]!;
    if (written !== NONE) this.#state = written;

    this.#remove(i);
    if (this.#end[i] === Number.POSITIVE_INFINITY) return;
    this.#remove(this.#count + i);
    this.#unplacedCompleted--;
  }

  /**
   * Undoes the last placement. Operations are inserted again in reverse order, so each returns to
   * its old place.
   */
  #takeBack(): number {
    const i = this.#placed[--this.#depth]!;
    this.#state = this.#stateBefore[this.#depth] ?? INIT;
    if (this.#end[i] !== Number.POSITIVE_INFINITY) {
      this.#putBack(this.#count + i);
      this.#unplacedCompleted++;
    }
    this.#putBack(i);
    return i;
  }

  #remove(event: number): void {
    const previous = this.#previous[event]!;
    const next = this.#next[event]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #putBack(event: number): void {
    this.#next[this.#previous[event]!] = event;
    this.#previous[this.#next[event]!] = event;
  }
}
