/**
 * The leader lease: how long a leader may answer reads without asking its followers.
 *
 * A follower that answered a heartbeat grants no vote until the minimum election timeout has passed
 * on its own clock. So no other leader can be elected for that long after the heartbeat was sent,
 * provided that clocks run at the same speed. `clockBound` is the maximum relative error of a
 * clock's speed; the lease is shortened accordingly (Ongaro 2014, 6.4.1).
 *
 * Without a bound, the lease lasts for the full timeout and uses the wall clock, like naive
 * implementations. If that clock is set back, the lease continues while the others elect a new
 * leader.
 */

import type { Now } from "../protocol/protocol.js";

export class Lease {
  readonly #forMs: number;
  readonly #isBounded: boolean;
  /** When each unconfirmed round was sent. */
  readonly #sent = new Map<number, number>();
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(timeoutMs: number, clockBound: number | null) {
    this.#isBounded = clockBound !== null;
    this.#forMs =
      clockBound === null ? timeoutMs : (timeoutMs * (1 - clockBound)) / (1 + clockBound);
  }

  sent(round: number, now: Now): void {
    this.#sent.set(round, this.#timeOf(now));
  }

  /** Extends the lease, because a majority has answered this heartbeat round. */
  confirmed(round: number): void {
    const sentMs = this.#sent.get(round);
    if (sentMs !== undefined) this.#untilMs = sentMs + this.#forMs;
    for (const each of this.#sent.keys()) if (each <= round) this.#sent.delete(each);
  }

  holds(now: Now): boolean {
    return this.#timeOf(now) < this.#untilMs;
  }

  #timeOf({ nowMs, clockMs }: Now): number {
    return this.#isBounded ? nowMs : clockMs;
  }
}
