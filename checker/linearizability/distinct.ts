/**
 * Decides registers in which every value is written once by sorting, without a search.
 *
 * All operations on one value (its write and its reads) form a cluster. In a legal order, the
 * clusters of a register follow one another. A cluster is described by `f`, its earliest
 * completion, and `s`, its latest invocation. If f < s, the register provably held the value during
 * [f, s]. Two clusters A and B contradict each other exactly if f(A) < s(B) and f(B) < s(A). A cas
 * belongs to the cluster of its `from` and to that of its `to`, which must follow immediately, so
 * clusters become chains. The bounds f and s of a cluster or chain are called its zone.
 *
 * Source: Gibbons and Korach, "Testing shared memories" (SIAM J. Computing 26, 1997), section 3
 * (zones). The comments below describe the extension to chains of cas and to operations with an
 * unknown outcome.
 *
 * Sound and complete for the histories that it does not decline. O(n log n) for sorting the
 * clusters.
 */

import { findOverlaps } from "../base/overlaps.js";
import { INIT, markRelevant, NONE, type RegisterNumbers } from "./register-history.js";

export type DistinctAnswer =
  | { readonly kind: "valid" }
  /** Some value is written twice, or the initial value is written. This check does not apply. */
  | { readonly kind: "declined" }
  /**
   * Positions of operations that contradict each other, together with the writes of the values that
   * they returned.
   */
  | { readonly kind: "invalid"; readonly positions: readonly number[] };

/** The bounds of a cluster or chain, and the operations that define them. */
interface Zone {
  /** The earliest completion, f. */
  begunBy: number;
  /** The position of the operation that completes first, or NONE for the initial state. */
  firstCompleted: number;
  /** The latest invocation, s. */
  lastsUntil: number;
  /** The position of the operation that is invoked last, or NONE if there is none. */
  lastInvoked: number;
}

/** Decides one register, unless some value is written more than once. */
export function checkDistinct(history: RegisterNumbers): DistinctAnswer {
  const keep = markRelevant(history);
  const answer = findContradiction(history, keep);
  return Array.isArray(answer)
    ? { kind: "invalid", positions: addWitnesses(history, keep, answer) }
    : { kind: answer };
}

/**
 * Returns the positions of operations that contradict each other, if there are any. `keep` marks
 * the operations that can matter (see `markRelevant`), and all others are ignored.
 */
function findContradiction(
  history: RegisterNumbers,
  keep: Uint8Array,
): "valid" | "declined" | number[] {
  const writer = findWriters(history, keep);
  if (writer === null) return "declined";

  const impossible = findImpossibleRead(history, keep, writer);
  if (impossible !== null) return impossible;

  const next = findSuccessors(history, keep, writer);
  if (!(next instanceof Int32Array)) return next;

  const zones = buildChains(history, buildClusters(history, keep), { writer, next });
  if (!Array.isArray(zones)) return zones.positions;

  // Two chains contradict each other if each has begun before the other one is over.
  const [pair] = findOverlaps(zones);
  if (pair === undefined) return "valid";
  return pair
    .flatMap(({ firstCompleted, lastInvoked }) => [firstCompleted, lastInvoked])
    .filter((at) => at !== NONE);
}

/**
 * For each operation with an unknown outcome, adds a witness: an operation that observed its
 * effect. The proof needs to show that the operation took effect. A witness that is a crashed cas
 * needs a witness as well. It has one, because it would not have been kept otherwise.
 */
function addWitnesses(
  { from, to, end }: RegisterNumbers,
  keep: Uint8Array,
  positions: readonly number[],
): number[] {
  const all = [...positions];
  for (let at = 0; at < all.length; at++) {
    const i = all[at]!;
    if (end[i] !== Number.POSITIVE_INFINITY) continue;

    // The first reader that completed is the best witness. Without one, the first reader will do.
    let witness = NONE;
    for (let j = 0; j < from.length; j++) {
      if (from[j] !== to[i] || keep[j] !== 1) continue;

      const hasCompleted = end[j] !== Number.POSITIVE_INFINITY;
      if (witness === NONE || hasCompleted) witness = j;
      if (hasCompleted) break;
    }
    if (witness !== NONE && !all.includes(witness)) all.push(witness);
  }
  return all;
}

/** The operation that writes each value; null if some value is written twice. */
function findWriters({ to, valueCount }: RegisterNumbers, keep: Uint8Array): Int32Array | null {
  const writer = new Int32Array(valueCount).fill(NONE);
  for (let i = 0; i < to.length; i++) {
    const writtenValue = to[i]!;
    if (writtenValue === NONE || keep[i] === 0) continue;
    if (writtenValue === INIT || writer[writtenValue] !== NONE) return null;
    writer[writtenValue] = i;
  }
  return writer;
}

/** Finds a value that was read but never written, or read before its write began. */
function findImpossibleRead(
  history: RegisterNumbers,
  keep: Uint8Array,
  writer: Int32Array,
): number[] | null {
  const { from, start, end } = history;
  for (let i = 0; i < from.length; i++) {
    const readValue = from[i]!;
    if (readValue === NONE || readValue === INIT || keep[i] === 0) continue;
    const write = writer[readValue]!;
    if (write === NONE) return [i];
    if (end[i]! < start[write]!) return [write, i];
  }
  return null;
}

/**
 * The cas that replaced each value. If two replaced the same value, it returns a contradiction
 * instead: these two and the write of that value.
 */
function findSuccessors(
  { from, to, valueCount }: RegisterNumbers,
  keep: Uint8Array,
  writer: Int32Array,
): Int32Array | number[] {
  const next = new Int32Array(valueCount).fill(NONE);
  for (let i = 0; i < from.length; i++) {
    const readValue = from[i]!;
    if (readValue === NONE || to[i] === NONE || keep[i] === 0) continue;
    const other = next[readValue]!;
    if (other !== NONE) return [writer[readValue]!, other, i].filter((at) => at !== NONE);
    next[readValue] = i;
  }
  return next;
}

/** The zone of each value. */
function buildClusters(
  { from, to, start, end, valueCount }: RegisterNumbers,
  keep: Uint8Array,
): Zone[] {
  const zones: Zone[] = Array.from({ length: valueCount }, () => ({
    begunBy: Number.POSITIVE_INFINITY,
    lastsUntil: Number.NEGATIVE_INFINITY,
    firstCompleted: NONE,
    lastInvoked: NONE,
  }));

  for (let i = 0; i < from.length; i++) {
    if (keep[i] === 0) continue;

    // A cas belongs to the cluster of the value that it wrote. The chains ensure that it directly
    // follows the value that it read.
    const writtenValue = to[i]!;
    const zone = zones[writtenValue === NONE ? from[i]! : writtenValue];
    if (zone === undefined) continue;

    if (end[i]! < zone.begunBy) {
      zone.begunBy = end[i]!;
      zone.firstCompleted = i;
    }
    if (start[i]! > zone.lastsUntil) {
      zone.lastsUntil = start[i]!;
      zone.lastInvoked = i;
    }
  }

  // The initial value is there before any operation.
  const initial = zones[INIT];
  if (initial !== undefined) {
    initial.begunBy = Number.NEGATIVE_INFINITY;
    initial.firstCompleted = NONE;
  }
  return zones;
}

/**
 * Joins clusters that are connected by cas into one zone per chain. A chain must begin with a plain
 * write, and its clusters must be in order.
 */
function buildChains(
  { from, to }: RegisterNumbers,
  clusters: readonly Zone[],
  { writer, next }: { writer: Int32Array; next: Int32Array },
): Zone[] | { positions: number[] } {
  const zones: Zone[] = [];
  let chained = 0;

  for (let value = 0; value < clusters.length; value++) {
    const write = writer[value]!;
    const beginsChain = value === INIT || (write !== NONE && from[write] === NONE);
    if (!beginsChain) continue;
    const first = clusters[value];
    if (first === undefined) continue;

    const chain = { ...first };
    for (let cas = next[value]!; cas !== NONE; cas = next[to[cas]!]!) {
      chained++;
      const link = clusters[to[cas]!];
      if (link === undefined) break;

      // An operation of a later cluster ended before one of an earlier cluster began.
      if (link.begunBy < chain.lastsUntil) {
        return { positions: [link.firstCompleted, chain.lastInvoked] };
      }

      if (link.begunBy < chain.begunBy) {
        chain.begunBy = link.begunBy;
        chain.firstCompleted = link.firstCompleted;
      }
      if (link.lastsUntil > chain.lastsUntil) {
        chain.lastsUntil = link.lastsUntil;
        chain.lastInvoked = link.lastInvoked;
      }
    }
    zones.push(chain);
  }

  // A cas that is in no chain follows only other cas operations and no write, so it is on a cycle.
  const allCas = next.filter((cas) => cas !== NONE);
  if (chained < allCas.length) {
    return { positions: findCycle({ from, to }, allCas, { writer, next }) };
  }
  return zones;
}

/** The cas operations of a cycle. Follows the predecessors until an operation occurs twice. */
function findCycle(
  { from, to }: Pick<RegisterNumbers, "from" | "to">,
  allCas: Int32Array,
  { writer, next }: { writer: Int32Array; next: Int32Array },
): number[] {
  for (const cas of allCas) {
    const seen = new Set<number>();
    let at = cas;
    while (at !== NONE && !seen.has(at) && from[at] !== INIT && from[at] !== NONE) {
      seen.add(at);
      at = writer[from[at]!]!;
    }
    if (!seen.has(at)) continue;

    const positions: number[] = [];
    for (let on = at; !positions.includes(on); on = next[to[on]!]!) positions.push(on);
    return positions;
  }
  return [];
}
