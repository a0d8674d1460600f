/**
 * Partition patterns: which receivers do not hear which senders. Pure.
 *
 * A grudge is written from the receiver's side: `{ n1: ["n2"] }` means that bytes from n2 do not
 * arrive at n1, while n2 still hears n1. Term and patterns are those of `jepsen.nemesis`.
 */

import { majorityOf } from "../../checker/base/quorum.js";
import { CLIENTS, type LinkName, type NodeName } from "../system.js";
import { interpolateInteger, type LabelledDraw, pickOne, shuffle } from "./draw.js";

/**
 * Which links are cut: receiver -> senders whose bytes do not arrive. One-way; the term is
 * Jepsen's.
 */
export type Grudge = { readonly [receiver: NodeName]: readonly NodeName[] };

export const PARTITION_PATTERNS = [
  "one",
  "halves",
  "majority",
  "minority",
  "majorities-ring",
  "bridge",
  "one-way",
  "leader",
  "minority-third",
  "clients",
] as const;
export type PartitionPattern = (typeof PARTITION_PATTERNS)[number];

/** Size of the largest minority; 0 for one or two nodes. */
export const minorityOf = (nodes: number): number => nodes - majorityOf(nodes);

/**
 * The largest number below a third of the nodes: the faulty nodes that a Byzantine system
 * tolerates.
 */
export const minorityThirdOf = (nodes: number): number => Math.floor((nodes - 1) / 3);

/**
 * Patterns used by default. The others are variants for special systems, or cut off clients instead
 * of nodes.
 */
export const DEFAULT_PATTERNS: readonly PartitionPattern[] = PARTITION_PATTERNS.slice(0, 8);

/** Minimum number of nodes for which a pattern cuts anything. */
export const NODES_MIN: Readonly<Record<PartitionPattern, number>> = {
  one: 2,
  halves: 2,
  majority: 3,
  minority: 3,
  "majorities-ring": 3,
  bridge: 3,
  "one-way": 2,
  leader: 2,
  "minority-third": 4,
  clients: 1,
};

/** Cuts all links between different components. Nodes in no component are not affected. */
export function completeGrudge(components: readonly (readonly NodeName[])[]): Grudge {
  const grudge: Record<NodeName, readonly NodeName[]> = {};
  components.forEach((component, mine) => {
    const others = components.filter((_, i) => i !== mine).flat();
    if (others.length > 0) for (const node of component) grudge[node] = others;
  });
  return grudge;
}

/** Cuts all links between `node` and the others. */
export const isolate = (node: NodeName, nodes: readonly NodeName[]): Grudge =>
  completeGrudge([[node], nodes.filter((other) => other !== node)]);

/**
 * Converts "who hears whom" into a grudge. A node always hears itself; a node without an entry
 * hears only itself.
 */
export function invertGrudge(
  nodes: readonly NodeName[],
  hears: { readonly [receiver: NodeName]: readonly NodeName[] },
): Grudge {
  const grudge: Record<NodeName, readonly NodeName[]> = {};
  for (const node of nodes) {
    const shunned = nodes.filter((other) => other !== node && !(hears[node] ?? []).includes(other));
    if (shunned.length > 0) grudge[node] = shunned;
  }
  return grudge;
}

/** The directed links that a grudge cuts. */
export const listCutLinks = (grudge: Grudge): { from: NodeName; to: NodeName }[] =>
  Object.entries(grudge).flatMap(([to, senders]) => senders.map((from) => ({ from, to })));

/**
 * Draws the grudge of a pattern for these nodes.
 *
 * Returns "isolate-leader" for the pattern `leader`, because the leader is known only when the
 * fault begins. With fewer than NODES_MIN nodes the grudge may be empty or cut less than its name
 * says: callers must check first.
 */
export function drawGrudge(
  pattern: PartitionPattern,
  nodes: readonly NodeName[],
  pick: LabelledDraw,
): Grudge | "isolate-leader" {
  if (pattern === "leader") return "isolate-leader";
  return PATTERNS[pattern](shuffle(nodes, pick, "order"), pick);
}

type OrderedPattern = Exclude<PartitionPattern, "leader">;

/** The grudge of each pattern for nodes in random order. */
const PATTERNS: Readonly<
  Record<OrderedPattern, (order: readonly NodeName[], pick: LabelledDraw) => Grudge>
> = {
  one: (order) => split(order, 1),
  halves: (order) => split(order, Math.floor(order.length / 2)),
  majority: (order) => split(order, majorityOf(order.length)),
  minority: (order, pick) =>
    split(order, interpolateInteger(1, Math.max(1, minorityOf(order.length)), pick("size"))),
  "minority-third": (order) => split(order, Math.max(1, minorityThirdOf(order.length))),
  "majorities-ring": (order) => majoritiesRing(order),
  bridge: (order) => bridge(order),
  "one-way": (order, pick) => cutOneWay(order, pick),
  clients: (order, pick) =>
    cutClients(order.slice(0, interpolateInteger(1, majorityOf(order.length), pick("size"))), pick),
};

const split = (order: readonly NodeName[], size: number): Grudge =>
  completeGrudge([order.slice(0, size), order.slice(size)]);

/**
 * Every node hears exactly a majority, and no two nodes hear the same one: node i hears the
 * majority of neighbours around it.
 *
 * If the majority is an even number (3, 6, 7 nodes), some pairs hear each other only one way.
 * Jepsen uses random graphs above five nodes; this ring works for any number.
 */
export function majoritiesRing(nodes: readonly NodeName[]): Grudge {
  const n = nodes.length;
  const size = majorityOf(n);
  const hears: Record<NodeName, readonly NodeName[]> = {};
  nodes.forEach((node, i) => {
    const first = i - Math.floor(size / 2);
    hears[node] = Array.from({ length: size }, (_, k) => nodes[(first + k + n) % n] ?? node);
  });
  return invertGrudge(nodes, hears);
}

/** Two halves that do not hear each other, and one node between them that is connected to both. */
export function bridge(nodes: readonly NodeName[]): Grudge {
  const half = Math.floor((nodes.length - 1) / 2);
  return completeGrudge([nodes.slice(0, half), nodes.slice(half + 1)]);
}

/** One node is not heard by the others, or does not hear them; the other direction stays open. */
function cutOneWay(order: readonly NodeName[], pick: LabelledDraw): Grudge {
  const node = pickOne(order, pick("node"));
  const others = order.filter((other) => other !== node);
  if (pick("direction") < 0.5) return { [node]: others };
  return Object.fromEntries(others.map((other) => [other, [node]]));
}

/** Cuts requests to these nodes (a third of the draws), their answers (a third), or both. */
function cutClients(cut: readonly NodeName[], pick: LabelledDraw): Grudge {
  const direction = pick("direction");
  const requests = direction < 1 / 3 || direction >= 2 / 3;
  const answers = direction >= 1 / 3;
  return {
    ...(requests ? Object.fromEntries(cut.map((node) => [node, [CLIENTS]])) : {}),
    ...(answers ? { [CLIENTS]: cut } : {}),
  };
}

/**
 * Renames the nodes of a partition so that it cuts one of the busy links, if it would cut none. The
 * pattern stays the same. The grudge is returned unchanged if no renaming helps.
 */
export function aimAtTraffic(grudge: Grudge, busy: readonly LinkName[]): Grudge {
  const cut = listCutLinks(grudge);
  const isCut = (link: LinkName) =>
    cut.some(({ from, to }) => from === link.from && to === link.to);
  if (busy.some(isCut)) return grudge;

  for (const link of busy) {
    const like = cut.find(({ from, to }) => isSameKind(from, link.from) && isSameKind(to, link.to));
    if (like === undefined) continue;
    const first = swapNodes(like.from, link.from);
    const second = swapNodes(first(like.to), link.to);
    return renameNodes(grudge, (node) => second(first(node)));
  }
  return grudge;
}

/** Whether both are nodes or both are the clients. */
const isSameKind = (a: NodeName, b: NodeName): boolean => (a === CLIENTS) === (b === CLIENTS);

const swapNodes =
  (a: NodeName, b: NodeName) =>
  (node: NodeName): NodeName => {
    if (node === a) return b;
    return node === b ? a : node;
  };

export const renameNodes = (grudge: Grudge, name: (node: NodeName) => NodeName): Grudge =>
  Object.fromEntries(
    Object.entries(grudge).map(([receiver, senders]) => [name(receiver), senders.map(name)]),
  );
