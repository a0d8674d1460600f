/** Verifies an order by replaying it. Every `valid` verdict is checked this way. */

import { NONE, type Programs } from "./programs.js";

/**
 * Whether the nodes are a sequentially consistent order: they keep the order of each process,
 * contain every required node, and every read returns the latest value.
 */
export const isValidOrder = (programs: Programs, nodes: readonly number[]): boolean => {
  const { program, start, key, from, to, required } = programs;
  const value = programs.initial.slice();
  const next = start.slice();
  for (const node of nodes) {
    const p = program[node]!;
    if (next[p] !== node) return false;
    next[p] = node + 1;

    const register = key[node]!;
    const seen = from[node]!;
    const written = to[node]!;
    if (seen !== NONE && seen !== value[register]) return false;
    if (written !== NONE) value[register] = written;
  }

  // Only operations of unknown outcome may be missing.
  return programs.processes.every((_, p) => {
    for (let node = next[p]!; node < start[p + 1]!; node++) if (required[node] === 1) return false;
    return true;
  });
};
