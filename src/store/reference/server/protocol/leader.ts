/**
 * Leader mode with a fixed leader, or with the unsafe `failover: naive`.
 * `../raft/elected-leader.ts` implements safe failover.
 *
 * The leader orders all writes by a Lamport counter. It stores a write, sends it to all followers
 * at once, and replies when `writeQuorum` followers have stored it too. A follower keeps the
 * greater version of a key and acknowledges either way, so messages may be reordered, duplicated or
 * lost. Unacknowledged versions are sent again.
 *
 * Why reads at the leader are linearizable with any write quorum: a write takes effect when it is
 * durable at the leader, every reply leaves after everything it could have seen is durable (P1),
 * and a restarted leader still has all of it. A write that misses its quorum has taken effect
 * nevertheless, so it is `partial` and clients must not treat it as failed.
 *
 * A transaction (`transactions.ts`) takes effect when it commits. All its writes share one version,
 * one log entry and one message (P7 whole-transactions).
 *
 * P1 to P7 are the rules that all protocols share. `../README.md` lists them.
 */

import { sameJson } from "../../../../../checker/base/json.js";
import { addTo } from "../../../../../checker/base/lists.js";
import { isReadOnlyTxn, runMicroOps } from "../../../../../checker/base/micro-op.js";
import { Deadlines } from "./deadlines.js";
import { ReplicationDelay } from "./delay.js";
import { Incarnation, isBootEntry } from "./incarnation.js";
import { type Ack, isLeaderMessage, type LeaderMessage } from "./leader-message.js";
import { NaiveFailover } from "./leader-naive.js";
import { QuorumReads } from "./leader-quorum-reads.js";
import { SyncedVersion } from "./leader-synced-version.js";
import type { Core, Effect, Input, Members, Now } from "./protocol.js";
import { ReplicationProgress } from "./replication-progress.js";
import { type TransactionCommit, Transactions } from "./transactions.js";
import {
  isAtomicGroupEntry,
  isVersionedValue,
  type OrderedVersion,
  persistVersions,
  type VersionedValue,
  VersionStore,
} from "./version-store.js";
import type { Json, LeaderConfig, MicroOp, NodeName, Reply, Request } from "./wire.js";

/** A pending write, or the writes of a pending transaction. */
interface WaitingWrite {
  readonly kind: "write";
  readonly id: number;
  /** Sent when the quorum has acknowledged the write. */
  readonly reply: Reply;
  /** The first key of a transaction. A follower that has one of its keys has all of them (P7). */
  readonly key: string;
  readonly version: number;
  readonly ackedBy: Set<NodeName>;
}

/** The log is compacted when it has this many entries plus COMPACT_FACTOR per key. */
const COMPACT_AFTER = 4096;
const COMPACT_FACTOR = 4;

const NOTHING = { version: 0, value: null } as const;

export class LeaderCore implements Core {
  readonly #config: LeaderConfig;
  readonly #members: Members;
  #isLeader: boolean;
  readonly #naive: NaiveFailover | null;
  /** Entries in the log. */
  #entries = 0;
  readonly #incarnation: Incarnation;
  readonly #syncedVersion = new SyncedVersion();
  readonly #versions = new VersionStore();
  /** Pending writes by version. */
  readonly #writes: Deadlines<WaitingWrite>;
  readonly #writesByKey = new Map<string, WaitingWrite[]>();
  readonly #reads: QuorumReads;
  readonly #progress: ReplicationProgress;
  readonly #transactions: Transactions;

  constructor(config: LeaderConfig, members: Members) {
    this.#config = config;
    this.#members = members;
    this.#incarnation = new Incarnation(members.previousStarts);
    this.#isLeader = config.leader === members.self;
    this.#naive = config.failover === "naive" ? new NaiveFailover(config.leader, members) : null;
    this.#writes = new Deadlines("write-deadline", config.quorumTimeoutMs);
    this.#reads = new QuorumReads(config, members);
    const delay = new ReplicationDelay(config.replicationDelayMs, members);
    this.#progress = new ReplicationProgress(members.peers, delay, this.#versions);
    this.#transactions = new Transactions({
      isolation: config.isolation ?? "serializable",
      stepDelayMs: config.txnStepDelayMs,
      members,
      hasRivalLeaders: this.#naive !== null,
      read: (key) => this.#versions.valueOf(key),
      keys: () => [this.#versions.keys()],
      commit: (commit, nowMs, effects) => this.#commit(commit, nowMs, effects),
    });
  }

  describeRole(): string {
    return this.#isLeader ? "leader" : `follower of ${this.#naive?.leader ?? this.#config.leader}`;
  }

  step(input: Input): readonly Effect[] {
    const effects = this.#step(input);
    for (const { kind } of effects) if (kind === "persist") this.#entries++;
    this.#compactIfLong(effects);
    return effects;
  }

  #compactIfLong(effects: Effect[]): void {
    const { compactAfter = COMPACT_AFTER } = this.#config;
    if (this.#entries <= compactAfter + COMPACT_FACTOR * this.#versions.size) return;
    // Atomic groups that some follower still lacks must stay together, because acknowledgements are
    // not in the log.
    const held = this.#versions.entries(this.#progress.unacknowledgedGroups());
    const entries = [this.#incarnation.entry(), this.#syncedVersion.entry(), ...held];
    this.#entries = entries.length;
    effects.push({ kind: "compact", entries });
  }

  #step(input: Input): Effect[] {
    const effects: Effect[] = [];
    switch (input.kind) {
      case "start":
        this.#start(input.entries, input.nowMs, effects);
        this.#naive?.start(input.nowMs, effects);
        break;
      case "request":
        this.#request(input.id, input.request, input.nowMs, effects);
        break;
      case "message":
        if (isLeaderMessage(input.message)) {
          this.#message(input.from, input.message, input.nowMs, effects);
        }
        break;
      case "timer":
        this.#timer(input.name, input.nowMs, effects);
        break;
      case "connected":
        if (this.#isLeader) this.#progress.connected(input.peer, input.nowMs, effects);
        break;
    }
    return effects;
  }

  promote(id: number, _now: Now): readonly Effect[] {
    const effects: Effect[] = [];
    let reply: Reply = { ok: true, value: { leader: this.#members.self } };
    if (this.#naive === null) {
      reply = { ok: false, error: "unsupported", message: `${this.#config.leader} leads for ever` };
    } else if (this.#naive.takeOver(effects)) {
      this.#resendAll(effects);
    }
    effects.push({ kind: "reply", id, reply });
    return effects;
  }

  /**
   * After a naive takeover, sends everything that this node has. The others keep their greater
   * versions.
   */
  #resendAll(effects: Effect[]): void {
    this.#isLeader = true;
    this.#progress.markAllUnacknowledged(this.#versions.keys(), null, effects);
  }

  #start(entries: readonly Json[], nowMs: number, effects: Effect[]): void {
    this.#entries = entries.length;
    for (const entry of entries) {
      if (isVersionedValue(entry)) {
        this.#versions.store(entry);
      } else if (isAtomicGroupEntry(entry)) {
        for (const each of entry.together) this.#versions.store(each);
        this.#progress.restoreGroup(entry.together);
      } else if (isBootEntry(entry)) {
        this.#incarnation.recover(entry);
      } else {
        this.#syncedVersion.recover(entry);
      }
    }
    this.#incarnation.start(effects);

    // Acknowledgements are not in the log. After a restart the leader asks its followers, and
    // resends what they may lack.
    if (this.#isLeader) {
      this.#progress.markAllUnacknowledged(
        this.#versions.keys(),
        this.#naive === null ? nowMs : null,
        effects,
      );
    }
  }

  #request(id: number, request: Request, nowMs: number, effects: Effect[]): void {
    const answer = (reply: Reply): void => void effects.push({ kind: "reply", id, reply });
    switch (request.op) {
      case "read":
        this.#read(id, request.key, nowMs, effects);
        break;
      case "write":
        if (!this.#isLeader) answer(this.#notLeader());
        else this.#write(id, request.key, request.value, nowMs, effects);
        break;
      case "cas":
        // The cas is atomic, because the leader compares and writes in one step.
        if (!this.#isLeader) {
          answer(this.#notLeader());
        } else if (!sameJson(this.#versions.valueOf(request.key), request.from)) {
          answer(mismatch(this.#versions.valueOf(request.key)));
        } else {
          this.#write(id, request.key, request.to, nowMs, effects);
        }
        break;
      case "txn":
        if (this.#isLeader) {
          this.#transactions.start(id, request.ops, nowMs, effects);
        } else if (this.#config.readFrom === "any" && isReadOnlyTxn(request.ops)) {
          answer(this.#readLocally(request.ops));
        } else {
          answer(this.#notLeader());
        }
        break;
      case "voters":
        answer({
          ok: false,
          error: "unsupported",
          message: "leader mode without elections has no voters",
        });
        break;
      case "dump":
        answer({
          ok: true,
          value: this.#versions.dump(),
          ...(request.versions && { versions: this.#versions.describe() }),
        });
        break;
      case "health":
        answer({ ok: true, value: this.#health() });
        break;
    }
  }

  #read(id: number, key: string, nowMs: number, effects: Effect[]): void {
    const { readFrom } = this.#config;
    if (readFrom === "leader" && !this.#isLeader) {
      effects.push({ kind: "reply", id, reply: this.#notLeader() });
    } else if (readFrom === "quorum") {
      const own = this.#versions.get(key) ?? NOTHING;
      this.#reads.start({ id, op: this.#incarnation.nextOp(), key, own }, nowMs, effects);
    } else {
      effects.push({ kind: "reply", id, reply: { ok: true, value: this.#versions.valueOf(key) } });
    }
  }

  /**
   * Reads a consistent state of this follower: only whole transactions (P7), but possibly stale.
   */
  #readLocally(ops: readonly MicroOp[]): Reply {
    const ran = runMicroOps(ops, this.#versions);
    return typeof ran === "string"
      ? { ok: false, error: "mismatch", message: ran }
      : { ok: true, value: ran.results };
  }

  #write(id: number, key: string, value: Json, nowMs: number, effects: Effect[]): void {
    this.#transactions.seize(key, nowMs, effects);
    this.#commit({ id, writes: [{ key, value }], reply: DONE }, nowMs, effects);
  }

  /** Writes one log entry for all keys, so that a crash cannot separate them. */
  #commit(commit: TransactionCommit, nowMs: number, effects: Effect[]): void {
    const { id, writes, reply } = commit;
    const version = this.#versions.next();
    const { invariants } = this.#members;
    invariants?.assert(this.#isLeader, "only a leader writes");
    invariants?.assert(
      writes.every(({ key }) => version > this.#versions.versionOf(key)),
      "a write has a greater version than the one that it replaces",
    );

    const versions: OrderedVersion[] = [];
    for (const { key, value } of writes) {
      versions.push({ key, version, value, after: this.#versions.versionOf(key) });
      this.#transactions.beforeReplace(key, this.#versions.valueOf(key));
      this.#versions.store({ key, version, value });
    }
    persistVersions(
      writes.map(({ key, value }) => ({ key, version, value })),
      effects,
    );
    this.#progress.replicate(versions, nowMs, effects);

    const [first] = writes;
    if (this.#config.writeQuorum === 0 || first === undefined) {
      effects.push({ kind: "reply", id, reply });
      return;
    }

    // The reply waits for the write quorum.
    const write: WaitingWrite = {
      kind: "write",
      id,
      reply,
      key: first.key,
      version,
      ackedBy: new Set(),
    };
    this.#writes.add(version, write, nowMs, effects);
    addTo(this.#writesByKey, first.key, write);
  }

  #message(from: NodeName, message: LeaderMessage, nowMs: number, effects: Effect[]): void {
    switch (message.kind) {
      case "replicate":
        this.#storeVersions(from, message.entries, effects);
        this.#storeReadyGroups(from, effects);
        break;
      case "together":
        this.#storeGroup(from, message.entries, effects);
        this.#storeReadyGroups(from, effects);
        break;
      case "ack":
        for (const [key, version] of message.acks) this.#onAck(from, key, version, effects);
        break;
      case "read": {
        const { version, value } = this.#versions.get(message.key) ?? NOTHING;
        const answer: LeaderMessage = { kind: "answer", op: message.op, version, value };
        effects.push({ kind: "send", to: from, message: answer });
        break;
      }
      case "answer":
        this.#reads.receiveReply(from, message, effects);
        break;
      case "get-synced":
        effects.push({
          kind: "send",
          to: from,
          message: { kind: "synced", upTo: this.#syncedVersion.upTo },
        });
        break;
      case "synced":
        this.#progress.receiveSyncedVersion(from, message.upTo, nowMs, effects);
        break;
      case "set-synced":
        if (this.#naive === null) this.#syncedVersion.update(message.upTo, effects);
        break;
      case "lead":
        if (this.#naive?.receiveHeartbeat(from, nowMs) === true) this.#stepDown(effects);
        break;
    }
  }

  /** Stores independent versions from the leader, and acknowledges all of them. */
  #storeVersions(from: NodeName, entries: readonly VersionedValue[], effects: Effect[]): void {
    const ignoresVersions = this.#members.bug === "leader-no-version-check";
    const acks: Ack[] = [];
    for (const entry of entries) {
      // P5 never-older: an old version is dropped but still acknowledged, because a newer version
      // has replaced it.
      const before = this.#versions.versionOf(entry.key);
      if (this.#versions.store(entry, ignoresVersions)) effects.push({ kind: "persist", entry });
      this.#members.invariants?.assert(
        this.#versions.versionOf(entry.key) === Math.max(before, entry.version),
        "a follower keeps the greater version (P5)",
      );
      acks.push([entry.key, entry.version]);
    }

    const answer: LeaderMessage = { kind: "ack", acks };
    effects.push({ kind: "send", to: from, message: answer });
  }

  #storeGroup(from: NodeName, entries: readonly OrderedVersion[], effects: Effect[]): void {
    const kept = this.#versions.storeGroup(entries);
    // Versions that arrive too early are not acknowledged. So they are sent again if the versions
    // that they wait for never arrive.
    if (kept === null) return;
    this.#members.invariants?.assert(
      entries.every(({ key, version }) => this.#versions.versionOf(key) >= version),
      "a follower has all keys of a transaction (P7)",
    );

    persistVersions(kept, effects);
    const answer: LeaderMessage = {
      kind: "ack",
      acks: entries.map(({ key, version }) => [key, version]),
    };
    effects.push({ kind: "send", to: from, message: answer });
  }

  /** Stores the groups that arrived early, and whose preceding versions are now here. */
  #storeReadyGroups(from: NodeName, effects: Effect[]): void {
    let group = this.#versions.takeReadyGroup();
    while (group !== null) {
      this.#storeGroup(from, group, effects);
      group = this.#versions.takeReadyGroup();
    }
  }

  #onAck(from: NodeName, key: string, version: number, effects: Effect[]): void {
    this.#progress.acknowledge(from, key, version);
    const writes = this.#writesByKey.get(key);
    if (writes === undefined) return;

    // A follower with a later version of the key needs no earlier version, so its acknowledgement
    // also counts for the earlier writes of the key.
    for (const write of writes) {
      if (write.version > version) continue;
      write.ackedBy.add(from);
      if (write.ackedBy.size < this.#config.writeQuorum) continue;

      this.#assertOnQuorum(write);
      this.#forget(write);
      effects.push({ kind: "reply", id: write.id, reply: write.reply });
    }
  }

  #assertOnQuorum({ key, version }: WaitingWrite): void {
    const { invariants, peers } = this.#members;
    if (invariants === undefined) return;
    const followers = invariants.listPeers(LeaderCore);
    const lacking = followers.filter((peer) => peer.#versions.versionOf(key) < version);
    invariants.assert(
      lacking.length <= peers.length - this.#config.writeQuorum,
      "a write quorum has an acknowledged write, or a later one",
    );
  }

  #stepDown(effects: Effect[]): void {
    this.#isLeader = false;
    this.#transactions.abortAll((id) =>
      effects.push({ kind: "reply", id, reply: this.#notLeader() }),
    );
  }

  #timer(name: string, nowMs: number, effects: Effect[]): void {
    if (name === this.#writes.timer) {
      this.#expireWrites(nowMs, effects);
    } else if (name === this.#reads.timer) {
      this.#reads.expire(nowMs, effects);
    } else if (name === this.#progress.timer) {
      if (this.#isLeader) this.#progress.resend(nowMs, effects);
      else this.#progress.stop();
    } else if (name === this.#naive?.timer) {
      if (this.#naive.tick(nowMs, effects)) this.#resendAll(effects);
    } else if (name === this.#transactions.timer) {
      this.#transactions.runDueSteps(nowMs, effects);
    }
  }

  #expireWrites(nowMs: number, effects: Effect[]): void {
    for (const write of this.#writes.expire(nowMs, effects)) {
      this.#forget(write);
      const { id, ackedBy } = write;
      const followers = `${ackedBy.size} of ${this.#config.writeQuorum} followers`;
      const message = `stored at the leader and at ${followers} in time`;
      effects.push({ kind: "reply", id, reply: { ok: false, error: "partial", message } });
    }
  }

  #forget(write: WaitingWrite): void {
    this.#writes.delete(write.version);
    const remaining = (this.#writesByKey.get(write.key) ?? []).filter((other) => other !== write);
    if (remaining.length === 0) this.#writesByKey.delete(write.key);
    else this.#writesByKey.set(write.key, remaining);
  }

  #notLeader(): Reply {
    const leader = this.#naive?.leader ?? this.#config.leader;
    return {
      ok: false,
      error: "not-leader",
      message: `${this.#members.self} follows ${leader}`,
      leader,
    };
  }

  #health(): Json {
    const { mode } = this.#config;
    const leader = this.#naive?.leader ?? this.#config.leader;
    const health: { [name: string]: Json } = { name: this.#members.self, mode };
    health["role"] = this.#isLeader ? "leader" : "follower";
    health["leader"] = leader;
    // Naive failover has no terms. A constant term makes clients treat two leaders alike.
    if (this.#naive !== null) health["term"] = 0;
    health["keys"] = this.#versions.size;
    health["version"] = this.#versions.last;
    if (this.#isLeader) health["unacknowledged"] = this.#progress.unacknowledged();
    return health;
  }
}

const DONE: Reply = { ok: true, value: null };

function mismatch(found: Json): Reply {
  return { ok: false, error: "mismatch", message: `found ${JSON.stringify(found)}` };
}
