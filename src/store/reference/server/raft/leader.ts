/**
 * The leader's part of Raft: replicates its log, commits what a majority has stored, and replies to
 * clients.
 *
 * An instance lives as long as the leadership. When the leadership ends, a write whose entry is in
 * the log may still be committed by the next leader, so its result is unknown (`partial`). All
 * other pending requests had no effect.
 *
 * Heartbeats are numbered in rounds, and a reply names the round that it answers. R1 to R5 are
 * rules that `../README.md` lists.
 */

import { Deadlines } from "../protocol/deadlines.js";
import type { ReplicationDelay } from "../protocol/delay.js";
import type { Effect, Members, Now } from "../protocol/protocol.js";
import type { NodeName, RaftConfig, Reply } from "../protocol/wire.js";
import { type Follower, Followers } from "./followers.js";
import { Lease } from "./lease.js";
import type { RaftCommand, RaftMessage } from "./message.js";
import type { RaftState } from "./raft-state.js";

/** The times of one step of the core, and the list to which it adds its effects. */
export type StepContext = Now & { readonly effects: Effect[] };

export type RaftWrite = Exclude<RaftCommand, { readonly op: "noop" | "voters" }>;
export type VoterChange = { readonly kind: "add" | "remove"; readonly node: NodeName };

/** A request that was not answered yet. */
type Pending =
  /**
   * `reply` is sent when the entry is committed. If it is null, the state machine's reply is sent.
   */
  | {
      readonly kind: "write";
      readonly id: number;
      readonly index: number;
      readonly reply: Reply | null;
    }
  | { readonly kind: "read"; readonly id: number; readonly round: number; readonly read: RaftRead }
  /** A change of voters. Before a node becomes a voter, it must have all entries up to `from`. */
  | {
      readonly kind: "change";
      readonly id: number;
      readonly change: VoterChange;
      readonly from: number;
    };

export interface RaftLeaderOptions {
  readonly config: RaftConfig;
  readonly members: Members;
  readonly state: RaftState;
  readonly delay: ReplicationDelay;
  /**
   * Number of followers that must store an entry before it is committed, if more than a majority;
   * null: a majority.
   */
  readonly writeQuorum: number | null;
}

/** A read, whose reply is sent once this node is known to lead and `index` is committed. */
export interface RaftRead {
  readonly reply: () => Reply;
  readonly index: number;
}

/** Maximum entries per message. */
const ENTRIES_MAX = 256;

export const DEADLINE_TIMER = "deadline";

export class RaftLeader {
  readonly #options: RaftLeaderOptions;
  readonly #state: RaftState;
  readonly #followers: Followers;
  readonly #lease: Lease;
  readonly #pending: Deadlines<Pending>;
  #nextKey = 0;
  /** The key in `#pending` of each write, by the index of its entry. */
  readonly #writes = new Map<number, number>();
  /** The keys in `#pending` of the reads. */
  readonly #reads = new Set<number>();
  /** The key in `#pending` of the change of voters that is not in the log yet, if any. */
  #change: number | null = null;
  /** The number of the latest heartbeat round. */
  #round = 0;
  /** The latest heartbeat round that a majority has answered. */
  #confirmed = 0;

  constructor(options: RaftLeaderOptions, context: StepContext) {
    this.#options = options;
    const { config, members, state } = options;
    this.#state = state;
    const start = { next: state.entries.lastIndex + 1, nowMs: context.nowMs };
    this.#followers = new Followers(members.self, members.peers, start);
    this.#lease = new Lease(config.electionTimeoutMs[0], config.leaseClockBound);
    this.#pending = new Deadlines(DEADLINE_TIMER, config.quorumTimeoutMs);

    // R4 own-term-first: a leader knows what is committed only after it has committed an entry of
    // its own term, so it appends one at once (Ongaro 2014, 6.4).
    state.append({ op: "noop" }, context.effects);
    this.sendHeartbeats(context);
  }

  /**
   * Sends AppendEntries to all followers, even without new entries, so that none of them starts an
   * election.
   */
  sendHeartbeats(context: StepContext): void {
    this.#round++;
    this.#lease.sent(this.#round, context);
    for (const name of this.#followers.names) this.#send(name, context);
    this.#advance(context);
  }

  /** The index up to which the follower has acknowledged the log. */
  matchOf(name: NodeName): number {
    return this.#followers.get(name)!.match;
  }

  /**
   * Whether a majority answered recently. If not, another leader may exist, and this leader must
   * step down.
   */
  hasMajority({ nowMs }: Now): boolean {
    const sinceMs = nowMs - this.#options.config.electionTimeoutMs[1];
    return this.#majority(nowMs, ({ heardMs }) => heardMs) >= sinceMs;
  }

  write(id: number, command: RaftWrite, context: StepContext): void {
    const { session } = command;
    const previousReply =
      session === undefined ? null : this.#state.stateMachine.findReply(session);
    if (previousReply === null) this.propose(id, command, context);
    else context.effects.push({ kind: "reply", id, reply: previousReply });
  }

  /** Appends an entry, and replies when it is committed. Returns its index. */
  propose(
    id: number,
    command: RaftWrite,
    context: StepContext,
    reply: Reply | null = null,
  ): number {
    const { index } = this.#state.append(command, context.effects);
    this.#writes.set(index, this.#addPending({ kind: "write", id, index, reply }, context));
    for (const name of this.#followers.names) this.#send(name, context);
    this.#advance(context);
    return index;
  }

  /**
   * ReadIndex: a read must see at least everything that is committed now. It is answered when a
   * majority has acknowledged a heartbeat round that started after the read arrived, which proves
   * that no other leader existed (Ongaro 2014, 6.4).
   */
  read(id: number, read: RaftRead, context: StepContext): void {
    const { config, members } = this.#options;
    const isLeased = config.read === "lease" && this.#lease.holds(context) && this.#knowsCommit();
    if (isLeased || members.bug === "raft-no-read-index") {
      context.effects.push({ kind: "reply", id, reply: read.reply() });
      return;
    }

    const isIdle = this.#confirmed === this.#round;
    this.#reads.add(this.#addPending({ kind: "read", id, read, round: this.#round + 1 }, context));
    // If a round is in progress, all reads that arrive meanwhile wait for it and share the next
    // round.
    if (isIdle) this.sendHeartbeats(context);
  }

  changeVoters(id: number, change: VoterChange, context: StepContext): void {
    const answer = (reply: Reply): void => void context.effects.push({ kind: "reply", id, reply });
    const { voters } = this.#state.entries;
    const isVoter = voters.includes(change.node);
    if (isVoter === (change.kind === "add")) return answer({ ok: true, value: voters });
    if (isVoter && voters.length === 1) {
      const message = `${change.node} is the only voter and cannot be removed`;
      return answer({ ok: false, error: "bad-request", message });
    }
    if (this.#change !== null) {
      const message = "another change of the voters is in progress";
      return answer({ ok: false, error: "conflict", message });
    }

    const from = this.#state.entries.lastIndex;
    this.#change = this.#addPending({ kind: "change", id, change, from }, context);
    this.#advance(context);
  }

  receiveReply(
    from: NodeName,
    message: RaftMessage & { readonly kind: "appended" },
    context: StepContext,
  ): void {
    const follower = this.#followers.get(from);
    if (follower === undefined) return;
    follower.heardMs = context.nowMs;
    follower.round = Math.max(follower.round, message.round);

    if (message.ok) {
      const { baseIndex, lastIndex } = this.#state.entries;
      if (message.index > follower.match) {
        follower.unacked = { ...follower.unacked, sinceMs: context.nowMs };
      }
      follower.match = Math.max(follower.match, message.index);
      follower.next = Math.max(follower.next, follower.match + 1);
      if (follower.next > baseIndex) {
        follower.snapshotMs = null;
        if (follower.next <= lastIndex) this.#send(from, context);
      }
    } else {
      this.#resendRejected(from, follower, message, context);
    }
    this.#advance(context);
  }

  /** Sends entries again that a follower rejected because it lacks the entry before them. */
  #resendRejected(
    to: NodeName,
    follower: Follower,
    { index, round }: { readonly index: number; readonly round: number },
    context: StepContext,
  ): void {
    const { match, resent } = follower;
    // The follower also rejects everything that was sent before the last resend.
    const isResent = index === resent.from && round <= resent.round;
    if (isResent || this.#isInTransit(index, follower, context)) return;

    // A late reply must not move `next` below a match.
    follower.next = Math.max(match + 1, Math.min(follower.next, index));
    follower.unacked = { from: follower.next, sinceMs: context.nowMs };

    const canSend =
      follower.next > this.#state.entries.baseIndex || this.#canSendSnapshot(follower, context);
    // A rejection at or below the match is late or was caused by a duplicate. The next heartbeat
    // covers it.
    if (index <= match || !canSend) return;
    follower.resent = { from: index, round: this.#round };
    this.#send(to, context);
  }

  connected(peer: NodeName, context: StepContext): void {
    const follower = this.#followers.get(peer);
    if (follower === undefined) return;
    follower.next = follower.match + 1;
    follower.snapshotMs = null;
    this.#send(peer, context);
  }

  /** Sends a follower its next entries, which may be none, or a snapshot if they are compacted. */
  #send(to: NodeName, context: StepContext): void {
    const follower = this.#followers.get(to);
    if (follower === undefined) return;
    const { entries, commit, snapshot, term } = this.#state;
    const round = this.#round;
    if (follower.next <= entries.baseIndex && this.#canSendSnapshot(follower, context)) {
      follower.snapshotMs = context.nowMs;
      const message: RaftMessage = { kind: "snapshot", term, snapshot, round };
      context.effects.push(this.#options.delay.send(to, message));
      return;
    }

    // While a snapshot is in transit there is nothing to append to, but the follower still needs
    // heartbeats.
    const prevIndex = follower.next <= entries.baseIndex ? 0 : follower.next - 1;
    const prevTerm = entries.termOf(prevIndex) ?? 0;
    const rest =
      prevIndex === 0 && entries.baseIndex > 0 ? [] : entries.from(prevIndex + 1, ENTRIES_MAX);
    const message: RaftMessage = {
      kind: "append",
      term,
      prevIndex,
      prevTerm,
      entries: rest,
      commit,
      round,
    };
    if (rest.length === 0) context.effects.push({ kind: "send", to, message });
    else context.effects.push(this.#options.delay.send(to, message));

    if (follower.next === follower.match + 1) {
      follower.unacked = { from: follower.next, sinceMs: context.nowMs };
    }
    // `next` advances without waiting for the reply. If this message is lost, the follower rejects
    // the next message, and the entries are sent again.
    follower.next += rest.length;
  }

  /**
   * Whether the entry at `index` may still be on its way, so that a rejection needs no resend. The
   * injected delay holds back entries but not heartbeats, so a heartbeat can arrive before the
   * entries.
   */
  #isInTransit(index: number, { unacked }: Follower, { nowMs }: Now): boolean {
    return index >= unacked.from && nowMs - unacked.sinceMs < this.#options.delay.maxMs;
  }

  #canSendSnapshot({ snapshotMs }: Follower, { nowMs }: StepContext): boolean {
    return snapshotMs === null || nowMs - snapshotMs >= this.#options.config.electionTimeoutMs[0];
  }

  /**
   * Advances the commit index, confirms heartbeat rounds, and replies to everything that is ready.
   */
  #advance(context: StepContext): void {
    const { bug } = this.#options.members;
    const index =
      bug === "raft-ack-before-quorum" ? this.#state.entries.lastIndex : this.#storedIndex();

    // R3 own-term-only: an older entry stored on a majority may still be replaced (Ongaro and
    // Ousterhout 2014, figure 8).
    const isOwn = this.#state.entries.termOf(index) === this.#state.term;
    if (index > this.#state.commit && isOwn) this.#commit(index, context);

    this.#confirm(context);
    this.#tryChange(context);
  }

  /** The greatest index that enough nodes have stored to commit it. */
  #storedIndex(): number {
    const { writeQuorum } = this.#options;
    const byMajority = this.#majority(this.#state.entries.lastIndex, ({ match }) => match);
    return writeQuorum === null
      ? byMajority
      : Math.min(byMajority, this.#followers.matchedBy(writeQuorum));
  }

  #commit(index: number, context: StepContext): void {
    const { invariants } = this.#options.members;
    invariants?.assert(
      this.#state.entries.termOf(index) === this.#state.term,
      "a leader commits in its own term (R3)",
    );
    invariants?.assert(
      this.#isMajority(({ match }) => match >= index),
      "a majority has stored a committed entry",
    );

    this.#state.commitTo(index, context.effects, (entry, reply) => {
      const key = this.#writes.get(entry.index);
      if (key === undefined) return;
      this.#writes.delete(entry.index);
      const write = this.#pending.get(key);
      this.#pending.delete(key);
      if (write?.kind === "write") {
        context.effects.push({ kind: "reply", id: write.id, reply: write.reply ?? reply });
      }
    });
  }

  /** Records the latest round that a majority has confirmed, and answers the ready reads. */
  #confirm(context: StepContext): void {
    const round = this.#majority(this.#round, (follower) => follower.round);
    if (round > this.#confirmed) {
      this.#confirmed = round;
      this.#lease.confirmed(round);
    }

    if (!this.#knowsCommit()) return;
    let needsRound = false;
    for (const key of this.#reads) {
      const pending = this.#pending.get(key);
      if (pending?.kind !== "read") {
        this.#reads.delete(key);
      } else if (pending.round > this.#confirmed) {
        needsRound = true;
      } else if (pending.read.index <= this.#state.commit) {
        this.#answerRead(key, pending, context);
      }
    }
    if (needsRound && this.#confirmed === this.#round) this.sendHeartbeats(context);
  }

  #answerRead(
    key: number,
    pending: Pending & { readonly kind: "read" },
    context: StepContext,
  ): void {
    this.#pending.delete(key);
    this.#reads.delete(key);

    const { invariants } = this.#options.members;
    invariants?.assert(this.#knowsCommit(), "a read follows a commit in the leader's term (R4)");
    invariants?.assert(
      this.#isMajority((follower) => follower.round >= pending.round),
      "a majority has confirmed the leader since a read began",
    );
    context.effects.push({ kind: "reply", id: pending.id, reply: pending.read.reply() });
  }

  /** Whether the commit index covers everything that earlier leaders committed. */
  #knowsCommit(): boolean {
    return this.#state.entries.termOf(this.#state.commit) === this.#state.term;
  }

  /**
   * R5 one-change: voters change by one node at a time. A change starts when both the previous
   * change and an entry of the leader's own term are committed (Ongaro's 2015 correction to section
   * 4.1: otherwise two leaders can commit with disjoint majorities).
   */
  #tryChange(context: StepContext): void {
    if (this.#change === null) return;
    const pending = this.#pending.get(this.#change);
    if (pending?.kind !== "change") {
      this.#change = null;
      return;
    }

    const { entries, commit } = this.#state;
    const isFree = entries.votersIndex <= commit && this.#knowsCommit();
    const { id, change, from } = pending;
    const joining = change.kind === "add" ? this.#followers.get(change.node) : undefined;
    if (!isFree || (joining !== undefined && joining.match < from)) return;

    this.#options.members.invariants?.assert(
      entries.votersIndex <= commit && entries.termOf(commit) === this.#state.term,
      "voters change after the previous change and an entry of this term are committed (R5)",
    );
    const voters = changed(entries.voters, change);
    const { index } = this.#state.append({ op: "voters", voters }, context.effects);
    // From here on the change is a pending write. The same key keeps the deadline.
    const write: Pending = { kind: "write", id, index, reply: null };
    this.#pending.add(this.#change, write, context.nowMs, context.effects);
    this.#writes.set(index, this.#change);
    this.#change = null;

    for (const name of this.#followers.names) this.#send(name, context);
    this.#advance(context);
  }

  expire(context: StepContext): void {
    for (const pending of this.#pending.expire(context.nowMs, context.effects)) {
      if (pending.kind === "write") this.#writes.delete(pending.index);
      context.effects.push({
        kind: "reply",
        id: pending.id,
        reply: unfinished(pending, "no majority answered in time"),
      });
    }
  }

  /** Replies to all pending requests when the leadership ends. */
  end(context: StepContext): void {
    for (const pending of this.#pending.drain()) {
      const reply = unfinished(pending, "another leader is being elected");
      context.effects.push({ kind: "reply", id: pending.id, reply });
    }
  }

  #majority(own: number, of: (follower: Follower) => number): number {
    return this.#followers.reachedByMajority(this.#state.entries.voters, own, of);
  }

  /** Whether a majority satisfies `includes`. The assertions use it to check `#majority`. */
  #isMajority(includes: (follower: Follower) => boolean): boolean {
    const { voters } = this.#state.entries;
    const { self } = this.#options.members;
    const included = voters.filter((name) => name === self || includes(this.#followers.get(name)!));
    return 2 * included.length > voters.length;
  }

  /** Adds a request to `#pending`, and returns its key there. */
  #addPending(pending: Pending, context: StepContext): number {
    const key = this.#nextKey++;
    this.#pending.add(key, pending, context.nowMs, context.effects);
    return key;
  }
}

/** The reply to a request that this leader cannot complete. */
function unfinished({ kind }: Pending, why: string): Reply {
  if (kind === "write") {
    const message = `in the leader's log, and may yet be committed: ${why}`;
    return { ok: false, error: "partial", message };
  }
  return { ok: false, error: "no-quorum", message: `nothing was done: ${why}` };
}

function changed(voters: readonly NodeName[], { kind, node }: VoterChange): readonly NodeName[] {
  return kind === "add" ? [...voters, node].toSorted() : voters.filter((name) => name !== node);
}
