/**
 * Checks causal consistency: a transaction sees everything that is visible to the transactions that
 * it read from.
 *
 * The nodes of the visibility graph are visited in topological order, which this file calls the
 * *sequence*. There are two ways to track what each node sees:
 *
 * - `passClocks`: a transaction sees a prefix of each process, so a vector clock describes what it
 *   sees. Of each process, only the last visible writer of a key matters.
 * - `passSets`: sets of versions are propagated, 32 versions at a time. This is slower but needs
 *   less memory. It is used if the level ignores the order of processes, or if the clocks would be
 *   too large.
 */

import { countBelow } from "../base/lists.js";
import { type Clock, Clocks, EDGES_MAX, EMPTY } from "../consistency/clocks.js";
import { type Digraph, EdgeList, topological } from "../graph/digraph.js";
import { groupRows, pickRows } from "../history/int-columns.js";
import { type Committed, OPEN_END } from "./committed.js";
import { addGivenOrder, linksOf } from "./given-order.js";
import type { Order } from "./levels.js";
import type { Requirements } from "./requirements.js";

/**
 * Adds everything that causality requires. Returns false if that would take more than `workMax`
 * steps.
 */
export const requireCausal = (
  committed: Committed,
  order: Order,
  found: Requirements,
  workMax: number,
): boolean => {
  const graph = visibilityGraph(committed, order);
  const sequence = topological(graph)?.reverse();
  // If visibility has a cycle, so has the commit order, and the caller finds the cycle there.
  if (sequence === undefined) return true;

  found.between = (writer, reader) =>
    pathBetween(graph, writer, reader).filter((node) => node < committed.txns);

  if (order !== null && passClocks(committed, graph, sequence, found)) return true;
  return passSets(committed, graph, sequence, found, workMax);
};

/**
 * The graph of visibility, backwards: from each transaction to those that it sees. After the
 * transactions come nodes for real time, and for lists a node for each prefix.
 */
const visibilityGraph = (committed: Committed, order: Order): Digraph => {
  const { txns, cumulative, readStart, readVersion, readWriter, versionWriter, versionKey } =
    committed;
  const links = linksOf(committed, order);
  const firstPrefixNode = txns + links;
  const edges = new EdgeList(3 * txns + readVersion.length + versionWriter.length);

  const itself = (txn: number): number => txn;
  addGivenOrder(committed, order, { begin: itself, end: itself, link: txns }, edges);

  for (let txn = 0; txn < txns; txn++) {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const writer = readWriter[read]!;
      if (writer >= 0) edges.add(cumulative ? firstPrefixNode + readVersion[read]! : writer, txn);
    }
  }

  // The node of a list's prefix sees the writer of its last version, and the next shorter prefix.
  for (let version = 0; cumulative && version < versionWriter.length; version++) {
    edges.add(versionWriter[version]!, firstPrefixNode + version);
    if (version > 0 && versionKey[version - 1] === versionKey[version]) {
      edges.add(firstPrefixNode + version - 1, firstPrefixNode + version);
    }
  }
  return edges.backwards(firstPrefixNode + (cumulative ? versionWriter.length : 0));
};

/**
 * A chain is a series of transactions such that whoever sees one of them also sees the earlier
 * ones. Each process is a chain, and so is each transaction with an unknown outcome. The *ranks*
 * number the transactions chain by chain.
 */
interface Chains {
  /** Chain c has the ranks from `start[c]` up to `start[c + 1]`. */
  readonly start: Int32Array;
  readonly chainOfRank: Int32Array;
  readonly txnOfRank: Int32Array;
  readonly rankOfTxn: Int32Array;
}

const chainsOf = ({ txns, process, ended }: Committed): Chains => {
  const chainOfTxn = new Int32Array(txns);
  const known = new Map<number, number>();
  let count = 0;
  for (let txn = 0; txn < txns; txn++) {
    // A transaction with an unknown outcome may take effect later, so it does not precede the
    // others of its process.
    const isOpen = ended[txn] === OPEN_END;
    chainOfTxn[txn] = (isOpen ? undefined : known.get(process[txn]!)) ?? count++;
    if (!isOpen) known.set(process[txn]!, chainOfTxn[txn]!);
  }

  const { start, rows } = groupRows(chainOfTxn, count);
  const rankOfTxn = new Int32Array(txns);
  for (let rank = 0; rank < txns; rank++) rankOfTxn[rows[rank]!] = rank;
  return { start, chainOfRank: pickRows(chainOfTxn, rows), txnOfRank: rows, rankOfTxn };
};

/** The versions of each key, with the ranks of their writers ascending. Key k begins at `versionStart[k]`. */
const sortVersions = (
  { versionStart, versionWriter, writeStart, writeKey, writeVersion }: Committed,
  { txnOfRank }: Chains,
): { readonly versions: Int32Array; readonly ranks: Int32Array } => {
  const versions = new Int32Array(versionWriter.length);
  const ranks = new Int32Array(versionWriter.length);
  const next = versionStart.slice();
  for (let rank = 0; rank < txnOfRank.length; rank++) {
    const txn = txnOfRank[rank]!;
    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      const at = next[writeKey[i]!]!++;
      versions[at] = writeVersion[i]!;
      ranks[at] = rank;
    }
  }
  return { versions, ranks };
};

/**
 * Computes a vector clock for each node, and requires the versions that a reader can see. Returns
 * false if the clocks or the edges would take too much memory.
 */
const passClocks = (
  committed: Committed,
  { start, to, nodes }: Digraph,
  sequence: Int32Array,
  found: Requirements,
): boolean => {
  const { txns, cumulative, readStart, readKey, readWriter, versionStart, writeStart } = committed;
  const chains = chainsOf(committed);
  const { rankOfTxn } = chains;
  const { versions, ranks } = sortVersions(committed, chains);
  const clocks = new Clocks(
    { start: chains.start, session: chains.chainOfRank },
    { steps: 0, stepsMax: Infinity },
  );

  // The writers that each node sees, with itself.
  const ofNode = new Int32Array(nodes);
  const pastOf = (rank: number): Clock => ofNode[chains.txnOfRank[rank]!]!;

  const requireVisible = (reader: number, read: number, past: Clock): void => {
    const first = versionStart[readKey[read]!]!;
    const writers = ranks.subarray(first, versionStart[readKey[read]! + 1]);

    // What the writer of the returned version sees precedes that version anyway.
    const writer = cumulative ? -1 : readWriter[read]!;
    const known = writer < 0 ? EMPTY : ofNode[writer]!;
    clocks.visitLatest(writers, { past, known }, pastOf, (rank) => {
      // A transaction may append to a list several times. Its last version stands for the others.
      found.require(versions[first + countBelow(writers, rank + 1) - 1]!, reader, read);
    });
  };

  for (const node of sequence) {
    let past = EMPTY;
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      past = clocks.merge(past, ofNode[to[edge]!]!);
    }

    if (node < txns) {
      for (let read = readStart[node]!; read < readStart[node + 1]!; read++) {
        clocks.temporarily(() => requireVisible(node, read, past));
      }
      const hasWrites = writeStart[node]! < writeStart[node + 1]!;
      if (hasWrites) past = clocks.including(past, rankOfTxn[node]!);
    }
    ofNode[node] = past;
    if (clocks.isExhausted || found.edges.length > EDGES_MAX) return false;
  }
  return true;
};

/** A set of versions is a mask of this many bits. */
const SET_BITS = 32;

/** Does the work of `passClocks` with sets of versions. Returns false if that exceeds `workMax` or the memory. */
const passSets = (
  committed: Committed,
  { start, to, nodes }: Digraph,
  sequence: Int32Array,
  found: Requirements,
  workMax: number,
): boolean => {
  const {
    txns,
    readStart,
    readKey,
    readVersion,
    versionWriter,
    versionStart,
    writeStart,
    writeVersion,
  } = committed;
  const versions = versionWriter.length;
  if ((versions / SET_BITS) * (to.length + readVersion.length) > workMax) return false;

  const sets = new Int32Array(nodes);
  // For each version that was read, and for the initial version of each key: what is already
  // required to precede it.
  const known = new Int32Array(versions + committed.keys);

  // In each pass, bit i of a set stands for the version `low + i`.
  for (let low = 0; low < versions; low += SET_BITS) {
    known.fill(0);
    for (const node of sequence) {
      let set = 0;
      for (let edge = start[node]!; edge < start[node + 1]!; edge++) set |= sets[to[edge]!]!;
      if (node < txns) {
        // Require the visible versions of each key that the transaction read.
        for (let read = readStart[node]!; set !== 0 && read < readStart[node + 1]!; read++) {
          const key = readKey[read]!;
          const version = readVersion[read]!;
          const first = versionStart[key]!;
          const last = versionStart[key + 1]!;
          if (first >= low + SET_BITS || last <= low) continue;
          const slot = version < 0 ? versions + key : version;
          for (let at = Math.max(first, low); at < Math.min(last, low + SET_BITS); at++) {
            const bit = 1 << (at - low);
            if ((set & bit) === 0 || (known[slot]! & bit) !== 0) continue;
            if (!committed.cumulative) known[slot]! |= bit;
            found.require(at, node, read);
          }
        }

        // Whoever sees this transaction also sees its writes.
        for (let i = writeStart[node]!; i < writeStart[node + 1]!; i++) {
          const version = writeVersion[i]!;
          if (version >= low && version < low + SET_BITS) set |= 1 << (version - low);
        }
      }
      sets[node] = set;
    }
    if (found.contradiction !== null) break;
    if (found.edges.length > EDGES_MAX) return false;
  }
  return true;
};

/** The nodes after `from` on a shortest path to `goal`, in a graph whose edges are reversed. */
const pathBetween = ({ start, to }: Digraph, from: number, goal: number): readonly number[] => {
  const next = new Map([[goal, -1]]);
  for (const node of next.keys()) {
    if (node === from) break;
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      if (!next.has(to[edge]!)) next.set(to[edge]!, node);
    }
  }

  const path: number[] = [];
  for (let node = next.get(from) ?? -1; node >= 0; node = next.get(node)!) path.push(node);
  return path;
};
