import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EdgeList } from "../../../checker/graph/digraph.js";
import { IncrementalOrder } from "../../../checker/graph/incremental-order.js";
import { Reach } from "../../../checker/graph/reach.js";

/** More than two words of bits. */
const NODES = 80;
const ALL = Int32Array.from({ length: NODES }, (_, i) => i);

test("the table of a window agrees with a search from every node", () => {
  const node = fc.nat(NODES - 1);
  const property = fc.property(
    fc.array(fc.tuple(node, node), { minLength: 100, maxLength: 200 }),
    fc.nat(9),
    (pairs, skipped) => {
      const edges = pairs.map(([a, b]) => [Math.min(a, b), Math.max(a, b)] as const);
      const list = new EdgeList(edges.length);
      for (const [from, to] of edges) list.add(from, to);
      const order = new IncrementalOrder(list.forwards(NODES), list.backwards(NODES), ALL.slice());
      const window = ALL.subarray(skipped, NODES - skipped);
      const reach = new Reach(order, window);
      for (const start of ALL) {
        const found = new Set([start]);
        for (const reached of found) {
          for (const [from, to] of edges) if (from === reached) found.add(to);
        }
        const expected = ALL.filter(
          (to) => found.has(to) && window.includes(start) && window.includes(to),
        );
        expect(ALL.filter((to) => reach.has(start, to))).toEqual(expected);
      }
    },
  );

  // No edge, a path through all nodes, and edges that end at the borders of the words of 32 bits.
  const path = Array.from({ length: NODES - 1 }, (_, i): [number, number] => [i, i + 1]);
  const borders: [number, number][] = [
    [0, 31],
    [31, 32],
    [32, 63],
    [63, 64],
    [64, NODES - 1],
  ];
  const examples: [[number, number][], number][] = [
    [[], 0],
    [path, 0],
    [path, 9],
    [borders, 0],
  ];
  fc.assert(property, { seed: 1, examples, numRuns: examples.length + 20 });
});
