/**
 * Estimates when each write took effect in real time. This estimate is the *anchor* of the write.
 * The search for an order tries the writes in the order of their anchors first.
 *
 * For a linearizable history the anchors give a linearization (Gibbons and Korach 1997, section 3:
 * the zones of a value's operations), so the first attempt succeeds. Otherwise the anchors are only
 * a heuristic. All times in this file are event indexes.
 */

import { countWhile } from "../base/lists.js";
import { INITIAL_VALUE, NONE, type Programs } from "./programs.js";

/** A write, the cas that replaced its value, the cas that replaced that value, and so on. */
interface Chain {
  readonly writes: number[];
  /** Per write: the latest invocation of operations on the earlier values of the chain. */
  readonly since: number[];
  /** The earliest completion of all operations on the chain's values (`f` in the paper). */
  firstEnd: number;
  /** The latest invocation of all operations on the chain's values (`s` in the paper). */
  lastStart: number;
}

/** What is known about the value of each write, indexed by the node of the write. */
interface Zones {
  /** The cas that replaced the value, or `NONE`. */
  readonly next: Int32Array;
  /** The earliest completion among the write and its reads. */
  readonly firstEnd: Float64Array;
  /** The latest invocation among the write and its reads. */
  readonly lastStart: Float64Array;
}

/** Returns the anchor of each node. */
export const computeAnchors = (programs: Programs): Float64Array => {
  const { source, to, key, begun, ended, keys } = programs;
  const count = source.length;

  const firstEnd = Float64Array.from(ended);
  const lastStart = Float64Array.from(begun);
  const next = new Int32Array(count).fill(NONE);
  for (const [node, write] of source.entries()) {
    if (write < 0) continue;
    firstEnd[write] = Math.min(firstEnd[write]!, ended[node]!);
    lastStart[write] = Math.max(lastStart[write]!, begun[node]!);
    if (to[node] !== NONE) next[write] = node;
  }

  const byKey: Chain[][] = Array.from({ length: keys }, () => []);
  for (const [node, write] of source.entries()) {
    // A chain begins with a plain write, or with a cas of the initial value or of an ambiguous one.
    if (to[node] === NONE || write >= 0) continue;
    byKey[key[node]!]?.push(chainFrom(node, { next, firstEnd, lastStart }));
  }

  const anchors = new Float64Array(count);
  for (const chains of byKey) placeChains(chains, anchors);

  // A read takes effect as soon as it has begun and its value is there.
  for (const [node, write] of source.entries()) {
    if (to[node] === NONE) {
      anchors[node] = Math.max(begun[node]!, write > INITIAL_VALUE ? anchors[write]! : 0);
    }
  }
  return anchors;
};

const chainFrom = (root: number, { next, firstEnd, lastStart }: Zones): Chain => {
  const chain: Chain = {
    writes: [],
    since: [],
    firstEnd: Number.POSITIVE_INFINITY,
    lastStart: Number.NEGATIVE_INFINITY,
  };
  for (let node = root; node !== NONE; node = next[node]!) {
    chain.writes.push(node);
    chain.since.push(chain.lastStart);
    chain.firstEnd = Math.min(chain.firstEnd, firstEnd[node]!);
    chain.lastStart = Math.max(chain.lastStart, lastStart[node]!);
  }
  return chain;
};

/**
 * Sets the anchors of the chains of one key. A *forward* chain has an operation that ended before
 * another one started, so the key held the chain's values from `firstEnd` to `lastStart`. Every
 * other chain can take effect in a single instant, which must be outside the forward chains.
 */
const placeChains = (chains: readonly Chain[], anchors: Float64Array): void => {
  const forward = chains
    .filter(({ firstEnd, lastStart }) => firstEnd < lastStart)
    .sort((a, b) => a.firstEnd - b.firstEnd);
  for (const { firstEnd, writes, since } of forward) {
    for (const [i, node] of writes.entries()) {
      anchors[node] = Math.max(firstEnd, since[i] ?? firstEnd);
    }
  }

  const instantaneous = chains
    .filter(({ firstEnd, lastStart }) => firstEnd >= lastStart)
    .sort((a, b) => a.lastStart - b.lastStart);
  for (const [rank, { firstEnd, writes }] of instantaneous.entries()) {
    const forwardBegun = countWhile(forward.length, (i) => forward[i]!.firstEnd <= firstEnd);
    const latestForward = forward[forwardBegun - 1];
    const isInsideForward = latestForward !== undefined && firstEnd < latestForward.lastStart;

    // A chain inside a forward chain moves to half an event before that chain. The tie-breaker is
    // less than a quarter of an event, and orders the moved chains by their latest invocation.
    const tieBreaker = rank / (4 * instantaneous.length);
    const instant = isInsideForward ? latestForward.firstEnd - 0.5 + tieBreaker : firstEnd;
    for (const node of writes) anchors[node] = instant;
  }
};
