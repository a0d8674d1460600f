/**
 * The planted bugs that are not part of the product. Each is a patch of the reference store, which
 * `variants.ts` applies. They measure what the checkers and campaigns find.
 */

import type { PlantedBug } from "../../../../../src/store/reference/server/protocol/planted-bugs.js";

/** Replaces a piece of source text. The compiler does not check the result. */
export interface Edit {
  /** Relative to `src/store/reference/server`. */
  readonly file: string;
  /** Must occur exactly once. A space stands for any white space. */
  readonly from: string;
  /** `$&` stands for the text that is replaced. */
  readonly to: string;
}

export interface PatchedBug extends Omit<PlantedBug, "workload" | "nemesis"> {
  readonly patch: readonly Edit[];
}

// Leader mode with failover runs the core of Raft, so both modes can have these bugs.

const VOTE_NOT_DURABLE: readonly Edit[] = [
  { file: "raft/raft-state.ts", from: "entry: { term, vote }", to: "entry: { term, vote: null }" },
  { file: "raft/raft-state.ts", from: "vote: this.#vote }", to: "vote: null }" },
];

const SNAPSHOT_LOSES_LAST: readonly Edit[] = [
  {
    file: "raft/raft-state.ts",
    from: "this.#commit = entry.index;",
    to: "this.stateBeforeLast = this.stateMachine.encode(); $&",
  },
  {
    file: "raft/raft-state.ts",
    from: "const state = this.stateMachine.encode();",
    to: "const state = this.stateBeforeLast;",
  },
];

const RAFT_ACK_BEFORE_FSYNC: Edit = {
  file: "raft/raft.ts",
  from: "return effects;",
  to: `const isForDisk = ({ kind }) => kind === "persist" || kind === "compact";
    return [...effects.filter((effect) => !isForDisk(effect)), ...effects.filter(isForDisk)];`,
};

export const PATCHED_BUGS = [
  {
    name: "gossip-ack-before-fsync",
    mode: "gossip",
    breaks: "converges",
    description:
      "a write succeeds before it is in the log, and is sent to the other replicas only afterwards",
    flags: "--set anti-entropy=200 --replication-delay 0..60",
    patch: [
      {
        file: "protocol/gossip.ts",
        from: 'if (op === null) effects.push({ kind: "reply", id, reply: DONE });',
        to: "if (op === null) return;",
      },
      {
        file: "protocol/gossip.ts",
        from: "this.#set(key, state, effects);",
        to: 'effects.push({ kind: "reply", id, reply: DONE }); $&',
      },
    ],
  },
  {
    name: "gossip-ack-after-first-replica",
    mode: "gossip",
    breaks: "regular",
    description: "a write with strong propagation succeeds when the first other replica has it",
    flags: "--set propagation=strong --replication-delay 0..60",
    patch: [
      {
        file: "protocol/gossip.ts",
        from: "if (write.heldBy.size < this.#members.peers.length) break;",
        to: "",
      },
    ],
  },
  {
    name: "gossip-sibling-dropped",
    mode: "gossip",
    breaks: "converges",
    description: "when siblings are merged only one is kept, even if another was written later",
    flags: "--set versioning=vector-clock --set anti-entropy=200",
    patch: [
      {
        file: "create-core.ts",
        from: "new GossipCore(config, members, vectorClock)",
        to: `new GossipCore(config, members, {
          ...vectorClock,
          merge(a, b) {
            const merged = vectorClock.merge(a, b);
            return merged.length > 1 ? merged.slice(0, 1) : merged;
          },
        })`,
      },
    ],
  },
  {
    name: "sequencer-retry-ordered-twice",
    mode: "sequencer",
    breaks: "linearizable",
    description:
      "a write without a reply is sent again, and the sequencer assigns the duplicate a second position",
    flags: "--replication-delay 0..60",
    patch: [
      { file: "protocol/sequencer.ts", from: "if (this.#log.has(origin, op)) return;", to: "" },
      {
        file: "protocol/sequencer.ts",
        from: "if (input.name === CATCH_UP) { this.#requestMissing(effects);",
        to: `$&
        for (const [op, { kind, result, change }] of this.#open.entries())
          if (kind === "writing" && result === null)
            effects.push({ kind: "send", to: this.#config.sequencer, message: { kind: "order", op, change } });`,
      },
    ],
  },
  {
    name: "sequencer-cas-on-stale-copy",
    mode: "sequencer",
    breaks: "linearizable",
    description:
      "a cas compares with the asked replica's own value and is then ordered as a plain write",
    flags: "--replication-delay 0..60",
    patch: [
      {
        file: "protocol/sequencer.ts",
        from: 'this.#change(id, { f: "cas", key: request.key, from: request.from, value: request.to }, input, effects);',
        to: `const found = JSON.stringify(this.#log.valueOf(request.key));
        if (found !== JSON.stringify(request.from)) answer({ ok: false, error: "mismatch", message: "found " + found });
        else this.#change(id, { f: "write", key: request.key, value: request.to }, input, effects);`,
      },
    ],
  },
  {
    name: "sequencer-skips-gap",
    mode: "sequencer",
    breaks: "converges",
    description: "a replica that missed some entries applies the ones after them",
    patch: [{ file: "protocol/sequencer.ts", from: "if (from > applied)", to: "if (false)" }],
  },
  {
    name: "sequencer-ack-before-quorum",
    mode: "sequencer",
    breaks: "regular",
    description: "a write succeeds when one replica has it, whatever the write quorum is",
    flags: "--set reads=eventual --read-quorum majority --replication-delay 0..60",
    patch: [
      {
        file: "protocol/sequencer.ts",
        from: "|| write.storedBy.size < this.#config.writeQuorum",
        to: "",
      },
    ],
  },
  {
    name: "abd-late-reply-counted",
    mode: "abd",
    breaks: "linearizable",
    description: "a late reply to the first phase is counted for the second phase",
    flags: "--replication-delay 0..60",
    patch: [
      {
        file: "protocol/abd.ts",
        from: 'if (query?.kind !== "asking" || query.held.has(from)) break;',
        to: `if (query?.kind === "storing") {
          query.storedBy.add(from);
          this.#stored(message.op, query, effects);
        }
        $&`,
      },
    ],
  },
  {
    name: "abd-no-tie-break",
    mode: "abd",
    breaks: "linearizable",
    description: "of two writes with the same count a replica keeps the one that arrived first",
    flags: "--replication-delay 0..60",
    patch: [
      {
        file: "protocol/abd.ts",
        from: "if (!isGreater(held, mine))",
        to: "if (!isGreater(held, mine) || held.version[0] === mine?.version[0])",
      },
    ],
  },
  {
    name: "abd-ack-before-fsync",
    mode: "abd",
    breaks: "linearizable",
    description: "a replica acknowledges a value before it is in its log",
    patch: [
      { file: "protocol/abd.ts", from: "this.#keep(message.key, message.held, effects);", to: "" },
      {
        file: "protocol/abd.ts",
        from: '{ kind: "stored", op: message.op }, effects);',
        to: "$& this.#keep(message.key, message.held, effects);",
      },
    ],
  },
  {
    name: "quorum-write-quorum-off-by-one",
    mode: "quorum",
    breaks: "regular",
    description: "a write succeeds with one acknowledgement fewer than its quorum",
    flags: "--replication-delay 0..60",
    patch: [
      {
        file: "quorum/coordinator.ts",
        from: "isReached(write.quorums,",
        to: "isReached(write.quorums.map(({ nodes, needed }) => ({ nodes, needed: needed - 1 })),",
      },
    ],
  },
  {
    name: "quorum-ack-before-fsync",
    mode: "quorum",
    breaks: "regular",
    description: "a replica acknowledges a write before it is in its log",
    patch: [
      {
        file: "quorum/core.ts",
        from: 'if (!isRepair) sendMessage(from, { kind: "stored", op }, effects);',
        to: "",
      },
      {
        file: "quorum/core.ts",
        from: "const isRepair = op === null;",
        to: '$& if (!isRepair) sendMessage(from, { kind: "stored", op }, effects);',
      },
    ],
  },
  {
    name: "quorum-ack-before-quorum",
    mode: "quorum",
    breaks: "fresh",
    description:
      "a write succeeds as soon as its coordinator has stored it, whatever the write quorum is",
    patch: [
      {
        file: "quorum/coordinator.ts",
        from: "write.w ?? config.writeQuorum",
        to: "1",
      },
    ],
  },
  {
    name: "quorum-cas-stale-read",
    mode: "quorum",
    breaks: "linearizable",
    description: "a cas compares with the coordinator's own value instead of reading from a quorum",
    patch: [
      {
        file: "quorum/coordinator.ts",
        from: "[{ nodes: replicas, needed: request.r ?? config.readQuorum }]",
        to: "next !== null ? [{ nodes: replicas, needed: 1 }] : $&",
      },
    ],
  },
  {
    name: "quorum-hint-overwrites",
    mode: "quorum",
    breaks: "converges",
    description: "a delivered hint replaces newer writes",
    patch: [
      {
        file: "quorum/core.ts",
        from: "store.merge(message.key,",
        to: "store.replace(message.key,",
      },
    ],
  },
  {
    name: "quorum-hint-deleted-before-ack",
    mode: "quorum",
    breaks: "converges",
    description: "a hint is deleted when it is sent, not when it is acknowledged",
    patch: [
      { file: "quorum/handoff.ts", from: "this.#dropObsolete();", to: "$& const offered = [];" },
      {
        file: "quorum/handoff.ts",
        from: "this.#deliveryOf(to, key, state);",
        to: "$& offered.push(op);",
      },
      {
        file: "quorum/handoff.ts",
        from: "this.start(effects);",
        to: "for (const op of offered) this.acknowledge(op, effects); $&",
      },
    ],
  },
  {
    name: "quorum-write-forwarded-twice",
    mode: "quorum",
    breaks: "fresh",
    description:
      "a write without a reply is forwarded to a second replica, and the first one may still execute it later",
    patch: [
      {
        file: "quorum/coordinator.ts",
        from: '{ kind: "forward", requester, to }',
        to: '{ kind: "forward", requester, to, request }',
      },
      {
        file: "quorum/coordinator.ts",
        from: "return placement.suspect(open.to);",
        to: `{
          placement.suspect(open.to);
          const { request } = open;
          const other = placement.replicasOf(request.key, request.n).find((node) => !placement.isSuspected(node));
          if (other !== undefined) sendMessage(other, { kind: "forward", op, request }, effects);
          return;
        }`,
      },
    ],
  },
  {
    name: "quorum-sibling-dropped",
    mode: "quorum",
    breaks: "converges",
    description: "of two concurrent values a replica keeps only the one it already had",
    flags: "--set versioning=vector-clock",
    patch: [
      {
        file: "create-core.ts",
        from: "return new QuorumCore(config, members, vectorClocks({ siblings, entriesMax }));",
        to: `const versioning = vectorClocks({ siblings, entriesMax });
        return new QuorumCore(config, members, {
          ...versioning,
          merge(a, b) {
            const merged = versioning.merge(a, b);
            return versioning.values(merged).length > versioning.values(a).length ? a : merged;
          },
        });`,
      },
    ],
  },
  {
    name: "quorum-dot-reused",
    mode: "quorum",
    breaks: "converges",
    description:
      "a node that dropped a key numbers its writes from one again, so other replicas take them for replaced ones",
    patch: [
      {
        file: "quorum/coordinator.ts",
        from: "store.currentWriterName(effects)",
        to: "members.self",
      },
    ],
  },
  {
    name: "quorum-merkle-skips-last-child",
    mode: "quorum",
    breaks: "converges",
    description:
      "anti-entropy compares only fifteen of the sixteen children of each node in the Merkle tree",
    flags:
      "--expect converges --set read-repair=off --set anti-entropy=100 --set workload.ops-per-key=20",
    patch: [
      {
        file: "quorum/anti-entropy.ts",
        from: "for (const part of parts)",
        to: '$& if (!part.endsWith("f"))',
      },
    ],
  },
  {
    name: "quorum-tombstone-collected-early",
    mode: "quorum",
    breaks: "converges",
    description:
      "tombstones are collected immediately, without asking whether a replica still holds a deleted value",
    patch: [
      { file: "quorum/tombstone-gc.ts", from: "if (alone)", to: "if (true)" },
      {
        file: "quorum/tombstone-gc.ts",
        from: "this.#context.config.tombstoneGcMs ?? Number.POSITIVE_INFINITY",
        to: "0",
      },
    ],
  },
  {
    name: "quorum-transfer-dropped-before-ack",
    mode: "quorum",
    breaks: "fresh",
    description:
      "during a ring change a node drops keys once they are sent to their new replicas, not once they are acknowledged",
    patch: [
      {
        file: "quorum/range-transfer.ts",
        from: "this.#open.set(opened.op, opened);",
        to: "this.#complete(opened, effects);",
      },
    ],
  },
  {
    name: "leader-no-fencing",
    mode: "leader",
    breaks: "linearizable",
    description:
      "nodes ignore terms: an earlier leader continues, and followers acknowledge its entries",
    patch: [
      {
        file: "raft/raft.ts",
        from: "#message(from: NodeName, message: RaftMessage, context: StepContext): void {",
        to: '$& if (message.kind !== "vote" && message.kind !== "voted") message = { ...message, term: this.#state.term };',
      },
    ],
  },
  {
    name: "leader-no-read-index",
    mode: "leader",
    breaks: "linearizable",
    description: "a leader answers reads without confirming that it still leads",
    patch: [{ file: "raft/leader.ts", from: 'members.bug === "raft-no-read-index"', to: "true" }],
  },
  {
    name: "leader-ack-before-quorum",
    mode: "leader",
    breaks: "linearizable",
    description: "a write succeeds when only the leader has stored it",
    patch: [{ file: "raft/leader.ts", from: 'bug === "raft-ack-before-quorum"', to: "true" }],
  },
  {
    name: "leader-no-election-restriction",
    mode: "leader",
    breaks: "linearizable",
    description: "nodes vote for a candidate that lacks entries they have stored",
    patch: [
      {
        file: "raft/raft.ts",
        from: 'this.#members.bug === "raft-no-election-restriction"',
        to: "true",
      },
    ],
  },
  {
    name: "leader-vote-not-durable",
    mode: "leader",
    breaks: "linearizable",
    description: "a restarted node has forgotten its vote and votes again in the same term",
    patch: VOTE_NOT_DURABLE,
  },
  {
    name: "leader-compaction-loses-vote",
    mode: "leader",
    breaks: "linearizable",
    description: "compaction of the log drops the vote",
    patch: [{ file: "raft/raft-state.ts", from: "[promised, head,", to: "[head," }],
  },
  {
    name: "leader-ack-before-fsync",
    mode: "leader",
    breaks: "linearizable",
    description: "a node replies and acknowledges before the data is on disk",
    patch: [
      {
        file: "protocol/leader.ts",
        from: "this.#compactIfLong(effects);",
        to: '$& effects.sort((a, b) => Number(a.kind === "persist") - Number(b.kind === "persist"));',
      },
      RAFT_ACK_BEFORE_FSYNC,
    ],
  },
  {
    name: "leader-cas-not-atomic",
    mode: "leader",
    breaks: "linearizable",
    description:
      "a cas compares first and writes a moment later, so another write can come in between",
    patch: [
      {
        file: "protocol/leader.ts",
        from: "readonly #transactions: Transactions;",
        to: "$& readonly #compared = [];",
      },
      {
        file: "protocol/leader.ts",
        from: "this.#write(id, request.key, request.to, nowMs, effects);",
        to: `{
          this.#compared.push({ id, ...request });
          effects.push({ kind: "timer", name: "compared", afterMs: 2 });
        }`,
      },
      {
        file: "protocol/leader.ts",
        from: "if (name === this.#writes.timer)",
        to: `if (name === "compared")
          for (const { id, key, to } of this.#compared.splice(0)) this.#write(id, key, to, nowMs, effects);
        else $&`,
      },
    ],
  },
  {
    name: "leader-restart-no-resend",
    mode: "leader",
    breaks: "converges",
    description: "a restarted leader assumes that its followers are up to date",
    patch: [
      {
        file: "protocol/leader.ts",
        from: "this.#progress.markAllUnacknowledged(this.#versions.keys(), this.#naive === null ? nowMs : null, effects);",
        to: "return;",
      },
    ],
  },
  {
    name: "leader-compaction-loses-last-key",
    mode: "leader",
    breaks: "linearizable",
    description: "compaction of the log drops the last key",
    patch: [{ file: "protocol/leader.ts", from: "...held]", to: "...held.slice(0, -1)]" }],
  },
  {
    name: "leader-snapshot-loses-last",
    mode: "leader",
    breaks: "converges",
    description: "a snapshot for a follower lacks the latest entry",
    patch: SNAPSHOT_LOSES_LAST,
  },
  {
    name: "raft-vote-not-durable",
    mode: "raft",
    breaks: "linearizable",
    description: "a restarted node has forgotten its vote and votes again in the same term",
    patch: VOTE_NOT_DURABLE,
  },
  {
    name: "raft-term-not-durable",
    mode: "raft",
    breaks: "linearizable",
    description:
      "a restarted node returns to the term of its last log entry and takes part in a term that it had left",
    patch: [
      {
        file: "raft/raft-state.ts",
        from: 'effects.push({ kind: "persist", entry: { term, vote } });',
        to: "",
      },
      { file: "raft/raft-state.ts", from: "[promised, head,", to: "[head," },
    ],
  },
  {
    name: "raft-commits-earlier-term",
    mode: "raft",
    breaks: "converges",
    description:
      "a leader commits an entry of an earlier term because a majority has it (figure 8 of the Raft paper)",
    patch: [
      { file: "raft/leader.ts", from: 'state.append({ op: "noop" }, context.effects);', to: "" },
      { file: "raft/leader.ts", from: "&& isOwn", to: "" },
    ],
  },
  {
    name: "raft-ack-before-fsync",
    mode: "raft",
    breaks: "linearizable",
    description: "a node replies, votes and acknowledges before the data is on disk",
    patch: [RAFT_ACK_BEFORE_FSYNC],
  },
  {
    name: "raft-lease-unbounded",
    mode: "raft",
    breaks: "linearizable",
    description:
      "the leader lease lasts for the full election timeout and uses the wall clock, which can be set back",
    patch: [{ file: "raft/leader.ts", from: "config.leaseClockBound", to: "null" }],
  },
  {
    name: "raft-snapshot-loses-last",
    mode: "raft",
    breaks: "converges",
    description: "a snapshot lacks the last entry that it claims to contain",
    patch: SNAPSHOT_LOSES_LAST,
  },
  {
    name: "raft-no-log-matching",
    mode: "raft",
    breaks: "converges",
    description:
      "a follower appends entries after one of its own that has the right index but another term",
    patch: [
      {
        file: "raft/raft.ts",
        from: "log.termOf(prevIndex) === prevTerm",
        to: "prevIndex <= log.lastIndex",
      },
    ],
  },
  {
    name: "raft-read-before-own-term",
    mode: "raft",
    breaks: "linearizable",
    description:
      "a new leader answers reads before it knows everything that earlier leaders committed",
    patch: [
      {
        file: "raft/leader.ts",
        from: "this.#lease.holds(context) && this.#knowsCommit()",
        to: "this.#lease.holds(context)",
      },
      { file: "raft/leader.ts", from: "if (!this.#knowsCommit()) return;", to: "" },
    ],
  },
  {
    name: "raft-snapshot-drops-sessions",
    mode: "raft",
    breaks: "linearizable",
    description: "a snapshot drops the client sessions, so a repeated request is executed again",
    patch: [
      {
        file: "raft/raft-state.ts",
        from: "const state = this.stateMachine.encode();",
        to: "const state = { ...this.stateMachine.encode(), sessions: [] };",
      },
    ],
  },
  {
    name: "raft-retry-applied-twice",
    mode: "raft",
    breaks: "linearizable",
    description: "a request that a client repeats because it got no reply is executed again",
    patch: [
      { file: "raft/raft-state.ts", from: "this.stateMachine.remember(session, reply);", to: "" },
    ],
  },
  {
    name: "raft-config-not-logged",
    mode: "raft",
    breaks: "linearizable",
    description:
      "a change of the voters is broadcast instead of logged, so some nodes miss it and all forget it when they restart",
    patch: [
      {
        file: "raft/leader.ts",
        from: 'this.#change = this.#addPending({ kind: "change", id, change, from }, context);',
        to: `const message = { kind: "voters", voters: changed(voters, change) };
        this.#state.entries.overrideVoters(message.voters);
        for (const to of this.#followers.names) context.effects.push({ kind: "send", to, message });
        return answer({ ok: true, value: message.voters });`,
      },
      {
        file: "raft/raft.ts",
        from: "if (isRaftMessage(input.message))",
        to: 'if (input.message.kind === "voters") this.#state.entries.overrideVoters(input.message.voters); else $&',
      },
      {
        file: "raft/raft-log.ts",
        from: "export class RaftLog {",
        to: "$& overrideVoters(voters) { this.#voters = [{ index: this.votersIndex, voters }]; }",
      },
    ],
  },
  {
    name: "raft-config-before-own-term",
    mode: "raft",
    breaks: "converges",
    description:
      "a leader changes the voters before an entry of its own term is committed (Ongaro's correction of 2015)",
    patch: [
      {
        file: "raft/leader.ts",
        from: "entries.votersIndex <= commit && this.#knowsCommit()",
        to: "entries.votersIndex <= commit",
      },
    ],
  },
] as const satisfies readonly PatchedBug[];
