/**
 * The orders of `order.ts` as edges between transactions, reduced like in Elle to O(n · concurrency) edges.
 *
 * Used only with --as-elle, because Elle's explanation of a cycle depends on these edges.
 */

import { INFO, NOT_INVOKED, OK, type TxnHistory } from "../history/transaction-columns.js";
import { PROCESS, REALTIME, type Adjacency } from "./edges.js";
import type { Order, OrderedGraph } from "./order.js";

/** Calls `visit(a, b)` for each b that began after a completed, unless another ok transaction lies in between. */
const eachRealtimeEdge = (history: TxnHistory, visit: (from: number, to: number) => void): void => {
  const { txns, txnInvoked, txnCompleted, txnType } = history;
  const byCompletion = history.byCompletion();
  // Completed transactions that are not followed by another completed one yet.
  let buffer: number[] = [];
  let done = 0;
  const complete = (txn: number): void => {
    if (txnType[txn] !== OK) return;
    const invoked = txnInvoked[txn] ?? NOT_INVOKED;
    buffer = buffer.filter((other) => txnCompleted[other]! > invoked);
    buffer.push(txn);
  };
  for (let txn = 0; txn < txns; txn++) {
    const invoked = txnInvoked[txn] ?? NOT_INVOKED;
    if (invoked === NOT_INVOKED) continue;
    while (done < byCompletion.length && txnCompleted[byCompletion[done]!]! < invoked) complete(byCompletion[done++]!);
    for (const other of buffer) visit(other, txn);
  }
};

const eachProcessEdge = (history: TxnHistory, visit: (from: number, to: number) => void): void => {
  const last = new Map<number, number>();
  for (const txn of history.byCompletion()) {
    if (history.txnType[txn] !== OK) continue;
    const process = history.txnProcess[txn]!;
    const before = last.get(process);
    if (before !== undefined) visit(before, txn);
    last.set(process, txn);
  }
};

/** Replaces the links of an ordered graph of all transactions by edges. */
export const withoutLinks = (history: TxnHistory, graph: OrderedGraph, order: Order): OrderedGraph => {
  const txns = history.txns;
  const lists: Map<number, number>[] = Array.from({ length: txns }, () => new Map<number, number>());
  const add = (from: number, to: number, kind: number): void => {
    const list = lists[from];
    list?.set(to, (list.get(to) ?? 0) | kind);
  };
  for (let from = 0; from < txns; from++) {
    for (let edge = graph.start[from]!; edge < graph.start[from + 1]!; edge++) {
      if (graph.to[edge]! < txns) add(from, graph.to[edge]!, graph.kind[edge]!);
    }
  }
  const known = (txn: number): boolean => history.txnType[txn] === OK || history.txnType[txn] === INFO;
  if (order === "realtime") eachRealtimeEdge(history, (from, to) => known(to) && add(from, to, REALTIME));
  if (order === "process") eachProcessEdge(history, (from, to) => add(from, to, PROCESS));
  return { ...adjacency(lists), members: txns };
};

const adjacency = (lists: readonly ReadonlyMap<number, number>[]): Adjacency => {
  const start = new Int32Array(lists.length + 1);
  lists.forEach((list, node) => {
    start[node + 1] = start[node]! + list.size;
  });
  const to = new Int32Array(start[lists.length]!);
  const kind = new Uint8Array(to.length);
  let at = 0;
  for (const list of lists) {
    for (const [target, kinds] of list) {
      to[at] = target;
      kind[at++] = kinds;
    }
  }
  return { nodes: lists.length, start, to, kind };
};
