/**
 * Runs a protocol core in a real process: passes inputs to it and applies its effects in order.
 *
 * This file enforces rule P1, durable-first (see README.md): effects that follow a `persist` or a
 * `compact` are held back until that entry is durable. Entries of one tick, and entries that arrive
 * while the disk is busy, share one write and one fdatasync (group commit).
 */

import { now } from "./clock.js";
import type { Log } from "./log.js";
import type { Core, Effect } from "./protocol/protocol.js";
import type { Json, NodeName, NodeRequest, Reply, Request } from "./protocol/wire.js";

/** Node's timers have a resolution of 1 ms, so shorter injected delays are skipped. */
const DELAY_MIN_MS = 0.5;

type OutgoingEffect = Extract<Effect, { readonly kind: "send" | "reply" }>;

export interface ReplicaNodeOptions {
  readonly core: Core;
  readonly log: Log;
  readonly send: (to: NodeName, message: Json) => void;
  /** Called when the log can no longer be written. The node must stop. */
  readonly onDiskFailure: (error: Error) => void;
}

export class ReplicaNode {
  readonly #core: Core;
  readonly #log: Log;
  readonly #send: ReplicaNodeOptions["send"];
  readonly #onDiskFailure: ReplicaNodeOptions["onDiskFailure"];
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #pendingRequests = new Map<number, (reply: Reply) => void>();
  #nextId = 0;
  /** Injected by the `delay` request: delays every reply and message of this node. */
  #delayMs = 0;
  /** Whether entries were appended that are not being written yet. */
  #dirty = false;
  /** The effects that wait for the entries that are not being written yet. */
  #heldForNextSync: OutgoingEffect[] = [];
  /** Whether a write is in progress. */
  #syncing = false;
  /** The effects that wait for the write in progress. */
  #heldForSync: OutgoingEffect[] = [];

  constructor({ core, log, send, onDiskFailure }: ReplicaNodeOptions) {
    this.#core = core;
    this.#log = log;
    this.#send = send;
    this.#onDiskFailure = onDiskFailure;
  }

  start(): void {
    this.#apply(this.#core.step({ kind: "start", entries: this.#log.entries, ...now() }));
  }

  request(request: Request | NodeRequest, answer: (reply: Reply) => void): void {
    if (request.op === "delay") {
      this.#delayMs = request.ms;
      answer({ ok: true, value: null });
      return;
    }

    const id = this.#nextId++;
    if (request.op === "promote") {
      if (this.#core.promote === undefined) {
        answer({ ok: false, error: "unsupported", message: "this mode cannot change its leader" });
        return;
      }
      this.#pendingRequests.set(id, answer);
      this.#apply(this.#core.promote(id, now()));
      return;
    }

    this.#pendingRequests.set(id, answer);
    this.#apply(this.#core.step({ kind: "request", id, request, ...now() }));
  }

  message(from: NodeName, message: Json): void {
    this.#apply(this.#core.step({ kind: "message", from, message, ...now() }));
  }

  connected(peer: NodeName): void {
    this.#apply(this.#core.step({ kind: "connected", peer, ...now() }));
  }

  #apply(effects: readonly Effect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case "persist":
        case "compact":
          if (effect.kind === "persist") this.#log.append(effect.entry);
          else this.#log.compact(effect.entries);
          if (!this.#dirty && !this.#syncing) setImmediate(() => this.#commit());
          this.#dirty = true;
          break;
        case "send":
        case "reply":
          if (this.#dirty) this.#heldForNextSync.push(effect);
          else if (this.#syncing) this.#heldForSync.push(effect);
          else this.#emit(effect);
          break;
        case "timer":
          this.#setTimer(effect.name, effect.afterMs);
          break;
      }
    }
  }

  /** Writes and syncs all appended entries. */
  #commit(): void {
    this.#dirty = false;
    this.#syncing = true;
    this.#heldForSync = this.#heldForNextSync;
    this.#heldForNextSync = [];

    try {
      this.#log.write();
    } catch (error) {
      this.#onDiskFailure(error as Error); // fs only throws instances of Error
      return;
    }

    this.#log.sync((error) => {
      // After a failed fsync the state of the disk is unknown, and a second fsync may wrongly
      // succeed. So the node stops.
      if (error !== null) this.#onDiskFailure(error);
      else this.#release();
    });
  }

  /** Emits the effects whose entries have become durable, and starts the next write. */
  #release(): void {
    const durable = this.#heldForSync;
    this.#heldForSync = [];
    this.#syncing = false;
    for (const effect of durable) this.#emit(effect);
    if (this.#dirty) this.#commit();
  }

  #emit(effect: OutgoingEffect): void {
    if (this.#delayMs === 0) this.#emitNow(effect);
    else setTimeout(() => this.#emitNow(effect), this.#delayMs);
  }

  #emitNow(effect: OutgoingEffect): void {
    if (effect.kind === "reply") {
      const answer = this.#pendingRequests.get(effect.id);
      this.#pendingRequests.delete(effect.id);
      answer?.(effect.reply);
    } else if (effect.delayMs === undefined || effect.delayMs < DELAY_MIN_MS) {
      this.#send(effect.to, effect.message);
    } else {
      setTimeout(() => this.#send(effect.to, effect.message), effect.delayMs);
    }
  }

  #setTimer(name: string, afterMs: number): void {
    clearTimeout(this.#timers.get(name));
    this.#timers.set(
      name,
      setTimeout(() => this.#apply(this.#core.step({ kind: "timer", name, ...now() })), afterMs),
    );
  }
}
