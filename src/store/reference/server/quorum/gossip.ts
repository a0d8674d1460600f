/**
 * Gossip membership: every node counts its own heartbeats and periodically sends the greatest count
 * that it knows of each node to a random peer (van Renesse, Minsky, Hayden 1998, "A Gossip-Style
 * Failure Detection Service"). A node whose count has not grown for a while is considered down. A
 * restarted node counts from the beginning again, so heartbeats are compared by incarnation (the
 * number of the node's start) first, and only then by count.
 */

import { draw } from "../../../../../checker/base/random.js";
import type { Effect, Now } from "../protocol/protocol.js";
import type { Json, NodeName } from "../protocol/wire.js";
import { type ReplicaContext, sendMessage } from "./context.js";
import type { Heartbeat } from "./message.js";

/**
 * Rounds without a new heartbeat after which a node counts as down. News reaches all nodes in about
 * log2(nodes) rounds.
 */
const SILENT_ROUNDS = 12;

export class GossipMembership<State extends Json> {
  readonly timer = "gossip";
  readonly #context: ReplicaContext<State>;
  readonly #heartbeats = new Map<NodeName, Heartbeat>();
  /** When the heartbeat of each node last grew. */
  readonly #lastGrowthMs = new Map<NodeName, number>();
  #incarnation = 0;
  #rounds = 0;

  constructor(context: ReplicaContext<State>) {
    this.#context = context;
  }

  /**
   * Counts all peers as heard from now, so that none is considered down before its first heartbeat
   * can arrive.
   */
  start(now: Now, effects: Effect[]): void {
    const { members, incarnation } = this.#context;
    this.#incarnation = incarnation.number;
    for (const peer of members.peers) this.#lastGrowthMs.set(peer, now.nowMs);
    this.#arm(effects);
  }

  round(now: Now, effects: Effect[]): void {
    const { members, placement, config } = this.#context;
    const { self, seed, peers } = members;
    this.#heartbeats.set(self, [this.#incarnation, ++this.#rounds]);
    const fraction = draw(seed, this.#rounds, `gossip ${self} ${this.#incarnation}`);
    const peer = peers[Math.floor(peers.length * fraction)];
    if (peer !== undefined) {
      sendMessage(peer, { kind: "gossip", beats: Object.fromEntries(this.#heartbeats) }, effects);
    }

    const silentMs = SILENT_ROUNDS * (config.membershipMs ?? 0);
    placement.gossipedDown = new Set(
      peers.filter((each) => now.nowMs - (this.#lastGrowthMs.get(each) ?? 0) > silentMs),
    );
    this.#arm(effects);
  }

  receive(heartbeats: { readonly [node: NodeName]: Heartbeat }, now: Now): void {
    for (const [node, [incarnation, heartbeat]] of Object.entries(heartbeats)) {
      const [knownIncarnation, knownHeartbeat] = this.#heartbeats.get(node) ?? [-1, -1];
      const isOld =
        incarnation < knownIncarnation ||
        (incarnation === knownIncarnation && heartbeat <= knownHeartbeat);
      if (isOld) continue;

      this.#heartbeats.set(node, [incarnation, heartbeat]);
      this.#lastGrowthMs.set(node, now.nowMs);
      this.#context.placement.clearSuspicion(node);
    }
  }

  #arm(effects: Effect[]): void {
    const { membershipMs } = this.#context.config;
    if (membershipMs !== undefined) {
      effects.push({ kind: "timer", name: this.timer, afterMs: membershipMs });
    }
  }
}
