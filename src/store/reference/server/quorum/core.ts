/**
 * Leaderless replication: any node coordinates a request and forwards it to the replicas of the
 * key.
 *
 * A write goes to the N replicas of its key and succeeds when W of them have stored it. A read asks
 * all N and returns the merge of the first R states, including the coordinator's own if it is a
 * replica. A replica that missed a write gets it only with the next write of the key, unless one of
 * these options is enabled (DeCandia et al. 2007, "Dynamo: Amazon's Highly Available Key-value
 * Store"): read repair, sloppy quorums, hinted handoff, anti-entropy, gossip membership. This file
 * handles the messages of a replica and dispatches to the other files of this folder.
 *
 * R + W > N does not make this linearizable: a concurrent write can be seen by one read and missed
 * by the next, and last-write-wins orders writes by clocks. A cas is a quorum read, a comparison
 * and a quorum write. It is not atomic: two cas operations can both succeed from the same value.
 */

import { ReplicationDelay } from "../protocol/delay.js";
import { Incarnation, isBootEntry } from "../protocol/incarnation.js";
import type { Core, Effect, Input, Members, Now } from "../protocol/protocol.js";
import { listVersions, type Versioning } from "../protocol/versioning.js";
import type { Json, NodeName, QuorumConfig } from "../protocol/wire.js";
import { AntiEntropy } from "./anti-entropy.js";
import { type ReplicaContext, sendMessage } from "./context.js";
import { Coordinator } from "./coordinator.js";
import { GossipMembership } from "./gossip.js";
import { HintedHandoff } from "./handoff.js";
import { KeyPlacement } from "./key-placement.js";
import { KeyStore } from "./key-store.js";
import { decodeMessage, type QuorumMessage } from "./message.js";
import { RangeTransfer } from "./range-transfer.js";
import { isViewEntry, RingCoordinator } from "./ring-coordinator.js";
import { TombstoneGc } from "./tombstone-gc.js";

export class QuorumCore<State extends Json> implements Core {
  readonly #context: ReplicaContext<State>;
  readonly #coordinator: Coordinator<State>;
  readonly #hintedHandoff: HintedHandoff<State>;
  readonly #antiEntropy: AntiEntropy<State>;
  readonly #tombstoneGc: TombstoneGc<State>;
  readonly #gossipMembership: GossipMembership<State>;
  readonly #rangeTransfer: RangeTransfer<State>;
  readonly #ringCoordinator: RingCoordinator<State>;

  constructor(config: QuorumConfig, members: Members, versioning: Versioning<State>) {
    const incarnation = new Incarnation(members.previousStarts);
    const context: ReplicaContext<State> = {
      config,
      members,
      versioning,
      delay: new ReplicationDelay(config.replicationDelayMs, members),
      incarnation,
      store: new KeyStore(() => incarnation.writerName(members.self), versioning),
      placement: new KeyPlacement(config, members),
    };
    this.#context = context;
    this.#coordinator = new Coordinator(context);
    this.#hintedHandoff = new HintedHandoff(context);
    this.#antiEntropy = new AntiEntropy(context);
    this.#gossipMembership = new GossipMembership(context);
    this.#tombstoneGc = new TombstoneGc(context, (key) => this.#antiEntropy.update(key, null));
    this.#rangeTransfer = new RangeTransfer(context, (key) => this.#tombstoneGc.onDelivered(key));
    this.#ringCoordinator = new RingCoordinator(context, {
      coordinator: this.#coordinator,
      transfer: this.#rangeTransfer,
      onNewView: () => this.#antiEntropy.rebuild(),
    });
  }

  step(input: Input): readonly Effect[] {
    const effects: Effect[] = [];
    switch (input.kind) {
      case "start":
        this.#start(input.entries, input, effects);
        break;
      case "request":
        this.#request(input, effects);
        break;
      case "message": {
        const { versioning, placement } = this.#context;
        const message = decodeMessage(input.message, (json): json is State =>
          versioning.isState(json),
        );
        placement.clearSuspicion(input.from);
        if (message !== null) this.#message(input.from, message, input, effects);
        break;
      }
      case "timer":
        this.#timer(input.name, input, effects);
        break;
      case "connected":
        this.#context.placement.clearSuspicion(input.peer);
        this.#ringCoordinator.connected(input.peer, effects);
        break;
    }
    this.#ringCoordinator.checkProgress(effects);
    return effects;
  }

  #start(entries: readonly Json[], now: Now, effects: Effect[]): void {
    const { incarnation, store } = this.#context;
    for (const entry of entries) {
      if (isBootEntry(entry)) incarnation.recover(entry);
      else if (isViewEntry(entry)) this.#ringCoordinator.recover(entry);
      else this.#coordinator.restoreSequence(store.recover(entry));
    }
    incarnation.start(effects);

    this.#antiEntropy.rebuild();
    const { self } = this.#context.members;
    store.onChange = (key, _, state) => {
      this.#antiEntropy.update(key, state);
      if (state !== null) this.#rangeTransfer.onStored(key, self);
    };
    store.onHint = (to, key) => this.#rangeTransfer.onStored(key, to);

    this.#rangeTransfer.restartIfChanged();
    for (const part of [this.#hintedHandoff, this.#antiEntropy]) part.start(effects);
    for (const part of [this.#tombstoneGc, this.#gossipMembership]) part.start(now, effects);
  }

  #timer(name: string, now: Now, effects: Effect[]): void {
    if (name === this.#hintedHandoff.timer) this.#hintedHandoff.round(effects);
    else if (name === this.#antiEntropy.timer) this.#antiEntropy.round(effects);
    else if (name === this.#tombstoneGc.timer) this.#tombstoneGc.round(now, effects);
    else if (name === this.#gossipMembership.timer) this.#gossipMembership.round(now, effects);
    else if (name === this.#ringCoordinator.timer) this.#ringCoordinator.round(now, effects);
    else if (!this.#ringCoordinator.expire(name, now, effects)) {
      this.#coordinator.timer(name, now, effects);
    }
  }

  #request(input: Input & { readonly kind: "request" }, effects: Effect[]): void {
    const { id, request } = input;
    switch (request.op) {
      case "read":
      case "cas":
      case "write":
        this.#coordinator.request(request, { kind: "client", id }, input, effects);
        break;
      case "txn": {
        const message = "transactions need a leader; the mode is quorum";
        effects.push({ kind: "reply", id, reply: { ok: false, error: "unsupported", message } });
        break;
      }
      case "voters":
        if (!this.#context.placement.isFull) {
          this.#ringCoordinator.request(id, request, input, effects);
        } else {
          const message =
            "every node holds every key, so there is no ring; it takes replicas fewer than nodes";
          effects.push({ kind: "reply", id, reply: { ok: false, error: "unsupported", message } });
        }
        break;
      case "dump": {
        const { store, versioning } = this.#context;
        const versions = request.versions && {
          versions: listVersions(versioning, store.entries()),
        };
        effects.push({ kind: "reply", id, reply: { ok: true, value: this.#dump(), ...versions } });
        break;
      }
      case "health":
        effects.push({ kind: "reply", id, reply: { ok: true, value: this.#health() } });
        break;
    }
  }

  /** The sibling values of each key that is not deleted. */
  #dump(): Json {
    const { store, versioning } = this.#context;
    const values = [...store.entries()].map(
      ([key, state]) => [key, versioning.values(state)] as const,
    );
    return Object.fromEntries(values.filter(([, siblings]) => siblings.length > 0));
  }

  #health(): Json {
    const { config, members, store, placement } = this.#context;
    const { mode, versioning } = config;
    const health: { [field: string]: Json } = {
      name: members.self,
      mode,
      role: "replica",
      versioning,
      keys: store.size,
    };

    const { view, suspects } = placement;
    if (!placement.isFull) {
      health["replicas"] = placement.replicaCount;
      health["ring"] = view.nodes;
    }
    if (view.next !== null) {
      health["nextRing"] = view.next;
      health["step"] = view.step;
    }
    if (config.sloppyQuorum === true || config.hintedHandoffMs !== undefined) {
      const counts = [...store.hints].map(([node, states]) => [node, states.size] as const);
      health["hints"] = Object.fromEntries(counts);
    }
    if (suspects.length > 0) health["away"] = suspects;
    if (store.tombstones.size > 0) health["tombstones"] = store.tombstones.size;
    return health;
  }

  #message(from: NodeName, message: QuorumMessage<State>, now: Now, effects: Effect[]): void {
    const { store } = this.#context;
    switch (message.kind) {
      case "store":
        this.#store(from, message, effects);
        break;
      case "remove":
        store.drop(message.key, effects);
        sendMessage(from, { kind: "stored", op: message.op }, effects);
        break;
      case "fetch": {
        const state = store.getWithHints(message.key);
        sendMessage(from, { kind: "fetched", op: message.op, state }, effects);
        break;
      }
      case "stored":
        // Operation numbers are unique, so at most one of these three parts knows `message.op`.
        this.#coordinator.receive(from, message, now, effects);
        this.#onHintDelivered(this.#hintedHandoff.acknowledge(message.op, effects));
        this.#rangeTransfer.acknowledge(from, message.op, now, effects);
        break;
      case "fetched":
      case "forwarded":
        this.#coordinator.receive(from, message, now, effects);
        break;
      case "forward":
        if (!store.isNewRequest(from, message.op, effects)) break;
        this.#coordinator.request(
          message.request,
          { kind: "node", node: from, op: message.op },
          now,
          effects,
        );
        break;
      case "handoff":
        store.merge(message.key, message.state, effects);
        sendMessage(from, { kind: "stored", op: message.op }, effects);
        break;
      case "tree":
      case "leaf":
      case "want":
        this.#antiEntropy.receive(from, message, effects);
        break;
      case "tombstones":
        this.#tombstoneGc.receiveRequest(from, message.op, message.keys, now, effects);
        break;
      case "alive":
        this.#tombstoneGc.receiveReply(from, message.op, message.keys, effects);
        break;
      case "gossip":
        this.#gossipMembership.receive(message.beats, now);
        break;
      case "view":
      case "viewed":
      case "change":
      case "changed":
        this.#ringCoordinator.receive(from, message, now, effects);
        break;
    }
  }

  #onHintDelivered(key: string | null): void {
    if (key !== null) this.#tombstoneGc.onDelivered(key);
  }

  #store(
    from: NodeName,
    message: QuorumMessage<State> & { readonly kind: "store" },
    effects: Effect[],
  ): void {
    const { store, members } = this.#context;
    const { op, key, state, for: to } = message;
    const isRepair = op === null;
    if (to !== undefined) {
      store.storeHint(to, key, state, effects);
    } else if (isRepair && members.bug === "quorum-read-repair-overwrites") {
      store.replace(key, state, effects);
    } else {
      store.merge(key, state, effects);
    }
    if (!isRepair) sendMessage(from, { kind: "stored", op }, effects);
  }
}
