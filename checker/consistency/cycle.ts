/** Topological sorting of a growing edge list; finds a short cycle if there is no order. */

import { EdgeList as GraphEdges, topological } from "../graph/digraph.js";
import { shortCycle } from "../graph/short-cycle.js";

/** The `by` of an edge that follows from the order of a session. */
export const BY_SESSION = -1;

/** Edge i leads from `from[i]` to `to[i]`. */
export interface EdgeList {
  readonly from: number[];
  readonly to: number[];
  /** The read that implies each edge, or `BY_SESSION`. */
  readonly by: number[];
}

export const createEdges = (): EdgeList => ({ from: [], to: [], by: [] });

export const addEdge = (edges: EdgeList, from: number, to: number, by: number): void => {
  edges.from.push(from);
  edges.to.push(to);
  edges.by.push(by);
};

/**
 * Returns a topological order of the nodes 0 .. count - 1, or the edge numbers of a short cycle.
 * O(nodes + edges). No edge may lead from a node to itself.
 */
export const sortTopologically = (
  count: number,
  { from, to }: EdgeList,
):
  | { readonly kind: "order"; readonly nodes: Int32Array }
  | { readonly kind: "cycle"; readonly edges: readonly number[] } => {
  const list = new GraphEdges(from.length);
  for (let edge = 0; edge < from.length; edge++) list.add(from[edge]!, to[edge]!);
  const graph = list.forwards(count);
  const nodes = topological(graph);
  if (nodes !== null) return { kind: "order", nodes };

  const cycle = shortCycle(graph);
  const edgeBetween = (a: number, b: number): number =>
    from.findIndex((source, edge) => source === a && to[edge] === b);
  return {
    kind: "cycle",
    edges: cycle.map((node, i) => edgeBetween(node, cycle[(i + 1) % cycle.length]!)),
  };
};
