/**
 * Checks whether one process can order all operations that it must see, without storing edges.
 *
 * A view adds only edges into writes that its process has read. So only these writes and the
 * process's own operations need their own clocks; the past of any other node follows from the given
 * order and from the last such write before it in each session. Clocks grow until nothing changes.
 * The result is the same least fixpoint that `views.ts` computes with edges, in time that depends
 * on the operations of the process.
 */

import { type StepBudget, spend } from "./finding.js";
import { type Clock, forEachLastVisible } from "./past.js";
import { FROM_INITIAL, type Sessions, type SessionWrites } from "./sessions.js";
import { addTo, countBelow } from "../base/lists.js";

export type ViewAnswer = "holds" | "broken" | "budget";

/**
 * Adds the given past of a node to a clock. PRAM: its session and the write it read; causal memory:
 * its causal past.
 */
export type AddGivenOrder = (node: number, clock: Clock) => void;

export interface ViewInput {
  readonly sessions: Sessions;
  readonly streams: readonly (readonly SessionWrites[])[];
  readonly given: AddGivenOrder;
  readonly budget: StepBudget;
}

export const checkView = (input: ViewInput, viewer: number): ViewAnswer =>
  new View(input, viewer).run();

class View {
  readonly #input: ViewInput;
  readonly #viewer: number;
  readonly #width: number;
  /** Nodes with their own clocks, sorted by invocation, and by session in ascending order. */
  readonly #nodes: readonly number[];
  readonly #bySession = new Map<number, number[]>();
  readonly #rank = new Map<number, number>();
  /** By rank: the past of the node, without itself. */
  readonly #clocks: Int32Array;
  /** By rank: how much of each session was already merged into the clock. */
  readonly #joined: Int32Array;
  /** By rank: the logical time at which the clock last grew. */
  readonly #grown: Int32Array;
  /** By rank: the logical time at which the clock was last completed. */
  readonly #whole: Int32Array;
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
    this.#joined = new Int32Array(this.#clocks.length);
    this.#grown = new Int32Array(this.#nodes.length).fill(1);
    this.#whole = new Int32Array(this.#nodes.length);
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
        if (!this.#makeWhole(rank, node)) return "budget";
        if (this.#broken || !this.#bind(rank, node)) return "broken";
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
  #makeWhole(rank: number, node: number): boolean {
    const { sessions, budget } = this.#input;
    const clock = this.#clockAt(rank);
    const own = sessions.session[node]!;
    const at = rank * this.#width;
    const since = this.#whole[rank]!;
    let steps = this.#bySession.size;
    let grown = false;

    // Its own session comes first, because that clock already contains most of the others.
    const [before, beforeAt] = this.#lastBefore(own, node);
    if (before !== -1 && this.#grown[before]! > since) {
      steps += this.#width;
      grown = joinInto(clock, this.#clocks, beforeAt);
    }

    for (const session of this.#bySession.keys()) {
      const bound = clock[session]!;
      if (session === own || bound === sessions.start[session]) continue;
      const [other, otherAt] = this.#lastBefore(session, bound);
      if (other === -1) continue;
      const seen = this.#joined[at + session] === bound ? since : 0;
      const known =
        before !== -1 && this.#joined[beforeAt + session] === bound ? this.#whole[before]! : 0;
      this.#joined[at + session] = bound;
      if (this.#grown[other]! <= Math.max(seen, known)) continue;
      steps += this.#width;
      if (joinInto(clock, this.#clocks, otherAt)) grown = true;
    }

    this.#whole[rank] = this.#now;
    if (grown) this.#grow(rank);
    if (clock[own]! > node) this.#broken = true;
    return spend(budget, steps);
  }

  /**
   * The last node before `bound` in a session that has a clock: its rank (-1: none) and the offset
   * of its clock.
   */
  #lastBefore(session: number, bound: number): readonly [number, number] {
    const nodes = this.#bySession.get(session) ?? [];
    const rank = this.#rank.get(nodes[countBelow(nodes, bound) - 1] ?? -1) ?? -1;
    return [rank, rank * this.#width];
  }

  #grow(rank: number): void {
    this.#grown[rank] = ++this.#now;
  }

  /**
   * Makes the other writes to the key that precede a read also precede the write that it returned.
   * Returns false if this is impossible.
   */
  #bind(rank: number, read: number): boolean {
    const { sessions, streams, given } = this.#input;
    const writer = sessions.writer[read]!;
    if (sessions.session[read] !== this.#viewer || writer < FROM_INITIAL) return true;

    const target = this.#rank.get(writer) ?? -1;
    const clock = this.#clockAt(target);
    let possible = true;
    forEachLastVisible(streams[sessions.key[read]!] ?? [], this.#clockAt(rank), (write) => {
      if (write === writer) return;
      const session = sessions.session[write]!;
      if (writer === FROM_INITIAL || (session === sessions.session[writer] && write > writer)) {
        possible = false;
      }
      if (!possible || clock[session]! > write) return;
      given(write, clock);
      clock[session] = Math.max(clock[session]!, write + 1);
      this.#grow(target);
    });
    return possible;
  }
}

const joinInto = (clock: Clock, clocks: Int32Array, at: number): boolean => {
  let grown = false;
  for (let s = 0; s < clock.length; s++) {
    const theirs = clocks[at + s]!;
    if (theirs <= clock[s]!) continue;
    clock[s] = theirs;
    grown = true;
  }
  return grown;
};
