/**
 * Orders that a level may require besides the reads: program order of each process, and real time,
 * which includes it.
 *
 * Edges between all transactions would be quadratic for real time. Instead there is a chain of link
 * nodes, one per completion: each transaction leads to the link of its completion, each link to the
 * next one, and the last link before a transaction began leads to that transaction.
 */

import type { EdgeList } from "../graph/digraph.js";
import type { Order } from "./levels.js";
import { groupRows } from "../history/int-columns.js";
import { type Committed, OPEN_END } from "./committed.js";

type Times = Pick<Committed, "txns" | "process" | "begun" | "ended">;

interface Completions {
  /** Transactions with a known outcome, in order of completion. */
  readonly txn: Int32Array;
  /** For each transaction, how many of them had completed before it began. */
  readonly before: Int32Array;
}

const completionsOf = ({ txns, begun, ended }: Times): Completions => {
  const byEnd = sortedBy(ended);
  const known = ended.reduce((count, end) => count + (end === OPEN_END ? 0 : 1), 0);
  const txn = byEnd.subarray(0, known);
  const before = new Int32Array(txns);
  let count = 0;
  for (const each of sortedBy(begun)) {
    while (count < known && ended[txn[count]!]! < begun[each]!) count++;
    before[each] = count;
  }
  return { txn, before };
};

/** Indexes sorted by their values, which are at least -1. Stable. */
export const sortedBy = (values: Int32Array): Int32Array => {
  const last = findLast(values);
  // Counting would take time for every number up to the last one.
  if (last > 16 * values.length) {
    return values.map((_, i) => i).sort((a, b) => values[a]! - values[b]! || a - b);
  }
  const groups = new Int32Array(values.length);
  for (let i = 0; i < values.length; i++) groups[i] = Math.min(values[i]!, last + 1) + 1;
  return groupRows(groups, last + 3).rows;
};

/** The largest value other than OPEN_END. */
const findLast = (values: Int32Array): number => {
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
    txn.forEach((each, i) => {
      edges.add(end(each), link + i);
      if (i > 0) edges.add(link + i - 1, link + i);
    });
    before.forEach((count, each) => {
      if (count > 0) edges.add(link + count - 1, begin(each));
    });
  }
};
