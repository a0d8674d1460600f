/** The leader's view of its followers: nextIndex, matchIndex, and when each was last heard from. */

import type { NodeName } from "../protocol/wire.js";

export interface Follower {
  /** Index of the next entry to send (nextIndex). */
  next: number;
  /** Index up to which the follower's log matches the leader's (matchIndex). */
  match: number;
  /** The latest heartbeat round that the follower has answered. */
  round: number;
  heardMs: number;
  /** The first unacknowledged entry, and when it was sent or the last acknowledgement arrived. */
  unacked: { readonly from: number; readonly sinceMs: number };
  /**
   * The index from which entries were last resent after a rejection, and the heartbeat round at
   * that time.
   */
  resent: { readonly from: number; readonly round: number };
  /** When the unanswered snapshot was sent, or null if there is none. */
  snapshotMs: number | null;
}

export class Followers {
  readonly #self: NodeName;
  readonly #all: ReadonlyMap<NodeName, Follower>;

  constructor(
    self: NodeName,
    peers: readonly NodeName[],
    start: { readonly next: number; readonly nowMs: number },
  ) {
    this.#self = self;
    const { next, nowMs } = start;
    const createFollower = (): Follower => ({
      next,
      match: 0,
      round: 0,
      heardMs: nowMs,
      unacked: { from: next, sinceMs: Number.NEGATIVE_INFINITY },
      resent: { from: 0, round: 0 },
      snapshotMs: null,
    });
    this.#all = new Map(peers.map((peer) => [peer, createFollower()]));
  }

  get names(): Iterable<NodeName> {
    return this.#all.keys();
  }

  get(name: NodeName): Follower | undefined {
    return this.#all.get(name);
  }

  /** The greatest index that `count` followers have stored. For a count of 0 it is infinite. */
  matchedBy(count: number): number {
    const matches = [...this.#all.values()].map(({ match }) => match).sort((a, b) => b - a);
    return count === 0 ? Number.POSITIVE_INFINITY : matches[count - 1]!;
  }

  /**
   * The greatest value that a majority of the voters has reached. `own` is this node's value. It
   * only counts if the node is a voter: a leader that is being removed leads until the removal is
   * committed, but is not part of the majority.
   */
  reachedByMajority(
    voters: readonly NodeName[],
    own: number,
    of: (follower: Follower) => number,
  ): number {
    const values = voters.map((name) => (name === this.#self ? own : of(this.#all.get(name)!)));
    values.sort((a, b) => b - a);
    return values[Math.floor(values.length / 2)]!;
  }
}
