/**
 * Vector clocks that share their equal parts.
 *
 * Each timeout begins a new session, so the number of sessions grows with the history, and clocks
 * with an entry for each would take quadratic time. But two clocks differ only in the few sessions
 * that were running between them. So a clock is an immutable tree whose leaves hold the entries, and
 * every operation skips the branches that both clocks share.
 */

import { countBelow } from "../base/lists.js";
import { Ints } from "../history/growable.js";
import type { StepBudget } from "./finding.js";
import type { Sessions } from "./sessions.js";

/**
 * The place of a tree in its `Clocks`. It stands for the nodes of each session that come before the
 * session's entry.
 */
export type Clock = number;

/** The clock that contains nothing. It is also each of its own branches. */
export const EMPTY: Clock = 0;

/** Each level of a tree takes this many bits of the number of a session. */
const BITS = 4;
const WIDTH = 1 << BITS;
/** This many entries take 400 MB. */
const ENTRIES_MAX = 1e8;
/**
 * A check gives up when its visits have led to so many edges, which take about a gigabyte. That happens
 * if thousands of sessions each write without having seen the others.
 */
export const EDGES_MAX = 3e7;
/** The factor by which the visits of `visitLatest` grow from one pause to the next. */
const PAUSE_GROWTH = 1.25;

/** The nodes that one clock contains, and another one does not. */
export interface Difference {
  readonly past: Clock;
  readonly known: Clock;
}

/** Nodes that are numbered session by session. */
type Numbering = Pick<Sessions, "start" | "session">;

export class Clocks {
  readonly #sessions: Numbering;
  readonly #budget: StepBudget;
  /** A branch is WIDTH consecutive numbers: the places of its branches, or in a leaf the entries. */
  readonly #entries = new Ints(4 * WIDTH);
  /** The bits of a session that lie below the root. */
  readonly #rootShift: number;
  /** The steps that a look at a branch costs: one for each entry that is in use. */
  readonly #branchSteps: number;
  /** Room for one unfinished branch on each level. */
  readonly #drafts: Int32Array;

  /** Each visited entry is charged to `budget`. */
  constructor(sessions: Numbering, budget: StepBudget) {
    const count = sessions.start.length - 1;
    this.#sessions = sessions;
    this.#budget = budget;
    this.#branchSteps = Math.min(WIDTH, count);
    this.#entries.length = WIDTH;

    let levels = 1;
    while (WIDTH ** levels < count) levels++;
    this.#rootShift = BITS * (levels - 1);
    this.#drafts = new Int32Array(WIDTH * levels);
  }

  /** Whether the steps or the memory are used up. The clocks are still right then. */
  get isExhausted(): boolean {
    return this.#budget.steps > this.#budget.stepsMax || this.#entries.length > ENTRIES_MAX;
  }

  /** Charges work that looks at no clock to the same budget. */
  charge(steps: number): void {
    this.#budget.steps += steps;
  }

  /** Runs `use`, and then frees the clocks that it has created. */
  temporarily<Result>(use: () => Result): Result {
    const { length } = this.#entries;
    const result = use();
    this.#entries.length = length;
    return result;
  }

  contains(clock: Clock, node: number): boolean {
    const session = this.#sessions.session[node]!;
    const entries = this.#entries.buffer;
    let at = clock;
    for (let shift = this.#rootShift; shift >= 0; shift -= BITS) {
      at = entries[at + ((session >> shift) & (WIDTH - 1))]!;
    }
    return at > node;
  }

  /** The clock that also contains this node, and the earlier ones of its session. */
  including(clock: Clock, node: number): Clock {
    return this.contains(clock, node) ? clock : this.#include(clock, node, this.#rootShift);
  }

  #include(branch: number, node: number, shift: number): number {
    const i = (this.#sessions.session[node]! >> shift) & (WIDTH - 1);
    const changed =
      shift === 0 ? node + 1 : this.#include(this.#entries.buffer[branch + i]!, node, shift - BITS);
    const copy = this.#add(this.#entries.buffer, branch);
    this.#entries.buffer[copy + i] = changed;
    return copy;
  }

  /** Whether `clock` contains everything that `other` does. */
  covers(clock: Clock, other: Clock, shift = this.#rootShift): boolean {
    if (clock === other || other === EMPTY) return true;
    const entries = this.#entries.buffer;
    this.#budget.steps += this.#branchSteps;
    for (let i = 0; i < WIDTH; i++) {
      const ours = entries[clock + i]!;
      const theirs = entries[other + i]!;
      if (ours === theirs) continue;
      if (shift === 0 ? ours < theirs : !this.covers(ours, theirs, shift - BITS)) return false;
    }
    return true;
  }

  /** The clock that contains what either of these does. */
  merge(a: Clock, b: Clock, shift = this.#rootShift): Clock {
    if (a === b || b === EMPTY) return a;
    if (a === EMPTY) return b;

    const entries = this.#entries.buffer;
    const draft = (shift / BITS) * WIDTH;
    let isA = true;
    let isB = true;
    for (let i = 0; i < WIDTH; i++) {
      const ofA = entries[a + i]!;
      const ofB = entries[b + i]!;
      const merged =
        shift === 0 || ofA === ofB ? Math.max(ofA, ofB) : this.merge(ofA, ofB, shift - BITS);
      this.#drafts[draft + i] = merged;
      isA &&= merged === ofA;
      isB &&= merged === ofB;
    }
    this.#budget.steps += this.#branchSteps;

    // Of two equal branches everybody takes the older one, so that they soon share it.
    if (isA && isB) return Math.min(a, b);
    if (isA || isB) return isA ? a : b;
    return this.#add(this.#drafts, draft);
  }

  /**
   * Finds in each session the last of `nodes` that is in `past`, unless it is also in `known`, and
   * calls `visit` with it. The latest sessions come first. Stops if `visit` returns true, and returns
   * whether it did. `nodes` must be ascending, and only the first `count` of them are looked at.
   */
  visitLast(
    nodes: Int32Array,
    { past, known }: Difference,
    visit: (node: number) => boolean | void,
    count = nodes.length,
  ): boolean {
    const { start } = this.#sessions;
    const entries = this.#entries.buffer;

    // `nodes[low]` to `nodes[high - 1]` are those of the sessions below this branch.
    const descend = (
      ours: number,
      theirs: number,
      shift: number,
      firstSession: number,
      low: number,
      high: number,
    ): boolean => {
      this.#budget.steps += this.#branchSteps;
      let end = high;
      for (let i = WIDTH - 1; i >= 0 && low < end; i--) {
        const seen = entries[ours + i]!;
        const skipped = entries[theirs + i]!;
        if (seen === skipped || seen === EMPTY || (shift === 0 && seen < skipped)) continue;

        const session = firstSession + (i << shift);
        if (shift === 0) {
          end = countBelow(nodes, seen, low, end);
          const isNew = end > low && nodes[end - 1]! >= Math.max(skipped, start[session]!);
          if (isNew && visit(nodes[end - 1]!) === true) return true;
          continue;
        }

        const nextSession = Math.min(start.length - 1, session + (1 << shift));
        const to = countBelow(nodes, start[nextSession]!, low, end);
        end = countBelow(nodes, start[session]!, low, to);
        if (end < to && descend(seen, skipped, shift - BITS, session, end, to)) return true;
      }
      return false;
    };
    return past !== known && descend(past, known, this.#rootShift, 0, 0, count);
  }

  /**
   * Like `visitLast`, but may leave out nodes in the past of one that it has visited. It creates
   * clocks, which the caller can free with `temporarily`.
   *
   * A new session knows nothing, so its clock differs from others in every session that there has
   * been. A few nodes of the latest sessions mostly stand for all of those.
   */
  visitLatest(
    nodes: Int32Array,
    { past, known }: Difference,
    pastOf: (node: number) => Clock,
    visit: (node: number) => boolean | void,
  ): void {
    const { session, start } = this.#sessions;
    let covered = known;
    let left = nodes.length;
    let visits = 0;
    let nextPause = 1;
    let isStopped = false;

    // To leave out a past, the search pauses and descends anew. Where that does not help, it does so
    // ever more rarely.
    const visitUntilPause = (node: number): boolean => {
      isStopped = visit(node) === true;
      if (++visits < nextPause) return isStopped;

      nextPause = Math.ceil(PAUSE_GROWTH * visits);
      covered = this.merge(covered, pastOf(node));
      left = countBelow(nodes, start[session[node]!]!, 0, left);
      return true;
    };
    while (this.visitLast(nodes, { past, known: covered }, visitUntilPause, left)) {
      if (isStopped) return;
    }
  }

  /** Stores a copy of the branch at `source[from]`, and returns its place. */
  #add(source: Int32Array, from: number): number {
    const entries = this.#entries;
    const place = entries.length;
    if (place === entries.buffer.length) entries.reserve(2 * place);

    const { buffer } = entries;
    for (let i = 0; i < WIDTH; i++) buffer[place + i] = source[from + i]!;
    entries.length += WIDTH;
    this.#budget.steps += this.#branchSteps;
    return place;
  }
}
