/** Options of `drawSchedule` and their validation. */

import type { BuiltInKind, FaultKind } from "../fault.js";
import type { NodeName } from "../system.js";
import type { FaultParams } from "./fault-params.js";
import { NODES_MIN, type PartitionShape } from "./grudge.js";

/** See fault-windows.ts for their meaning. */
export const TIMINGS = ["intervals", "phases", "cycle", "mix"] as const;
type Timing = (typeof TIMINGS)[number];

export const TARGETS = ["leader", "datacenter", "all", "client"] as const;
type TargetGroup = (typeof TARGETS)[number];

/** Events that a fault can wait for: a change of leader, or the acknowledgement of a write. */
export const TRIGGERS = ["election", "write"] as const;
export type Trigger = (typeof TRIGGERS)[number];

/** What `drawSchedule` chooses from. The same options give the same schedule. */
export interface ScheduleOptions {
  readonly kinds: readonly BuiltInKind[];
  /** Shapes that partitions use in turn, in random order. */
  readonly partitions: readonly PartitionShape[];
  /** The names of the user's faults, which are drawn besides `kinds`. */
  readonly custom?: readonly string[];
  readonly nodes: readonly NodeName[];
  readonly seed: number;
  /** For what must stay the same in all schedules of one cluster. Default: `seed`. */
  readonly runSeed?: number;
  /** Length of the run, ms. The last fault ends some time before it. */
  readonly durationMs: number;
  /** Mean time between the starts of two faults of a kind, ms. At most 60 % of the run. */
  readonly intervalMs: number;
  /** The shortest and longest fault, ms. Longer faults make the interval longer. Default: half of the interval, at most 5 s. */
  readonly lengthMs?: readonly [number, number];
  /**
   * Whether the system reports its leader. Without it, no fault targets the leader and the shape `leader` is left out.
   */
  readonly hasLeader: boolean;
  /**
   * The node that all traffic between nodes goes through, for example a fixed leader. Every partition then cuts one of
   * its links, and it is never paused or down for a whole partition, because a cut without traffic has no effect.
   */
  readonly hub?: NodeName;
  /** The nodes of each data centre, for the shape and the target `datacenter`. */
  readonly datacenters?: readonly (readonly NodeName[])[];
  /** Single clients that half of the faults of these kinds hit, and all of them if there is only one node. Default: none. */
  readonly clients?: { readonly names: readonly string[]; readonly kinds: readonly FaultKind[] };
  /** Default: intervals. */
  readonly timing?: Timing;
  /**
   * leader: every fault that can hits the leader. datacenter, all: kills and pauses hit all nodes of a data centre, or of the
   * cluster. client: every fault that can hits one of `clients`.
   */
  readonly target?: TargetGroup;
  /** Whether the system reports acknowledged writes. At least half of the faults that kill nodes then follow one. Default: false. */
  readonly hasWrites?: boolean;
  /** Each fault waits for the first such event after its time. */
  readonly after?: Trigger;
  /** What parameters of the faults are drawn from, instead of their defaults. */
  readonly params?: FaultParams;
}

/** Why no partition can be drawn with these shapes. */
export function findShapeProblems(options: ScheduleOptions): string[] {
  const { partitions, nodes } = options;
  if (partitions.length === 0) return ["partitions: expected at least one shape"];
  const problems: string[] = [];
  for (const shape of partitions) {
    const least = NODES_MIN[shape];
    if (least === undefined) problems.push(`partitions: unknown shape "${shape}"`);
    else if (nodes.length < least)
      problems.push(`partitions: "${shape}" needs at least ${least} nodes, got ${nodes.length}`);
  }
  if (listUsableShapes(options).length === 0)
    problems.push(
      `partitions: "${partitions[0]}" needs ${partitions[0] === "datacenter" ? "at least two data centres" : "a system that reports its leader"}`,
    );
  return problems;
}

/** The shapes that this system supports. */
export const listUsableShapes = (options: ScheduleOptions): readonly PartitionShape[] => {
  const { partitions, hasLeader, target } = options;
  if (target === "leader") return ["leader"];
  return partitions.filter((shape) => {
    if (shape === "datacenter") return hasDatacenters(options);
    return hasLeader || shape !== "leader";
  });
};

/** The share of the faults of a kind that hit a single client instead of nodes. */
export function findClientShare(kind: FaultKind, { clients, target, nodes }: ScheduleOptions): number {
  if (clients?.kinds.includes(kind) !== true || (target ?? "client") !== "client") return 0;
  // The only node has no links to others, but it can be paused.
  return target === "client" || (nodes.length === 1 && kind !== "pause") ? 1 : 0.5;
}

export const hasDatacenters = ({ datacenters = [] }: ScheduleOptions): boolean => datacenters.length > 1;

/** The kinds that share the run. The user's faults count as one kind, the last. */
export const listScheduledKinds = ({ kinds, custom = [] }: ScheduleOptions): readonly FaultKind[] =>
  custom.length === 0 ? kinds : [...kinds, "custom"];
