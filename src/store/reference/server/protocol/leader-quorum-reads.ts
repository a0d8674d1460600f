/**
 * Quorum reads in leader mode: ask all replicas and return the newest of the first `readQuorum`
 * answers.
 */

import { Deadlines } from "./deadlines.js";
import type { LeaderMessage, QuorumReadReply } from "./leader-message.js";
import type { Effect, Members } from "./protocol.js";
import type { Json, LeaderConfig, NodeName } from "./wire.js";

type VersionedRead = { readonly version: number; readonly value: Json };

interface PendingRead {
  readonly id: number;
  readonly answeredBy: Set<NodeName>;
  best: VersionedRead;
}

export interface QuorumRead {
  readonly id: number;
  /** A new operation number, so that replies to earlier reads are ignored (rule P4). */
  readonly op: number;
  readonly key: string;
  /** The value that this node holds. */
  readonly own: VersionedRead;
}

export class QuorumReads {
  readonly #quorum: number;
  readonly #members: Members;
  readonly #reads: Deadlines<PendingRead>;

  constructor({ readQuorum, quorumTimeoutMs }: LeaderConfig, members: Members) {
    this.#quorum = readQuorum;
    this.#members = members;
    this.#reads = new Deadlines("read-deadline", quorumTimeoutMs);
  }

  get timer(): string {
    return this.#reads.timer;
  }

  start({ id, op, key, own }: QuorumRead, nowMs: number, effects: Effect[]): void {
    if (this.#quorum <= 1) {
      effects.push({ kind: "reply", id, reply: { ok: true, value: own.value } });
      return;
    }

    const read: PendingRead = { id, answeredBy: new Set([this.#members.self]), best: own };
    this.#reads.add(op, read, nowMs, effects);
    const message: LeaderMessage = { kind: "read", op, key };
    for (const to of this.#members.peers) effects.push({ kind: "send", to, message });
  }

  receiveReply(from: NodeName, answer: QuorumReadReply, effects: Effect[]): void {
    const read = this.#reads.get(answer.op);
    if (read === undefined) return;

    read.answeredBy.add(from);
    if (answer.version > read.best.version) read.best = answer;
    if (read.answeredBy.size < this.#quorum) return;

    this.#reads.delete(answer.op);
    effects.push({ kind: "reply", id: read.id, reply: { ok: true, value: read.best.value } });
  }

  /** Must be called when the timer fires. */
  expire(nowMs: number, effects: Effect[]): void {
    for (const { id, answeredBy } of this.#reads.expire(nowMs, effects)) {
      const message = `${answeredBy.size} of ${this.#quorum} replicas answered in time`;
      effects.push({ kind: "reply", id, reply: { ok: false, error: "no-quorum", message } });
    }
  }
}
