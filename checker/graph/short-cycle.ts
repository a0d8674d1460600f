/** Finds a short cycle in a graph that has one. */

import { components } from "./components.js";
import type { Digraph } from "./digraph.js";

/**
 * At most this many nodes of the smallest component are tried as starts. Almost always, one is on a
 * shortest cycle.
 */
const STARTS_MAX = 32;

/**
 * The nodes of a short cycle, in order.
 * @throws RangeError if the graph has no cycle
 */
export const shortCycle = (graph: Digraph): readonly number[] => {
  const { count, of } = components(graph);
  const size = new Int32Array(count);
  for (const component of of) size[component]!++;

  let smallest = -1;
  size.forEach((nodes, component) => {
    if (nodes > 1 && (smallest < 0 || nodes < size[smallest]!)) smallest = component;
  });
  if (smallest < 0) throw new RangeError("the graph has no cycle");

  let best: readonly number[] | null = null;
  let tried = 0;
  for (let node = 0; node < graph.nodes && tried < STARTS_MAX; node++) {
    if (of[node] !== smallest) continue;
    tried++;
    const cycle = cycleThrough(graph, node, of);
    if (best === null || cycle.length < best.length) best = cycle;
  }
  return best ?? [];
};

/** A shortest cycle through a node that is on one. */
const cycleThrough = (
  { start, to }: Digraph,
  origin: number,
  of: Int32Array,
): readonly number[] => {
  const parent = new Map<number, number>();
  const queue = [origin];
  for (const node of queue) {
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      const next = to[edge]!;
      if (next === origin) {
        const path = [node];
        while (path.at(-1) !== origin) path.push(parent.get(path.at(-1)!)!);
        return path.reverse();
      }

      if (of[next] !== of[origin] || parent.has(next)) continue;
      parent.set(next, node);
      queue.push(next);
    }
  }
  throw new RangeError(`node ${origin} is not on a cycle`);
};
