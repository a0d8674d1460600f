/**
 * The safety properties of Raft (Ongaro and Ousterhout 2014, figure 3), checked after every step of
 * a cluster whose messages, timers and restarts come in any order. Clients see only a few of these
 * violations, and much later.
 */

import assert from "node:assert";
import { expect, test } from "vitest";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Invariants } from "../../../../../src/store/reference/server/protocol/invariants.js";
import type { Input } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type { Json, RaftConfig } from "../../../../../src/store/reference/server/protocol/wire.js";
import type { RaftCore } from "../../../../../src/store/reference/server/raft/raft.js";
import { Draws } from "../../../../checker/isolation/random.js";
import { drawsOf } from "../../../../checker/linearizability/random.js";
import { rounds } from "../../../../support/rounds.js";
import { loadCreateCore } from "../hunt/variants.js";
import { raftConfig } from "./single-node.js";

type Untimed<T> = T extends unknown ? Omit<T, "nowMs" | "clockMs"> : never;

/** A patched variant has a class `RaftCore` of its own. */
type RaftNode = Pick<RaftCore, "step" | "state" | "leadership">;

class Cluster {
  readonly names: readonly string[];
  readonly cores = new Map<string, RaftNode>();
  readonly messages: { readonly from: string; readonly to: string; readonly message: Json }[] = [];
  /** The leader of each term. */
  readonly leaders = new Map<number, string>();
  /** By index: the entry, and a term in which it was already committed. */
  readonly committed = new Map<
    number,
    { readonly text: string; readonly term: number; readonly byTerm: number }
  >();
  nowMs = 0;
  readonly #disks = new Map<string, readonly Json[]>();
  readonly #create: (self: string) => RaftNode;
  /** By request: the last acknowledged write when a read began; the value of a write. */
  readonly #requests: { readonly isRead: boolean; readonly value: number }[] = [];
  #acknowledged = 0;

  constructor(config: RaftConfig, nodes: number, create: typeof createCore) {
    this.names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
    this.#create = (self) => {
      const peers = this.names.filter((name) => name !== self);
      const invariants: Invariants = {
        assert: (holds, invariant) => assert(holds, invariant),
        listPeers: <T>() => peers.flatMap((peer) => this.cores.get(peer) ?? []) as T[],
      };
      return create(config, { self, peers, seed: 1, invariants }) as RaftNode;
    };
    for (const name of this.names) this.restart(name);
  }

  restart(name: string): void {
    this.cores.set(name, this.#create(name));
    this.step(name, { kind: "start", entries: this.#disks.get(name) ?? [] });
  }

  /** Every write has a key of its own. A read asks for the one that was acknowledged last. */
  request(name: string, isRead: boolean): void {
    const id = this.#requests.length;
    const value = isRead ? this.#acknowledged : id + 1;
    this.#requests.push({ isRead, value });
    const key = `k${value}`;
    this.step(name, {
      kind: "request",
      id,
      request: isRead ? { op: "read", key } : { op: "write", key, value },
    });
  }

  step(name: string, input: Untimed<Input>): void {
    const core = this.cores.get(name)!;
    const { commit } = core.state;
    for (const effect of core.step({ ...input, nowMs: this.nowMs, clockMs: this.nowMs })) {
      if (effect.kind === "persist") {
        this.#disks.set(name, [...(this.#disks.get(name) ?? []), effect.entry]);
      } else if (effect.kind === "compact") this.#disks.set(name, effect.entries);
      else if (effect.kind === "send") {
        this.messages.push({ from: name, to: effect.to, message: effect.message });
      } else if (effect.kind === "reply" && effect.reply.ok) {
        const { isRead, value } = this.#requests[effect.id]!;
        if (!isRead) this.#acknowledged = value;
        else if (value > 0 && effect.reply.value !== value) {
          throw new Error("a read missed an acknowledged write");
        }
      }
    }
    if (core.state.commit < commit) throw new Error("the commit index went down");
    this.#check(name, core);
  }

  #check(name: string, { state: { term, commit, entries }, leadership }: RaftNode): void {
    for (let index = entries.baseIndex + 1; index <= commit; index++) {
      const entry = entries.entry(index)!;
      const known = this.committed.get(index);
      if (known === undefined) {
        this.committed.set(index, { text: JSON.stringify(entry), term: entry.term, byTerm: term });
      } else if (known.text !== JSON.stringify(entry)) {
        throw new Error("two entries were committed at one index");
      }
    }
    const holds = (log: typeof entries, index: number): boolean =>
      index <= log.baseIndex || log.termOf(index) === this.committed.get(index)?.term;
    const logs = [...this.cores.values()].map(({ state }) => state.entries);
    const last = Math.max(0, ...this.committed.keys());
    if (
      logs.length === this.names.length &&
      2 * logs.filter((log) => holds(log, last)).length <= logs.length
    ) {
      throw new Error("a committed entry is not on a majority");
    }
    if (leadership === null) return;
    if ((this.leaders.get(term) ?? name) !== name) throw new Error("a term has two leaders");
    this.leaders.set(term, name);
    for (const [index, { byTerm }] of this.committed) {
      if (byTerm < term && !holds(entries, index)) {
        throw new Error("a leader lacks a committed entry");
      }
    }
  }
}

/** @throws the property that was violated */
function explore(seed: number, nodes: number, create = createCore): Cluster {
  const draws = new Draws(drawsOf(seed));
  const config = raftConfig({
    preVote: draws.chance(0.5),
    snapshotEvery: draws.chance(0.5) ? 4 : 1000,
  });
  const cluster = new Cluster(config, nodes, create);
  const { names, messages, cores } = cluster;
  let side = new Set<string>();
  for (let step = 0; step < 600; step++) {
    const name = names[draws.below(nodes)]!;
    const action = draws.below(100);
    if (action < 2) side = new Set(names.filter(() => draws.chance(0.5)));
    else if (action < 4) cluster.restart(name);
    else if (action < 8 || (action < 40 && messages.length === 0)) {
      cluster.nowMs += config.electionTimeoutMs[1];
      cluster.step(name, { kind: "timer", name: "election" });
    } else if (action < 12) cluster.step(name, { kind: "timer", name: "heartbeat" });
    else if (action < 20) {
      const leaders = names.filter((one) => cores.get(one)!.leadership !== null);
      cluster.request(leaders[draws.below(leaders.length)] ?? name, draws.chance(0.5));
    } else {
      // Mostly recent messages. Those across the partition wait, and some are delivered twice.
      const open = messages.filter(({ from, to }) => side.has(from) === side.has(to));
      const chosen = open.at(
        -1 - draws.below(draws.chance(0.85) ? Math.min(open.length, nodes) : open.length),
      );
      if (chosen === undefined) continue;
      if (draws.chance(0.95)) messages.splice(messages.indexOf(chosen), 1);
      cluster.step(chosen.to, { kind: "message", from: chosen.from, message: chosen.message });
    }
  }
  return cluster;
}

test.each([2, 3, 4, 5, 6])(
  "%i nodes keep every safety property, over many terms and commits",
  (nodes) => {
    const seeds = rounds(400);
    let [terms, commits] = [0, 0];
    for (let seed = 1; seed <= seeds; seed++) {
      try {
        const { leaders, committed } = explore(seed, nodes);
        terms += leaders.size;
        commits += committed.size;
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
    expect(terms).toBeGreaterThan(2 * seeds);
    expect(commits).toBeGreaterThan(3 * seeds);
  },
);

test.each([
  ["raft-ack-before-quorum", /not on a majority/],
  ["raft-no-election-restriction", /lacks a committed entry/],
  ["raft-no-read-index", /a read missed/],
  ["raft-no-log-matching", /committed/],
] as const)("the planted bug %s violates one of them", async (bug, property) => {
  const create = await loadCreateCore(bug);
  expect(() => {
    for (let seed = 1; seed <= 400; seed++) explore(seed, 3, create);
  }).toThrow(property);
});
