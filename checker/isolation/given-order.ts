/**
 * The *given order* is an order of transactions that a level requires in addition to what the reads
 * imply. It is either the program order of each process, or real time, which includes the former.
 *
 * Edges between all transactions would be quadratic for real time. Instead there is a chain of link
 * nodes, one per completion: each transaction leads to the link of its completion, each link to the
 * next one, and the last link before a transaction began leads to that transaction.
 */

import type { EdgeList } from "../graph/digraph.js";
import { groupRows } from "../history/int-columns.js";
import { type Committed, OPEN_END } from "./committed.js";
import type { Order } from "./levels.js";

type Times = Pick<Committed, "txns" | "process" | "begun" | "ended">;

interface Completions {
  /** Transactions with a known outcome, in order of completion. */
  readonly txn: Int32Array;
  /** For each transaction, how many transactions had completed before it began. */
  readonly before: Int32Array;
}

const completionsOf = ({ txns, begun, ended }: Times): Completions => {
  const byEnd = sortedBy(ended);
  const completedCount = ended.reduce((count, end) => count + (end === OPEN_END ? 0 : 1), 0);
  const txn = byEnd.subarray(0, completedCount);
  const before = new Int32Array(txns);
  let count = 0;
  for (const current of sortedBy(begun)) {
    while (count < completedCount && ended[txn[count]!]! < begun[current]!) count++;
    before[current] = count;
  }
  return { txn, before };
};

/** `sortedBy` counts only if the largest value is at most this many times the number of values. */
const SPARSENESS_MAX = 16;

/** The indexes of `values`, sorted by their values, which are at least -1. The sort is stable. */
export const sortedBy = (values: Int32Array): Int32Array => {
  const last = findLargest(values);
  // A counting sort takes time for every number up to the largest value.
  if (last > SPARSENESS_MAX * values.length) {
    return values.map((_, i) => i).sort((a, b) => values[a]! - values[b]! || a - b);
  }

  // Value v goes into group v + 1, so that -1 has group 0. `OPEN_END` goes into the final group,
  // last + 2.
  const groups = new Int32Array(values.length);
  for (let i = 0; i < values.length; i++) groups[i] = Math.min(values[i]!, last + 1) + 1;
  return groupRows(groups, last + 3).rows;
};

/** The largest value other than OPEN_END. */
const findLargest = (values: Int32Array): number => {
  let last = -1;
  for (let i = 0; i < values.length; i++) {
    if (values[i] !== OPEN_END) last = Math.max(last, values[i]!);
  }
  return last;
};

/** Number of nodes that `addGivenOrder` needs besides the transactions. */
export const linksOf = (committed: Committed, order: Order): number =>
  order === "realtime" ? committed.txns : 0;

/**
 * Adds the edges of the order. `begin` and `end` return the nodes of a transaction's begin and end,
 * and `link` is the first link node.
 */
export const addGivenOrder = (
  committed: Times,
  order: Order,
  nodes: {
    readonly begin: (txn: number) => number;
    readonly end: (txn: number) => number;
    readonly link: number;
  },
  edges: EdgeList,
): void => {
  const { begin, end, link } = nodes;
  if (order === "process") {
    const { txns, process, ended } = committed;
    const latest = new Map<number, number>();
    for (let txn = 0; txn < txns; txn++) {
      const previous = latest.get(process[txn]!);
      if (previous !== undefined) edges.add(end(previous), begin(txn));
      // A transaction with an unknown outcome may take effect later, so it precedes nothing.
      if (ended[txn] !== OPEN_END) latest.set(process[txn]!, txn);
    }
  } else if (order === "realtime") {
    const { txn, before } = completionsOf(committed);
    txn.forEach((current, i) => {
      edges.add(end(current), link + i);
      if (i > 0) edges.add(link + i - 1, link + i);
    });
    before.forEach((count, current) => {
      if (count > 0) edges.add(link + count - 1, begin(current));
    });
  }
};
