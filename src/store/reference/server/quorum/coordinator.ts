/**
 * The node that a client asks coordinates the request: it sends the request to the replicas of the
 * key, and replies when a quorum has answered.
 *
 * With a sloppy quorum, another node can stand in for a replica that does not answer. The stand-in
 * keeps the write as a hint, which is a copy that is meant for that replica.
 */

import { sameJson } from "../../../../../checker/base/json.js";
import { Deadlines } from "../protocol/deadlines.js";
import type { Effect, Now } from "../protocol/protocol.js";
import type { Json, NodeName } from "../protocol/wire.js";
import { type ReplicaContext, sendMessage } from "./context.js";
import { uniteGroups } from "./key-placement.js";
import type { CoordinatedRequest, QuorumMessage } from "./message.js";
import {
  isReached,
  mismatchReply,
  OK_REPLY,
  type PendingOperation,
  type PendingRead,
  type PendingWrite,
  type Requester,
  sendReply,
  timeoutReply,
} from "./operation.js";

/**
 * Fraction of the timeout after which a stand-in takes over for a replica that has not answered.
 */
const STAND_IN_AFTER = 1 / 4;

type Assignment = {
  readonly key: string;
  readonly value: Json;
  readonly context?: Json;
  readonly delete?: true;
  readonly n?: number;
  readonly w?: number;
};

export class Coordinator<State extends Json> {
  readonly #context: ReplicaContext<State>;
  readonly #pending: Deadlines<PendingOperation<State>>;
  readonly #standInDeadlines: Deadlines<number>;
  /** Whether a write is tracked after its reply, because its missing replicas get hints. */
  readonly #tracksMissing: boolean;
  #sequence = 0;

  constructor(context: ReplicaContext<State>) {
    const { sloppyQuorum, hintedHandoffMs, quorumTimeoutMs } = context.config;
    this.#context = context;
    this.#pending = new Deadlines("deadline", quorumTimeoutMs);
    this.#standInDeadlines = new Deadlines("stand-in", quorumTimeoutMs * STAND_IN_AFTER);
    this.#tracksMissing = sloppyQuorum === true || hintedHandoffMs !== undefined;
  }

  /**
   * Called for each state in the log, including replaced ones, so that no sequence number is
   * reused.
   */
  restoreSequence(state: State | null): void {
    const { versioning, store } = this.#context;
    if (state !== null) {
      this.#sequence = Math.max(this.#sequence, versioning.sequence(state, store.writerName));
    }
  }

  /** Whether a read or write is pending that began before the ring view with this number. */
  hasPendingBefore(kind: "read" | "write", version: number): boolean {
    for (const [, open] of this.#pending.entries()) {
      if (open.kind === kind && open.version < version) return true;
    }
    return false;
  }

  request(request: CoordinatedRequest, requester: Requester, now: Now, effects: Effect[]): void {
    const { placement, config, members } = this.#context;
    const problem = this.#problem(request);
    if (problem !== null) {
      sendReply(requester, { ok: false, error: "bad-request", message: problem }, effects);
      return;
    }

    if (request.op === "read") return this.#read(request, null, requester, now, effects);
    const replicas = placement.replicasOf(request.key, request.n);
    if (!replicas.includes(members.self)) {
      // Only a replica may number a write, because only replicas keep the latest number. During a
      // ring change the node that forwarded this request may have had another view.
      const to = replicas.find((node) => !placement.isSuspected(node));
      if (to !== undefined || config.sloppyQuorum !== true) {
        return this.#forward(request, requester, to ?? replicas[0]!, now, effects);
      }
    }

    if (request.op === "cas" || this.#mustReadFirst(request)) {
      this.#read(request, request, requester, now, effects);
    } else {
      this.#write(this.#context.incarnation.nextOp(), request, requester, now, effects);
    }
  }

  /** Returns what is wrong with the request, or null. */
  #problem(request: CoordinatedRequest): string | null {
    const { placement, versioning, config } = this.#context;
    const context = request.op === "write" ? request.context : undefined;
    if (context !== undefined && !versioning.isContext(context)) {
      return `context is ${JSON.stringify(context)}, not what a read returned`;
    }

    const nodes = placement.nodeCount;
    const replicas = request.n ?? placement.replicaCount;
    if (replicas > nodes) return `n is ${replicas}, and there are ${nodes} nodes`;
    const r = request.r ?? config.readQuorum;
    const w = request.w ?? config.writeQuorum;
    const reads = request.op !== "write" || this.#mustReadFirst(request);
    if (reads && r > replicas) return `r is ${r}, and a key has ${replicas} replicas`;

    if (request.op !== "read" && w > replicas) {
      return `w is ${w}, and a key has ${replicas} replicas`;
    }
    return null;
  }

  /** A delete without context applies to the current value, which needs a quorum read to find. */
  #mustReadFirst({ delete: deletes, context }: Assignment): boolean {
    const { versioning, tombstones } = this.#context.config;
    return (
      deletes === true &&
      context === undefined &&
      versioning === "vector-clock" &&
      tombstones !== false
    );
  }

  #forward(
    request: CoordinatedRequest,
    requester: Requester,
    to: NodeName,
    now: Now,
    effects: Effect[],
  ): void {
    const op = this.#context.incarnation.nextOp();
    this.#pending.add(op, { kind: "forward", requester, to }, now.nowMs, effects);
    this.#standInDeadlines.add(op, op, now.nowMs, effects);
    sendMessage(to, { kind: "forward", op, request }, effects);
  }

  #write(op: number, write: Assignment, requester: Requester, now: Now, effects: Effect[]): void {
    const { config, members, placement, delay } = this.#context;
    const { key } = write;
    // During a ring change, the old and the new replicas are two groups, and each needs a quorum.
    const groups = placement.writersOf(key, write.n);
    const replicas = uniteGroups(groups);

    // The coordinator stores the write first. If it is no replica, it stands in for the first
    // replica.
    const standIn = replicas.includes(members.self) ? null : replicas[0]!;
    const removesKey = config.tombstones === false && write.delete === true;
    const state = removesKey ? null : this.#stampWrite(write, now, effects);
    const before = this.#context.store.getWithHints(key);
    this.#keep(key, state, standIn, effects);
    members.invariants?.assert(
      state === null ||
        [before, state].every((part) =>
          this.#includes(this.#context.store.getWithHints(key), part),
        ),
      "a coordinator keeps its write and loses nothing by it (P5)",
    );

    // Without a sloppy quorum, reads never ask a stand-in, so its copy must not count. Such a
    // coordinator was a replica when it read, and the ring has changed since.
    const isCopyCounted = standIn === null || config.sloppyQuorum === true;
    const open: PendingWrite<State> = {
      kind: "write",
      requester,
      key,
      state,
      replicas,
      quorums: groups.map((nodes) => ({ nodes, needed: write.w ?? config.writeQuorum })),
      version: placement.view.at,
      storedFor: new Set(isCopyCounted ? [standIn ?? members.self] : []),
      standIns: new Map(standIn === null ? [] : [[members.self, standIn]]),
      answered: false,
    };

    const message: QuorumMessage<State> =
      state === null ? { kind: "remove", op, key } : { kind: "store", op, key, state };
    for (const to of replicas) if (to !== members.self) effects.push(delay.send(to, message));
    this.#pending.add(op, open, now.nowMs, effects);
    this.#replaceFailed(op, open, now, effects);
    this.#stored(op, open, effects);
  }

  /** Numbers the write, and returns the state of the key after it. */
  #stampWrite({ key, ...write }: Assignment, now: Now, effects: Effect[]): State {
    const { config, members, store, versioning } = this.#context;
    const node =
      config.versioning === "vector-clock" ? store.currentWriterName(effects) : members.self;
    const stamp = { node, clockMs: now.clockMs, sequence: ++this.#sequence };
    const state = versioning.write(store.getWithHints(key), write, stamp);
    this.#sequence = Math.max(this.#sequence, versioning.sequence(state, node));
    return state;
  }

  #keep(key: string, state: State | null, standIn: NodeName | null, effects: Effect[]): void {
    const { store, config } = this.#context;
    if (state === null) {
      store.drop(key, effects);
    } else if (standIn !== null && config.sloppyQuorum === true) {
      store.storeHint(standIn, key, state, effects);
    } else {
      store.merge(key, state, effects);
    }
  }

  /** Replies once every write quorum has stored the write. */
  #stored(op: number, write: PendingWrite<State>, effects: Effect[]): void {
    if (!isReached(write.quorums, write.storedFor)) return;
    this.#assertQuorums(write, write.storedFor);
    if (!write.answered) sendReply(write.requester, OK_REPLY, effects);
    write.answered = true;
    if (!this.#tracksMissing || write.storedFor.size === write.replicas.length) {
      this.#pending.delete(op);
    }
  }

  /**
   * Starts a quorum read. `next` is the compare-and-set or delete that the read is for, or null if
   * the client only reads.
   */
  #read(
    request: CoordinatedRequest,
    next: PendingRead<State>["next"],
    requester: Requester,
    now: Now,
    effects: Effect[],
  ): void {
    const { config, members, placement, store } = this.#context;
    const { key } = request;
    const replicas = placement.readersOf(key, request.n);
    const isReplica = replicas.includes(members.self);
    const own = isReplica ? store.getWithHints(key) : null;

    const read: PendingRead<State> = {
      kind: "read",
      requester,
      key,
      next,
      replicas,
      quorums: [{ nodes: replicas, needed: request.r ?? config.readQuorum }],
      version: placement.view.at,
      states: new Map(isReplica ? [[members.self, own]] : []),
      answeredFor: new Set(isReplica ? [members.self] : []),
      standIns: new Map(),
      merged: own,
      answered: false,
    };

    const op = this.#context.incarnation.nextOp();
    if (!isReached(read.quorums, read.answeredFor) || config.readRepair) {
      this.#pending.add(op, read, now.nowMs, effects);
      for (const to of replicas) {
        if (to !== members.self) sendMessage(to, { kind: "fetch", op, key }, effects);
      }
      this.#replaceFailed(op, read, now, effects);
    }
    this.#progress(op, read, now, effects);
  }

  /**
   * Acts once a read quorum has answered. A delete, or a compare-and-set whose value matches, goes
   * on with its write. Any other request gets its reply; with read repair, the coordinator then
   * waits for the other replicas and repairs them.
   */
  #progress(op: number, read: PendingRead<State>, now: Now, effects: Effect[]): void {
    const { versioning, config } = this.#context;
    if (!isReached(read.quorums, read.answeredFor)) return;
    if (!read.answered) {
      this.#assertQuorums(read, read.answeredFor);
      this.#context.members.invariants?.assert(
        [...read.states.values()].every((state) => this.#includes(read.merged, state)),
        "a read merges all answers (P6)",
      );
      read.answered = true;

      const { next } = read;
      const found = versioning.read(read.merged);
      if (next !== null && (next.op === "write" || sameJson(found.value, next.from))) {
        const { context } = found;
        const seen = context === undefined ? {} : { context };
        const write =
          next.op === "write" ? { ...next, ...seen } : { ...next, value: next.to, ...seen };
        return this.#write(op, write, read.requester, now, effects);
      }
      sendReply(read.requester, next === null ? found : mismatchReply(found.value), effects);
    }

    if (config.readRepair) this.#repair(read, effects);
    if (!config.readRepair || read.replicas.every((node) => read.states.has(node))) {
      this.#pending.delete(op);
    }
  }

  #assertQuorums(
    { quorums, replicas }: PendingRead<State> | PendingWrite<State>,
    done: ReadonlySet<NodeName>,
  ): void {
    const { invariants } = this.#context.members;
    invariants?.assert(
      [...done].every((node) => replicas.includes(node)),
      "only replicas of the key count for a quorum",
    );
    invariants?.assert(
      quorums.every(
        ({ nodes, needed }) => [...done].filter((node) => nodes.includes(node)).length >= needed,
      ),
      "a reply follows the answers of every quorum",
    );
  }

  /**
   * Whether `whole` includes `part`. With pruned vector clocks that cannot be decided, so the
   * answer is true.
   */
  #includes(whole: State | null, part: State | null): boolean {
    const { config, store } = this.#context;
    return typeof config.versionsMax === "number" || sameJson(store.join(whole, part), whole);
  }

  /** Sends the merged state to every replica whose answer lacked part of it. */
  #repair(read: PendingRead<State>, effects: Effect[]): void {
    const { members, store, versioning, delay } = this.#context;
    const { key, merged } = read;
    if (merged === null) return;
    for (const [node, state] of read.states) {
      if (!read.replicas.includes(node)) continue;
      if (state !== null && versioning.merge(state, merged) === state) continue;
      read.states.set(node, merged);
      const message: QuorumMessage<State> = { kind: "store", op: null, key, state: merged };
      if (node === members.self) store.merge(key, merged, effects);
      else effects.push(delay.send(node, message));
    }
  }

  receive(
    from: NodeName,
    message: Extract<QuorumMessage<State>, { readonly kind: "stored" | "fetched" | "forwarded" }>,
    now: Now,
    effects: Effect[],
  ): void {
    const { store, members } = this.#context;
    const open = this.#pending.get(message.op);
    if (open === undefined) return;

    if (message.kind === "stored" && open.kind === "write") {
      const replica = this.#replicaFor(open, from);
      if (replica === undefined) return;
      open.storedFor.add(replica);
      this.#stored(message.op, open, effects);
    } else if (message.kind === "fetched" && open.kind === "read") {
      const replica = this.#replicaFor(open, from);
      if (replica === undefined || open.states.has(from)) return;
      open.states.set(from, message.state);
      open.answeredFor.add(replica);
      if (members.bug !== "quorum-read-ignores-replies") {
        open.merged = store.join(open.merged, message.state);
      }
      this.#progress(message.op, open, now, effects);
    } else if (message.kind === "forwarded" && open.kind === "forward") {
      this.#pending.delete(message.op);
      sendReply(open.requester, message.reply, effects);
    }
  }

  /** The replica for which a node answers: itself, or the replica that it stands in for. */
  #replicaFor(
    open: PendingRead<State> | PendingWrite<State>,
    node: NodeName,
  ): NodeName | undefined {
    return open.replicas.includes(node) ? node : open.standIns.get(node);
  }

  /** With a sloppy quorum, assigns stand-ins for suspected replicas, and later for slow ones. */
  #replaceFailed(
    op: number,
    open: PendingRead<State> | PendingWrite<State>,
    now: Now,
    effects: Effect[],
  ): void {
    const { config, placement } = this.#context;
    if (config.sloppyQuorum !== true) return;
    this.#standInDeadlines.add(op, op, now.nowMs, effects);
    for (const node of open.replicas) {
      if (placement.isSuspected(node)) this.#assignStandIn(op, open, node, effects);
    }
  }

  /** Assigns the next node on the ring to stand in for this replica. */
  #assignStandIn(
    op: number,
    open: PendingRead<State> | PendingWrite<State>,
    down: NodeName,
    effects: Effect[],
  ): void {
    const { members, placement, store, delay } = this.#context;
    const { key, replicas, standIns } = open;
    const done = open.kind === "write" ? open.storedFor : open.answeredFor;
    if (done.has(down) || [...standIns.values()].includes(down)) return;
    const to = placement.standInsOf(key, replicas).find((node) => !standIns.has(node));
    if (to === undefined) return;

    standIns.set(to, down);
    if (open.kind === "read" && to === members.self) {
      open.states.set(to, store.getWithHints(key));
      open.answeredFor.add(down);
      open.merged = store.join(open.merged, store.getWithHints(key));
    } else if (open.kind === "read") {
      sendMessage(to, { kind: "fetch", op, key }, effects);
    } else if (open.state !== null) {
      const { state } = open;
      const message: QuorumMessage<State> = { kind: "store", op, key, state, for: down };
      effects.push(delay.send(to, message));
    }
  }

  timer(name: string, now: Now, effects: Effect[]): void {
    if (name === this.#pending.timer) this.#expire(now.nowMs, effects);
    if (name === this.#standInDeadlines.timer) {
      for (const op of this.#standInDeadlines.expire(now.nowMs, effects)) {
        this.#replaceSlow(op, now, effects);
      }
    }
  }

  /** Suspects the nodes that have not answered yet, and assigns stand-ins for them. */
  #replaceSlow(op: number, now: Now, effects: Effect[]): void {
    const { members, placement } = this.#context;
    const open = this.#pending.get(op);
    if (open === undefined) return;
    if (open.kind === "forward") return placement.suspect(open.to);

    for (const node of open.replicas) {
      const hasAnswered = open.kind === "write" ? open.storedFor.has(node) : open.states.has(node);
      if (hasAnswered || node === members.self) continue;
      placement.suspect(node);
      this.#assignStandIn(op, open, node, effects);
    }
    if (open.kind === "read") this.#progress(op, open, now, effects);
  }

  #expire(nowMs: number, effects: Effect[]): void {
    for (const open of this.#pending.expire(nowMs, effects)) {
      if (open.kind === "forward" || !open.answered) {
        sendReply(open.requester, timeoutReply(open), effects);
      }
      if (open.kind === "write") this.#keepHints(open, effects);
    }
  }

  /**
   * Stores a hint for each replica that has not acknowledged the write, itself or by a stand-in.
   */
  #keepHints({ key, state, replicas, storedFor }: PendingWrite<State>, effects: Effect[]): void {
    const { config, store } = this.#context;
    if (config.hintedHandoffMs === undefined || state === null) return;
    for (const node of replicas) {
      if (!storedFor.has(node)) store.storeHint(node, key, state, effects);
    }
  }
}
