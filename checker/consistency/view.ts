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

import { countBelow } from "../base/lists.js";
import { type Clock, type Clocks, EMPTY } from "./clocks.js";
import { FROM_INITIAL, IS_WRITE, type NodesByKey, type Sessions } from "./sessions.js";

export type ViewAnswer = "holds" | "broken" | "budget";

export interface ViewInput {
  readonly sessions: Sessions;
  readonly writes: NodesByKey;
  readonly clocks: Clocks;
  /**
   * What precedes a node in the given order. For PRAM this is the node's session and the write that
   * the node read. For causal memory it is the node's causal past.
   */
  readonly given: (node: number) => Clock;
}

export const checkView = (input: ViewInput, viewer: number): ViewAnswer =>
  input.clocks.temporarily(() => new View(input, viewer).run());

const NEVER = -1;
/** A past that is made of more others than this is completed again in every round. */
const SOURCES_MAX = 8;

class View {
  readonly #input: ViewInput;
  readonly #viewer: number;
  /** The nodes with their own clocks, ascending. A node's index here is its *rank*. */
  readonly #nodes: Int32Array;
  /** By rank: the past of the node, without itself. */
  readonly #pasts: Int32Array;
  /** How often a past has grown. It serves as the time of the following columns. */
  #growths = 0;
  /** By rank: when the past last grew, or 0 if it has only the given order. */
  readonly #grownAt: Int32Array;
  /** By rank: when the past was last completed, or `NEVER`. */
  readonly #completedAt: Int32Array;
  /** By rank: when the writes in the past were last ordered, or `NEVER`. */
  readonly #orderedAt: Int32Array;
  /** By rank: the number of pasts that went into the last completion, which are its *sources*. */
  readonly #sourceCounts: Int32Array;
  /** For each rank, `SOURCES_MAX` places for the ranks of its sources. */
  readonly #sources: Int32Array;

  constructor(input: ViewInput, viewer: number) {
    const { start, writer } = input.sessions;
    this.#input = input;
    this.#viewer = viewer;

    const nodes = new Set<number>();
    for (let node = start[viewer]!; node < start[viewer + 1]!; node++) {
      nodes.add(node);
      if (writer[node]! >= 0) nodes.add(writer[node]!);
    }
    this.#nodes = Int32Array.from(nodes).sort();
    this.#pasts = this.#nodes.map((node) => input.given(node));
    this.#grownAt = new Int32Array(nodes.size);
    this.#completedAt = new Int32Array(nodes.size).fill(NEVER);
    this.#orderedAt = new Int32Array(nodes.size).fill(NEVER);
    this.#sourceCounts = new Int32Array(nodes.size);
    this.#sources = new Int32Array(SOURCES_MAX * nodes.size);
  }

  run(): ViewAnswer {
    const { sessions, clocks } = this.#input;
    const nodes = this.#nodes;

    // In the order of time, most of what a past depends on is complete before it.
    const invoked = nodes.map((node) => sessions.invoked[node]!);
    const ranks = Array.from(nodes.keys()).sort((a, b) => invoked[a]! - invoked[b]! || a - b);

    // Most pasts are final after two rounds, so a round skips what has not changed since the last.
    for (let growthsBefore = NEVER; growthsBefore !== this.#growths; ) {
      growthsBefore = this.#growths;
      clocks.charge(ranks.length);
      for (const rank of ranks) {
        if (!this.#isComplete(rank)) this.#completePast(rank);
        if (clocks.isExhausted) return "budget";
        if (this.#grownAt[rank]! <= this.#orderedAt[rank]!) continue;

        this.#orderedAt[rank] = this.#growths;
        const precedesItself = clocks.contains(this.#pasts[rank]!, nodes[rank]!);
        if (precedesItself || !this.#orderVisibleWrites(rank)) return "broken";
      }
    }
    return "holds";
  }

  /** Whether neither the past of a node nor one of its sources has grown since it was completed. */
  #isComplete(rank: number): boolean {
    const completedAt = this.#completedAt[rank]!;
    const count = this.#sourceCounts[rank]!;
    if (this.#grownAt[rank]! > completedAt || count > SOURCES_MAX) return false;

    for (let i = 0; i < count; i++) {
      if (this.#grownAt[this.#sources[SOURCES_MAX * rank + i]!]! > completedAt) return false;
    }
    return true;
  }

  #addSource(rank: number, source: number): void {
    const i = this.#sourceCounts[rank]!++;
    if (i < SOURCES_MAX) this.#sources[SOURCES_MAX * rank + i] = source;
  }

  /** Adds the pasts of the preceding nodes to that of a node. */
  #completePast(rank: number): void {
    const { sessions, clocks } = this.#input;
    const nodes = this.#nodes;

    // The past of the previous node in the session is completed too, so only the rest needs a look.
    const hasPrevious =
      rank > 0 && sessions.session[nodes[rank - 1]!] === sessions.session[nodes[rank]!];
    const known = hasPrevious ? this.#pasts[rank - 1]! : EMPTY;
    this.#extend(rank, known);
    this.#completedAt[rank] = this.#growths;
    this.#sourceCounts[rank] = 0;
    if (hasPrevious) this.#addSource(rank, rank - 1);

    clocks.visitLast(nodes, { past: this.#pasts[rank]!, known }, (node) => {
      // Whoever follows a node has what the given order puts before it already. Under PRAM that
      // does not hold for a read, but a past never ends with a read of another session.
      const other = countBelow(nodes, node);
      this.#addSource(rank, other);
      if (this.#grownAt[other] !== 0) this.#extend(rank, this.#pasts[other]!);
    });
  }

  #extend(rank: number, more: Clock): void {
    const { clocks } = this.#input;
    if (clocks.covers(this.#pasts[rank]!, more)) return;

    this.#pasts[rank] = clocks.merge(this.#pasts[rank]!, more);
    this.#grownAt[rank] = ++this.#growths;
  }

  /**
   * Makes the other writes to the key that precede a read also precede the write that it returned.
   * Returns false if this is impossible.
   */
  #orderVisibleWrites(rank: number): boolean {
    const { sessions, writes, clocks, given } = this.#input;
    const read = this.#nodes[rank]!;
    const writer = sessions.writer[read]!;
    if (sessions.session[read] !== this.#viewer || writer === IS_WRITE) return true;

    const ofKey = writes(sessions.key[read]!);
    const past = this.#pasts[rank]!;
    // No write can precede the initial value.
    if (writer === FROM_INITIAL) {
      return !clocks.visitLast(ofKey, { past, known: EMPTY }, () => true);
    }

    const target = countBelow(this.#nodes, writer);
    const findKnown = (): Clock => this.#pasts[target]!;
    clocks.visitLatest(ofKey, { past, known: findKnown() }, findKnown, (write) => {
      if (write === writer || clocks.contains(findKnown(), write)) return;
      this.#extend(target, clocks.including(given(write), write));
    });
    return true;
  }
}
