/**
 * The atomic register of Attiya, Bar-Noy and Dolev, extended to many writers: leaderless and
 * linearizable.
 *
 * Every operation has two phases, each with a majority. The query phase collects the versions of a
 * majority; the greatest one is at least that of every operation that has completed. A write then
 * assigns its value the next version, a read takes the value it found. The second phase stores that
 * version on a majority before the client gets a reply (Attiya, Bar-Noy, Dolev 1995, "Sharing
 * Memory Robustly in Message-Passing Systems"; Lynch and Shvartsman 1997 for many writers). Without
 * the second phase of reads, a concurrent write could be seen by one read and missed by the next. A
 * read whose majority agrees skips the second phase.
 *
 * There is no compare-and-set: it needs consensus, which a register cannot provide (Herlihy 1991,
 * "Wait-Free Synchronization").
 */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import { Deadlines } from "./deadlines.js";
import { ReplicationDelay } from "./delay.js";
import { Incarnation, isBootEntry } from "./incarnation.js";
import type { Core, Effect, Input, Members, Now } from "./protocol.js";
import type { AbdConfig, Json, NodeName, Reply, Request } from "./wire.js";

/** The version of a write. Versions are ordered by count, then by node name, and are unique. */
type Version = readonly [count: number, node: NodeName];
/** What a replica holds for one key. */
type Held = { readonly version: Version; readonly value: Json };

type Message =
  | { readonly kind: "fetch"; readonly op: number; readonly key: string }
  | { readonly kind: "fetched"; readonly op: number; readonly held: Held | null }
  /** If `op` is null, no reply is expected. */
  | {
      readonly kind: "store";
      readonly op: number | null;
      readonly key: string;
      readonly held: Held;
    }
  | { readonly kind: "stored"; readonly op: number };

interface QueryPhase {
  readonly kind: "asking";
  readonly id: number;
  readonly key: string;
  /** The value to write; null for a read. */
  readonly write: { readonly value: Json } | null;
  /** The version that each replica is known to hold. */
  readonly held: Map<NodeName, Held | null>;
  /**
   * Whether the client has its reply. A read continues after the reply, to update lagging replicas.
   */
  answered: boolean;
}

interface StorePhase {
  readonly kind: "storing";
  readonly id: number;
  /** Whether the operation is a write. A read stores the value that it found. */
  readonly write: boolean;
  readonly key: string;
  readonly held: Held;
  readonly reply: Reply;
  readonly storedBy: Set<NodeName>;
}

export class AbdCore implements Core {
  readonly #members: Members;
  readonly #delay: ReplicationDelay;
  readonly #incarnation: Incarnation;
  readonly #state = new Map<string, Held>();
  readonly #open: Deadlines<QueryPhase | StorePhase>;
  readonly #majority: number;

  constructor(config: AbdConfig, members: Members) {
    this.#members = members;
    this.#incarnation = new Incarnation(members.previousStarts);
    this.#delay = new ReplicationDelay(config.replicationDelayMs, members);
    this.#open = new Deadlines("deadline", config.quorumTimeoutMs);
    const half = Math.floor((members.peers.length + 1) / 2);
    this.#majority = members.bug === "abd-majority-off-by-one" ? half : half + 1;
  }

  step(input: Input): readonly Effect[] {
    const effects: Effect[] = [];
    switch (input.kind) {
      case "start":
        this.#start(input.entries, effects);
        break;
      case "request":
        this.#request(input.id, input.request, input, effects);
        break;
      case "message": {
        const message = decode(input.message);
        if (message !== null) this.#message(input.from, message, input, effects);
        break;
      }
      case "timer":
        if (input.name === this.#open.timer) this.#expire(input.nowMs, effects);
        break;
      case "connected":
        break;
    }
    return effects;
  }

  #start(entries: readonly Json[], effects: Effect[]): void {
    for (const entry of entries) {
      if (isBootEntry(entry)) this.#incarnation.recover(entry);
      else if (isObject(entry) && typeof entry["key"] === "string" && isHeld(entry["held"])) {
        this.#state.set(entry["key"], entry["held"]);
      }
    }
    this.#incarnation.start(effects);
  }

  #request(id: number, request: Request, now: Now, effects: Effect[]): void {
    const answer = (reply: Reply): void => void effects.push({ kind: "reply", id, reply });
    switch (request.op) {
      case "read":
        this.#startQuery({ id, key: request.key, write: null }, now, effects);
        break;
      case "write":
        this.#startQuery({ id, key: request.key, write: { value: request.value } }, now, effects);
        break;
      case "cas":
      case "txn":
      case "voters":
        answer({
          ok: false,
          error: "unsupported",
          message: `an atomic register reads and writes; it has no ${request.op}`,
        });
        break;
      case "dump":
        answer({
          ok: true,
          value: Object.fromEntries([...this.#state].map(([key, { value }]) => [key, [value]])),
        });
        break;
      case "health":
        answer({
          ok: true,
          value: { name: this.#members.self, mode: "abd", role: "replica", keys: this.#state.size },
        });
        break;
    }
  }

  /** Starts the query phase. */
  #startQuery(ask: Pick<QueryPhase, "id" | "key" | "write">, now: Now, effects: Effect[]): void {
    const { key } = ask;
    const held = new Map([[this.#members.self, this.#state.get(key) ?? null]]);
    const query: QueryPhase = { kind: "asking", ...ask, held, answered: false };
    const op = this.#incarnation.nextOp();
    this.#open.add(op, query, now.nowMs, effects);

    if (ask.write !== null && this.#members.bug === "abd-no-query") {
      this.#store(op, query, now, effects);
      return;
    }

    for (const to of this.#members.peers) this.#send(to, { kind: "fetch", op, key }, effects);
    this.#progress(op, query, now, effects);
  }

  /** Once a majority has answered, replies to a read or starts the second phase. */
  #progress(op: number, query: QueryPhase, now: Now, effects: Effect[]): void {
    if (query.held.size < this.#majority) return;
    const writesBack = this.#members.bug !== "abd-no-write-back";

    if (!query.answered) {
      const best = greatest(query.held.values());
      const agreeingCount = [...query.held.values()].filter((held) => same(held, best)).length;
      const isRead = query.write === null;
      if (!isRead || (agreeingCount < this.#majority && writesBack)) {
        this.#store(op, query, now, effects);
        return;
      }
      this.#assertOnMajority(query.key, best);
      query.answered = true;
      effects.push({
        kind: "reply",
        id: query.id,
        reply: { ok: true, value: best?.value ?? null },
      });
    }

    if (writesBack) this.#repair(query, effects);
    if (query.held.size > this.#members.peers.length) this.#open.delete(op);
  }

  /** Starts the second phase, with the same operation number and deadline. */
  #store(op: number, query: QueryPhase, now: Now, effects: Effect[]): void {
    const { id, key, write } = query;
    // The local state may be newer than the answers, because of another write that this node
    // coordinates.
    const best = greatest([...query.held.values(), this.#state.get(key) ?? null]);
    const held: Held | null =
      write === null
        ? best
        : { version: [(best?.version[0] ?? 0) + 1, this.#members.self], value: write.value };
    if (held === null) return;

    const { invariants, peers } = this.#members;
    invariants?.assert(
      2 * query.held.size > peers.length + 1,
      "the second phase follows the answers of a majority",
    );
    invariants?.assert(
      [...query.held.values(), this.#state.get(key) ?? null].every(
        (seen) => isGreater(held, seen) || (write === null && same(held, seen)),
      ),
      "a write stores a new version, and a read the greatest that it found",
    );

    this.#keep(key, held, effects);
    const reply: Reply = { ok: true, value: write === null ? held.value : null };
    const store: StorePhase = {
      kind: "storing",
      id,
      write: write !== null,
      key,
      held,
      reply,
      storedBy: new Set([this.#members.self]),
    };

    this.#open.add(op, store, now.nowMs, effects);
    const message: Message = { kind: "store", op, key, held };
    for (const peer of this.#members.peers) effects.push(this.#delay.send(peer, message));
    this.#stored(op, store, effects);
  }

  /** Replies to the client once a majority has stored the version. */
  #stored(op: number, store: StorePhase, effects: Effect[]): void {
    if (store.storedBy.size < this.#majority) return;
    this.#open.delete(op);
    this.#assertOnMajority(store.key, store.held);
    effects.push({ kind: "reply", id: store.id, reply: store.reply });
  }

  #assertOnMajority(key: string, held: Held | null): void {
    const { invariants, peers } = this.#members;
    if (invariants === undefined || held === null) return;
    const nodes = [this, ...invariants.listPeers(AbdCore)];
    const lacking = nodes.filter((node) => isGreater(held, node.#state.get(key) ?? null));
    invariants.assert(
      2 * lacking.length < peers.length + 1,
      "a majority has the version of a reply, or a later one",
    );
  }

  /**
   * Sends the greatest version to the replicas that lack it. Linearizability does not need this
   * read repair, but it makes the replicas converge.
   */
  #repair(query: QueryPhase, effects: Effect[]): void {
    const best = greatest(query.held.values());
    if (best === null) return;
    for (const [node, held] of query.held) {
      if (same(held, best)) continue;
      query.held.set(node, best);
      const message: Message = { kind: "store", op: null, key: query.key, held: best };
      if (node === this.#members.self) this.#keep(query.key, best, effects);
      else effects.push(this.#delay.send(node, message));
    }
  }

  #message(from: NodeName, message: Message, now: Now, effects: Effect[]): void {
    switch (message.kind) {
      case "fetch":
        this.#send(
          from,
          { kind: "fetched", op: message.op, held: this.#state.get(message.key) ?? null },
          effects,
        );
        break;
      case "store":
        this.#keep(message.key, message.held, effects);
        if (message.op !== null) this.#send(from, { kind: "stored", op: message.op }, effects);
        break;
      case "fetched": {
        const query = this.#open.get(message.op);
        if (query?.kind !== "asking" || query.held.has(from)) break;
        query.held.set(from, message.held);
        this.#progress(message.op, query, now, effects);
        break;
      }
      case "stored": {
        const store = this.#open.get(message.op);
        if (store?.kind !== "storing") break;
        store.storedBy.add(from);
        this.#stored(message.op, store, effects);
        break;
      }
    }
  }

  #send(to: NodeName, message: Message, effects: Effect[]): void {
    effects.push({ kind: "send", to, message });
  }

  #expire(nowMs: number, effects: Effect[]): void {
    for (const open of this.#open.expire(nowMs, effects)) {
      if (open.kind === "asking" && open.answered) continue;
      const nodes = open.kind === "asking" ? open.held.size : open.storedBy.size;
      const message = `${nodes} of a majority of ${this.#majority} answered in time`;
      const error = open.kind === "storing" && open.write ? "partial" : "no-quorum";
      effects.push({ kind: "reply", id: open.id, reply: { ok: false, error, message } });
    }
  }

  /** Stores a version unless this replica has the same or a later one (P5 never-older). */
  #keep(key: string, held: Held, effects: Effect[]): void {
    const mine = this.#state.get(key) ?? null;
    if (!isGreater(held, mine)) return;
    this.#members.invariants?.assert(
      held.version[0] >= (mine?.version[0] ?? 0),
      "a version never decreases (P5)",
    );
    this.#state.set(key, held);
    effects.push({ kind: "persist", entry: { key, held } });
  }
}

function greatest(candidates: Iterable<Held | null>): Held | null {
  let best: Held | null = null;
  for (const held of candidates) if (held !== null && isGreater(held, best)) best = held;
  return best;
}

function isGreater({ version: [count, node] }: Held, other: Held | null): boolean {
  if (other === null) return true;
  const [otherCount, otherNode] = other.version;
  return count > otherCount || (count === otherCount && node > otherNode);
}

function same(a: Held | null, b: Held | null): boolean {
  if (a === null || b === null) return a === b;
  return a.version[0] === b.version[0] && a.version[1] === b.version[1];
}

function isHeld(json: Json | undefined): json is Held {
  if (!isObject(json) || json["value"] === undefined) return false;
  const version = json["version"];
  return (
    isArray(version) &&
    version.length === 2 &&
    isCount(version[0]) &&
    typeof version[1] === "string"
  );
}

function decode(json: Json): Message | null {
  if (!isObject(json)) return null;
  const { kind, op, key, held } = json as { readonly [field: string]: Json | undefined };
  if (kind === "fetch" && isCount(op) && typeof key === "string") return { kind, op, key };
  if (kind === "fetched" && isCount(op) && (held === null || isHeld(held))) {
    return { kind, op, held };
  }
  if (kind === "store" && (op === null || isCount(op)) && typeof key === "string" && isHeld(held)) {
    return { kind, op, key, held };
  }
  if (kind === "stored" && isCount(op)) return { kind, op };
  return null;
}
