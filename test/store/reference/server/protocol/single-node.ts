/**
 * The protocol core of a single node. Tests simulate its peers, clock and disk, and check its
 * effects.
 */

export { leaderConfig, quorumConfig, raftConfig } from "../hunt/bug-simulations.js";

import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Core, Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type {
  AbdConfig,
  GossipConfig,
  Json,
  ProtocolConfig,
  Reply,
  Request,
  SequencerConfig,
} from "../../../../../src/store/reference/server/protocol/wire.js";

export class SingleNode {
  readonly #core: Core;
  nowMs = 0;
  clockMs = 1000;
  #ids = 0;
  /** All entries that the core has persisted, in order. */
  readonly persisted: Json[];

  constructor(
    config: ProtocolConfig,
    self = "n1",
    persisted: readonly Json[] = [],
    peers = ["n1", "n2", "n3"],
    create = createCore,
  ) {
    this.#core = create(config, { self, peers: peers.filter((peer) => peer !== self), seed: 1 });
    this.persisted = [...persisted];
    this.started = this.#step({ kind: "start", entries: persisted, ...this.now() });
  }

  readonly started: readonly Effect[];

  now() {
    return { nowMs: this.nowMs, clockMs: this.clockMs };
  }

  request(request: Request): readonly Effect[] {
    return this.#step({ kind: "request", id: this.#ids++, request, ...this.now() });
  }

  read(key: string): readonly Effect[] {
    return this.request({ op: "read", key });
  }

  write(key: string, value: Json, context?: Json): readonly Effect[] {
    return this.request(
      context === undefined ? { op: "write", key, value } : { op: "write", key, value, context },
    );
  }

  cas(key: string, from: Json, to: Json): readonly Effect[] {
    return this.request({ op: "cas", key, from, to });
  }

  receive(from: string, message: Json): readonly Effect[] {
    return this.#step({ kind: "message", from, message, ...this.now() });
  }

  connected(peer: string): readonly Effect[] {
    return this.#step({ kind: "connected", peer, ...this.now() });
  }

  fireTimer(name: string, atMs: number): readonly Effect[] {
    this.nowMs = atMs;
    return this.#step({ kind: "timer", name, ...this.now() });
  }

  #step(input: Parameters<Core["step"]>[0]): readonly Effect[] {
    const effects = this.#core.step(input);
    for (const effect of effects) {
      if (effect.kind === "persist") this.persisted.push(effect.entry);
      else if (effect.kind === "compact") {
        this.persisted.splice(0, this.persisted.length, ...effect.entries);
      }
    }
    return effects;
  }
}

export function replies(effects: readonly Effect[]): Reply[] {
  return effects.flatMap((effect) => (effect.kind === "reply" ? [effect.reply] : []));
}

export function sentMessages(effects: readonly Effect[]): { to: string; message: Json }[] {
  return effects.flatMap((effect) =>
    effect.kind === "send" ? [{ to: effect.to, message: effect.message }] : [],
  );
}

/** The messages to one node. */
export function sentTo(to: string, effects: readonly Effect[]): Json[] {
  return sentMessages(effects).flatMap((sent) => (sent.to === to ? [sent.message] : []));
}

export function effectKinds(effects: readonly Effect[]): string[] {
  return effects.map((effect) => effect.kind).filter((kind) => kind !== "timer");
}

export const OK: Reply = { ok: true, value: null };

export function abdConfig(settings: Partial<AbdConfig> = {}): AbdConfig {
  return { mode: "abd", replicationDelayMs: null, quorumTimeoutMs: 100, ...settings };
}

export function gossipConfig(settings: Partial<GossipConfig> = {}): GossipConfig {
  return {
    mode: "gossip",
    propagation: "eventual",
    versioning: "timestamp",
    antiEntropyMs: null,
    replicationDelayMs: null,
    quorumTimeoutMs: 100,
    ...settings,
  };
}

export function sequencerConfig(settings: Partial<SequencerConfig> = {}): SequencerConfig {
  return {
    mode: "sequencer",
    sequencer: "n1",
    consistency: "linearizable",
    writeQuorum: 1,
    readQuorum: 1,
    replicationDelayMs: null,
    quorumTimeoutMs: 100,
    ...settings,
  };
}
