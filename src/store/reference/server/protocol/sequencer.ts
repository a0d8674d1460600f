/**
 * One node, the sequencer, assigns every write and cas a position in a total order. Every replica
 * applies that order at its own pace. A client may ask any node. The node forwards the write to the
 * sequencer, and replies when it has applied the write itself and `writeQuorum` replicas have it.
 *
 * A read returns the newest value of `readQuorum` replicas. A `linearizable` read also asks the
 * sequencer for the latest position and waits until this replica has reached it, so it sees all
 * writes that were acknowledged before it began. An `eventual` read does not wait. With a quorum of
 * one, it returns this replica's own value, which may be old. A client that always asks the same
 * node then never reads backwards, but a client that changes nodes may.
 *
 * The sequencer is fixed. While it is down no writes are ordered, but none are lost, because it
 * persists each write before it sends it to others (rule P1, durable-first).
 */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import { Deadlines } from "./deadlines.js";
import { ReplicationDelay } from "./delay.js";
import { Incarnation, isBootEntry } from "./incarnation.js";
import { isOrderedWrite, type OrderedEntry, OrderedLog, type OrderedWrite } from "./ordered-log.js";
import type { Core, Effect, Input, Members, Now } from "./protocol.js";
import type { Json, NodeName, Reply, SequencerConfig } from "./wire.js";

type Message =
  /** To the sequencer: assign this write a position. */
  | { readonly kind: "order"; readonly op: number; readonly change: OrderedWrite }
  /** From the sequencer: the entries that follow the position `from`. */
  | { readonly kind: "ordered"; readonly from: number; readonly entries: readonly OrderedEntry[] }
  /** To the node that received the client's request: the sender has stored the write. */
  | { readonly kind: "stored"; readonly op: number }
  /** To the sequencer: send the entries after this position. */
  | { readonly kind: "have"; readonly applied: number }
  /** To the sequencer: report the latest position. `so-far` is the reply. */
  | { readonly kind: "how-far"; readonly op: number }
  | { readonly kind: "so-far"; readonly op: number; readonly position: number }
  /** To every peer, for a read quorum: report the value of the key. `fetched` is the reply. */
  | { readonly kind: "fetch"; readonly op: number; readonly key: string }
  | {
      readonly kind: "fetched";
      readonly op: number;
      readonly position: number;
      readonly value: Json;
    };

interface PendingWrite {
  readonly kind: "writing";
  readonly id: number;
  readonly change: OrderedWrite;
  readonly storedBy: Set<NodeName>;
  /** The reply to the client, known once this replica has applied the write. */
  result: Reply | null;
}

interface PendingRead {
  readonly kind: "reading";
  readonly id: number;
  readonly key: string;
  readonly answeredBy: Set<NodeName>;
  /** The position that this replica must reach, or null until the sequencer has reported it. */
  awaited: number | null;
  /** The position of the newest answer so far. */
  position: number;
  /** The value of the newest answer so far. */
  value: Json;
}

const CATCH_UP = "catch-up";
/** Interval at which a replica asks the sequencer for missing entries. */
const CATCH_UP_MS = 200;
/** Maximum entries per message. */
const BATCH_MAX = 256;

export class SequencerCore implements Core {
  readonly #config: SequencerConfig;
  readonly #members: Members;
  readonly #delay: ReplicationDelay;
  readonly #incarnation: Incarnation;
  readonly #log = new OrderedLog();
  readonly #open: Deadlines<PendingWrite | PendingRead>;

  constructor(config: SequencerConfig, members: Members) {
    this.#config = config;
    this.#members = members;
    this.#incarnation = new Incarnation(members.previousStarts);
    this.#delay = new ReplicationDelay(config.replicationDelayMs, members);
    this.#open = new Deadlines("deadline", config.quorumTimeoutMs);
  }

  step(input: Input): readonly Effect[] {
    const effects: Effect[] = [];
    switch (input.kind) {
      case "start":
        for (const entry of input.entries) {
          if (isBootEntry(entry)) this.#incarnation.recover(entry);
          else if (isOrdered(entry)) this.#log.append(entry);
        }
        this.#incarnation.start(effects);
        if (!this.#isSequencer) {
          effects.push({ kind: "timer", name: CATCH_UP, afterMs: CATCH_UP_MS });
        }
        break;
      case "request":
        this.#request(input, effects);
        break;
      case "message": {
        const message = decode(input.message);
        if (message !== null) this.#message(input.from, message, effects);
        break;
      }
      case "timer":
        if (input.name === this.#open.timer) this.#expire(input.nowMs, effects);
        if (input.name === CATCH_UP) {
          this.#requestMissing(effects);
          effects.push({ kind: "timer", name: CATCH_UP, afterMs: CATCH_UP_MS });
        }
        break;
      case "connected":
        if (input.peer === this.#config.sequencer) this.#requestMissing(effects);
        break;
    }
    return effects;
  }

  get #isSequencer(): boolean {
    return this.#members.self === this.#config.sequencer;
  }

  #request(input: Input & { readonly kind: "request" }, effects: Effect[]): void {
    const { id, request } = input;
    const answer = (reply: Reply): void => void effects.push({ kind: "reply", id, reply });
    switch (request.op) {
      case "read":
        this.#read(id, request.key, input, effects);
        break;
      case "write":
        this.#change(id, { f: "write", key: request.key, value: request.value }, input, effects);
        break;
      case "cas":
        this.#change(
          id,
          { f: "cas", key: request.key, from: request.from, value: request.to },
          input,
          effects,
        );
        break;
      case "txn":
        answer({
          ok: false,
          error: "unsupported",
          message: "transactions need a leader; the mode is sequencer",
        });
        break;
      case "voters":
        answer({ ok: false, error: "unsupported", message: "sequencer mode has no voters" });
        break;
      case "dump":
        answer({ ok: true, value: this.#log.dump() });
        break;
      case "health": {
        const { mode, consistency } = this.#config;
        const role = this.#isSequencer ? "sequencer" : "replica";
        const { applied } = this.#log;
        answer({ ok: true, value: { name: this.#members.self, mode, role, consistency, applied } });
        break;
      }
    }
  }

  #change(id: number, change: OrderedWrite, now: Now, effects: Effect[]): void {
    const op = this.#incarnation.nextOp();
    const write: PendingWrite = { kind: "writing", id, change, storedBy: new Set(), result: null };
    this.#open.add(op, write, now.nowMs, effects);

    if (this.#isSequencer) this.#order(this.#members.self, op, change, effects);
    else this.#send(this.#config.sequencer, { kind: "order", op, change }, effects);
  }

  /** On the sequencer: assigns the next position. Ignores duplicates. */
  #order(origin: NodeName, op: number, change: OrderedWrite, effects: Effect[]): void {
    if (this.#log.has(origin, op)) return;
    const entry: OrderedEntry = { origin, op, change };
    const from = this.#log.applied;
    this.#apply(entry, effects);
    const message: Message = { kind: "ordered", from, entries: [entry] };
    for (const peer of this.#members.peers) effects.push(this.#delay.send(peer, message));
  }

  /** Persists and applies the next entry, and informs the node whose client waits for it. */
  #apply(entry: OrderedEntry, effects: Effect[]): void {
    const { invariants } = this.#members;
    invariants?.assert(!this.#log.has(entry.origin, entry.op), "a write has one position");
    invariants?.assert(
      invariants.listPeers(SequencerCore).every((peer) => {
        const [theirs] = peer.#log.entriesAfter(this.#log.applied, 1);
        return theirs === undefined
          ? !peer.#isSequencer
          : theirs.origin === entry.origin && theirs.op === entry.op;
      }),
      "all replicas apply the sequencer's order",
    );

    effects.push({ kind: "persist", entry });
    const result = this.#log.append(entry);

    const { origin, op } = entry;
    const { self } = this.#members;
    if (origin !== self) {
      this.#send(origin, { kind: "stored", op }, effects);
      return;
    }
    const write = this.#open.get(op);
    if (write?.kind !== "writing") return;
    write.result = result;
    this.#stored(self, op, effects);
  }

  /** Counts a replica that has the write, and replies once this node and a quorum have it. */
  #stored(by: NodeName, op: number, effects: Effect[]): void {
    const write = this.#open.get(op);
    if (write?.kind !== "writing") return;
    write.storedBy.add(by);
    if (write.result === null || write.storedBy.size < this.#config.writeQuorum) return;

    this.#open.delete(op);
    const { invariants, self, peers } = this.#members;
    invariants?.assert(
      invariants.listPeers(SequencerCore).filter((peer) => !peer.#log.has(self, op)).length <=
        peers.length + 1 - this.#config.writeQuorum,
      "a write quorum has an acknowledged write",
    );
    effects.push({ kind: "reply", id: write.id, reply: write.result });
  }

  #read(id: number, key: string, now: Now, effects: Effect[]): void {
    const { self, peers } = this.#members;
    const { consistency, readQuorum, sequencer } = this.#config;
    const waits = consistency === "linearizable" && !this.#isSequencer;
    const value = this.#log.valueOf(key);
    if (!waits && readQuorum <= 1) {
      effects.push({ kind: "reply", id, reply: { ok: true, value } });
      return;
    }

    const op = this.#incarnation.nextOp();
    const own = { answeredBy: new Set([self]), position: this.#log.positionOf(key), value };
    const read: PendingRead = { kind: "reading", id, key, awaited: waits ? null : 0, ...own };
    this.#open.add(op, read, now.nowMs, effects);

    if (waits) this.#send(sequencer, { kind: "how-far", op }, effects);
    if (readQuorum > 1) {
      for (const to of peers) this.#send(to, { kind: "fetch", op, key }, effects);
    }
  }

  #message(from: NodeName, message: Message, effects: Effect[]): void {
    switch (message.kind) {
      case "order":
        if (this.#isSequencer) this.#order(from, message.op, message.change, effects);
        break;
      case "ordered":
        if (from === this.#config.sequencer) this.#follow(message.from, message.entries, effects);
        break;
      case "stored":
        this.#stored(from, message.op, effects);
        break;
      case "have": {
        const entries = this.#log.entriesAfter(message.applied, BATCH_MAX);
        if (entries.length > 0) {
          effects.push(this.#delay.send(from, { kind: "ordered", from: message.applied, entries }));
        }
        break;
      }
      case "how-far":
        if (this.#isSequencer) {
          this.#send(
            from,
            { kind: "so-far", op: message.op, position: this.#log.applied },
            effects,
          );
        }
        break;
      case "so-far": {
        const waiting = this.#open.get(message.op);
        if (from !== this.#config.sequencer || waiting?.kind !== "reading") break;
        waiting.awaited =
          this.#members.bug === "sequencer-read-without-waiting" ? 0 : message.position;
        this.#answerReads(effects);
        break;
      }
      case "fetch": {
        const { op, key } = message;
        const position = this.#log.positionOf(key);
        const value = this.#log.valueOf(key);
        this.#send(from, { kind: "fetched", op, position, value }, effects);
        break;
      }
      case "fetched":
        this.#fetched(from, message, effects);
        break;
    }
  }

  /**
   * Applies the sequencer's entries. If entries before them are missing, drops them and requests
   * what is missing.
   */
  #follow(from: number, entries: readonly OrderedEntry[], effects: Effect[]): void {
    const { applied } = this.#log;
    if (from > applied) {
      this.#requestMissing(effects);
      return;
    }

    for (const entry of entries.slice(Math.max(0, applied - from))) this.#apply(entry, effects);
    this.#answerReads(effects);
    // After a full batch the sequencer may have more.
    if (entries.length === BATCH_MAX) this.#requestMissing(effects);
  }

  #requestMissing(effects: Effect[]): void {
    if (this.#isSequencer) return;
    this.#send(this.#config.sequencer, { kind: "have", applied: this.#log.applied }, effects);
  }

  #send(to: NodeName, message: Message, effects: Effect[]): void {
    effects.push({ kind: "send", to, message });
  }

  /** Answers the reads that have their quorum, and whose position this replica has reached. */
  #answerReads(effects: Effect[]): void {
    for (const [op, open] of this.#open.entries()) {
      if (open.kind !== "reading") continue;
      const isBehind = open.awaited === null || open.awaited > this.#log.applied;
      if (isBehind || open.answeredBy.size < this.#config.readQuorum) continue;

      this.#open.delete(op);
      const isOwnNewer = this.#log.positionOf(open.key) > open.position;
      const value = isOwnNewer ? this.#log.valueOf(open.key) : open.value;
      effects.push({ kind: "reply", id: open.id, reply: { ok: true, value } });
    }
  }

  #fetched(
    from: NodeName,
    message: Message & { readonly kind: "fetched" },
    effects: Effect[],
  ): void {
    const read = this.#open.get(message.op);
    if (read?.kind !== "reading") return;
    read.answeredBy.add(from);
    if (message.position > read.position) {
      read.position = message.position;
      read.value = message.value;
    }
    this.#answerReads(effects);
  }

  #expire(nowMs: number, effects: Effect[]): void {
    const { writeQuorum, readQuorum } = this.#config;
    for (const open of this.#open.expire(nowMs, effects)) {
      if (open.kind === "writing") {
        const message = `stored at ${open.storedBy.size} of ${writeQuorum} replicas in time, as far as this one knows`;
        effects.push({
          kind: "reply",
          id: open.id,
          reply: { ok: false, error: "partial", message },
        });
        continue;
      }

      const message =
        open.answeredBy.size < readQuorum
          ? `${open.answeredBy.size} of ${readQuorum} replicas answered in time; nothing was done`
          : "the sequencer did not report its position in time, or this replica did not reach it; nothing was done";
      effects.push({
        kind: "reply",
        id: open.id,
        reply: { ok: false, error: "no-quorum", message },
      });
    }
  }
}

function isOrdered(json: Json): json is OrderedEntry {
  return (
    isObject(json) &&
    typeof json["origin"] === "string" &&
    isCount(json["op"]) &&
    isOrderedWrite(json["change"])
  );
}

function decode(json: Json): Message | null {
  if (!isObject(json)) return null;
  const { kind, op, from, change, entries, applied, position, key, value } = json as {
    readonly [field: string]: Json | undefined;
  };
  if (kind === "order" && isCount(op) && isOrderedWrite(change)) return { kind, op, change };
  if (kind === "ordered" && isCount(from) && isArray(entries) && entries.every(isOrdered)) {
    return { kind, from, entries };
  }
  if (kind === "stored" && isCount(op)) return { kind, op };
  if (kind === "have" && isCount(applied)) return { kind, applied };
  if (kind === "how-far" && isCount(op)) return { kind, op };
  if (kind === "so-far" && isCount(op) && isCount(position)) return { kind, op, position };
  if (kind === "fetch" && isCount(op) && typeof key === "string") return { kind, op, key };
  if (kind === "fetched" && isCount(op) && isCount(position) && value !== undefined) {
    return { kind, op, position, value };
  }
  return null;
}
