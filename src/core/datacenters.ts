/** Data centres: which nodes they have, and how long messages take between them. */

import type { TestSpec } from "./test-spec.js";

export type DatacenterConfig = NonNullable<TestSpec["datacenters"]>;

export const datacenterOf = ({ nodes }: DatacenterConfig, node: string): string | null =>
  Object.keys(nodes).find((name) => nodes[name]?.includes(node)) ?? null;

/**
 * The node next to a client. Clients are distributed evenly, and stay in the data centre of this
 * node.
 */
export const homeOfThread = (nodes: readonly string[], thread: number): string =>
  nodes[thread % nodes.length] ?? "n1";

/** Whether the nodes are in different data centres. */
export const isRemote = (config: DatacenterConfig | undefined, a: string, b: string): boolean =>
  config !== undefined && datacenterOf(config, a) !== datacenterOf(config, b);

/**
 * The delay of a message from one node to another, in addition to that of the local network; null:
 * none.
 */
export function distanceBetween(
  config: DatacenterConfig,
  from: string,
  to: string,
): { readonly latencyMs: number; readonly jitterMs: number } | null {
  const ends = [datacenterOf(config, from), datacenterOf(config, to)];
  const roundTrip = config.roundTrips.find(
    ({ between }) => ends[0] !== ends[1] && between.every((end) => ends.includes(end)),
  );
  if (roundTrip === undefined || roundTrip.ms === 0) return null;
  return { latencyMs: roundTrip.ms / 2, jitterMs: (roundTrip.ms / 2) * config.jitter };
}
