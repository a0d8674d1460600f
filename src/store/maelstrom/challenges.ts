/**
 * The performance targets of the challenges 3d and 3e of Gossip Glomers, a series of exercises in
 * distributed systems that are tested with Maelstrom.
 */

import type { TestSpec } from "../../core/test-spec.js";

export interface Measurements {
  /** Messages between nodes and services per client operation, during the main phase. */
  readonly messagesPerOperation: number;
  /**
   * Time from the acknowledgement of an element until no read misses it. Null if the workload is
   * not about a set, or if not every element arrived.
   */
  readonly propagationMs: { readonly median: number; readonly max: number } | null;
}

export interface ChallengeTarget {
  readonly challenge: string;
  readonly messagesPerOperation: number;
  readonly medianMs: number;
  readonly maxMs: number;
}

const TARGETS: readonly ChallengeTarget[] = [
  { challenge: "3d", messagesPerOperation: 30, medianMs: 400, maxMs: 600 },
  { challenge: "3e", messagesPerOperation: 20, medianMs: 1000, maxMs: 2000 },
];

/**
 * The targets that apply to a test. Both challenges are run with the same command: a broadcast
 * among 25 nodes, with a latency of 100 ms and no faults.
 */
export function findTargets({
  workload,
  nodes,
  database,
  nemesis,
}: TestSpec): readonly ChallengeTarget[] {
  const isChallenge =
    workload.name === "broadcast" &&
    nodes.length === 25 &&
    database.settings["latency"] === "100" &&
    nemesis.faults.length === 0;
  return isChallenge ? TARGETS : [];
}

/** Describes the values that miss the target. The list is empty if the target is met. */
export const describeMissed = (
  target: ChallengeTarget,
  { messagesPerOperation, propagationMs }: Measurements,
): readonly string[] => {
  if (propagationMs === null) return ["not every message reached every node"];
  const values: readonly (readonly [name: string, value: number, limit: number])[] = [
    ["messages per operation", messagesPerOperation, target.messagesPerOperation],
    ["ms median", propagationMs.median, target.medianMs],
    ["ms maximum", propagationMs.max, target.maxMs],
  ];
  return values
    .filter(([, value, limit]) => value >= limit)
    .map(([name, value, limit]) => `${value.toFixed(1)} ${name} (limit: ${limit})`);
};
