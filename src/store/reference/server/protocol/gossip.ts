/**
 * Gossip mode. Every node accepts writes, stores them and sends them to the others. Reads are
 * answered from the asked node's state.
 *
 * With `propagation: strong` a write succeeds when all replicas have it, with `eventual`
 * immediately. A write is sent once: a replica that misses it gets the key with its next write or,
 * with anti-entropy, when it compares its keys with a peer. Even `strong` is not linearizable:
 * while a write spreads, one replica returns it and another does not yet. A write that could not
 * reach all replicas stays on those that have it.
 *
 * A cas compares and writes on the asked replica alone, so two cas operations on two replicas can
 * succeed from the same value.
 */

import { isArray, isCount, isObject, sameJson } from "../../../../../checker/base/json.js";
import { draw } from "../../../../../checker/base/random.js";
import { Deadlines } from "./deadlines.js";
import { ReplicationDelay } from "./delay.js";
import { hashJson } from "./digest.js";
import { Incarnation, isBootEntry } from "./incarnation.js";
import type { Core, Effect, Input, Members, Now } from "./protocol.js";
import { listVersions, type Versioning } from "./versioning.js";
import type { GossipConfig, Json, NodeName, Reply, Request } from "./wire.js";

type Message<State extends Json> =
  /** If `op` is null, no reply is expected. */
  | {
      readonly kind: "update";
      readonly op: number | null;
      readonly key: string;
      readonly state: State;
    }
  | { readonly kind: "updated"; readonly op: number }
  /** Anti-entropy: all keys of the sender with the digests of their states. */
  | { readonly kind: "digests"; readonly digests: { readonly [key: string]: string } }
  /** Anti-entropy: send the states of these keys, which are missing or different here. */
  | { readonly kind: "want"; readonly keys: readonly string[] };

type Assignment = { readonly key: string; readonly value: Json; readonly context?: Json };

/** A write with strong propagation that waits for acknowledgements. */
interface Write<State> {
  readonly id: number;
  readonly key: string;
  readonly state: State;
  /** The peers that have acknowledged the write. */
  readonly heldBy: Set<NodeName>;
}

const ANTI_ENTROPY = "anti-entropy";

export class GossipCore<State extends Json> implements Core {
  readonly #config: GossipConfig;
  readonly #members: Members;
  readonly #versioning: Versioning<State>;
  readonly #delay: ReplicationDelay;
  readonly #incarnation: Incarnation;
  readonly #state = new Map<string, State>();
  readonly #open: Deadlines<Write<State>>;
  /** The number of this node's latest write. */
  #sequence = 0;
  /** The rounds of anti-entropy so far. Each draws its peer with its own number. */
  #rounds = 0;

  constructor(config: GossipConfig, members: Members, versioning: Versioning<State>) {
    this.#config = config;
    this.#members = members;
    this.#incarnation = new Incarnation(members.previousStarts);
    this.#versioning = versioning;
    this.#delay = new ReplicationDelay(config.replicationDelayMs, members);
    this.#open = new Deadlines("deadline", config.quorumTimeoutMs);
  }

  step(input: Input): readonly Effect[] {
    const effects: Effect[] = [];
    switch (input.kind) {
      case "start":
        this.#start(input.entries, effects);
        break;
      case "request":
        this.#request(input, effects);
        break;
      case "message": {
        const message = this.#decode(input.message);
        if (message !== null) this.#message(input.from, message, effects);
        break;
      }
      case "timer":
        if (input.name === this.#open.timer) this.#expire(input.nowMs, effects);
        if (input.name === ANTI_ENTROPY) this.#sendDigests(effects);
        break;
      case "connected":
        break;
    }
    return effects;
  }

  #start(entries: readonly Json[], effects: Effect[]): void {
    for (const entry of entries) {
      if (isBootEntry(entry)) {
        this.#incarnation.recover(entry);
        continue;
      }
      if (!isObject(entry)) continue;

      const { key, state } = entry;
      if (typeof key !== "string" || !this.#versioning.isState(state)) continue;
      this.#state.set(key, state);
      this.#sequence = Math.max(this.#sequence, this.#versioning.sequence(state, this.#name));
    }

    this.#incarnation.start(effects);
    this.#nextRound(effects);
  }

  /** The name under which this node numbers its writes. */
  get #name(): NodeName {
    return this.#incarnation.writerName(this.#members.self);
  }

  #request({ id, request, ...now }: Input & { readonly kind: "request" }, effects: Effect[]): void {
    const answer = (reply: Reply): void => void effects.push({ kind: "reply", id, reply });
    switch (request.op) {
      case "read":
        answer(this.#versioning.read(this.#state.get(request.key) ?? null));
        break;
      case "cas":
        this.#cas(id, request, now, effects);
        break;
      case "write":
        if (request.context === undefined || this.#versioning.isContext(request.context)) {
          this.#write(id, request, now, effects);
        } else {
          const message = `context is ${JSON.stringify(request.context)}, not what a read returned`;
          answer({ ok: false, error: "bad-request", message });
        }
        break;
      case "txn":
        answer({
          ok: false,
          error: "unsupported",
          message: "transactions need a leader; the mode is gossip",
        });
        break;
      case "voters":
        answer({ ok: false, error: "unsupported", message: "gossip mode has no voters" });
        break;
      case "dump": {
        const values = [...this.#state].map(
          ([key, state]) => [key, this.#versioning.values(state)] as const,
        );
        const versions = request.versions && {
          versions: listVersions(this.#versioning, this.#state),
        };
        answer({ ok: true, value: Object.fromEntries(values), ...versions });
        break;
      }
      case "health": {
        const { mode, versioning } = this.#config;
        const keys = this.#state.size;
        answer({
          ok: true,
          value: { name: this.#members.self, mode, role: "replica", versioning, keys },
        });
        break;
      }
    }
  }

  #cas(id: number, cas: Request & { readonly op: "cas" }, now: Now, effects: Effect[]): void {
    const found = this.#versioning.read(this.#state.get(cas.key) ?? null);
    if (!sameJson(found.value, cas.from)) {
      const message = `found ${JSON.stringify(found.value)}`;
      effects.push({ kind: "reply", id, reply: { ok: false, error: "mismatch", message } });
      return;
    }
    this.#write(id, { key: cas.key, value: cas.to, context: found.context }, now, effects);
  }

  #write(id: number, write: Assignment, now: Now, effects: Effect[]): void {
    const { key } = write;
    const stamp = { node: this.#name, clockMs: now.clockMs, sequence: ++this.#sequence };
    const state = this.#versioning.write(this.#state.get(key) ?? null, write, stamp);
    this.#set(key, state, effects);

    const waits = this.#config.propagation === "strong" && this.#members.peers.length > 0;
    const op = waits ? this.#incarnation.nextOp() : null;
    const message: Message<State> = { kind: "update", op, key, state };
    for (const peer of this.#members.peers) effects.push(this.#delay.send(peer, message));
    if (op === null) effects.push({ kind: "reply", id, reply: DONE });
    else this.#open.add(op, { id, key, state, heldBy: new Set() }, now.nowMs, effects);
  }

  #message(from: NodeName, message: Message<State>, effects: Effect[]): void {
    switch (message.kind) {
      case "update":
        this.#merge(message.key, message.state, effects);
        if (message.op !== null) this.#send(from, { kind: "updated", op: message.op }, effects);
        break;
      case "updated": {
        const write = this.#open.get(message.op);
        if (write === undefined) break;
        write.heldBy.add(from);
        if (write.heldBy.size < this.#members.peers.length) break;

        const { invariants } = this.#members;
        invariants?.assert(
          invariants
            .listPeers(GossipCore<State>)
            .every((peer) => peer.#includes(write.key, write.state)),
          "all replicas have a strong write that is acknowledged",
        );
        this.#open.delete(message.op);
        effects.push({ kind: "reply", id: write.id, reply: DONE });
        break;
      }
      case "digests":
        this.#answerDigests(from, message.digests, effects);
        break;
      case "want":
        for (const key of message.keys) this.#sendState(from, key, effects);
        break;
    }
  }

  /**
   * Compares a peer's digests with this replica's. Requests the states that this replica may lack,
   * and sends the states that the peer may lack.
   */
  #answerDigests(
    from: NodeName,
    digests: { readonly [key: string]: string },
    effects: Effect[],
  ): void {
    const theirs = new Map(Object.entries(digests));
    const keys = [...theirs]
      .filter(([key, digest]) => digest !== this.#digest(key))
      .map(([key]) => key);
    if (keys.length > 0) this.#send(from, { kind: "want", keys }, effects);

    for (const key of this.#state.keys()) {
      if (theirs.get(key) !== this.#digest(key)) this.#sendState(from, key, effects);
    }
  }

  #sendState(to: NodeName, key: string, effects: Effect[]): void {
    const state = this.#state.get(key);
    if (state !== undefined) {
      effects.push(this.#delay.send(to, { kind: "update", op: null, key, state }));
    }
  }

  #digest(key: string): string | null {
    const state = this.#state.get(key);
    return state === undefined ? null : hashJson(state);
  }

  /** Starts a round of anti-entropy: sends the digests of all keys to a random peer. */
  #sendDigests(effects: Effect[]): void {
    const { peers, seed, self } = this.#members;
    const fraction = draw(seed, this.#rounds++, `anti-entropy ${self}`);
    const peer = peers[Math.floor(peers.length * fraction)];
    if (peer !== undefined) {
      const digests = Object.fromEntries(
        [...this.#state].map(([key, state]) => [key, hashJson(state)]),
      );
      this.#send(peer, { kind: "digests", digests }, effects);
    }
    this.#nextRound(effects);
  }

  #nextRound(effects: Effect[]): void {
    const { antiEntropyMs } = this.#config;
    if (antiEntropyMs !== null) {
      effects.push({ kind: "timer", name: ANTI_ENTROPY, afterMs: antiEntropyMs });
    }
  }

  #send(to: NodeName, message: Message<State>, effects: Effect[]): void {
    effects.push({ kind: "send", to, message });
  }

  #expire(nowMs: number, effects: Effect[]): void {
    for (const { id, heldBy } of this.#open.expire(nowMs, effects)) {
      const message = `held by ${heldBy.size + 1} of ${this.#members.peers.length + 1} replicas in time`;
      effects.push({ kind: "reply", id, reply: { ok: false, error: "partial", message } });
    }
  }

  #merge(key: string, state: State, effects: Effect[]): void {
    const held = this.#state.get(key) ?? null;
    const overwrites = held === null || this.#members.bug === "gossip-last-arrival-wins";
    const merged = overwrites ? state : this.#versioning.merge(held, state);
    if (merged !== held && (held === null || !sameJson(merged, held))) {
      this.#set(key, merged, effects);
    }
    this.#members.invariants?.assert(
      this.#includes(key, state),
      "a replica has what it received (P6)",
    );
  }

  /**
   * Whether this replica already includes the state. Without versions that cannot be decided, so
   * the answer is true.
   */
  #includes(key: string, state: State): boolean {
    if (this.#config.versioning === "none") return true;
    const held = this.#state.get(key);
    return held !== undefined && sameJson(this.#versioning.merge(held, state), held);
  }

  #set(key: string, state: State, effects: Effect[]): void {
    const before = this.#state.get(key) ?? state;
    this.#state.set(key, state);
    this.#members.invariants?.assert(this.#includes(key, before), "a state only grows (P5)");
    effects.push({ kind: "persist", entry: { key, state } });
  }

  #decode(json: Json): Message<State> | null {
    if (!isObject(json)) return null;
    const { kind, op, key, state, digests, keys } = json as {
      readonly [field: string]: Json | undefined;
    };
    const isState = this.#versioning.isState(state);
    if (kind === "update" && (op === null || isCount(op)) && typeof key === "string" && isState) {
      return { kind, op, key, state };
    }
    if (kind === "updated" && isCount(op)) return { kind, op };
    if (kind === "digests" && isObject(digests)) {
      const known = Object.entries(digests).filter(
        (entry): entry is [string, string] => typeof entry[1] === "string",
      );
      return { kind, digests: Object.fromEntries(known) };
    }
    if (kind === "want" && isArray(keys)) {
      return { kind, keys: keys.filter((name) => typeof name === "string") };
    }
    return null;
  }
}

const DONE: Reply = { ok: true, value: null };
