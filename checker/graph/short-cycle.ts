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
  const { componentOf, smallest } = findSmallestComponent(graph);
  let best: readonly number[] | null = null;
  let tried = 0;
  for (let node = 0; node < graph.nodes && tried < STARTS_MAX; node++) {
    if (componentOf[node] !== smallest) continue;
    tried++;
    const cycle = cycleThrough(graph, node, componentOf, graph.nodes);
    if (best === null || cycle.length < best.length) best = cycle;
  }
  return best ?? [];
};

/**
 * Like `shortCycle`, for a graph whose nodes from `counted` on only connect the others. They add
 * nothing to the length of a cycle, form none by themselves, and are left out of the result.
 */
export function shortCycleAmong(graph: Digraph, counted: number): readonly number[] {
  const { componentOf, smallest } = findSmallestComponent(graph);
  const findThrough = (node: number): readonly number[] =>
    cycleThrough(graph, node, componentOf, counted).filter((one) => one < counted);

  // The first node may be far from what is wrong, but every cycle through it passes that place.
  let best = findThrough(componentOf.indexOf(smallest));
  for (const node of best.slice(1, STARTS_MAX)) {
    const cycle = best.length > 2 ? findThrough(node) : best;
    if (cycle.length < best.length) best = cycle;
  }
  return best;
}

function findSmallestComponent(graph: Digraph): { componentOf: Int32Array; smallest: number } {
  const { count, of: componentOf } = components(graph);
  const size = new Int32Array(count);
  for (const component of componentOf) size[component]!++;

  // Only a strongly connected component of several nodes contains a cycle.
  let smallest = -1;
  size.forEach((nodes, component) => {
    if (nodes > 1 && (smallest < 0 || nodes < size[smallest]!)) smallest = component;
  });
  if (smallest < 0) throw new RangeError("the graph has no cycle");
  return { componentOf, smallest };
}

const UNVISITED = -1;

/**
 * Finds a shortest cycle through `origin` by a breadth-first search within its component. The nodes
 * from `counted` on cost nothing, so they are visited before the queue goes on.
 */
const cycleThrough = (
  { start, to }: Digraph,
  origin: number,
  componentOf: Int32Array,
  counted: number,
): readonly number[] => {
  const parent = new Int32Array(componentOf.length).fill(UNVISITED);
  const queue = [origin];
  const free: number[] = [];
  for (let head = 0; free.length > 0 || head < queue.length; ) {
    const node = free.pop() ?? queue[head++]!;
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      const next = to[edge]!;
      if (next === origin) {
        const path = [node];
        while (path.at(-1) !== origin) path.push(parent[path.at(-1)!]!);
        return path.reverse();
      }

      if (componentOf[next] !== componentOf[origin] || parent[next] !== UNVISITED) continue;
      parent[next] = node;
      (next < counted ? queue : free).push(next);
    }
  }
  throw new RangeError(`node ${origin} is not on a cycle`);
};
