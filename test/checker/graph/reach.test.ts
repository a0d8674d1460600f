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
  fc.assert(property, { seed: 1, numRuns: 20 });
});
