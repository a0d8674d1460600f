/**
 * Estimates when each write took effect in real time. Searches for an order try writes in this
 * order first.
 *
 * For a linearizable history the estimates are a linearization (Gibbons and Korach 1997, section 3:
 * the zones of a value's operations), so the first order succeeds. Otherwise they are only a
 * heuristic.
 */

import { INITIAL_VALUE, NONE, type Programs } from "./programs.js";
import { countWhile } from "../base/lists.js";

/** Writes that are chained by cas. `f` and `s` are the letters of Gibbons and Korach. */
interface Chain {
  readonly writes: number[];
  /** Per write: the latest invocation of operations on the earlier values of the chain. */
  readonly since: number[];
  /** The earliest completion of all operations on the values of the chain. */
  f: number;
  /** The latest invocation of these operations. */
  s: number;
}

export const computeAnchors = (programs: Programs): Float64Array => {
  const { source, to, key, begun, ended, keys } = programs;
  const count = source.length;

  const f = Float64Array.from(ended);
  const s = Float64Array.from(begun);
  const next = new Int32Array(count).fill(NONE);
  for (const [node, write] of source.entries()) {
    if (write < 0) continue;
    f[write] = Math.min(f[write]!, ended[node]!);
    s[write] = Math.max(s[write]!, begun[node]!);
    if (to[node] !== NONE) next[write] = node;
  }

  const byKey: Chain[][] = Array.from({ length: keys }, () => []);
  for (const [node, write] of source.entries()) {
    // A chain begins with a plain write, or with a cas of the initial value or of an ambiguous one.
    if (to[node] === NONE || write >= 0) continue;
    byKey[key[node]!]?.push(chainFrom(node, { next, f, s }));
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

const chainFrom = (
  root: number,
  { next, f, s }: { readonly next: Int32Array; readonly f: Float64Array; readonly s: Float64Array },
): Chain => {
  const chain: Chain = {
    writes: [],
    since: [],
    f: Number.POSITIVE_INFINITY,
    s: Number.NEGATIVE_INFINITY,
  };
  for (let node = root; node !== NONE; node = next[node]!) {
    chain.writes.push(node);
    chain.since.push(chain.s);
    chain.f = Math.min(chain.f, f[node]!);
    chain.s = Math.max(chain.s, s[node]!);
  }
  return chain;
};

/**
 * Chains with f < s certainly held their values from f to s and start at f. The others go to an
 * instant outside these.
 */
const placeChains = (chains: readonly Chain[], anchors: Float64Array): void => {
  const forward = chains.filter(({ f, s }) => f < s).sort((a, b) => a.f - b.f);
  for (const { f, writes, since } of forward) {
    for (const [i, node] of writes.entries()) anchors[node] = Math.max(f, since[i] ?? f);
  }

  // Chains at the same instant are ordered by their latest invocation.
  const others = chains.filter(({ f, s }) => f >= s).sort((a, b) => a.s - b.s);
  for (const [rank, { f, writes }] of others.entries()) {
    const held = forward[countWhile(forward.length, (i) => forward[i]!.f <= f) - 1];
    const tie = rank / (4 * others.length);
    const instant = held !== undefined && f < held.s ? held.f - 0.5 + tie : f;
    for (const node of writes) anchors[node] = instant;
  }
};
