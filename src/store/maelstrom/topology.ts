/** The topologies that the broadcast workload suggests to the nodes. */

export const TOPOLOGIES = ["grid", "line", "tree", "tree2", "tree3", "tree4", "total"] as const;
export type Topology = (typeof TOPOLOGIES)[number];

/** Maps each node to its neighbours. */
export function createTopology(
  topology: Topology,
  nodes: readonly string[],
): { readonly [node: string]: readonly string[] } {
  const neighbours = NEIGHBOURS[topology];
  return Object.fromEntries(
    nodes.map((node, i) => [
      node,
      neighbours(i, nodes.length).flatMap((other) => nodes[other] ?? []),
    ]),
  );
}

/** Returns the indexes of the neighbours of node i. Indexes out of range are ignored. */
type Neighbours = (i: number, count: number) => readonly number[];

const line: Neighbours = (i) => [i - 1, i + 1];

/** Nodes in the rows of a square. */
const grid: Neighbours = (i, count) => {
  const side = Math.ceil(Math.sqrt(count));
  const column = i % side;
  const neighbours = [i + side, i - side];
  if (column < side - 1) neighbours.push(i + 1);
  if (column > 0) neighbours.push(i - 1);
  return neighbours;
};

const tree =
  (branches: number): Neighbours =>
  (i) => {
    const children = Array.from({ length: branches }, (_, k) => i * branches + k + 1);
    const parent = Math.floor((i - 1) / branches);
    return i === 0 ? children : [parent, ...children];
  };

const total: Neighbours = (i, count) =>
  Array.from({ length: count }, (_, k) => k).filter((k) => k !== i);

const NEIGHBOURS: { readonly [topology in Topology]: Neighbours } = {
  grid,
  line,
  tree: tree(2),
  tree2: tree(2),
  tree3: tree(3),
  tree4: tree(4),
  total,
};
