/** Draws the faults of a test, for the plans that do not name them. Pure. */

import { FAULT_PARAMS } from "../../../nemesis/fault.js";
import { listSupportedParams } from "../../../nemesis/inject/capabilities.js";
import {
  createDraw,
  interpolate,
  type LabelledDraw,
  shuffle,
} from "../../../nemesis/schedule/draw.js";
import {
  DRAWN_KINDS,
  type DrawOptions,
  drawFaults,
  stopsNodes,
} from "../../../nemesis/schedule/draw-faults.js";
import type { FaultParams } from "../../../nemesis/schedule/fault-params.js";
import {
  DEFAULT_PATTERNS,
  NODES_MIN,
  type PartitionPattern,
} from "../../../nemesis/schedule/grudge.js";
import { AIMED_CLIENTS } from "../test-spec.js";
import { type FaultNeeds, NO_FAULT, type Trial } from "../trial.js";
import { awaitWrites, type Cast, inject, injectAfterWrite, type PlanInput, wait } from "./cast.js";
import { limitWriteWait, toInstructions } from "./written-plan.js";

/** The default patterns of partitions for which the cluster has enough nodes. */
export const listUsualPatterns = (nodes: readonly string[]): readonly PartitionPattern[] =>
  DEFAULT_PATTERNS.filter((pattern) => NODES_MIN[pattern] <= Math.max(2, nodes.length));

/** Whether the test says what the faults of this kind are drawn from. */
export function hasSettings({ test: { nemesis, nodes } }: PlanInput, kind: string): boolean {
  if (kind === "partition" && nemesis.partitions.join() !== listUsualPatterns(nodes).join()) {
    return true;
  }
  return Object.keys(nemesis.params ?? {}).some((param) => findKinds(param).includes(kind));
}

/**
 * The options for `drawFaults`. `params` are the ranges to draw from, unless the test has others.
 */
export function describeDraws(
  { test, database }: PlanInput,
  params: FaultParams = {},
): Omit<DrawOptions, "forMs" | "turn"> {
  const { nemesis, nodes, seed } = test;
  const { leaseMs } = nemesis;
  const { faults: supported, hub } = database.support;
  return {
    seed,
    nodes,
    hub,
    hasLeader: supported.hasLeader,
    patterns: nemesis.partitions.filter((pattern) => pattern !== "leader" || supported.hasLeader),
    ...(leaseMs !== undefined && {
      clients: { names: AIMED_CLIENTS, kinds: supported.clientKinds ?? [], share: 0.5 },
    }),
    // Effects that the nodes and the network do not support are not drawn, unless they were chosen
    // explicitly.
    params: {
      ...listSupportedParams(supported),
      ...(leaseMs !== undefined && { "delay.latency": [0.1 * leaseMs, 1.5 * leaseMs] }),
      ...params,
      ...nemesis.params,
    },
  };
}

/** What the cluster must be set up for, whichever faults of these kinds are drawn. */
export function findDrawnNeeds(
  { test: { nemesis } }: PlanInput,
  kinds: readonly string[],
): FaultNeeds {
  const distributions = (nemesis.params?.["delay.distributions"] ?? ["uniform"]).map(String);
  return {
    kinds: DRAWN_KINDS.filter((kind) => kinds.includes(kind)),
    clients: nemesis.leaseMs === undefined ? [] : AIMED_CLIENTS,
    distributions: kinds.includes("delay") ? distributions : [],
  };
}

/**
 * The share of the kills that directly follow a write. A write that was acknowledged too early is
 * lost only if the kill comes at once. The other kills hit any moment.
 */
const AFTER_WRITE_SHARE = 0.5;

/** Whether this fault is to come directly after an acknowledged write. */
export const followsWrite = (seed: number, turn: number, kind: string): boolean =>
  stopsNodes(kind) && createDraw(seed, turn, kind)("after") < AFTER_WRITE_SHARE;

/** Draws a trial with one fault. `turn` counts the earlier faults of this kind in the run. */
export function drawSingleFault(
  input: PlanInput,
  kind: string,
  { forMs, turn }: { forMs: number; turn: number },
): Trial {
  const [fault] = drawFaults([kind], { ...describeDraws(input), forMs, turn });
  const begin = followsWrite(input.test.seed, turn, kind) ? injectAfterWrite : inject;
  return { name: kind, purpose: "named", actions: [begin(fault!), wait(forMs)] };
}

/** The share of the drawn kills that hit all nodes. */
const STOP_ALL_SHARE = 0.4;
/** The share of the drawn faults that come and go while they last. */
const FLAP_SHARE = 0.2;
/**
 * The workload of a user may have leases without saying so. They are taken to be this share of the
 * time limit, so that a fault of several leases fits into the run.
 */
const GUESSED_LEASE_SHARE = 1 / 12;

/**
 * Draws a trial under load with one fault of any kind, which may begin during a second that stops
 * no nodes. Walks cannot have these kinds: a database must recover from a wipe or a change of its
 * members before it can survive the next outage.
 */
export function drawOverlappingFaults(input: PlanInput, cast: Cast, turn: number): Trial {
  const { seed, nemesis } = input.test;
  const pick = createDraw(seed, turn, "random faults");
  const [main, ...others] = shuffle(nemesis.faults, pick, "kinds");

  // An action with an undo may cost a node, so no other fault comes on top of it.
  const { undoable = [] } = input.database.support.faults;
  const mayOverlap = pick("pair") < 0.5 && !undoable.includes(main!);
  const second = others.find((kind) => mayOverlap && !stopsNodes(kind) && !undoable.includes(kind));

  // A crash is likelier to hit a write that a delay holds up. Only the removal of a member comes
  // first, because a disturbed cluster may not accept it.
  const kinds = (main === "remove" ? [main, second] : [second, main]).filter(
    (one) => one !== undefined,
  );
  const forMs = drawLength(input.test, cast, kinds, pick);
  const offsetMs = Math.floor(forMs * interpolate(0.1, 0.7, pick("offset")));
  const stopsAll = cast.againstKillingAll === undefined && pick("all") < STOP_ALL_SHARE;

  const draws = describeDraws(input, {
    ...scaleTimes(cast, pick),
    "flap.rate": [FLAP_SHARE, FLAP_SHARE],
  });
  const faults = drawFaults(kinds, { ...draws, forMs, turn, stopsAll }).map((fault, i) => {
    const isAfterWrite = stopsAll ? stopsNodes(kinds[i]!) : followsWrite(seed, turn, kinds[i]!);
    const after = isAfterWrite ? "write" : undefined;
    return limitWriteWait({ id: "", fault, atMs: i * offsetMs, forMs, after });
  });
  const lengthMs = (faults.at(-1)?.atMs ?? 0) + forMs;
  return {
    name: kinds.join(" and ") || NO_FAULT,
    purpose: "named",
    actions: [awaitWrites(1), ...toInstructions(faults, lengthMs)],
  };
}

/** Draws how long the faults of a trial last, in milliseconds. */
function drawLength(
  { workload, timeLimitMs }: PlanInput["test"],
  { holdMs }: Cast,
  kinds: readonly string[],
  pick: LabelledDraw,
): number {
  // If the workload has leases, half of the faults outlast a lease several times.
  const { lease = workload?.isBuiltIn === false ? GUESSED_LEASE_SHARE * timeLimitMs : null } =
    workload?.options ?? {};
  if (typeof lease === "number" && pick("lease") < 0.5) {
    return Math.ceil(lease * interpolate(3, 5, pick("length")));
  }

  // Otherwise each order of magnitude is equally likely. Only a single fault may be very short.
  const shortestMs = kinds.length !== 1 ? holdMs / 2 : holdMs / 100;
  const longestMs = 3 * holdMs;
  return Math.ceil(shortestMs * (longestMs / shortestMs) ** pick("length"));
}

/**
 * Returns new ranges for about half of the parameters that are times, such as delays. These matter
 * in relation to the timeouts of the database, so the new range goes from a time that it hardly
 * notices to one that comes close to its timeouts. The jumps of clocks keep their own scale.
 */
function scaleTimes({ holdMs }: Cast, pick: LabelledDraw) {
  const rangeMs = [Math.ceil(holdMs / 150), Math.ceil(holdMs / 4)] as const;
  const scaled = [...FAULT_PARAMS].filter(([param, spec]) => {
    const isTime = spec.among === undefined && spec.limits.unit === "ms";
    return isTime && !spec.kinds.includes("clock") && pick(param) < 0.5;
  });
  return Object.fromEntries(scaled.map(([param]) => [param, rangeMs]));
}

/** The kinds of faults that have this setting. */
export const findKinds = (setting: string): readonly string[] =>
  FAULT_PARAMS.get(setting)?.kinds ?? ["partition"];
