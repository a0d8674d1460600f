/** Verifies an order by replaying it. Every `valid` verdict is checked this way. */

import { NONE, type Programs } from "./programs.js";

/**
 * Whether the nodes are a sequentially consistent order: they keep the order of each process,
 * contain every required node, and every read returns the latest value.
 */
export const isValidOrder = (programs: Programs, nodes: readonly number[]): boolean => {
  const { program, start, key, from, to, required } = programs;
  const currentValue = programs.initial.slice();
  const nextNode = start.slice();
  for (const node of nodes) {
    const p = program[node]!;
    if (nextNode[p] !== node) return false;
    nextNode[p] = node + 1;

    const register = key[node]!;
    const valueRead = from[node]!;
    const written = to[node]!;
    if (valueRead !== NONE && valueRead !== currentValue[register]) return false;
    if (written !== NONE) currentValue[register] = written;
  }

  // Only operations of unknown outcome may be missing.
  return programs.processes.every((_, p) => {
    for (let node = nextNode[p]!; node < start[p + 1]!; node++) {
      if (required[node] === 1) return false;
    }
    return true;
  });
};
