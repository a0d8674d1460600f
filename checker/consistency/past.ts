/** Computes the causal past of operations as vector clocks, along session order and reads-from. */

import { type Clocks, EMPTY } from "./clocks.js";
import { addEdge, BY_SESSION, createEdges, type EdgeList, sortTopologically } from "./cycle.js";
import { IS_WRITE, type Sessions } from "./sessions.js";

/**
 * Edges of session order (each node to the next of its session) and reads-from (a write to the
 * reads of it).
 */
export const buildSessionAndReadEdges = (
  sessions: Pick<Sessions, "session" | "writer">,
  readers: (node: number) => boolean = () => true,
): EdgeList => {
  const edges = createEdges();
  for (let node = 0; node < sessions.writer.length; node++) {
    const writer = sessions.writer[node]!;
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

/**
 * Returns the clock of each node: the writes before it in its session, and the pasts of all writes
 * that it or earlier reads of the session returned. The clock of a write includes the write itself.
 * Returns null if the budget is exhausted.
 */
export const computePasts = (
  { session, start, writer }: Sessions,
  topological: Int32Array,
  clocks: Clocks,
): Int32Array | null => {
  const pasts = new Int32Array(writer.length);
  for (let i = 0; i < topological.length; i++) {
    const node = topological[i]!;
    const source = writer[node]!;
    const before = node === start[session[node]!] ? EMPTY : pasts[node - 1]!;

    const learnsNothing = source < 0 || clocks.contains(before, source);
    if (source === IS_WRITE) pasts[node] = clocks.including(before, node);
    else pasts[node] = learnsNothing ? before : clocks.merge(before, pasts[source]!);
    if (clocks.isExhausted) return null;
  }
  return pasts;
};
