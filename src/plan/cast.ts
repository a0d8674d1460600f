/**
 * The building blocks of scripts and churn. Pure.
 *
 * The cast of a cluster is its nodes in their roles, together with the times that suit it. A script
 * is a trial before the plan has timed it. A script consists of holds, and each hold is one fault
 * with its duration.
 */

import type { Failover } from "../../checker/run/run-record.js";
import type { Fault, TimedFault } from "../../nemesis/fault.js";
import { type Grudge, isolate } from "../../nemesis/schedule/grudge.js";
import {
  FAILOVER_MS,
  findStatedFailover,
  WRITES_UNTIL_SNAPSHOT,
  type ConfiguredDatabase,
} from "../core/database.js";
import type { TestSpec } from "../core/test-spec.js";
import { listRoles, type Measured, type Step, type Trial } from "../core/trial.js";
import { limitWriteWait } from "./written-plan.js";

/** What a plan is made from. */
export interface PlanInput {
  readonly test: Pick<
    TestSpec,
    "nodes" | "datacenters" | "timeLimitMs" | "nemesis" | "seed" | "simulated" | "recoveryTimeoutMs"
  >;
  readonly database: Pick<ConfiguredDatabase, "support" | "campaign">;
}

/** A trial before it has a place in the run. */
export interface Script extends Omit<Trial, "steps"> {
  readonly family: string;
  readonly steps: readonly Hold[];
  /** Why the script cannot run on this cluster. A script without an obstacle can run. */
  readonly obstacle?: string | undefined;
}

/** One fault, which is held for a while or until an event. */
export interface Hold extends Pick<TimedFault, "fault" | "after">, Omit<Step, "faults"> {
  /**
   * If present, this hold joins the step of the previous hold, and begins this long after that
   * hold. Otherwise this hold has a step of its own.
   */
  readonly joinsAfterMs?: number;
}

/** A node or a role, and the words for it in the name of a trial, such as "one follower". */
export interface Subject {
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
   * every node.
   */
  readonly subjects: readonly Subject[];
  /** The nodes that may be the leader. Without roles, any node may be. */
  readonly leaders: readonly Subject[];
  /** Whether the cluster goes on without its leader. Undefined: not stated or measured yet. */
  readonly failover: Failover | undefined;
  /** How long a fault lasts so that the timeouts of the cluster expire. */
  readonly holdMs: number;
  /**
   * How long a step waits for the other nodes to go on. Null: the run has a time limit, so each
   * step has a fixed time.
   */
  readonly limitMs: number | null;
  /** How many writes a node must miss so that it needs a snapshot. */
  readonly writesUntilSnapshot: number;
  /** Why all nodes, or most of them, must not be down at once, if there is such a reason. */
  readonly againstKillingAll: string | undefined;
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
 * A step waits at most this many times the usual hold, because several elections in a row may end
 * in a tie.
 */
const LIMIT_HOLDS = 6;

/**
 * Gives the nodes their roles, and derives the times from the failover of the cluster. `roomMs` is
 * the longest time for a fault, if the run has a time limit.
 */
export function createCast(
  { test, database }: PlanInput,
  measured: Measured,
  roomMs?: number,
): Cast {
  const { campaign, support } = database;
  const failover = measured.failover ?? findStatedFailover(database);
  const guessedMs = failover ? 0 : FAILOVER_MS;
  const usualMs = Math.max(
    HOLD_MIN_MS,
    HOLD_FAILOVERS * (failover?.ms ?? campaign.failoverMs ?? guessedMs),
    2 * (support.delayMs ?? 0),
    HOLD_LEASES * (test.nemesis.leaseMs ?? 0),
  );

  const hasRoles = measured.leader !== null && test.nodes.length > 1;
  const named = test.nodes.map((node) => ({ node, name: node }));
  const leader = { node: "leader", name: "leader" };
  return {
    hasRoles,
    nodes: hasRoles ? listRoles(test.nodes.length) : test.nodes,
    subjects: hasRoles ? [leader, { node: "follower", name: "one follower" }] : named,
    leaders: hasRoles ? [leader] : named,
    failover,
    holdMs: Math.floor(Math.min(usualMs, roomMs ?? Infinity)),
    limitMs: roomMs === undefined ? Math.floor(LIMIT_HOLDS * usualMs) : null,
    writesUntilSnapshot: campaign.writesUntilSnapshot ?? WRITES_UNTIL_SNAPSHOT,
    againstKillingAll: campaign.withoutFaults?.includes("kill-all")
      ? "the definition lists it under campaign.withoutFaults"
      : undefined,
  };
}

/** A database that can be asked for its leader has one, even if it names none at the moment. */
export const assumeLeader = ({ database }: PlanInput, measured: Measured): Measured =>
  database.support.faults.hasLeader ? { ...measured, leader: "leader" } : measured;

export const hasElections = ({ hasRoles, failover }: Cast): boolean =>
  hasRoles && failover?.ms !== null;

export const listOthers = ({ nodes }: Cast, node: string): readonly string[] =>
  nodes.filter((peer) => peer !== node);

/** The links from each node of `froms` to each different node of `tos`. */
export const listLinks = (froms: readonly string[], tos: readonly string[]) =>
  froms.flatMap((from) => tos.filter((to) => to !== from).map((to) => ({ from, to })));

/** A partition. The grudge lists for each node the peers from which it hears nothing. */
export const cut = (grudge: Grudge): Fault => ({ f: "partition", shape: "by-hand", grudge });

export const cutOff = (cast: Cast, node: string): Fault => cut(isolate(node, cast.nodes));

export const cutOutgoing = (cast: Cast, node: string): Fault =>
  cut(Object.fromEntries(listOthers(cast, node).map((other) => [other, [node]])));

export const cutIncoming = (cast: Cast, node: string): Fault =>
  cut({ [node]: listOthers(cast, node) });

export const slowLinks = ({ nodes }: Cast, to: readonly string[], latencyMs: number): Fault => ({
  f: "delay",
  links: listLinks(nodes, to),
  latencyMs,
  jitterMs: Math.ceil(latencyMs / 2),
});

/** The messages from one node to another arrive only when their requests have timed out. */
export const delayPastTimeouts = ({ holdMs }: Cast, from: string, to: string): Fault => ({
  f: "delay",
  links: [{ from, to }],
  latencyMs: 2 * holdMs,
});

/**
 * Clients with this timeout give up at once and try again, so that failed requests pile up at a
 * node that cannot answer.
 */
export const IMPATIENT_MS = 50;

/**
 * Turns holds into steps. The first fault begins after `leadMs`, and a step ends with the last of
 * its faults.
 */
export function toSteps(holds: readonly Hold[], leadMs: number): readonly Step[] {
  const steps: Step[] = [];
  for (const { fault, after, forMs, joinsAfterMs, ...ofStep } of holds) {
    const joined = joinsAfterMs === undefined ? undefined : steps.pop();
    const earlier = joined?.faults ?? [];
    const fromMs = earlier.at(-1)?.atMs ?? (steps.length === 0 ? leadMs : 0);
    const atMs = fromMs + Math.floor(joinsAfterMs ?? 0);

    const faults = [
      ...earlier,
      limitWriteWait({ fault, after, id: "", atMs, forMs: Math.ceil(forMs) }),
    ];
    steps.push({
      ...joined,
      ...ofStep,
      faults,
      forMs: Math.max(...faults.map((timed) => timed.atMs + timed.forMs)),
    });
  }
  return steps;
}
