/**
 * Anti-entropy: a replica periodically compares its keys with those of a random peer, from the root
 * of a Merkle tree down to the keys that differ, and both sides merge the differing states. This
 * works without reads or hints.
 */

import { draw } from "../../../../../checker/base/random.js";
import { hashJson } from "../protocol/digest.js";
import type { Effect } from "../protocol/protocol.js";
import type { Json, NodeName } from "../protocol/wire.js";
import { type ReplicaContext, sendMessage } from "./context.js";
import { differingPrefixes, MERKLE_DEPTH, MerkleTree } from "./merkle.js";
import type { QuorumMessage } from "./message.js";

type AntiEntropyMessage<State extends Json> = Extract<
  QuorumMessage<State>,
  { readonly kind: "tree" | "leaf" | "want" }
>;

export class AntiEntropy<State extends Json> {
  readonly timer = "anti-entropy";
  readonly #context: ReplicaContext<State>;
  /** One tree per peer, with the keys that both nodes should hold. */
  readonly #trees = new Map<NodeName, MerkleTree>();
  #rounds = 0;

  constructor(context: ReplicaContext<State>) {
    this.#context = context;
    this.rebuild();
  }

  start(effects: Effect[]): void {
    const { antiEntropyMs } = this.#context.config;
    if (antiEntropyMs !== undefined) {
      effects.push({ kind: "timer", name: this.timer, afterMs: antiEntropyMs });
    }
  }

  /** Must be called when the replicas of keys have changed. */
  rebuild(): void {
    const { config, members, store } = this.#context;
    if (config.antiEntropyMs === undefined) return;
    for (const peer of members.peers) this.#trees.set(peer, new MerkleTree());
    for (const [key, state] of store.entries()) this.update(key, state);
  }

  /**
   * Must be called when the state of a key has changed. `state` is null if the key was dropped, or
   * if its tombstone is too old to be propagated.
   */
  update(key: string, state: State | null): void {
    const { members, placement } = this.#context;
    if (this.#trees.size === 0) return;

    const digest = state === null ? null : hashJson({ key, state });
    const isOwnKey = placement.isReplica(members.self, key);
    for (const [peer, tree] of this.#trees) {
      if (isOwnKey && placement.isReplica(peer, key)) tree.set(key, digest);
    }
  }

  /** Starts a comparison with a random peer. */
  round(effects: Effect[]): void {
    const { peers, seed, self } = this.#context.members;
    const fraction = draw(seed, this.#rounds++, `anti-entropy ${self}`);
    const peer = peers[Math.floor(peers.length * fraction)];
    if (peer !== undefined) {
      const hashes = this.#treeOf(peer).hashesBelow("");
      sendMessage(peer, { kind: "tree", prefix: "", hashes }, effects);
    }
    this.start(effects);
  }

  receive(from: NodeName, message: AntiEntropyMessage<State>, effects: Effect[]): void {
    const tree = this.#treeOf(from);
    switch (message.kind) {
      case "tree": {
        const { prefix, hashes } = message;
        if (prefix.length >= MERKLE_DEPTH) return;
        const parts = differingPrefixes(prefix, hashes, tree.hashesBelow(prefix));
        for (const part of parts) this.#descend(from, tree, part, effects);
        break;
      }
      case "leaf": {
        const theirs = new Map(Object.entries(message.digests));
        this.#compare(from, tree.digestsOf(message.prefix), theirs, effects);
        break;
      }
      case "want":
        for (const key of message.keys) this.#sendState(from, key, effects);
        break;
    }
  }

  /** Sends the next level below a prefix that differs: hashes, or at a leaf the keys' digests. */
  #descend(to: NodeName, tree: MerkleTree, prefix: string, effects: Effect[]): void {
    if (prefix.length < MERKLE_DEPTH) {
      sendMessage(to, { kind: "tree", prefix, hashes: tree.hashesBelow(prefix) }, effects);
    } else {
      const digests = Object.fromEntries(tree.digestsOf(prefix));
      sendMessage(to, { kind: "leaf", prefix, digests }, effects);
    }
  }

  /**
   * Compares the digests of a leaf. Requests the states that this replica may lack, and sends the
   * states that the peer may lack.
   */
  #compare(
    from: NodeName,
    mine: ReadonlyMap<string, string>,
    theirs: ReadonlyMap<string, string>,
    effects: Effect[],
  ): void {
    const keys = [...theirs]
      .filter(([key, digest]) => mine.get(key) !== digest)
      .map(([key]) => key);
    if (keys.length > 0) sendMessage(from, { kind: "want", keys }, effects);

    const differing = [...mine.keys()].filter((key) => theirs.get(key) !== mine.get(key));
    for (const key of new Set([...keys, ...differing])) this.#sendState(from, key, effects);
  }

  #sendState(to: NodeName, key: string, effects: Effect[]): void {
    const { store, delay } = this.#context;
    const state = store.get(key);
    if (state === null) return;
    const message: QuorumMessage<State> = { kind: "store", op: null, key, state };
    effects.push(delay.send(to, message));
  }

  #treeOf(peer: NodeName): MerkleTree {
    return this.#trees.get(peer) ?? new MerkleTree();
  }
}
