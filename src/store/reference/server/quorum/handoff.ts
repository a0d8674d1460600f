/**
 * Hinted handoff (DeCandia et al. 2007, "Dynamo", section 4.6). A hint is a write that this node
 * keeps for a replica that was down. In each round the hints are sent to their replicas, until
 * these acknowledge them.
 */

import type { Effect } from "../protocol/protocol.js";
import type { Json, NodeName } from "../protocol/wire.js";
import type { ReplicaContext } from "./context.js";
import type { QuorumMessage } from "./message.js";

/** Hints sent to one node per round. A node that seems to be down gets a single hint as a probe. */
const HINTS_PER_ROUND_MAX = 64;

interface HintDelivery<State> {
  readonly op: number;
  readonly to: NodeName;
  readonly key: string;
  readonly state: State;
}

export class HintedHandoff<State extends Json> {
  readonly timer = "handoff";
  readonly #context: ReplicaContext<State>;
  /**
   * Unacknowledged deliveries by operation number. An acknowledgement can take longer than a round.
   */
  readonly #deliveries = new Map<number, HintDelivery<State>>();
  /**
   * The latest delivery of each hint by node and key. An unchanged hint is sent again under the
   * same number.
   */
  readonly #latest = new Map<NodeName, Map<string, HintDelivery<State>>>();

  constructor(context: ReplicaContext<State>) {
    this.#context = context;
  }

  start(effects: Effect[]): void {
    const { hintedHandoffMs } = this.#context.config;
    if (hintedHandoffMs !== undefined) {
      effects.push({ kind: "timer", name: this.timer, afterMs: hintedHandoffMs });
    }
  }

  round(effects: Effect[]): void {
    const { store, placement, delay } = this.#context;
    this.#dropObsolete();
    for (const [to, hints] of store.hints) {
      let left = placement.isSuspected(to) ? 1 : HINTS_PER_ROUND_MAX;
      for (const [key, state] of hints) {
        if (left-- === 0) break;
        const { op } = this.#deliveryOf(to, key, state);
        const message: QuorumMessage<State> = { kind: "handoff", op, key, state };
        effects.push(delay.send(to, message));
      }
    }
    this.start(effects);
  }

  /** Removes deliveries whose hint is gone, for example because a ring change moved it. */
  #dropObsolete(): void {
    const { hints } = this.#context.store;
    for (const [to, deliveries] of this.#latest) {
      for (const [key, { op }] of deliveries) {
        if (hints.get(to)?.has(key) === true) continue;
        deliveries.delete(key);
        this.#deliveries.delete(op);
      }
    }
  }

  /**
   * Returns the delivery of this hint. A hint that has grown gets a new delivery, because an
   * acknowledgement of the older state does not cover the newer one.
   */
  #deliveryOf(to: NodeName, key: string, state: State): HintDelivery<State> {
    const latest = this.#latest.get(to) ?? new Map<string, HintDelivery<State>>();
    this.#latest.set(to, latest);
    const before = latest.get(key);
    if (before?.state === state) return before;

    if (before !== undefined) this.#deliveries.delete(before.op);
    const delivery = { op: this.#context.incarnation.nextOp(), to, key, state };
    latest.set(key, delivery);
    this.#deliveries.set(delivery.op, delivery);
    return delivery;
  }

  /**
   * Removes a hint that its replica has stored. Returns the key of the hint, or null if `op` is no
   * delivery of a hint.
   */
  acknowledge(op: number, effects: Effect[]): string | null {
    const delivery = this.#deliveries.get(op);
    if (delivery === undefined) return null;

    const { to, key, state } = delivery;
    this.#deliveries.delete(op);
    this.#latest.get(to)?.delete(key);
    this.#context.store.removeHint(to, key, state, effects);
    return key;
  }
}
