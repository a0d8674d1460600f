/**
 * Finds the writes that may explain a read, as far as a counterexample needs to know.
 *
 * `sources.ts` uses only the intervals of writes. This class also uses reads: if a read of 2 lies
 * between a write of 1 and a later read of 1, that write of 1 was overwritten and cannot explain
 * the later read. So a part of the history without that write proves as much. With few distinct
 * values this rules out most writes.
 */

import { maxBy } from "es-toolkit";
import { countBelow } from "../base/lists.js";
import { INIT, NONE, type RegisterHistory } from "../linearizability/register-history.js";
import { Sources } from "../linearizability/sources.js";

export class Origins {
  readonly #history: RegisterHistory;
  readonly #sources: Sources;
  readonly #until: number;
  readonly #required = new Map<number, readonly number[]>();
  #completedReads: CompletedReads | null = null;

  /**
   * `until` is the event index at which the counterexample ends. Writes that begin later explain
   * nothing in it.
   */
  constructor(history: RegisterHistory, sources: Sources, until: number) {
    this.#history = history;
    this.#sources = sources;
    this.#until = until;
  }

  /**
   * The writes that must stay in a part as long as the read at `position` does. If all its writes
   * are ruled out, the latest of them stays, because the operations that rule out this write are
   * then part of the reason.
   */
  required(position: number): readonly number[] {
    let known = this.#required.get(position);
    if (known === undefined) {
      known = this.#candidates(position);
      this.#required.set(position, known);
    }
    return known;
  }

  #candidates(position: number): readonly number[] {
    const { start, end, from } = this.#history;
    const all = this.#sources.required(position);
    if (all.length < 2) return all;

    const begun = all.filter((i) => start[i]! < this.#until);

    // A write was overwritten if it ended before a read of another value began, and that read
    // completed before the read at `position` began.
    this.#completedReads ??= new CompletedReads(this.#history);
    const otherReadBegan = this.#completedReads.latestOther(from[position]!, start[position]!);
    const possible = begun.filter((i) => end[i]! >= otherReadBegan);
    if (possible.length > 0 || begun.length === 0 || from[position] === INIT) return possible;
    const nearest = maxBy(begun, (i) => end[i]!)!;
    return [nearest];
  }
}

/** An index of completed reads, to find the latest read of another value before a moment. */
class CompletedReads {
  /**
   * The completions of the reads, ascending. Entry i of each other array describes the reads up to
   * and including the one that completed at `#ends[i]`.
   */
  readonly #ends: number[] = [];
  /** The latest invocation. */
  readonly #latest: number[] = [];
  /** The value that the read with the latest invocation returned. */
  readonly #value: number[] = [];
  /** The latest invocation of a read that returned any other value. */
  readonly #latestOfOthers: number[] = [];

  constructor({ from, start, end }: RegisterHistory) {
    const order: number[] = [];
    for (let i = 0; i < from.length; i++) {
      if (from[i] !== NONE && end[i] !== Number.POSITIVE_INFINITY) order.push(i);
    }
    order.sort((a, b) => end[a]! - end[b]!);

    let latest = Number.NEGATIVE_INFINITY;
    let value = NONE;
    let latestOfOthers = Number.NEGATIVE_INFINITY;
    for (const i of order) {
      const begun = start[i]!;
      const seen = from[i]!;
      if (seen === value) {
        latest = Math.max(latest, begun);
      } else if (begun > latest) {
        latestOfOthers = latest;
        latest = begun;
        value = seen;
      } else {
        latestOfOthers = Math.max(latestOfOthers, begun);
      }
      this.#ends.push(end[i]!);
      this.#latest.push(latest);
      this.#value.push(value);
      this.#latestOfOthers.push(latestOfOthers);
    }
  }

  /** Latest invocation of the reads of other values than `value` that completed before `moment`. */
  latestOther(value: number, moment: number): number {
    const at = countBelow(this.#ends, moment) - 1;
    if (at < 0) return Number.NEGATIVE_INFINITY;
    return this.#value[at] === value ? this.#latestOfOthers[at]! : this.#latest[at]!;
  }
}
