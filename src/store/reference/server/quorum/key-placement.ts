/**
 * Decides which nodes hold a key, and which nodes stand in for replicas that are suspected to have
 * failed. During a change of the ring (see view.ts) a key has both old and new replicas.
 */

import type { Members } from "../protocol/protocol.js";
import type { NodeName, QuorumConfig } from "../protocol/wire.js";
import { Ring } from "./ring.js";
import { initialView, type RingView } from "./view.js";

export class KeyPlacement {
  readonly #names: readonly NodeName[];
  readonly #peers: readonly NodeName[];
  readonly #config: QuorumConfig;
  #view: RingView;
  #ring: Ring;
  /** The ring after the current change; null if there is none. */
  #next: Ring | null = null;
  /** Nodes that did not answer in time and have not been heard from since. */
  readonly #unresponsive = new Set<NodeName>();
  /** Nodes that gossip reports as down. */
  #gossipedDown: ReadonlySet<NodeName> = new Set();

  constructor(config: QuorumConfig, { self, peers }: Members) {
    this.#names = [self, ...peers];
    this.#peers = peers;
    this.#config = config;
    this.#view = initialView(this.#names);
    this.#ring = this.#createRing(this.#view.nodes);
  }

  get view(): RingView {
    return this.#view;
  }

  set view(view: RingView) {
    this.#view = view;
    this.#ring = this.#createRing(view.nodes);
    this.#next = view.next === null ? null : this.#createRing(view.next);
  }

  /** The most replicas that a request may ask for. During a change the smaller ring counts. */
  get nodeCount(): number {
    return Math.min(this.#ring.nodes.length, this.#next?.nodes.length ?? Number.POSITIVE_INFINITY);
  }

  /** N, the number of replicas of each key, unless a request names another. */
  get replicaCount(): number {
    return this.#config.replicas ?? this.#ring.nodes.length;
  }

  /** Whether every node holds every key. */
  get isFull(): boolean {
    return this.replicaCount === this.#names.length;
  }

  /** The replicas that a read asks. If all nodes are replicas, this node comes first. */
  readersOf(key: string, count = this.replicaCount): readonly NodeName[] {
    const turned = this.#view.step === "turn" ? this.#next : null;
    return this.#first(turned ?? this.#ring, key, count);
  }

  /**
   * The groups of replicas that each need a write quorum: one, or two (old and new) during a ring
   * change.
   */
  writersOf(key: string, count = this.replicaCount): readonly (readonly NodeName[])[] {
    const now = this.#first(this.#ring, key, count);
    return this.#next === null ? [now] : [now, this.#first(this.#next, key, count)];
  }

  /** All current and, during a ring change, future replicas of the key. */
  replicasOf(key: string, count = this.replicaCount): readonly NodeName[] {
    return uniteGroups(this.writersOf(key, count));
  }

  /**
   * The replicas after the current ring change, or the current replicas if no change is going on.
   */
  futureReplicasOf(key: string): readonly NodeName[] {
    return this.#first(this.#next ?? this.#ring, key, this.replicaCount);
  }

  isReplica(node: NodeName, key: string): boolean {
    return this.isFull || this.replicasOf(key).includes(node);
  }

  /**
   * The nodes after the replicas on the ring, nearest first, without those that seem to be down.
   */
  standInsOf(key: string, replicas: readonly NodeName[]): readonly NodeName[] {
    return (this.#next ?? this.#ring)
      .walk(key)
      .filter((node) => !replicas.includes(node) && !this.isSuspected(node));
  }

  isSuspected(node: NodeName): boolean {
    return this.#unresponsive.has(node) || this.#gossipedDown.has(node);
  }

  suspect(node: NodeName): void {
    this.#unresponsive.add(node);
  }

  clearSuspicion(node: NodeName): void {
    this.#unresponsive.delete(node);
  }

  set gossipedDown(nodes: ReadonlySet<NodeName>) {
    this.#gossipedDown = nodes;
  }

  get suspects(): readonly NodeName[] {
    return this.#peers.filter((peer) => this.isSuspected(peer));
  }

  #createRing(nodes: readonly NodeName[]): Ring {
    return new Ring(nodes, this.#config.virtualNodes);
  }

  /** The first `count` nodes on the ring from the position of the key. */
  #first(ring: Ring, key: string, count: number): readonly NodeName[] {
    if (count === ring.nodes.length) return this.#names.filter((node) => ring.nodes.includes(node));
    return ring.walk(key).slice(0, count);
  }
}

export function uniteGroups(groups: readonly (readonly NodeName[])[]): readonly NodeName[] {
  const [first = []] = groups;
  return groups.length === 1 ? first : [...new Set(groups.flat())];
}
