/**
 * Decides the levels that only define which effects a transaction must see: read uncommitted and
 * committed, monotonic atomic view, read atomic, causal. Complete, in nearly linear time.
 *
 * A history has such a level exactly if its commits can be ordered as follows: whenever a
 * transaction must see one version of a key but read another, the version that it read is the later
 * one (Biswas and Enea, "On the complexity of checking transactional consistency", OOPSLA 2019).
 * What a transaction must see does not depend on that order. So each such read orders two writers,
 * and the level is violated exactly if there is a cycle. The selection of pairs that must be
 * compared follows Møldrup and Pavlogiannis, "AWDIT" (PLDI 2025). The versions of lists are already
 * ordered, so there each read is either correct or not.
 */

import { type EdgeList, topological } from "../graph/digraph.js";
import { shortCycle } from "../graph/short-cycle.js";
import { pickRows } from "../history/int-columns.js";
import { requireCausal } from "./causal.js";
import { type Committed, OPEN_END } from "./committed.js";
import { CommonWriters } from "./common-writers.js";
import { addGivenOrder, linksOf, sortedBy } from "./given-order.js";
import type { Order, VisibilityRule } from "./levels.js";
import { Requirements } from "./requirements.js";

export type VisibilityOrder =
  /** Transactions in a commit order that explains the history. */
  | { readonly kind: "order"; readonly txns: Int32Array }
  /** Transactions that no order explains, whatever else the history contains. Not minimal. */
  | { readonly kind: "contradiction"; readonly txns: readonly number[] }
  | { readonly kind: "out of budget" };

export const findVisibilityOrder = (
  committed: Committed,
  rule: VisibilityRule,
  order: Order,
  workMax: number,
): VisibilityOrder => {
  const found = new Requirements(committed);
  if (rule === "monotonic" || rule === "atomic") {
    const requireWhole = committed.cumulative ? requireWholeAppends : requireWholeWrites;
    requireWhole(committed, rule === "atomic", found);
    if (rule === "atomic" && order === "process") requireOwnProcess(committed, found);
    if (rule === "atomic" && order === "realtime") requireCompleted(committed, found);
  } else if (rule === "causal" && !requireCausal(committed, order, found, workMax)) {
    return { kind: "out of budget" };
  }
  if (found.contradiction !== null) return { kind: "contradiction", txns: found.contradiction };

  const { txns, readStart, readWriter } = committed;
  const { edges } = found;
  const nodes = txns + linksOf(committed, order);
  addKnownOrder(committed, order, edges);
  // Writers precede their readers. The columns of the reads already form a graph of these edges in
  // reverse, so the other edges are reversed too, and so is the resulting order.
  const reads =
    rule === "uncommitted" ? undefined : { nodes: txns, start: readStart, to: readWriter };
  const sequence = topological(edges.backwards(nodes), reads)?.reverse();
  if (sequence !== undefined) {
    return {
      kind: "order",
      txns: nodes === txns ? sequence : sequence.filter((node) => node < txns),
    };
  }

  // There is a cycle. To find it, the reads must be in the same graph as the other edges.
  if (reads !== undefined) {
    for (let txn = 0; txn < txns; txn++) {
      for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
        if (readWriter[read]! >= 0) edges.add(readWriter[read]!, txn);
      }
    }
  }
  const cycleTxns = shortCycle(edges.forwards(nodes)).filter((node) => node < txns);
  return {
    kind: "contradiction",
    txns: [...new Set([...cycleTxns, ...found.reasonsAmong(cycleTxns)])],
  };
};

/**
 * For lists: a transaction that saw one effect of another transaction must see all its effects.
 * This applies to its later reads or, if `isAtomic` is set, to all its reads.
 */
const requireWholeAppends = (
  committed: Committed,
  isAtomic: boolean,
  found: Requirements,
): void => {
  const { txns, readStart, readKey, readVersion } = committed;
  const common = new CommonWriters(committed);
  for (let txn = 0; txn < txns; txn++) {
    const end = readStart[txn + 1]!;
    for (let read = readStart[txn]!; read < end; read++) {
      for (let other = isAtomic ? readStart[txn]! : read + 1; other < end; other++) {
        const missed = common.missedBy(
          readKey[read]!,
          readVersion[read]!,
          readKey[other]!,
          readVersion[other]!,
        );
        if (missed >= 0) found.contradiction ??= [missed, txn];
      }
    }
  }
};

/** A lookup of one write by binary search counts as much as visiting this many writes. */
const LOOKUP_COST = 4;

/**
 * Does the work of `requireWholeAppends` for registers. The reads of each transaction are visited
 * from the last to the first. At its first read from a writer, every write of that writer is
 * required to precede what the affected reads of the same key returned.
 */
const requireWholeWrites = (committed: Committed, isAtomic: boolean, found: Requirements): void => {
  const {
    txns,
    keys,
    readStart,
    readKey,
    readWriter,
    readStep,
    writeStart,
    writeKey,
    writeVersion,
  } = committed;

  // For each key, `first` is the earliest read of the current transaction that must see the writer,
  // and `second` is the next such read with another result, or -1. An entry of `first` that lies
  // before the transaction's reads is left over from an earlier transaction.
  const first = new Int32Array(keys).fill(-1);
  const second = new Int32Array(keys);
  // For each writer, the current transaction's first read from it.
  const firstReadFrom = new Int32Array(txns).fill(-1);

  const addRead = (read: number, start: number): void => {
    const key = readKey[read]!;
    if (first[key]! < start) second[key] = -1;
    else if (readWriter[first[key]!] !== readWriter[read]) second[key] = first[key]!;
    first[key] = read;
  };
  const requireWrite = (writer: number, write: number, reader: number): void => {
    const key = writeKey[write]!;
    const read = readWriter[first[key]!] === writer ? second[key]! : first[key]!;
    if (read >= 0) found.require(writeVersion[write]!, reader, read, writer);
  };

  for (const txn of findCandidates(committed)) {
    const start = readStart[txn]!;
    const end = readStart[txn + 1]!;

    // With read atomic, all reads are affected, and two reads of a key must not differ.
    for (let read = end - 1; read >= start; read--) {
      if (readWriter[read]! >= 0) firstReadFrom[readWriter[read]!] = read;
      if (!isAtomic) continue;
      addRead(read, start);
      const other = second[readKey[read]!]!;
      if (other >= 0) {
        found.contradiction ??= [txn, readWriter[read]!, readWriter[other]!].filter(
          (involved) => involved >= 0,
        );
      }
    }

    for (let read = end - 1, later = end; read >= start; read--) {
      const writer = readWriter[read]!;
      if (writer >= 0 && firstReadFrom[writer] === read) {
        // Iterate over the writer's keys or over the reader's keys, whichever is cheaper.
        const writeCount = writeStart[writer + 1]! - writeStart[writer]!;
        if (writeCount <= LOOKUP_COST * (end - start)) {
          for (let write = writeStart[writer]!; write < writeStart[writer + 1]!; write++) {
            if (first[writeKey[write]!]! >= start) requireWrite(writer, write, txn);
          }
        } else {
          for (let other = isAtomic ? start : later; other < end; other++) {
            const write = findWrite(committed, writer, readKey[other]!);
            if (write >= 0) requireWrite(writer, write, txn);
          }
        }
      }
      if (isAtomic) continue;

      // This read is affected by the writers of all earlier reads. But the rows of one predicate
      // were read in an unknown order, so they are added together.
      const isSameStep =
        readStep !== null && read > start && readStep[read]! >> 1 === readStep[read - 1]! >> 1;
      if (isSameStep) continue;
      while (later > read) addRead(--later, start);
    }
  }
};

/**
 * Larger transactions are not compared with their readers by `findCandidates`, which would take
 * quadratic time.
 */
const COMPARED_MAX = 32;

/**
 * The transactions that may have seen only a part of a writer, because they have more than one read
 * of the writer's keys. Most transactions do not, and counting the reads is several times faster
 * than finding them.
 */
const findCandidates = ({
  txns,
  keys,
  readStart,
  readKey,
  readWriter,
  writeStart,
  writeKey,
}: Committed): number[] => {
  const candidates: number[] = [];
  const readsOfKey = new Int32Array(keys);
  for (let txn = 0; txn < txns; txn++) {
    const start = readStart[txn]!;
    const end = readStart[txn + 1]!;
    for (let read = start; read < end; read++) readsOfKey[readKey[read]!]!++;
    let furtherReads = 0;
    for (let read = start; read < end; read++) {
      const writer = readWriter[read]!;
      if (writer < 0) continue;
      const last = writeStart[writer + 1]!;
      let write = writeStart[writer]!;
      if (last - write > COMPARED_MAX) {
        furtherReads++;
        continue;
      }
      // The loop below also counts this read itself, so subtract it.
      furtherReads--;
      for (; write < last; write++) furtherReads += readsOfKey[writeKey[write]!]!;
    }
    if (furtherReads > 0) candidates.push(txn);
    for (let read = start; read < end; read++) readsOfKey[readKey[read]!] = 0;
  }
  return candidates;
};

/**
 * The index of a transaction's write of a key, or -1 if there is none. This is a binary search,
 * because the writes of a transaction are sorted by version, and therefore by key.
 */
const findWrite = ({ writeStart, writeKey }: Committed, writer: number, key: number): number => {
  let low = writeStart[writer]!;
  let high = writeStart[writer + 1]!;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (writeKey[middle] === key) return middle;
    if (writeKey[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return -1;
};

/** A transaction sees what its process wrote before. */
const requireOwnProcess = (committed: Committed, found: Requirements): void => {
  const { txns, keys, readKey, writeKey, writeVersion } = committed;
  const order = sortedBy(committed.process);

  // The columns are sorted beforehand, because the loop would wait for each cache miss in turn.
  const process = pickRows(committed.process, order);
  const ended = pickRows(committed.ended, order);
  const readStart = pickRows(committed.readStart, order);
  const readEnd = pickRows(committed.readStart.subarray(1), order);
  const writeStart = pickRows(committed.writeStart, order);
  const writeEnd = pickRows(committed.writeStart.subarray(1), order);

  // For each key, the latest version and the position of its writer in `order`. That writer belongs
  // to the current process if its position is not before the first one of the process.
  const latest = new Int32Array(keys);
  const latestAt = new Int32Array(keys).fill(-1);
  let first = 0;
  for (let at = 0; at < txns; at++) {
    if (process[at] !== process[first]) first = at;
    for (let read = readStart[at]!; read < readEnd[at]!; read++) {
      const key = readKey[read]!;
      if (latestAt[key]! >= first) {
        found.require(latest[key]!, order[at]!, read, order[latestAt[key]!]);
      }
    }
    if (ended[at] === OPEN_END) continue;
    for (let i = writeStart[at]!; i < writeEnd[at]!; i++) {
      latest[writeKey[i]!] = writeVersion[i]!;
      latestAt[writeKey[i]!] = at;
    }
  }
};

/** A transaction sees what had completed before it began. */
const requireCompleted = (committed: Committed, found: Requirements): void => {
  const {
    begun,
    ended,
    cumulative,
    readStart,
    readKey,
    readVersion,
    versionWriter,
    versionStart,
    versionKey,
  } = committed;

  // The versions of each key, in the order of their writers' completions.
  const byKey = new Int32Array(versionWriter.length);
  const filled = versionStart.slice();
  for (const version of sortedBy(versionWriter.map((txn) => ended[txn]!))) {
    byKey[filled[versionKey[version]!]!++] = version;
  }

  // For each key, the index in `byKey` of the first version whose writer has not completed so far.
  const completed = versionStart.slice();
  // For each key, the highest version whose writer has completed, or -1.
  const highest = new Int32Array(committed.keys).fill(-1);
  // For each version, the index in `byKey` up to which versions are already required to precede it.
  const required = new Int32Array(versionWriter.length);

  for (const txn of sortedBy(begun)) {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const key = readKey[read]!;
      const version = readVersion[read]!;
      let count = completed[key]!;
      const end = versionStart[key + 1]!;
      while (count < end && ended[versionWriter[byKey[count]!]!]! < begun[txn]!) {
        highest[key] = Math.max(highest[key]!, byKey[count]!);
        count++;
      }
      completed[key] = count;

      if (version < 0 || cumulative) {
        if (highest[key]! >= 0) found.require(highest[key]!, txn, read);
        continue;
      }

      // Require the completed versions, the latest first. Stop at those that completed before the
      // writer of the returned version began, because real time puts them before it anyway.
      const writerBegan = begun[versionWriter[version]!]!;
      for (let i = count - 1; i >= required[version]! && i >= versionStart[key]!; i--) {
        if (ended[versionWriter[byKey[i]!]!]! < writerBegan) break;
        found.require(byKey[i]!, txn, read);
      }
      required[version] = count;
    }
  }
};

/** Adds the given order, and that of the versions of lists. */
const addKnownOrder = (committed: Committed, order: Order, edges: EdgeList): void => {
  const { txns, keys, versionStart, versionWriter, ordered } = committed;
  const itself = (txn: number): number => txn;
  addGivenOrder(committed, order, { begin: itself, end: itself, link: txns }, edges);
  for (let key = 0; key < keys; key++) {
    if (ordered[key] === 0) continue;
    // Each version follows the previous one, or the last ordered one if its own place is unknown.
    const last = versionStart[key]! + ordered[key]! - 1;
    for (let version = versionStart[key]! + 1; version < versionStart[key + 1]!; version++) {
      edges.add(versionWriter[Math.min(version - 1, last)]!, versionWriter[version]!);
    }
  }
};
