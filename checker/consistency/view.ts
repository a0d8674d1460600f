/**
 * Checks whether one process can order all operations that it must see, without storing edges.
 *
 * The process is the *viewer*, and its *view* is the order of all writes and its own reads. The
 * *given order* is the part of the view that the model prescribes (see `views.ts`).
 *
 * A view adds only edges into writes that the viewer has read. So only these writes and the
 * viewer's operations need their own clocks. The past of any other node follows from the given
 * order, and from the last node with a clock before it in each session. Clocks grow until nothing
 * changes. The result is the same least fixpoint that `views.ts` computes with edges, in time that
 * depends on the number of the viewer's operations.
 */

import { addTo, countBelow } from "../base/lists.js";
import { type StepBudget, spend } from "./finding.js";
import { type Clock, forEachLastVisible } from "./past.js";
import { FROM_INITIAL, type Sessions, type SessionWrites } from "./sessions.js";

export type ViewAnswer = "holds" | "broken" | "budget";

/**
 * Adds to a clock what precedes a node in the given order. For PRAM this is the node's session and
 * the write that the node read. For causal memory it is the node's causal past.
 */
export type AddGivenOrder = (node: number, clock: Clock) => void;

export interface ViewInput {
  readonly sessions: Sessions;
  /** For each key, the writes of each session that writes the key. */
  readonly streams: readonly (readonly SessionWrites[])[];
  readonly given: AddGivenOrder;
  readonly budget: StepBudget;
}

export const checkView = (input: ViewInput, viewer: number): ViewAnswer =>
  new View(input, viewer).run();

/** The rank of a node that has no clock of its own. */
const NO_RANK = -1;

class View {
  readonly #input: ViewInput;
  readonly #viewer: number;
  /** The number of sessions, which is the number of entries in a clock. */
  readonly #width: number;
  /** The nodes with their own clocks, sorted by invocation. A node's index here is its *rank*. */
  readonly #nodes: readonly number[];
  /** The same nodes by session, in ascending order. */
  readonly #bySession = new Map<number, number[]>();
  readonly #rank = new Map<number, number>();
  /** By rank: the past of the node, without itself. */
  readonly #clocks: Int32Array;
  /** By rank: how much of each session was already merged into the clock. */
  readonly #mergedUntil: Int32Array;
  /** By rank: the logical time at which the clock last grew. */
  readonly #grownAt: Int32Array;
  /** By rank: the logical time at which the clock was last completed. */
  readonly #completedAt: Int32Array;
  /** The logical time, which advances whenever a clock grows. */
  #now = 1;
  #broken = false;

  constructor(input: ViewInput, viewer: number) {
    const { sessions } = input;
    this.#input = input;
    this.#viewer = viewer;
    this.#width = sessions.processes.length;

    const nodes = new Set<number>();
    for (let node = sessions.start[viewer]!; node < sessions.start[viewer + 1]!; node++) {
      nodes.add(node);
      const writer = sessions.writer[node] ?? FROM_INITIAL;
      if (writer >= 0) nodes.add(writer);
    }
    for (const node of [...nodes].sort((a, b) => a - b)) {
      const session = sessions.session[node]!;
      addTo(this.#bySession, session, node);
    }

    const invoked = (node: number): number => sessions.op[node]?.invoked ?? 0;
    this.#nodes = [...nodes].sort((a, b) => invoked(a) - invoked(b) || a - b);
    for (const [rank, node] of this.#nodes.entries()) this.#rank.set(node, rank);

    this.#clocks = new Int32Array(this.#nodes.length * this.#width);
    this.#mergedUntil = new Int32Array(this.#clocks.length);
    this.#grownAt = new Int32Array(this.#nodes.length).fill(1);
    this.#completedAt = new Int32Array(this.#nodes.length);
  }

  run(): ViewAnswer {
    const { sessions, given, budget } = this.#input;
    if (!spend(budget, this.#clocks.length)) return "budget";
    for (const [rank, node] of this.#nodes.entries()) {
      const clock = this.#clockAt(rank);
      clock.set(sessions.start.subarray(0, this.#width));
      given(node, clock);
    }

    for (;;) {
      const before = this.#now;
      for (const [rank, node] of this.#nodes.entries()) {
        if (!this.#completeClock(rank, node)) return "budget";
        if (this.#broken || !this.#orderVisibleWrites(rank, node)) return "broken";
      }
      if (this.#now === before) return "holds";
    }
  }

  #clockAt(rank: number): Clock {
    return this.#clocks.subarray(rank * this.#width, (rank + 1) * this.#width);
  }

  /**
   * Merges the clocks of the preceding nodes into a node's clock. Returns false if the budget is
   * exhausted.
   */
  #completeClock(rank: number, node: number): boolean {
    const { sessions, budget } = this.#input;
    const clock = this.#clockAt(rank);
    const ownSession = sessions.session[node]!;
    const offset = rank * this.#width;
    const completedAt = this.#completedAt[rank]!;
    let steps = this.#bySession.size;
    let grown = false;

    // The node's own session comes first, because the clock of the previous node in that session
    // already contains most of the other clocks.
    const [previous, previousOffset] = this.#lastBefore(ownSession, node);
    if (previous !== NO_RANK && this.#grownAt[previous]! > completedAt) {
      steps += this.#width;
      grown = joinInto(clock, this.#clocks, previousOffset);
    }

    for (const session of this.#bySession.keys()) {
      const bound = clock[session]!;
      if (session === ownSession || bound === sessions.start[session]) continue;
      const [other, otherOffset] = this.#lastBefore(session, bound);
      if (other === NO_RANK) continue;

      // The other clock may have been merged before, into this clock or into the previous node's.
      // It must be merged again only if it has grown since then. Time 0 means never.
      const mergedHereAt = this.#mergedUntil[offset + session] === bound ? completedAt : 0;
      const previousHasMerged =
        previous !== NO_RANK && this.#mergedUntil[previousOffset + session] === bound;
      const mergedByPreviousAt = previousHasMerged ? this.#completedAt[previous]! : 0;
      this.#mergedUntil[offset + session] = bound;
      if (this.#grownAt[other]! <= Math.max(mergedHereAt, mergedByPreviousAt)) continue;

      steps += this.#width;
      if (joinInto(clock, this.#clocks, otherOffset)) grown = true;
    }

    this.#completedAt[rank] = this.#now;
    if (grown) this.#markGrown(rank);
    const precedesItself = clock[ownSession]! > node;
    if (precedesItself) this.#broken = true;
    return spend(budget, steps);
  }

  /**
   * Finds the last node with a clock before `bound` in a session. Returns its rank, or `NO_RANK` if
   * there is no such node, and the offset of its clock in `#clocks`.
   */
  #lastBefore(session: number, bound: number): readonly [number, number] {
    const nodes = this.#bySession.get(session) ?? [];
    const last = nodes[countBelow(nodes, bound) - 1];
    const rank = last === undefined ? NO_RANK : this.#rank.get(last)!;
    return [rank, rank * this.#width];
  }

  #markGrown(rank: number): void {
    this.#grownAt[rank] = ++this.#now;
  }

  /**
   * Makes the other writes to the key that precede a read also precede the write that it returned.
   * Returns false if this is impossible.
   */
  #orderVisibleWrites(rank: number, read: number): boolean {
    const { sessions, streams, given } = this.#input;
    const writer = sessions.writer[read]!;
    if (sessions.session[read] !== this.#viewer || writer < FROM_INITIAL) return true;

    const target = this.#rank.get(writer) ?? NO_RANK;
    const clock = this.#clockAt(target);
    let isPossible = true;
    forEachLastVisible(streams[sessions.key[read]!] ?? [], this.#clockAt(rank), (write) => {
      if (write === writer) return;
      const session = sessions.session[write]!;

      // No write can precede the initial value, or an earlier write of its own session.
      const followsWriter = session === sessions.session[writer] && write > writer;
      if (writer === FROM_INITIAL || followsWriter) isPossible = false;
      if (!isPossible || clock[session]! > write) return;
      given(write, clock);
      clock[session] = Math.max(clock[session]!, write + 1);
      this.#markGrown(target);
    });
    return isPossible;
  }
}

/** Merges the clock at `offset` in `clocks` into `clock`. Returns whether `clock` grew. */
const joinInto = (clock: Clock, clocks: Int32Array, offset: number): boolean => {
  let grown = false;
  for (let s = 0; s < clock.length; s++) {
    const theirs = clocks[offset + s]!;
    if (theirs <= clock[s]!) continue;
    clock[s] = theirs;
    grown = true;
  }
  return grown;
};
