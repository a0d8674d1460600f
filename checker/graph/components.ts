/**
 * Strongly connected components: Tarjan's algorithm (1972) in the iterative form of Pearce (IPL
 * 116, 2016, PEA_FIND_SCC3), which stores one number per node.
 *
 * Components are numbered in the order in which they are completed. This is a reverse topological
 * order: edges between components lead from higher to lower numbers.
 */

export interface Components {
  readonly count: number;
  /** The component of each node. */
  readonly of: Int32Array;
}

/** A graph in the form of `Digraph`. */
export interface Successors {
  readonly nodes: number;
  readonly start: Int32Array;
  readonly to: Int32Array;
}

/** Finds the components. `follow` returns false for the edges to ignore; null uses all edges. */
export const components = (
  graph: Successors,
  follow: ((edge: number) => boolean) | null = null,
): Components => {
  const { nodes, start, to } = graph;

  // A node is *open* from its first visit until its component is complete. Its rank is 0 until it
  // is visited. While the node is open, its rank is the number of the oldest open node that it can
  // reach. After that, its rank is its component, counted down from `nodes` so that it is larger
  // than the numbers of open nodes.
  const rank = new Int32Array(nodes);
  let nextRank = 1;
  let component = nodes;

  // The depth-first search keeps its own stack, `path`, and the next edge of each node in `cursor`.
  const path = new Int32Array(nodes);
  const cursor = new Int32Array(nodes);

  // A node that reaches an older one is not the root of its component, and waits for that root.
  const notRoot = new Uint8Array(nodes);
  const pending = new Int32Array(nodes);
  let pendingCount = 0;

  for (let first = 0; first < nodes; first++) {
    if (rank[first] !== 0) continue;

    let depth = 0;
    let node = first;
    path[0] = node;
    rank[node] = nextRank++;
    cursor[node] = start[node]!;

    while (depth >= 0) {
      // Look for a successor that was not visited yet.
      const end = start[node + 1]!;
      let at = cursor[node]!;
      let ownRank = rank[node]!;
      let child = -1;
      for (; at < end; at++) {
        if (follow !== null && !follow(at)) continue;
        const successor = to[at]!;
        const successorRank = rank[successor]!;
        if (successorRank === 0) {
          child = successor;
          break;
        }
        if (successorRank < ownRank) {
          ownRank = successorRank;
          notRoot[node] = 1;
        }
      }

      // The cursor stays at this edge, so that the node takes over the child's rank on its return.
      rank[node] = ownRank;
      cursor[node] = at;
      if (child >= 0) {
        node = child;
        path[++depth] = node;
        rank[node] = nextRank++;
        cursor[node] = start[node]!;
        continue;
      }

      // The node is finished. A root closes its component, which consists of the root and the
      // pending nodes that are not older. Their numbers are then free for further nodes.
      if (notRoot[node] === 1) {
        pending[pendingCount++] = node;
      } else {
        nextRank--;
        while (pendingCount > 0 && ownRank <= rank[pending[pendingCount - 1]!]!) {
          rank[pending[--pendingCount]!] = component;
          nextRank--;
        }
        rank[node] = component--;
      }
      node = path[--depth] ?? 0;
    }
  }

  // Renumber the components so that they count up from 0.
  for (let node = 0; node < nodes; node++) rank[node] = nodes - rank[node]!;
  return { count: nodes - component, of: rank };
};
