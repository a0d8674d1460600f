/**
 * Consistent hashing with virtual nodes (Karger et al. 1997; DeCandia et al. 2007, "Dynamo",
 * sections 4.2 and 4.3).
 *
 * Every node has several positions on a ring of 2^32. The replicas of a key are the first N
 * distinct nodes clockwise from the key's own position; the nodes after them stand in for failed
 * replicas. Adding or removing a node moves only the keys next to its positions. Every node
 * computes the same ring from the same names.
 */

import { countWhile } from "../../../../../checker/base/lists.js";
import { draw } from "../../../../../checker/base/random.js";
import type { NodeName } from "../protocol/wire.js";

/** The positions of each node on the ring, unless the configuration sets them. */
const VIRTUAL_NODES = 16;

interface VirtualNode {
  readonly position: number;
  readonly node: NodeName;
}

export class Ring {
  readonly nodes: readonly NodeName[];
  readonly #virtualNodes: readonly VirtualNode[];

  constructor(nodes: readonly NodeName[], virtualNodes = VIRTUAL_NODES) {
    this.nodes = nodes;
    this.#virtualNodes = nodes
      .flatMap((node) =>
        Array.from({ length: virtualNodes }, (_, i) => ({
          position: draw(0, i, `ring ${node}`),
          node,
        })),
      )
      .sort((a, b) => a.position - b.position || (a.node < b.node ? -1 : 1));
  }

  /** All nodes in the order of the ring, starting with the replicas of the key. */
  walk(key: string): readonly NodeName[] {
    const virtualNodes = this.#virtualNodes;
    const position = draw(0, 0, `key ${key}`);
    const from = countWhile(virtualNodes.length, (i) => virtualNodes[i]!.position < position);

    const met = new Set<NodeName>();
    for (let i = 0; i < virtualNodes.length && met.size < this.nodes.length; i++) {
      const virtualNode = virtualNodes[(from + i) % virtualNodes.length];
      if (virtualNode !== undefined) met.add(virtualNode.node);
    }
    return [...met];
  }
}
