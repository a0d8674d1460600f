/**
 * Lets so many bytes of a catch-up pass on a link, without knowing the protocol. Pure.
 *
 * A node that is behind gets more from its source than the other nodes do, and more than it sends
 * back. Heartbeats and their answers are about the same on all those links. So only the surplus counts.
 */

/** Another link, with which the watched one is compared. */
interface Comparison {
  readonly countPassed: () => number;
  /** What had passed on it at the latest look. */
  passedBytes: number;
  /** How many more bytes the watched link has carried. It is never negative, because a catch-up may begin late. */
  surplusBytes: number;
}

export class CatchUpLimit {
  readonly #limitBytes: number;
  readonly #comparisons: readonly Comparison[];

  /** Each of `others` returns the bytes that have passed on another link. There must be at least one. */
  constructor(limitBytes: number, others: readonly (() => number)[]) {
    this.#limitBytes = limitBytes;
    this.#comparisons = others.map((countPassed) => ({
      countPassed,
      passedBytes: countPassed(),
      surplusBytes: 0,
    }));
  }

  /** Returns how many of these bytes may pass. If those are not all, the limit is reached. */
  admit(bytes: number): number {
    for (const other of this.#comparisons) {
      const passedBytes = other.countPassed();
      other.surplusBytes = Math.max(0, other.surplusBytes - (passedBytes - other.passedBytes));
      other.passedBytes = passedBytes;
    }

    const surplusBytes = Math.min(...this.#comparisons.map((other) => other.surplusBytes));
    const admitted = Math.min(bytes, this.#limitBytes - surplusBytes);
    for (const other of this.#comparisons) other.surplusBytes += admitted;
    return admitted;
  }
}
