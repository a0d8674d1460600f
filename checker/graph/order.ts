/**
 * Orders that do not depend on the operations: real time, and program order within a process.
 *
 * Both are transitive, so edges between transactions would be quadratic, or O(n · concurrency) after reduction. Instead
 * there is a chain: each ok transaction has a *link*, each link leads to the next one, and links lead to the
 * transactions that follow. A path transaction, link, ..., link, transaction is one step of the order. This takes 3n
 * edges, and the search for the shortest cycle does not count the links.
 */

import { NEVER, NOT_INVOKED, OK, type TxnHistory } from "../history/transaction-columns.js";
import { type Adjacency, type Edges, PROCESS, REALTIME, RW } from "./edges.js";
import { countBelow } from "../base/lists.js";

export type Order = "realtime" | "process" | null;

/**
 * Dependencies and an order in one graph. Nodes 0..n-1 are `members` (transactions, ascending), the others are links.
 * Edges from a link to a transaction have the kind REALTIME or PROCESS, edges to a link have the kind 0. The graph of
 * all transactions also contains the nodes of bundles.
 */
export interface OrderedGraph extends Adjacency {
  readonly members: number;
}

/** Completions of ok transactions among `members`, as (node, completion index) in order of completion. */
const completions = (history: TxnHistory, members: Int32Array | null): { node: Int32Array; at: Int32Array } => {
  const { txnType, txnCompleted } = history;
  const byCompletion = history.byCompletion();
  const count = members === null ? byCompletion.length : members.length;
  const node = new Int32Array(count);
  const at = new Int32Array(count);
  let used = 0;
  for (let i = 0; i < count; i++) {
    const one = members === null ? byCompletion[i]! : i;
    if (txnType[members === null ? one : members[one]!] === OK) node[used++] = one;
  }
  const order = node.subarray(0, used);
  const completed = (i: number): number => txnCompleted[members === null ? i : members[i]!] ?? NEVER;
  if (members !== null) order.sort((a, b) => completed(a) - completed(b));
  for (let i = 0; i < used; i++) at[i] = completed(order[i]!);
  return { node: order, at: at.subarray(0, used) };
};

/** For each member, the link that leads to it, or -1. For each link, the next one. */
interface Chain {
  readonly linkOf: Int32Array;
  readonly linkBefore: Int32Array;
  readonly linkAfter: Int32Array;
}

const realtimeChain = (history: TxnHistory, members: Int32Array | null, count: number): Chain => {
  const { node, at } = completions(history, members);
  const linkOf = new Int32Array(count).fill(-1);
  const linkBefore = new Int32Array(count).fill(-1);
  const linkAfter = new Int32Array(node.length).fill(-1);
  for (let link = 0; link < node.length; link++) {
    linkOf[node[link]!] = link;
    if (link > 0) linkAfter[link - 1] = link;
  }
  // Transactions are numbered in order of invocation, except those without one, so one merge is sufficient.
  let link = -1;
  for (let member = 0; member < count; member++) {
    const txn = members === null ? member : members[member]!;
    const begun = history.txnBegun[txn] ?? NOT_INVOKED;
    if (begun === NOT_INVOKED) continue;
    if (history.txnInvoked[txn] === NOT_INVOKED) {
      linkBefore[member] = countBelow(at, begun) - 1;
      continue;
    }
    while (link + 1 < node.length && at[link + 1]! < begun) link++;
    linkBefore[member] = link;
  }
  return { linkOf, linkBefore, linkAfter };
};

const processChain = (history: TxnHistory, members: Int32Array | null, count: number): Chain => {
  const { node } = completions(history, members);
  const linkOf = new Int32Array(count).fill(-1);
  const linkBefore = new Int32Array(count).fill(-1);
  const linkAfter = new Int32Array(node.length).fill(-1);
  const last = new Map<number, number>();
  for (let link = 0; link < node.length; link++) {
    const member = node[link]!;
    const process = history.txnProcess[members === null ? member : members[member]!]!;
    const before = last.get(process) ?? -1;
    linkOf[member] = link;
    linkBefore[member] = before;
    if (before >= 0) linkAfter[before] = link;
    last.set(process, link);
  }
  return { linkOf, linkBefore, linkAfter };
};

/**
 * The graph of all transactions (`members` is null), or the part between `members`. Then `local[txn]` is the position
 * of txn in `members`, or -1.
 */
export const orderedGraph = (
  history: TxnHistory,
  edges: Edges | Adjacency,
  order: Order,
  members: Int32Array | null = null,
  local: Int32Array | null = null,
): OrderedGraph => {
  const count = members === null ? history.txns : members.length;
  const chain =
    order === null
      ? null
      : order === "realtime"
        ? realtimeChain(history, members, count)
        : processChain(history, members, count);
  const links = chain === null ? 0 : chain.linkAfter.length;
  const bundles = "bundles" in edges ? edges.bundles : null;
  const nodes = count + links + (bundles === null ? 0 : bundles.knots);
  const parts: Rows[] = [];
  if ("bundles" in edges) {
    parts.push({ from: edges.from.buffer, to: edges.to.buffer, kind: edges.kind.buffer, length: edges.count });
  } else if (members !== null && local !== null) parts.push(between(edges, members, local));
  if (chain !== null) parts.push(chainRows(chain, count, order === "realtime" ? REALTIME : PROCESS));
  if (bundles !== null && bundles.from.length > 0) parts.push(bundleRows(bundles, count + links));
  return { ...adjacency(nodes, parts), members: count };
};

/** Edges as rows. The edges of a node keep their order. */
interface Rows {
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly kind: Uint8Array;
  readonly length: number;
}

const adjacency = (nodes: number, parts: readonly Rows[]): Adjacency => {
  const start = new Int32Array(nodes + 1);
  for (const { from, length } of parts) for (let row = 0; row < length; row++) start[from[row]! + 1]!++;
  for (let node = 0; node < nodes; node++) start[node + 1]! += start[node]!;
  const next = start.slice();
  const to = new Int32Array(start[nodes]!);
  const kind = new Uint8Array(to.length);
  for (const rows of parts) placeRows(rows, next, to, kind);
  return { nodes, start, to, kind };
};

const placeRows = ({ from, to, kind, length }: Rows, next: Int32Array, tos: Int32Array, kinds: Uint8Array): void => {
  for (let row = 0; row < length; row++) {
    const at = next[from[row]!]!++;
    tos[at] = to[row]!;
    kinds[at] = kind[row]!;
  }
};

/** The edges between some nodes of a graph, with the nodes' positions among them. */
const between = (graph: Adjacency, members: Int32Array, local: Int32Array): Rows => {
  let room = 0;
  for (const node of members) room += graph.start[node + 1]! - graph.start[node]!;
  const rows = { from: new Int32Array(room), to: new Int32Array(room), kind: new Uint8Array(room) };
  let length = 0;
  for (let member = 0; member < members.length; member++) {
    const node = members[member]!;
    const end = graph.start[node + 1]!;
    for (let at = graph.start[node]!; at < end; at++) {
      const target = graph.to[at]!;
      const inside = target < local.length ? local[target]! : -1;
      if (inside < 0) continue;
      rows.from[length] = member;
      rows.to[length] = inside;
      rows.kind[length++] = graph.kind[at]!;
    }
  }
  return { ...rows, length };
};

const chainRows = ({ linkOf, linkBefore, linkAfter }: Chain, count: number, order: number): Rows => {
  const room = 2 * count + linkAfter.length;
  const rows = { from: new Int32Array(room), to: new Int32Array(room), kind: new Uint8Array(room) };
  let length = 0;
  for (let member = 0; member < count; member++) {
    const own = linkOf[member]!;
    if (own >= 0) {
      rows.from[length] = member;
      rows.to[length++] = count + own;
    }
    const before = linkBefore[member]!;
    if (before >= 0) {
      rows.from[length] = count + before;
      rows.to[length] = member;
      rows.kind[length++] = order;
    }
  }
  for (let link = 0; link < linkAfter.length; link++) {
    const after = linkAfter[link]!;
    if (after < 0) continue;
    rows.from[length] = count + link;
    rows.to[length++] = count + after;
  }
  return { ...rows, length };
};

const bundleRows = ({ from, to }: Edges["bundles"], firstKnot: number): Rows => {
  const node = (end: number): number => (end >= 0 ? end : firstKnot - 1 - end);
  const length = from.length;
  return { from: from.view().map(node), to: to.view().map(node), kind: new Uint8Array(length).fill(RW), length };
};

/** Whether the order contains any pair of transactions. */
export const hasOrderedPair = (history: TxnHistory, order: Order): boolean => {
  if (order === null) return false;
  const { txnCompleted, txnInvoked, txns } = history;
  const chain = order === "realtime" ? realtimeChain(history, null, txns) : processChain(history, null, txns);
  const counts = (txn: number): boolean =>
    txnCompleted[txn] !== NEVER && (order === "process" || txnInvoked[txn] !== NOT_INVOKED);
  return chain.linkBefore.some((link, txn) => link >= 0 && counts(txn));
};
