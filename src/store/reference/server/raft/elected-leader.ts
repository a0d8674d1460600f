/**
 * Leader mode with safe failover, on Raft: `fenced` elects a new leader automatically, `manual`
 * only on request.
 *
 * It differs from raft mode in three ways. Transactions run step by step at the leader, at the
 * configured isolation level, and only their writes are logged. `writeQuorum` may require more
 * followers than a majority. The first leader is configured.
 *
 * The leader executes requests on the latest entries of its log, which may not be committed yet.
 * Therefore every reply waits until the entries that it depends on are committed. Replies with
 * values that were read also wait until a majority has confirmed that this node still leads.
 */

import { sameJson } from "../../../../../checker/base/json.js";
import { isReadOnlyTxn } from "../../../../../checker/base/micro-op.js";
import { Deadlines } from "../protocol/deadlines.js";
import type { Invariants } from "../protocol/invariants.js";
import type { Core, Effect, Input, Members, Now } from "../protocol/protocol.js";
import { type TransactionCommit, Transactions } from "../protocol/transactions.js";
import type { Json, LeaderConfig, MicroOp, Reply, Request } from "../protocol/wire.js";
import { type RaftLeader, type StepContext } from "./leader.js";
import { RaftCore } from "./raft.js";
import type { RaftState } from "./raft-state.js";

/** The committed entries between two snapshots, unless the configuration sets `compactAfter`. */
const COMPACT_AFTER = 4096;
const ELECTION_TIMEOUT_MS = [300, 600] as const;
const HEARTBEAT_MS = 50;

type ElectedLeaderConfig = LeaderConfig & { readonly failover: "fenced" | "manual" };

export class ElectedLeaderCore implements Core {
  readonly #config: ElectedLeaderConfig;
  readonly #members: Members;
  readonly #raft: RaftCore;
  /** The executor of this node's leadership, or null while the node does not lead. */
  #executor: Executor | null = null;
  /** Pending `promote` requests. */
  readonly #promotions: Deadlines<number>;

  constructor(config: ElectedLeaderConfig, members: Members) {
    this.#config = config;
    this.#members = members;
    const {
      leader: firstLeader,
      failover,
      writeQuorum,
      replicationDelayMs,
      quorumTimeoutMs,
    } = config;
    this.#promotions = new Deadlines("promotion", quorumTimeoutMs);

    const outer = members.invariants;
    // The assertions of the Raft core compare it with the Raft cores of the peers, which are
    // wrapped in an `ElectedLeaderCore` each.
    const invariants: Invariants | undefined = outer && {
      ...outer,
      listPeers: <T>() => outer.listPeers(ElectedLeaderCore).map((peer) => peer.#raft as T),
    };

    this.#raft = new RaftCore(
      {
        mode: "raft",
        electionTimeoutMs: ELECTION_TIMEOUT_MS,
        heartbeatMs: HEARTBEAT_MS,
        preVote: true,
        read: "index",
        leaseClockBound: null,
        snapshotEvery: config.compactAfter ?? COMPACT_AFTER,
        replicationDelayMs,
        quorumTimeoutMs,
      },
      { ...members, invariants },
      { firstLeader, manual: failover === "manual", writeQuorum },
    );
  }

  describeRole(): string {
    return this.#raft.describeRole();
  }

  step(input: Input): readonly Effect[] {
    const effects: Effect[] = [];
    const context: StepContext = { nowMs: input.nowMs, clockMs: input.clockMs, effects };
    if (input.kind === "request") {
      this.#request(input, context);
    } else if (input.kind === "timer" && input.name === this.#promotions.timer) {
      this.#expirePromotions(context);
    } else if (input.kind === "timer" && input.name === this.#executor?.timer) {
      this.#executor.runDueSteps(context);
    } else {
      effects.push(...this.#raft.step(input));
    }
    this.#observeLeader(context);
    return effects;
  }

  promote(id: number, { nowMs, clockMs }: Now): readonly Effect[] {
    const context: StepContext = { nowMs, clockMs, effects: [] };
    this.#promotions.add(id, id, nowMs, context.effects);
    if (this.#raft.leadership === null) this.#raft.campaign(context);
    this.#observeLeader(context);
    return context.effects;
  }

  #request(input: Input & { readonly kind: "request" }, context: StepContext): void {
    const { id, request } = input;
    const answer = (reply: Reply): void => void context.effects.push({ kind: "reply", id, reply });
    switch (request.op) {
      case "dump":
        return void context.effects.push(...this.#raft.step(input));
      case "health":
        return answer({ ok: true, value: this.#health() });
      case "voters":
        return answer({
          ok: false,
          error: "unsupported",
          message: "voters can be changed in raft mode only",
        });
      case "read":
      case "write":
      case "cas":
      case "txn":
        break;
    }

    const { stateMachine } = this.#raft.state;
    const readsLocally = this.#config.readFrom === "any";
    if (readsLocally && request.op === "read") {
      answer({ ok: true, value: stateMachine.valueOf(request.key) });
    } else if (this.#executor !== null) {
      this.#executor.execute(id, request, context);
    } else if (readsLocally && request.op === "txn" && isReadOnlyTxn(request.ops)) {
      answer(stateMachine.run(request.ops).reply);
    } else {
      answer(this.#raft.notLeader());
    }
  }

  /** Reacts to the beginning or end of this node's leadership, and of another node's. */
  #observeLeader(context: StepContext): void {
    const { leadership, leader, state } = this.#raft;
    if (leadership !== (this.#executor?.leadership ?? null)) {
      this.#executor?.end(this.#raft.notLeader(), context);
      this.#executor =
        leadership === null
          ? null
          : new Executor(this.#config, this.#members, this.#raft, leadership, context);
    }

    // Pending promotions are decided as soon as any leader is known.
    if (leader === null) return;
    const reply: Reply =
      leadership === null
        ? { ok: false, error: "no-quorum", message: `${leader} leads term ${state.term}` }
        : { ok: true, value: { leader, term: state.term } };
    for (const id of this.#promotions.drain()) context.effects.push({ kind: "reply", id, reply });
  }

  #expirePromotions({ nowMs, effects }: StepContext): void {
    const reply: Reply = {
      ok: false,
      error: "no-quorum",
      message: "no majority voted for it in time",
    };
    for (const id of this.#promotions.expire(nowMs, effects)) {
      effects.push({ kind: "reply", id, reply });
    }
  }

  #health(): Json {
    const { mode, failover } = this.#config;
    return { ...this.#raft.health(), mode, failover };
  }
}

type LeaderRequest = Extract<Request, { readonly op: "read" | "write" | "cas" | "txn" }>;

/** Executes the requests of clients during one leadership. */
class Executor {
  readonly leadership: RaftLeader;
  readonly #state: RaftState;
  readonly #transactions: Transactions;
  /**
   * The latest values, and the index of the entry that wrote each. Other keys are in the state
   * machine.
   */
  readonly #latest = new Map<string, { readonly value: Json; readonly index: number }>();
  #context: StepContext;

  constructor(
    config: LeaderConfig,
    members: Members,
    raft: RaftCore,
    leadership: RaftLeader,
    context: StepContext,
  ) {
    this.leadership = leadership;
    this.#state = raft.state;
    this.#context = context;

    // Entries of earlier leaders that are not committed yet are part of the latest values.
    for (const { index, command } of this.#state.entries.from(this.#state.commit + 1)) {
      if (command.op !== "txn") continue;
      for (const op of command.ops) {
        if (op[0] === "w") this.#latest.set(op[1], { value: op[2], index });
      }
    }

    this.#transactions = new Transactions({
      isolation: config.isolation ?? "serializable",
      stepDelayMs: config.txnStepDelayMs,
      members,
      read: (key) => this.#valueOf(key),
      keys: () => [this.#state.stateMachine.keys(), this.#latest.keys()],
      commit: (commit) => this.#commit(commit),
    });
  }

  get timer(): string {
    return this.#transactions.timer;
  }

  execute(id: number, request: LeaderRequest, context: StepContext): void {
    this.#context = context;
    if (request.op === "txn") {
      this.#run((effects) => this.#transactions.start(id, request.ops, context.nowMs, effects));
      return;
    }

    const { key } = request;
    const value = this.#valueOf(key);
    if (request.op === "read") {
      this.#hold(id, { ok: true, value }, this.#indexOf(key));
    } else if (request.op === "write") {
      this.#write(id, key, request.value);
    } else if (sameJson(value, request.from)) {
      this.#write(id, key, request.to);
    } else {
      const message = `found ${JSON.stringify(value)}`;
      this.#hold(id, { ok: false, error: "mismatch", message }, this.#indexOf(key));
    }
  }

  runDueSteps(context: StepContext): void {
    this.#context = context;
    this.#run((effects) => this.#transactions.runDueSteps(context.nowMs, effects));
  }

  /** Aborts all transactions with this reply, because this node no longer leads. */
  end(reply: Reply, { effects }: StepContext): void {
    this.#transactions.abortAll((id) => effects.push({ kind: "reply", id, reply }));
  }

  #valueOf(key: string): Json {
    const latest = this.#latest.get(key);
    return latest === undefined ? this.#state.stateMachine.valueOf(key) : latest.value;
  }

  /**
   * The entry that must be committed before the value of this key may be returned, or 0 if there is
   * none.
   */
  #indexOf(key: string): number {
    return this.#latest.get(key)?.index ?? 0;
  }

  #write(id: number, key: string, value: Json): void {
    this.#run((effects) => this.#transactions.seize(key, this.#context.nowMs, effects));
    this.#commit({ id, writes: [{ key, value }], reply: { ok: true, value: null } });
  }

  #commit({ id, writes, reply }: TransactionCommit): void {
    for (const { key } of writes) this.#transactions.beforeReplace(key, this.#valueOf(key));
    const ops = writes.map(({ key, value }): MicroOp => ["w", key, value]);
    const index = this.leadership.propose(id, { op: "txn", ops }, this.#context, reply);
    for (const { key, value } of writes) this.#latest.set(key, { value, index });
  }

  /**
   * Calls `work`, and holds back the replies among its effects. The reply to a transaction contains
   * values that the transaction read, so it must wait like the reply to a read.
   */
  #run(work: (effects: Effect[]) => void): void {
    const effects: Effect[] = [];
    work(effects);
    for (const effect of effects) {
      if (effect.kind === "reply") {
        this.#hold(effect.id, effect.reply, this.#state.entries.lastIndex);
      } else {
        this.#context.effects.push(effect);
      }
    }
  }

  /** Sends the reply once the entry at `index` is committed and the leadership is confirmed. */
  #hold(id: number, reply: Reply, index: number): void {
    this.leadership.read(id, { reply: () => reply, index }, this.#context);
  }
}
