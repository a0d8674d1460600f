/**
 * Finds the writes that an operation may have read its value from.
 *
 * A part of a history proves something about the whole only if it contains, for every value that
 * was read, every write that may be its source. Then every order of the whole, restricted to the
 * part, is an order of the part. So if the part has no order, neither has the whole.
 *
 * Operations are named by their positions in the register's history. A *setter* of a value is a
 * write or cas that writes it. A *candidate* is a setter that a given operation may have read from.
 */

import { countBelow, countWhile } from "../base/lists.js";
import { INIT, NONE, type RegisterNumbers } from "./register-history.js";

export class Sources {
  readonly #history: RegisterNumbers;
  /** For each value, the positions of the operations that write it, in order of invocation. */
  readonly #setters: number[][] = [];
  /** The completions of the writes and cas operations, ascending. */
  readonly #ends: number[] = [];
  /** For each entry of `#ends`, the operation that began last among those completed by then. */
  readonly #lastBegun: number[] = [];
  readonly #required = new Map<number, readonly number[]>();

  constructor(history: RegisterNumbers) {
    this.#history = history;
    const { to, start, end } = history;
    const changes: number[] = [];
    for (let i = 0; i < to.length; i++) {
      const writtenValue = to[i]!;
      if (writtenValue === NONE) continue;
      (this.#setters[writtenValue] ??= []).push(i);
      if (end[i] !== Number.POSITIVE_INFINITY) changes.push(i);
    }

    changes.sort((a, b) => end[a]! - end[b]!);
    let latestStart = Number.NEGATIVE_INFINITY;
    let lastBegun = NONE;
    for (const i of changes) {
      if (start[i]! > latestStart) {
        latestStart = start[i]!;
        lastBegun = i;
      }
      this.#ends.push(end[i]!);
      this.#lastBegun.push(lastBegun);
    }
  }

  /** Operations that write the value which `position` read; none for a write. */
  settersOf(position: number): readonly number[] {
    return this.#setters[this.#history.from[position]!] ?? [];
  }

  /**
   * Among the writes and cas that had completed before `position` began, the one that began last,
   * or NONE. Whatever had completed before that write began was overwritten when `position` began.
   */
  lastBefore(position: number): number {
    const at = countBelow(this.#ends, this.#history.start[position]!) - 1;
    return at < 0 ? NONE : this.#lastBegun[at]!;
  }

  /** Whether `position` may have read the initial value. */
  initialPossible(position: number): boolean {
    return this.#history.from[position] === INIT && this.lastBefore(position) === NONE;
  }

  /**
   * Writes that `position` may have read from: they began before it ended, and were not provably
   * overwritten.
   */
  candidates(position: number): readonly number[] {
    const { start, end } = this.#history;
    const overwrittenBefore = start[this.lastBefore(position)] ?? Number.NEGATIVE_INFINITY;
    const found: number[] = [];
    for (const i of this.settersOf(position)) {
      if (start[i]! > end[position]!) break;
      if (i !== position && end[i]! >= overwrittenBefore) found.push(i);
    }
    return found;
  }

  /**
   * Operations that must be kept together with `position`: its candidates. If there are none, the
   * closest write of the value, because the counterexample would otherwise show a value that was
   * never written.
   */
  required(position: number): readonly number[] {
    let known = this.#required.get(position);
    if (known === undefined) {
      known = this.candidates(position);
      if (known.length === 0 && !this.initialPossible(position)) known = this.#nearest(position);
      this.#required.set(position, known);
    }
    return known;
  }

  /**
   * Among the operations that cannot have read their value, the one that completed first, together
   * with its closest write and the write that replaced it. This is a proof of two or three
   * operations, found without a search. Empty if every operation has a possible source.
   */
  impossible(): readonly number[] {
    const { from, start, end } = this.#history;
    let earliestEnd = Number.POSITIVE_INFINITY;
    let culprit = NONE;
    for (let i = 0; i < from.length; i++) {
      if (from[i] === NONE || end[i]! >= earliestEnd || this.initialPossible(i)) continue;
      if (this.#hasCandidate(i)) continue;
      earliestEnd = end[i]!;
      culprit = i;
    }
    if (culprit === NONE) return [];

    // If the value was not written in time at all, nothing had to overwrite it.
    const overwriter = this.lastBefore(culprit);
    const isWrittenTooLate =
      overwriter === NONE || this.settersOf(culprit).every((i) => start[i]! > end[culprit]!);
    return isWrittenTooLate && from[culprit] !== INIT ? [culprit] : [overwriter, culprit];
  }

  #hasCandidate(position: number): boolean {
    const { start, end } = this.#history;
    const setters = this.settersOf(position);
    const overwriter = this.lastBefore(position);
    const overwrittenBefore = overwriter === NONE ? Number.NEGATIVE_INFINITY : start[overwriter]!;

    // Search backwards from the latest setter that began in time. If there is a candidate, it is
    // almost always among the first two that are tried.
    const begun = countWhile(setters.length, (place) => start[setters[place]!]! < end[position]!);
    for (let place = begun - 1; place >= 0; place--) {
      const i = setters[place]!;
      if (i !== position && end[i]! >= overwrittenBefore) return true;
    }
    return false;
  }

  /** The write of the value that comes closest to being a candidate, if there is any. */
  #nearest(position: number): readonly number[] {
    if (this.#history.from[position] === INIT) return [];

    const { start, end } = this.#history;
    let nearest = NONE;
    let latestEnd = Number.NEGATIVE_INFINITY;
    for (const i of this.settersOf(position)) {
      if (i === position) continue;
      if (start[i]! > end[position]!) {
        // This setter and all later ones began too late. It is the nearest if none began in time.
        if (nearest === NONE) nearest = i;
        break;
      }
      if (end[i]! > latestEnd) {
        nearest = i;
        latestEnd = end[i]!;
      }
    }
    return nearest === NONE ? [] : [nearest];
  }
}

/**
 * Like `Sources.impossible`, with one more fact: if a value has only one write, that write had
 * taken effect when the first read of the value ended. This exposes violations that involve writes
 * which timed out or completed late. The proof includes those reads.
 */
export function findImpossibleAfterReads(history: RegisterNumbers): readonly number[] {
  const { from, to, start, end, valueCount } = history;

  // Count the writes of each value. The initial value counts as written once.
  const writes = new Int32Array(valueCount).fill(1, INIT, INIT + 1);
  const firstReader = new Int32Array(valueCount).fill(NONE);
  for (let i = 0; i < from.length; i++) {
    if (to[i] !== NONE) writes[to[i]!]!++;
    if (from[i] === NONE) continue;

    const firstReadEnd = end[firstReader[from[i]!]!] ?? Number.POSITIVE_INFINITY;
    if (end[i]! < firstReadEnd) firstReader[from[i]!] = i;
  }

  // The witness of a write is the operation whose completion shows first that it had taken effect.
  const findWitness = (i: number): number => {
    const reader = writes[to[i]!] === 1 ? firstReader[to[i]!]! : NONE;
    return reader !== NONE && end[reader]! < end[i]! ? reader : i;
  };
  const sources = new Sources({
    from,
    to,
    start,
    end: end.map((_, i) => end[findWitness(i)]!),
    valueCount,
  });

  const clash = sources.impossible();
  const required = clash.slice(-1).flatMap((read) => sources.required(read));
  return [...new Set([...clash, ...required].flatMap((i) => [i, findWitness(i)]))];
}

/**
 * Finds two reads of different values with no write that could have come between them, such as two
 * final reads that differ. Returns nothing if there are none.
 *
 * A value that was read has been in place at least from the last completion of its setters until
 * the read began. No other value can be seen within that *span*. These are the forward zones of
 * Gibbons and Korach (1997), for values that may be written several times. O(n log n).
 */
export function findContradictingReads(history: RegisterNumbers): readonly number[] {
  const { from, to, start, end, valueCount } = history;

  // For each value, when each of its setters began, and the last completion up to that setter.
  const starts = Array.from({ length: valueCount }, (): number[] => []);
  const lastEnds = Array.from({ length: valueCount }, (): number[] => []);
  const reads: number[] = [];
  for (let i = 0; i < from.length; i++) {
    if (from[i] !== NONE && end[i] !== Number.POSITIVE_INFINITY) reads.push(i);
    if (to[i] === NONE) continue;

    const ends = lastEnds[to[i]!]!;
    starts[to[i]!]!.push(start[i]!);
    ends.push(Math.max(end[i]!, ends.at(-1) ?? Number.NEGATIVE_INFINITY));
  }

  // The event by which the value of each read was in place. Without a setter, it is the initial one.
  const inPlaceBy = new Float64Array(from.length);
  for (const i of reads) {
    const begun = countBelow(starts[from[i]!]!, end[i]!);
    inPlaceBy[i] = Math.min(end[i]!, begun === 0 ? -1 : lastEnds[from[i]!]![begun - 1]!);
  }

  // Visit the reads in order of invocation. `longest` is the read whose span ends last among the
  // spans that have begun.
  const spans = reads.filter((i) => inPlaceBy[i]! < start[i]!);
  spans.sort((a, b) => inPlaceBy[a]! - inPlaceBy[b]!);
  let begunSpans = 0;
  let longest = NONE;
  for (const i of reads) {
    for (; begunSpans < spans.length && inPlaceBy[spans[begunSpans]!]! < start[i]!; begunSpans++) {
      // Positions are in order of invocation, and a span ends with the invocation of its read.
      longest = Math.max(longest, spans[begunSpans]!);
    }
    const isInSpan = longest !== NONE && inPlaceBy[i]! < start[longest]!;
    if (isInSpan && from[longest] !== from[i]) return [i, longest];
  }
  return [];
}
