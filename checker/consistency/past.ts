/** Computes the causal past of reads as vector clocks, along session order and reads-from. */

import { addEdge, BY_SESSION, type EdgeList, createEdges, sortTopologically } from "./cycle.js";
import { type StepBudget, spend } from "./finding.js";
import { IS_WRITE, type Sessions, type SessionWrites } from "./sessions.js";
import { countBelow } from "../base/lists.js";

/** A vector clock: the past contains all nodes of session s before clock[s]. */
export type Clock = Int32Array;

/**
 * Edges of session order (each node to the next of its session) and reads-from (a write to the
 * reads of it).
 */
export const buildSessionAndReadEdges = (
  sessions: Pick<Sessions, "session" | "writer">,
  readers: (node: number) => boolean = () => true,
): EdgeList => {
  const edges = createEdges();
  for (const [node, writer] of sessions.writer.entries()) {
    if (node > 0 && sessions.session[node] === sessions.session[node - 1]) {
      addEdge(edges, node - 1, node, BY_SESSION);
    }
    if (writer >= 0 && readers(node)) addEdge(edges, writer, node, node);
  }
  return edges;
};

/** The causal order, sorted topologically, or a cycle in it. */
export const computeCausalOrder = (
  sessions: Sessions,
): { readonly edges: EdgeList; readonly found: ReturnType<typeof sortTopologically> } => {
  const edges = buildSessionAndReadEdges(sessions);
  return { edges, found: sortTopologically(sessions.writer.length, edges) };
};

export interface WriteClocks {
  /**
   * Clock of a write, including itself. With `keep` available for all visited writes, otherwise
   * until their last read.
   */
  readonly ofWrite: (node: number) => Clock | undefined;
}

/**
 * Calls `visit` for every read with its past: everything before it in its session, and the pasts of
 * all writes that it or earlier reads of the session returned. Returns false if the budget is
 * exhausted. Unless `keep` is set, the clock of a write is reused after its last read, which saves
 * memory.
 */
export const visitReads = (
  sessions: Sessions,
  topological: Int32Array,
  {
    budget,
    keep,
    visit,
  }: {
    readonly budget: StepBudget;
    readonly keep: boolean;
    readonly visit: (read: number, past: Clock, pasts: WriteClocks) => void;
  },
): boolean => {
  const count = sessions.processes.length;
  // Clocks of finished sessions are dropped, so many short sessions need little memory.
  const current = new Map<number, Clock>();
  const readsDue = new Int32Array(sessions.writer.length);
  for (const writer of sessions.writer) if (writer >= 0) readsDue[writer] = readsDue[writer]! + 1;
  const clocks = new Map<number, Clock>();
  const free: Clock[] = [];
  const pasts: WriteClocks = { ofWrite: (node) => clocks.get(node) };

  for (const node of topological) {
    const session = sessions.session[node]!;
    const clock = current.get(session) ?? sessions.start.slice(0, count);
    current.set(session, clock);
    const writer = sessions.writer[node] ?? IS_WRITE;
    if (!spend(budget, count)) return false;

    if (writer >= 0) {
      const seen = clocks.get(writer);
      if (seen !== undefined) mergeClock(clock, seen);
      const due = readsDue[writer]! - 1;
      readsDue[writer] = due;
      if (due === 0 && !keep && seen !== undefined) {
        free.push(seen);
        clocks.delete(writer);
      }
    }

    if (writer !== IS_WRITE) visit(node, clock, pasts);
    clock[session] = node + 1;
    if (writer === IS_WRITE && (keep || readsDue[node]! > 0)) {
      const copy = free.pop() ?? new Int32Array(count);
      copy.set(clock);
      clocks.set(node, copy);
    }
    if (node + 1 === sessions.start[session + 1]) current.delete(session);
  }
  return true;
};

export const mergeClock = (clock: Clock, other: Clock): void => {
  for (let s = 0; s < clock.length; s++) {
    const theirs = other[s]!;
    if (theirs > clock[s]!) clock[s] = theirs;
  }
};

/**
 * Calls `each` with the last write of each session that is in the past. Earlier ones precede it in
 * session order.
 */
export const forEachLastVisible = (
  streams: readonly SessionWrites[],
  past: Clock,
  each: (write: number) => void,
): void => {
  for (const { session, at, write } of streams) {
    const seen = countBelow(at, past[session]!);
    const last = write[seen - 1];
    if (last !== undefined) each(last);
  }
};
