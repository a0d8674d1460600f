/**
 * Garbage collection of tombstones. A delete leaves a tombstone, because a replica that missed the
 * delete would otherwise bring the value back. A tombstone older than `tombstoneGcMs` is collected
 * once no node holds a value that it deletes.
 *
 * Asking the nodes cannot find a value in a message that is still in transit. Therefore a replica
 * whose value was replaced by an old tombstone keeps that tombstone for the full time, and a node
 * that delivered a hint reports it as held for a while. `tombstoneGcMs` must be longer than the
 * longest delay of a message.
 */

import type { Effect, Now } from "../protocol/protocol.js";
import type { Json, NodeName } from "../protocol/wire.js";
import { type ReplicaContext, sendMessage } from "./context.js";

/** The most tombstones that one round collects or asks about. */
const KEYS_MAX = 256;
/** There are this many rounds per `tombstoneGcMs`, but at most one per `ROUND_MS_MIN`. */
const ROUNDS_PER_AGE = 10;
const ROUND_MS_MIN = 10;

/** A tombstone that this node holds. */
interface Tombstone<State> {
  readonly state: State;
  /** Since when this node has held the tombstone, by the monotonic clock. */
  readonly sinceMs: number;
  /** Whether the tombstone is older than `tombstoneGcMs` and no longer part of the Merkle trees. */
  expired: boolean;
}

/** The question to all peers whether they hold a value that one of these tombstones deletes. */
interface GcRequest<State> {
  readonly op: number;
  readonly askedMs: number;
  readonly tombstones: ReadonlyMap<string, State>;
  readonly answeredBy: Set<NodeName>;
  readonly stillHeld: Set<string>;
}

export class TombstoneGc<State extends Json> {
  readonly timer = "tombstones";
  readonly #context: ReplicaContext<State>;
  /** Called when a tombstone is old enough to be left out of anti-entropy. */
  readonly #onExpired: (key: string) => void;
  /**
   * The tombstones of this node, ordered by when peers were last asked about them, oldest first.
   */
  readonly #tombstones = new Map<string, Tombstone<State>>();
  /** When each key was handed to another replica. Null until the next round fills in the time. */
  readonly #delivered = new Map<string, number | null>();
  #startedMs = 0;
  #request: GcRequest<State> | null = null;

  constructor(context: ReplicaContext<State>, onExpired: (key: string) => void) {
    this.#context = context;
    this.#onExpired = onExpired;
  }

  start(now: Now, effects: Effect[]): void {
    this.#startedMs = now.nowMs;
    this.#arm(effects);
  }

  round(now: Now, effects: Effect[]): void {
    const { members, config } = this.#context;
    this.#updateTombstones(now);

    const keepMs = this.#keepMs;
    for (const [key, deliveredMs] of this.#delivered) {
      if (deliveredMs === null) this.#delivered.set(key, now.nowMs);
      else if (deliveredMs + 2 * keepMs <= now.nowMs) this.#delivered.delete(key);
    }

    const alone = members.peers.length === 0 || config.tombstoneConfirm === false;
    if (alone) this.#collect(this.#due(now), effects);
    else this.#askPeers(now, effects);
    this.#arm(effects);
  }

  /** Updates the list of tombstones and removes the expired tombstones from the Merkle trees. */
  #updateTombstones({ nowMs, clockMs }: Now): void {
    const { store, versioning } = this.#context;
    for (const key of this.#tombstones.keys()) {
      if (!store.tombstones.has(key)) this.#tombstones.delete(key);
    }

    for (const key of store.tombstones) {
      const state = store.get(key);
      if (state === null) continue;
      let tombstone = this.#tombstones.get(key);
      if (tombstone?.state !== state) {
        tombstone = { state, sinceMs: nowMs, expired: false };
        this.#tombstones.set(key, tombstone);
      }

      if (tombstone.expired) continue;
      const deletedMs = versioning.deletedMs(state) ?? clockMs;
      if (deletedMs + this.#keepMs > clockMs) continue;
      tombstone.expired = true;
      this.#onExpired(key);
    }
  }

  /** Tombstones that are old and that this node has held for long enough. */
  #due({ nowMs }: Now): ReadonlyMap<string, State> {
    const due = new Map<string, State>();
    for (const [key, { state, sinceMs, expired }] of this.#tombstones) {
      if (due.size === KEYS_MAX) break;
      if (expired && sinceMs + this.#keepMs <= nowMs) due.set(key, state);
    }
    return due;
  }

  /**
   * Asks the peers whether they still hold values that the due tombstones delete. A request stays
   * open until all peers have answered. It is replaced after `tombstoneGcMs`, because peers report
   * a delivered hint as held only for a limited time.
   */
  #askPeers(now: Now, effects: Effect[]): void {
    const { members, incarnation } = this.#context;
    let request = this.#request;
    if (request === null || request.askedMs + this.#keepMs <= now.nowMs) {
      const tombstones = this.#due(now);
      request = {
        op: incarnation.nextOp(),
        askedMs: now.nowMs,
        tombstones,
        answeredBy: new Set(),
        stillHeld: new Set(),
      };
      this.#request = tombstones.size === 0 ? null : request;
      for (const key of tombstones.keys()) this.#moveBack(key);
    }

    const { op, tombstones, answeredBy } = request;
    if (tombstones.size === 0) return;
    const keys = [...tombstones.keys()];
    for (const peer of members.peers) {
      if (!answeredBy.has(peer)) sendMessage(peer, { kind: "tombstones", op, keys }, effects);
    }
  }

  /** Moves a tombstone to the end of the order, so that the next request begins with others. */
  #moveBack(key: string): void {
    const tombstone = this.#tombstones.get(key);
    if (tombstone === undefined) return;
    this.#tombstones.delete(key);
    this.#tombstones.set(key, tombstone);
  }

  /**
   * Notes that a state of this key was delivered to its replica. The key counts as held for a
   * while, because another copy of that message may still be in transit.
   */
  onDelivered(key: string): void {
    if (this.#context.config.tombstoneGcMs !== undefined) this.#delivered.set(key, null);
  }

  /**
   * Replies with the keys for which this node holds a value or a hint, or has recently delivered a
   * hint.
   */
  receiveRequest(
    from: NodeName,
    op: number,
    keys: readonly string[],
    { nowMs }: Now,
    effects: Effect[],
  ): void {
    const { store, versioning, config } = this.#context;
    // The list of delivered hints does not survive a restart, so everything counts as held for a
    // while.
    const hasRestarted =
      config.hintedHandoffMs !== undefined && nowMs < this.#startedMs + 2 * this.#keepMs;

    const stillHeld = keys.filter((key) => {
      if (hasRestarted || this.#delivered.has(key)) return true;
      const kept = [...store.hints.values()].map((hints) => hints.get(key) ?? null);
      return [store.get(key), ...kept].some(
        (state) => state !== null && versioning.deletedMs(state) === null,
      );
    });
    sendMessage(from, { kind: "alive", op, keys: stillHeld }, effects);
  }

  receiveReply(from: NodeName, op: number, keys: readonly string[], effects: Effect[]): void {
    const request = this.#request;
    if (request?.op !== op) return;
    request.answeredBy.add(from);
    for (const key of keys) request.stillHeld.add(key);
    if (request.answeredBy.size < this.#context.members.peers.length) return;

    this.#request = null;
    const unneeded = [...request.tombstones].filter(([key]) => !request.stillHeld.has(key));
    this.#collect(new Map(unneeded), effects);
  }

  /** Minimum age of a tombstone. */
  get #keepMs(): number {
    return this.#context.config.tombstoneGcMs ?? Number.POSITIVE_INFINITY;
  }

  /** Drops tombstones that have not changed since the request. */
  #collect(tombstones: ReadonlyMap<string, State>, effects: Effect[]): void {
    const { store } = this.#context;
    for (const [key, state] of tombstones) if (store.get(key) === state) store.drop(key, effects);
  }

  #arm(effects: Effect[]): void {
    const { tombstoneGcMs } = this.#context.config;
    if (tombstoneGcMs === undefined) return;
    const afterMs = Math.max(ROUND_MS_MIN, tombstoneGcMs / ROUNDS_PER_AGE);
    effects.push({ kind: "timer", name: this.timer, afterMs });
  }
}
