/**
 * The building blocks of named trials and walks. Pure.
 *
 * The cast of a cluster is its nodes in their roles, together with the times that suit it.
 */

import { type Failover, ifKnown, mayFailOver } from "../../../checker/run/run-record.js";
import type { Fault } from "../../../nemesis/fault.js";
import { type Grudge, isolate } from "../../../nemesis/schedule/grudge.js";
import type { CutMode } from "../../../nemesis/system.js";
import {
  type ConfiguredDatabase,
  FAILOVER_MS,
  findStatedFailover,
  WRITES_UNTIL_SNAPSHOT,
} from "../database.js";
import type { TestSpec } from "../test-spec.js";
import { type Instruction, type InstructionOf, listRoles, type Measured } from "../trial.js";

/** What a plan is made from. */
export interface PlanInput {
  readonly test: Pick<
    TestSpec,
    "nodes" | "timeLimitMs" | "nemesis" | "seed" | "simulated" | "recoveryTimeoutMs"
  > &
    Partial<Pick<TestSpec, "rate">> & { readonly workload?: Partial<TestSpec["workload"]> };
  readonly database: Pick<ConfiguredDatabase, "support" | "tolerance" | "writeSchedule">;
}

/** A node or a role, and the words for it in the name of a trial, such as "one follower". */
export interface NamedNode {
  readonly node: string;
  readonly name: string;
}

/** The nodes that trials are aimed at, and the times that suit the cluster. */
export interface Cast {
  /** Whether trials name roles, such as "leader", instead of nodes. */
  readonly hasRoles: boolean;
  /**
   * The names of all nodes, or all roles. The first role is the leader, and the last a follower.
   */
  readonly nodes: readonly string[];
  /**
   * The nodes whose faults show what a fault of any node does: a leader and a follower, or else
   * a few nodes, beginning with those on which keys depend.
   */
  readonly subjects: readonly NamedNode[];
  /** Whether the cluster goes on without its leader. Undefined: not stated or measured yet. */
  readonly failover: Failover | undefined;
  /** How long a fault lasts so that the timeouts of the cluster expire. */
  readonly holdMs: number;
  /** The longest wait for the other nodes to go on. */
  readonly limitMs: number;
  /** For how long after a takeover the clients ask the old leader and the new one. */
  readonly deposedMs: number;
  /** How many writes a node must miss so that it needs a snapshot. */
  readonly writesUntilSnapshot: number;
  /** Why all nodes, or most of them, must not be down at once, if there is such a reason. */
  readonly againstKillingAll: string | undefined;
  /** Whether nodes can be paused, and the definition does not exclude that. */
  readonly canPause: boolean;
}

/** A fault is to outlast requests between nodes, which commonly time out within a second. */
const HOLD_MIN_MS = 1500;
/**
 * A fault lasts for this many failover times, because election timeouts are random and one failover
 * takes longer than another.
 */
const HOLD_FAILOVERS = 1.5;
/**
 * A fault lasts for this many leases. A holder may renew its lease as the fault begins. Then that
 * lease must run out, and other clients need time to ask for it.
 */
const HOLD_LEASES = 3;
/**
 * A trial waits at most this many times the usual hold, because several elections in a row may end
 * in a tie.
 */
const LIMIT_HOLDS = 6;

const DEPOSED_MIN_MS = 1000;

/**
 * How long a measurement waits for a failover. Election timeouts of 24 s have been seen, and the
 * first election may end in a tie.
 */
export const FAILOVER_LIMIT_MS = 60_000;

/** Gives the nodes their roles, and derives the times from the failover of the cluster. */
export function createCast({ test, database }: PlanInput, measured: Measured): Cast {
  const { tolerance, support } = database;
  const failover = measured.failover ?? findStatedFailover(database, test.nemesis);
  const guessedMs = failover ? 0 : FAILOVER_MS;
  const leasesMs = HOLD_LEASES * (test.nemesis.leaseMs ?? 0);
  const usualMs = Math.max(
    HOLD_MIN_MS,
    HOLD_FAILOVERS * (ifKnown(failover)?.ms ?? tolerance.failoverMs ?? guessedMs),
    2 * (support.delayMs ?? 0),
    leasesMs,
  );

  const hasRoles = measured.leader !== null && test.nodes.length > 1;
  // Nodes without roles are alike, so the first two and the last stand for all.
  const named = [...new Set([...(ifKnown(failover)?.nodes ?? []), ...test.nodes])]
    .filter((_, i) => i < 2 || i === test.nodes.length - 1)
    .map((node) => ({ node, name: node }));
  const leader = { node: "leader", name: "leader" };
  return {
    hasRoles,
    nodes: hasRoles ? listRoles(test.nodes.length) : test.nodes,
    subjects: hasRoles ? [leader, { node: "follower", name: "one follower" }] : named,
    failover,
    holdMs: Math.floor(usualMs),
    limitMs: Math.floor(LIMIT_HOLDS * usualMs),
    deposedMs: Math.max(DEPOSED_MIN_MS, leasesMs),
    writesUntilSnapshot: tolerance.writesUntilSnapshot ?? WRITES_UNTIL_SNAPSHOT,
    againstKillingAll: tolerance.withoutFaults?.includes("kill-all")
      ? "the definition lists it under `withoutFaults`"
      : undefined,
    canPause: support.faults.kinds.includes("pause") && !tolerance.withoutFaults?.includes("pause"),
  };
}

/** The same cast for a cluster whose timeouts expire within `holdMs`. */
export const withHold = (cast: Cast, holdMs: number): Cast => ({
  ...cast,
  holdMs,
  limitMs: LIMIT_HOLDS * holdMs,
});

/** A database that can be asked for its leader has one, even if it names none at the moment. */
export const assumeLeader = ({ database }: PlanInput, measured: Measured): Measured =>
  database.support.faults.hasLeader ? { ...measured, leader: "leader" } : measured;

/** Whether keys are expected to depend on this node, and others to take them over. */
export const isReplaceable = ({ failover }: Cast, node: string): boolean =>
  mayFailOver(failover) && (node === "leader" || ifKnown(failover)?.nodes?.includes(node) === true);

/** The nodes without which the others may go on. Nothing can take the place of the only router. */
export const listReplaceable = ({ test, database }: PlanInput): readonly string[] =>
  test.nodes.filter((node) => node !== database.support.onlyRouter);

export const listOthers = ({ nodes }: Cast, node: string): readonly string[] =>
  nodes.filter((peer) => peer !== node);

export interface Link {
  readonly from: string;
  readonly to: string;
}

/** The links from each node of `froms` to each different node of `tos`. */
export const listLinks = (froms: readonly string[], tos: readonly string[]): readonly Link[] =>
  froms.flatMap((from) => tos.filter((to) => to !== from).map((to) => ({ from, to })));

/** A partition. The grudge lists for each node the peers from which it hears nothing. */
export const cut = (grudge: Grudge, mode?: CutMode): Fault => ({
  f: "partition",
  pattern: "by-hand",
  grudge,
  ...(mode && { mode }),
});

export const cutPower = (who: readonly string[]): Fault => ({
  f: "damage",
  who,
  damage: { kind: "lose-unsynced" },
});

/** Whether the test names power failures among its faults, as a gate does that is promised them. */
export const hasPowerFailures = ({ test: { nemesis } }: PlanInput): boolean =>
  nemesis.faults.includes("damage") &&
  nemesis.params?.["damage.kinds"]?.some((kind) => kind === "lose-unsynced") === true;

/** The nodes that are upgraded together. */
export const groupUpgrades = (
  { tolerance }: PlanInput["database"],
  nodes: readonly string[],
): readonly (readonly string[])[] =>
  tolerance.withoutFaults?.includes("mixed-versions") ? [nodes] : nodes.map((node) => [node]);

export const cutOff = (cast: Cast, node: string): Fault => cut(isolate(node, cast.nodes));

export const cutOneWay = (from: readonly string[], to: readonly string[], mode?: CutMode): Fault =>
  cut(Object.fromEntries(to.map((receiver) => [receiver, from])), mode);

export const slowLinks = ({ nodes }: Cast, to: readonly string[], latencyMs: number): Fault => ({
  f: "delay",
  links: listLinks(nodes, to),
  latencyMs,
  jitterMs: Math.ceil(latencyMs / 2),
});

/** Until `createNumbering` gives it an id, a fault is its own name. */
export const inject = (fault: Fault): InstructionOf<"inject"> => ({
  kind: "inject",
  fault,
  id: JSON.stringify(fault),
});

/**
 * Injects a fault directly after a write, because a write that was acknowledged too early is lost
 * only if the fault comes at once. There may be no write, so the wait for it is limited.
 */
export const injectAfterWrite = (fault: Fault): InstructionOf<"inject"> => ({
  ...inject(fault),
  after: "write",
  withinMs: HOLD_MIN_MS,
});

export const revert = (fault: Fault): InstructionOf<"revert"> => ({
  kind: "revert",
  id: inject(fault).id,
});

export const REVERT_ALL: Instruction = { kind: "revert", id: "all" };

export const USUAL_LOAD: Instruction = { kind: "load", load: {} };

export const NO_LOAD: Instruction = { kind: "load", load: { requests: "none" } };

export const wait = (ms: number): Instruction => ({ kind: "sleep", ms: Math.ceil(ms) });

export const awaitWrites = (count: number, limitMs?: number): Instruction => ({
  kind: "await-writes",
  count,
  limitMs,
});

/** So many requests for each node include reads and writes of keys of the other side. */
const REQUESTS_PER_NODE = 16;

/** Waits until the other nodes serve every key and, at any rate, both sides have been asked. */
export const awaitTakeover = (
  { nodes, limitMs }: Cast,
  holdMs?: number,
): readonly Instruction[] => [
  { kind: "await-takeover", limitMs, ...(holdMs !== undefined && { holdMs }) },
  { kind: "await-requests", count: REQUESTS_PER_NODE * nodes.length, limitMs },
];
