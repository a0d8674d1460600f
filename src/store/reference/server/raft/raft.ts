/**
 * Raft (Ongaro and Ousterhout 2014, "In Search of an Understandable Consensus Algorithm"), with
 * these additions from Ongaro's dissertation of the same year ("Consensus: Bridging Theory and
 * Practice"): pre-votes (9.6), leaders that step down without a majority (6.2), membership changes
 * (4), snapshots (5), read index and leases (6.4), sessions (6.3).
 *
 * This file contains elections and followers, `leader.ts` the leader, and `raft-state.ts` the
 * persistent state. R1 to R5 are rules that `../README.md` lists.
 */

import { isReadOnlyTxn } from "../../../../../checker/base/micro-op.js";
import { draw } from "../../../../../checker/base/random.js";
import { ReplicationDelay } from "../protocol/delay.js";
import type { Core, Effect, Input, Members } from "../protocol/protocol.js";
import type { Json, NodeName, RaftConfig, Reply, Request } from "../protocol/wire.js";
import { assertSafety } from "./assert-safety.js";
import { DEADLINE_TIMER, RaftLeader, type StepContext } from "./leader.js";
import { isRaftMessage, type RaftAppend, type RaftMessage } from "./message.js";
import { RaftState } from "./raft-state.js";

type Role = "follower" | "pre-candidate" | "candidate" | "leader";
type Of<Is extends RaftMessage["kind"]> = RaftMessage & { readonly kind: Is };

const ELECTION_TIMER = "election";
const HEARTBEAT_TIMER = "heartbeat";

/** What leader mode with failover adds to Raft, see `elected-leader.ts`. */
export interface LeaderModeOptions {
  /** The node that leads first. It starts the first election without waiting for a timeout. */
  readonly firstLeader: NodeName;
  /** If true, only the last leader, or a node that is promoted, starts an election. */
  readonly manual: boolean;
  readonly writeQuorum: number;
}

export class RaftCore implements Core {
  readonly #config: RaftConfig;
  readonly #members: Members;
  readonly #options: LeaderModeOptions | null;
  readonly #delay: ReplicationDelay;
  readonly #state: RaftState;
  #role: Role = "follower";
  #leaderState: RaftLeader | null = null;
  /** The leader of the current term, if known. */
  #leader: NodeName | null = null;
  /**
   * When the leader was last heard from, or when this node started, because it may have heard from
   * a leader just before it stopped.
   */
  #lastHeardMs = 0;
  #votes = new Set<NodeName>();
  /**
   * Whether the current election was requested. If so, other nodes vote even if they still hear a
   * leader.
   */
  #isForced = false;
  /** Whether this node may start elections. Always, except with manual failover. */
  #mayCampaign: boolean;
  /** The time at which this node starts an election, unless it hears from a leader before. */
  #electionMs = 0;
  /** Whether the election timer is set. */
  #isArmed = false;
  #draws = 0;

  constructor(config: RaftConfig, members: Members, options: LeaderModeOptions | null = null) {
    this.#config = config;
    this.#members = members;
    this.#options = options;
    this.#mayCampaign = options?.manual !== true;
    this.#delay = new ReplicationDelay(config.replicationDelayMs, members);
    const voters = config.voters ?? [members.self, ...members.peers].toSorted();
    const { bug, invariants } = members;
    this.#state = new RaftState({ voters, snapshotEvery: config.snapshotEvery, bug, invariants });
  }

  get name(): NodeName {
    return this.#members.self;
  }

  /** The leadership of this node, or null if it does not lead. */
  get leadership(): RaftLeader | null {
    return this.#leaderState;
  }

  get state(): RaftState {
    return this.#state;
  }

  /** The leader of the current term, if known. */
  get leader(): NodeName | null {
    return this.#leader;
  }

  describeRole(): string {
    const of = this.#role === "follower" && this.#leader !== null ? ` of ${this.#leader}` : "";
    return `${this.#role}${of} in term ${this.#state.term}`;
  }

  step(input: Input): readonly Effect[] {
    const effects: Effect[] = [];
    const context: StepContext = { nowMs: input.nowMs, clockMs: input.clockMs, effects };
    switch (input.kind) {
      case "start":
        this.#start(input.entries, context);
        break;
      case "request":
        this.#request(input.id, input.request, context);
        break;
      case "message":
        if (isRaftMessage(input.message)) this.#message(input.from, input.message, context);
        break;
      case "timer":
        this.#timer(input.name, context);
        break;
      case "connected":
        this.#leaderState?.connected(input.peer, context);
        break;
    }

    this.#stepDownIfRemoved(context);
    const { invariants } = this.#members;
    if (invariants !== undefined) assertSafety(this, invariants.listPeers(RaftCore), invariants);
    return effects;
  }

  #start(entries: readonly Json[], context: StepContext): void {
    this.#state.recover(entries);
    this.#lastHeardMs = context.nowMs;
    const { self } = this.#members;
    if (this.#state.vote === self) this.#mayCampaign = true;
    if (this.#state.term === 0 && this.#options?.firstLeader === self) this.campaign(context);
    else this.#restartElectionTimer(context);
  }

  #request(id: number, request: Request, context: StepContext): void {
    const answer = (reply: Reply): void => void context.effects.push({ kind: "reply", id, reply });
    // Any node answers dump and health. The other requests are for the leader.
    switch (request.op) {
      case "dump":
        return answer({ ok: true, value: this.#state.stateMachine.dump() });
      case "health":
        return answer({ ok: true, value: this.health() });
      case "read":
      case "write":
      case "cas":
      case "txn":
      case "voters":
        break;
    }

    if (this.#leaderState === null) return answer(this.notLeader());
    switch (request.op) {
      case "read":
        this.#read(
          id,
          () => ({ ok: true, value: this.#state.stateMachine.valueOf(request.key) }),
          context,
        );
        break;
      case "txn":
        if (isReadOnlyTxn(request.ops)) {
          this.#read(id, () => this.#state.stateMachine.run(request.ops).reply, context);
        } else {
          this.#leaderState.write(id, request, context);
        }
        break;
      case "voters":
        this.#requestChange(id, request, context);
        break;
      case "write": {
        const { op, key, value, session } = request;
        this.#leaderState.write(
          id,
          { op, key, value, ...(session === undefined ? {} : { session }) },
          context,
        );
        break;
      }
      case "cas":
        this.#leaderState.write(id, request, context);
        break;
    }
  }

  #read(id: number, reply: () => Reply, context: StepContext): void {
    this.#leaderState?.read(id, { reply, index: 0 }, context);
  }

  #requestChange(
    id: number,
    request: Request & { readonly op: "voters" },
    context: StepContext,
  ): void {
    const { change, node } = request;
    if (node === this.#members.self || this.#members.peers.includes(node)) {
      this.#leaderState?.changeVoters(id, { kind: change, node }, context);
      return;
    }
    const message = `${node} is not a node of this cluster`;
    context.effects.push({
      kind: "reply",
      id,
      reply: { ok: false, error: "bad-request", message },
    });
  }

  #message(from: NodeName, message: RaftMessage, context: StepContext): void {
    switch (message.kind) {
      case "vote":
        this.#onRequestVote(from, message, context);
        break;
      case "voted":
        this.#onVote(from, message, context);
        break;
      case "append":
        if (this.#acceptLeader(from, message, context)) this.#onAppend(from, message, context);
        break;
      case "snapshot":
        if (this.#acceptLeader(from, message, context)) {
          this.#state.install(message.snapshot, context.effects);
          this.#replyToAppend(from, message, true, message.snapshot.index, context);
        }
        break;
      case "appended":
        if (message.term > this.#state.term) {
          this.#adoptTerm(message.term, context);
        } else if (message.term === this.#state.term) {
          this.#leaderState?.receiveReply(from, message, context);
        }
        break;
      case "late":
        if (message.term > this.#state.term) this.#adoptTerm(message.term, context);
        break;
    }
  }

  #timer(name: string, context: StepContext): void {
    if (name === DEADLINE_TIMER) this.#leaderState?.expire(context);
    else if (name === HEARTBEAT_TIMER) this.#onHeartbeatTimer(context);
    else if (name === ELECTION_TIMER) this.#onElectionTimer(context);
  }

  #onElectionTimer(context: StepContext): void {
    this.#isArmed = false;
    if (this.#role === "leader") return;

    const hasDeadlineMoved = context.nowMs < this.#electionMs;
    if (hasDeadlineMoved) this.#armElectionTimer(context);
    else if (this.#canBeCandidate()) this.#startElection(context);
    else this.#restartElectionTimer(context);
  }

  /**
   * A candidate asks for votes again. A leader sends heartbeats, or steps down without a majority.
   */
  #onHeartbeatTimer(context: StepContext): void {
    if (this.#role === "follower") return;
    if (this.#leaderState === null) this.#requestVotes(context);
    else if (this.#leaderState.hasMajority(context)) this.#leaderState.sendHeartbeats(context);
    else this.#becomeFollower(null, context);
    if (this.#isCandidate() || this.#leaderState !== null) this.#armHeartbeatTimer(context);
  }

  #isCandidate(): boolean {
    return this.#role === "candidate" || this.#role === "pre-candidate";
  }

  // Elections

  /**
   * A node that is being removed may still become a candidate until the removal is committed: it
   * may be the only one with a log that can win (Ongaro 2014, 4.2.2). After a restart the commit
   * index is low, so it is just as uncertain whether the node was added.
   */
  #canBeCandidate(): boolean {
    const { entries, commit } = this.#state;
    return this.#mayCampaign && entries.isVoterSince(commit, this.#members.self);
  }

  /** Starts an election at once, even if a leader exists. The voters may still refuse. */
  campaign(context: StepContext): void {
    this.#mayCampaign = true;
    this.#startElection(context, true);
  }

  /** Starts an election because the timeout has passed, or on request (`isForced`). */
  #startElection(context: StepContext, isForced = false): void {
    this.#leader = null;
    this.#isForced = isForced;
    if (this.#config.preVote && !isForced) this.#role = "pre-candidate";
    else this.#becomeCandidate(context);

    this.#votes = new Set([this.#members.self]);
    this.#restartElectionTimer(context);
    this.#requestVotes(context);
    this.#armHeartbeatTimer(context);
    this.#countVotes(context);
  }

  #becomeCandidate(context: StepContext): void {
    this.#role = "candidate";
    this.#votes = new Set([this.#members.self]);
    this.#state.setTermAndVote(this.#state.term + 1, this.#members.self, context.effects);
  }

  /**
   * Sends RequestVote to all nodes that have not granted their vote yet. A candidate repeats this,
   * because messages can be lost.
   */
  #requestVotes({ effects }: StepContext): void {
    const { term, entries } = this.#state;
    const { lastIndex, lastTerm } = entries;
    const pre = this.#role === "pre-candidate";
    const message: RaftMessage = {
      kind: "vote",
      term: pre ? term + 1 : term,
      lastIndex,
      lastTerm,
      pre,
      ...(this.#isForced ? { force: true } : {}),
    };
    for (const to of this.#members.peers) {
      if (!this.#votes.has(to)) effects.push({ kind: "send", to, message });
    }
  }

  #onRequestVote(from: NodeName, question: Of<"vote">, context: StepContext): void {
    const { term, pre } = question;
    // A node that still hears a leader ignores candidates, so that they cannot depose that leader.
    // Leases depend on this.
    if (question.force !== true && this.#hearsLeader(context)) return;
    // A candidate with an older log cannot win, so even with manual failover this node may try.
    if (!this.#isUpToDate(question)) this.#mayCampaign = true;

    if (!pre && term > this.#state.term) this.#adoptTerm(term, context);
    const isFree = pre ? term > this.#state.term : this.#mayVote(from, term);
    const granted =
      isFree &&
      (this.#isUpToDate(question) || this.#members.bug === "raft-no-election-restriction");
    if (granted && !pre) {
      if (this.#state.vote === null) this.#state.setTermAndVote(term, from, context.effects);
      this.#restartElectionTimer(context);
    }

    this.#members.invariants?.assert(
      !granted || pre || (this.#state.term === term && this.#state.vote === from),
      "a vote that is granted is the recorded one (R1)",
    );
    const answer: RaftMessage = {
      kind: "voted",
      term: this.#state.term,
      requestTerm: term,
      pre,
      granted,
    };
    context.effects.push({ kind: "send", to: from, message: answer });
  }

  #hearsLeader({ nowMs }: StepContext): boolean {
    if (!this.#config.preVote && this.#config.read !== "lease") return false;
    return (
      this.#leaderState !== null || nowMs - this.#lastHeardMs < this.#config.electionTimeoutMs[0]
    );
  }

  #mayVote(candidate: NodeName, term: number): boolean {
    const { vote } = this.#state;
    return term === this.#state.term && (vote === null || vote === candidate);
  }

  /**
   * R2 election-restriction: a new leader must have all committed entries, so voters reject
   * candidates with older logs.
   */
  #isUpToDate({ lastIndex, lastTerm }: Of<"vote">): boolean {
    const { entries } = this.#state;
    return (
      lastTerm > entries.lastTerm ||
      (lastTerm === entries.lastTerm && lastIndex >= entries.lastIndex)
    );
  }

  #onVote(from: NodeName, answer: Of<"voted">, context: StepContext): void {
    const { term, requestTerm, pre, granted } = answer;
    if (term > this.#state.term && !(pre && granted)) this.#adoptTerm(term, context);

    const isPreCandidate = this.#role === "pre-candidate";
    const candidateTerm = isPreCandidate ? this.#state.term + 1 : this.#state.term;
    const isForThisElection =
      this.#isCandidate() && pre === isPreCandidate && requestTerm === candidateTerm;
    if (!granted || !isForThisElection) return;
    this.#votes.add(from);
    this.#countVotes(context);
  }

  #countVotes(context: StepContext): void {
    const { voters } = this.#state.entries;
    const granted = voters.filter((name) => this.#votes.has(name)).length;
    if (granted <= voters.length / 2) return;

    if (this.#role === "pre-candidate") {
      // The pre-vote is won, so the real election begins.
      this.#becomeCandidate(context);
      this.#restartElectionTimer(context);
      this.#requestVotes(context);
      this.#countVotes(context);
    } else {
      this.#becomeLeader(context);
    }
  }

  #becomeLeader(context: StepContext): void {
    const { voters } = this.#state.entries;
    this.#members.invariants?.assert(
      this.#role === "candidate" &&
        2 * voters.filter((name) => !this.#votes.has(name)).length < voters.length,
      "only a candidate with the votes of a majority leads",
    );

    this.#role = "leader";
    this.#leader = this.#members.self;
    this.#leaderState = new RaftLeader(
      {
        config: this.#config,
        members: this.#members,
        state: this.#state,
        delay: this.#delay,
        writeQuorum: this.#options?.writeQuorum ?? null,
      },
      context,
    );
    this.#armHeartbeatTimer(context);
  }

  #adoptTerm(term: number, context: StepContext): void {
    this.#state.setTermAndVote(term, null, context.effects);
    this.#becomeFollower(null, context);
  }

  #becomeFollower(leader: NodeName | null, context: StepContext): void {
    this.#leaderState?.end(context);
    if (this.#role !== "follower") this.#restartElectionTimer(context);
    this.#leaderState = null;
    this.#role = "follower";
    this.#leader = leader;
  }

  /** A removed leader steps down once its removal is committed. */
  #stepDownIfRemoved(context: StepContext): void {
    const { entries, commit } = this.#state;
    if (this.#leaderState === null || entries.votersIndex > commit) return;
    if (!entries.voters.includes(this.#members.self)) this.#becomeFollower(null, context);
  }

  // Following

  /**
   * Accepts the sender as leader. Returns false, and informs the sender, if its term is outdated.
   */
  #acceptLeader(
    from: NodeName,
    message: RaftAppend | Of<"snapshot">,
    context: StepContext,
  ): boolean {
    const { term } = message;
    if (term < this.#state.term) {
      const rejection: RaftMessage = { kind: "late", term: this.#state.term };
      context.effects.push({ kind: "send", to: from, message: rejection });
      return false;
    }

    if (term > this.#state.term) this.#state.setTermAndVote(term, null, context.effects);
    if (this.#leader !== from) this.#becomeFollower(from, context);
    this.#lastHeardMs = context.nowMs;
    if (this.#options?.manual === true) this.#mayCampaign = false;
    this.#restartElectionTimer(context);
    return true;
  }

  #onAppend(from: NodeName, message: RaftAppend, context: StepContext): void {
    const { prevIndex, prevTerm, entries, commit } = message;
    const log = this.#state.entries;
    // Committed entries always match, because the leader has everything that this node has
    // committed.
    const logsMatch = prevIndex <= this.#state.commit || log.termOf(prevIndex) === prevTerm;
    if (!logsMatch) {
      const nextIndex = prevIndex > log.lastIndex ? log.lastIndex + 1 : log.firstOfTerm(prevIndex);
      this.#replyToAppend(from, message, false, nextIndex, context);
      return;
    }

    this.#members.invariants?.assert(
      this.#leaderState === null,
      "a leader only appends to its log",
    );
    this.#state.merge(entries, context.effects);
    const lastIndex = prevIndex + entries.length;
    this.#state.commitTo(Math.min(commit, lastIndex), context.effects, () => undefined);
    this.#replyToAppend(from, message, true, lastIndex, context);
  }

  #replyToAppend(
    to: NodeName,
    { round }: { readonly round: number },
    ok: boolean,
    index: number,
    { effects }: StepContext,
  ): void {
    const message: RaftMessage = { kind: "appended", term: this.#state.term, ok, index, round };
    effects.push({ kind: "send", to, message });
  }

  // Timers

  /** Restarts the election timer with a new random timeout. */
  #restartElectionTimer(context: StepContext): void {
    const [lowMs, highMs] = this.#config.electionTimeoutMs;
    const drawn = draw(
      this.#members.seed,
      this.#draws++,
      `election ${this.#members.self} ${this.#state.term}`,
    );
    this.#electionMs = context.nowMs + lowMs + (highMs - lowMs) * drawn;
    this.#armElectionTimer(context);
  }

  /**
   * Uses a single timer. If it fires before the current deadline, it is set again for the remaining
   * time.
   */
  #armElectionTimer({ nowMs, effects }: StepContext): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    effects.push({ kind: "timer", name: ELECTION_TIMER, afterMs: this.#electionMs - nowMs });
  }

  #armHeartbeatTimer({ effects }: StepContext): void {
    effects.push({ kind: "timer", name: HEARTBEAT_TIMER, afterMs: this.#config.heartbeatMs });
  }

  // Replies

  notLeader(): Reply {
    const { self } = this.#members;
    const leader = this.#leader;
    if (leader === null) {
      return { ok: false, error: "not-leader", message: `${self} knows of no leader` };
    }
    return { ok: false, error: "not-leader", message: `${self} follows ${leader}`, leader };
  }

  health(): { readonly [field: string]: Json } {
    const { self: name } = this.#members;
    const { term, commit, entries, stateMachine, snapshot } = this.#state;
    const role = entries.voters.includes(name) ? this.#role : "learner";
    const log = {
      commit,
      last: entries.lastIndex,
      first: entries.baseIndex + 1,
      snapshot: snapshot.index,
    };
    return {
      name,
      mode: "raft",
      role,
      leader: this.#leader,
      term,
      voters: entries.voters,
      keys: stateMachine.size,
      ...log,
    };
  }
}
