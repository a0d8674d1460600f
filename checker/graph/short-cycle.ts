/** Finds a short cycle in a graph that has one. */

import { components } from "./components.js";
import type { Digraph } from "./digraph.js";

/**
 * The search tries at most this many nodes of the smallest component as starts. Almost always, one
 * of them is on a shortest cycle.
 */
const STARTS_MAX = 32;

/**
 * The nodes of a short cycle, in order.
 * @throws RangeError if the graph has no cycle
 */
export const shortCycle = (graph: Digraph): readonly number[] => {
  const { count, of: componentOf } = components(graph);
  const size = new Int32Array(count);
  for (const component of componentOf) size[component]!++;

  // Only a strongly connected component of several nodes contains a cycle.
  let smallest = -1;
  size.forEach((nodes, component) => {
    if (nodes > 1 && (smallest < 0 || nodes < size[smallest]!)) smallest = component;
  });
  if (smallest < 0) throw new RangeError("the graph has no cycle");

  let best: readonly number[] | null = null;
  let tried = 0;
  for (let node = 0; node < graph.nodes && tried < STARTS_MAX; node++) {
    if (componentOf[node] !== smallest) continue;
    tried++;
    const cycle = cycleThrough(graph, node, componentOf);
    if (best === null || cycle.length < best.length) best = cycle;
  }
  return best ?? [];
};

const UNVISITED = -1;

/** Finds a shortest cycle through `origin` by a breadth-first search within its component. */
const cycleThrough = (
  { start, to }: Digraph,
  origin: number,
  componentOf: Int32Array,
): readonly number[] => {
  const parent = new Int32Array(componentOf.length).fill(UNVISITED);
  const queue = [origin];
  for (const node of queue) {
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      const next = to[edge]!;
      if (next === origin) {
        const path = [node];
        while (path.at(-1) !== origin) path.push(parent[path.at(-1)!]!);
        return path.reverse();
      }

      if (componentOf[next] !== componentOf[origin] || parent[next] !== UNVISITED) continue;
      parent[next] = node;
      queue.push(next);
    }
  }
  throw new RangeError(`node ${origin} is not on a cycle`);
};
