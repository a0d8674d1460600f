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

import { type Digraph, EdgeList, topological } from "../graph/digraph.js";
import { type Committed, OPEN_END } from "./committed.js";
import { addGivenOrder, linksOf, sortedBy } from "./given-order.js";
import type { Order } from "./levels.js";
import type { Requirements } from "./requirements.js";

/** Maximum size of all vector clocks together: half a gigabyte. */
const CLOCKS_MAX = 2 ** 27;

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

  const chains = order === null ? null : chainsOf(committed);
  if (chains === null || chains.count * graph.nodes > CLOCKS_MAX) {
    return passSets(committed, graph, sequence, found, workMax);
  }
  passClocks(committed, graph, sequence, chains, found);
  return true;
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
 * ones. Each process is a chain, and so is each transaction with an unknown outcome.
 */
interface Chains {
  readonly count: number;
  /** The chain of each transaction. */
  readonly of: Int32Array;
  /** The position of each transaction in its chain, from 1. */
  readonly place: Int32Array;
}

const chainsOf = ({ txns, process, ended }: Committed): Chains => {
  const of = new Int32Array(txns);
  const place = new Int32Array(txns);
  const known = new Map<number, number>();
  const length: number[] = [];
  for (let txn = 0; txn < txns; txn++) {
    let chain = ended[txn] === OPEN_END ? undefined : known.get(process[txn]!);
    if (chain === undefined) {
      chain = length.length;
      length.push(0);
      // A transaction with an unknown outcome may take effect later, so it does not precede the
      // others of its process.
      if (ended[txn] !== OPEN_END) known.set(process[txn]!, chain);
    }
    of[txn] = chain;
    place[txn] = ++length[chain]!;
  }
  return { count: length.length, of, place };
};

/**
 * Computes a vector clock for each node, and requires the versions that a reader can see. The entry
 * `clocks[node * count + chain]` is the number of transactions of the chain that the node sees.
 */
const passClocks = (
  committed: Committed,
  { start, to, nodes }: Digraph,
  sequence: Int32Array,
  chains: Chains,
  found: Requirements,
): void => {
  const { txns, cumulative, readStart, readKey, readWriter } = committed;
  const { versionStart, writeStart, writeKey, writeVersion } = committed;
  const { count, of, place } = chains;
  const clocks = new Int32Array(nodes * count);
  const next = nextInChains(sequence, chains);

  // For each transaction, a position of the sequence before which it sees every transaction.
  const seesAllBefore = new Int32Array(txns);

  // The versions of each key so far, and the positions of their writers in the sequence. Those of
  // key k lie from `versionStart[k]` up to `end[k]`. Usually only the last few matter to a read.
  const written = new Int32Array(writeVersion.length);
  const writtenAt = new Int32Array(writeVersion.length);
  const end = versionStart.slice();
  let runs: Runs | null = null;

  for (let at = 0; at < nodes; at++) {
    const node = sequence[at]!;
    const clock = node * count;

    // Merge the clocks of the predecessors.
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      const before = to[edge]!;
      if (before < txns && clocks[clock + of[before]!]! >= place[before]!) continue;
      const other = before * count;
      for (let chain = 0; chain < count; chain++) {
        const seen = clocks[other + chain]!;
        if (seen > clocks[clock + chain]!) clocks[clock + chain] = seen;
      }
    }
    if (node >= txns) continue;

    // Require every visible version of each key that the transaction read.
    for (let read = readStart[node]!; read < readStart[node + 1]!; read++) {
      const key = readKey[read]!;

      // Scan the latest versions of the key, at most as many as there are chains. Versions that the
      // writer of the returned version sees are skipped, because they precede it anyway.
      const writer = cumulative ? -1 : readWriter[read]!;
      const since = writer < 0 ? 0 : seesAllBefore[writer]!;
      const first = Math.max(versionStart[key]!, end[key]! - count);
      let i = end[key]! - 1;
      for (; i >= first && writtenAt[i]! >= since; i--) {
        const other = sequence[writtenAt[i]!]!;
        const chain = of[other]!;
        if (place[other]! > clocks[clock + chain]!) continue;
        if (writer >= 0 && place[other]! <= clocks[writer * count + chain]!) continue;
        found.require(written[i]!, node, read);
      }
      const isScanComplete = i >= first || first === versionStart[key];
      if (isScanComplete) continue;

      // There are more versions than chains, and only the last visible one of each chain matters.
      runs ??= runsOf(committed, chains);
      for (let run = runs.ofKey[key]!; run < runs.ofKey[key + 1]!; run++) {
        const chain = runs.chain[run]!;
        const last = lastUpTo(
          runs.place,
          runs.start[run]!,
          runs.start[run + 1]!,
          clocks[clock + chain]!,
        );
        if (last < 0) continue;
        const isSeenByWriter = writer >= 0 && runs.place[last]! <= clocks[writer * count + chain]!;
        if (isSeenByWriter) continue;
        found.require(runs.version[last]!, node, read);
      }
    }

    // Record the transaction and its writes for those that follow.
    clocks[clock + of[node]!] = place[node]!;
    let until = at;
    for (let chain = 0; chain < count; chain++) {
      const firstUnseen = next.position[next.start[chain]! + clocks[clock + chain]!]!;
      until = Math.min(until, firstUnseen);
    }
    seesAllBefore[node] = until;
    for (let i = writeStart[node]!; i < writeStart[node + 1]!; i++) {
      const last = end[writeKey[i]!]!++;
      written[last] = writeVersion[i]!;
      writtenAt[last] = at;
    }
  }
};

/**
 * Lists the positions in the sequence chain by chain. `position[start[c] + n]` is the position of
 * the transaction that follows the first n of chain c, or the length of the sequence if none does.
 */
const nextInChains = (
  sequence: Int32Array,
  { count, of, place }: Chains,
): { start: Int32Array; position: Int32Array } => {
  const start = new Int32Array(count + 1);
  for (const chain of of) start[chain + 1]!++;
  for (let chain = 0; chain < count; chain++) start[chain + 1]! += start[chain]! + 1;
  const position = new Int32Array(start[count]!).fill(sequence.length);
  for (let at = 0; at < sequence.length; at++) {
    const txn = sequence[at]!;
    if (txn < of.length) position[start[of[txn]!]! + place[txn]! - 1] = at;
  }
  return { start, position };
};

/** The versions of each key, grouped into runs by the chains of their writers. */
interface Runs {
  readonly version: Int32Array;
  /** The position of each version's writer in its chain. */
  readonly place: Int32Array;
  /** The runs of key k are ofKey[k] .. ofKey[k + 1] - 1. */
  readonly ofKey: Int32Array;
  /** Run r consists of `version[start[r]]` to `version[start[r + 1] - 1]`. */
  readonly start: readonly number[];
  /** The chain of each run. */
  readonly chain: readonly number[];
}

const runsOf = (committed: Committed, { of, place }: Chains): Runs => {
  const { keys, versionStart, versionWriter, writeStart, writeKey, writeVersion } = committed;
  const version = new Int32Array(versionWriter.length);
  const next = versionStart.slice();
  for (const txn of sortedBy(of)) {
    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      version[next[writeKey[i]!]!++] = writeVersion[i]!;
    }
  }

  const ofKey = new Int32Array(keys + 1);
  const start: number[] = [];
  const chain: number[] = [];
  for (let key = 0; key < keys; key++) {
    for (let at = versionStart[key]!; at < versionStart[key + 1]!; at++) {
      const writerChain = of[versionWriter[version[at]!]!]!;
      if (at > versionStart[key]! && writerChain === chain.at(-1)) continue;
      start.push(at);
      chain.push(writerChain);
    }
    ofKey[key + 1] = start.length;
  }

  start.push(version.length);
  return {
    version,
    place: version.map((runVersion) => place[versionWriter[runVersion]!]!),
    ofKey,
    start,
    chain,
  };
};

/**
 * The index of the last number up to `limit` in an ascending part of an array; -1 if there is none.
 */
const lastUpTo = (numbers: Int32Array, start: number, end: number, limit: number): number => {
  let low = start;
  let high = end;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (numbers[middle]! <= limit) low = middle + 1;
    else high = middle;
  }
  return low > start ? low - 1 : -1;
};

/** A set of versions is a mask of this many bits. */
const SET_BITS = 32;

/** Does the work of `passClocks` with sets of versions. Returns false if that exceeds `workMax`. */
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
