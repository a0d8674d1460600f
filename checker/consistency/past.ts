/** Computes the causal past of reads as vector clocks, along session order and reads-from. */

import { countBelow } from "../base/lists.js";
import { addEdge, BY_SESSION, createEdges, type EdgeList, sortTopologically } from "./cycle.js";
import { type StepBudget, spend } from "./finding.js";
import { IS_WRITE, type Sessions, type SessionWrites } from "./sessions.js";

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
   * The clock of a write, which includes the write itself. If `visitReads` was called with `keep`,
   * every visited write has a clock. Otherwise a write has one only until its last read.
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
  const sessionCount = sessions.processes.length;
  // Clocks of finished sessions are dropped, so many short sessions need little memory.
  const sessionClocks = new Map<number, Clock>();
  const unvisitedReads = new Int32Array(sessions.writer.length);
  for (const writer of sessions.writer) {
    if (writer >= 0) unvisitedReads[writer] = unvisitedReads[writer]! + 1;
  }

  const writeClocks = new Map<number, Clock>();
  const spareClocks: Clock[] = [];
  const pasts: WriteClocks = { ofWrite: (node) => writeClocks.get(node) };

  for (const node of topological) {
    const session = sessions.session[node]!;
    const clock = sessionClocks.get(session) ?? sessions.start.slice(0, sessionCount);
    sessionClocks.set(session, clock);
    const writer = sessions.writer[node] ?? IS_WRITE;
    if (!spend(budget, sessionCount)) return false;

    // A read inherits the past of the write that it returned.
    if (writer >= 0) {
      const writerClock = writeClocks.get(writer);
      if (writerClock !== undefined) mergeClock(clock, writerClock);
      const readsLeft = unvisitedReads[writer]! - 1;
      unvisitedReads[writer] = readsLeft;
      if (readsLeft === 0 && !keep && writerClock !== undefined) {
        spareClocks.push(writerClock);
        writeClocks.delete(writer);
      }
    }

    if (writer !== IS_WRITE) visit(node, clock, pasts);
    clock[session] = node + 1;

    // A write leaves a copy of its session's clock for its reads.
    if (writer === IS_WRITE && (keep || unvisitedReads[node]! > 0)) {
      const copy = spareClocks.pop() ?? new Int32Array(sessionCount);
      copy.set(clock);
      writeClocks.set(node, copy);
    }

    const isLastOfSession = node + 1 === sessions.start[session + 1];
    if (isLastOfSession) sessionClocks.delete(session);
  }
  return true;
};

/** Adds the past `other` to `clock`, in place. */
export const mergeClock = (clock: Clock, other: Clock): void => {
  for (let s = 0; s < clock.length; s++) {
    const theirs = other[s]!;
    if (theirs > clock[s]!) clock[s] = theirs;
  }
};

/**
 * Calls `visit` with the last write of each session that is in `past`. The earlier writes of a
 * session need no visit, because they precede the last one in session order.
 */
export const forEachLastVisible = (
  streams: readonly SessionWrites[],
  past: Clock,
  visit: (write: number) => void,
): void => {
  for (const { session, at, write } of streams) {
    const visibleCount = countBelow(at, past[session]!);
    const last = write[visibleCount - 1];
    if (last !== undefined) visit(last);
  }
};
