/** Says where the clients of a definition reach the nodes of its cluster. */

import type { SharedBoundary } from "../../../nemesis/host/shared-boundary.js";
import { findNodeAt } from "../../cluster/node-definition.js";
import type { Endpoint } from "../../core/endpoint.js";
import type { TestCluster } from "../../core/test-cluster.js";
import type { DatabaseDefinition } from "./definition.js";
import type { ProgramPools } from "./program-pool.js";

export type ReachableCluster = TestCluster & {
  endpointOf(node: string, client?: string): Endpoint;
  /** When kvtest began to start the nodes, on the cluster's clock. Absent if they were running. */
  readonly startedAtMs?: number;
  /** Limits the files that client programs can use. Without it they see all that kvtest sees. */
  readonly boundary?: SharedBoundary;
  /** The client programs, which end with the cluster. */
  readonly pools?: ProgramPools;
  /**
   * Says how the boundary or a full disk may have caused a failure with this message. Returns null
   * if nothing points to them.
   */
  explainFiles?(message: string): string | null;
};

/** Where a client reaches each node. `client` names a client that has links of its own. */
export const listEndpoints = (cluster: ReachableCluster, client?: string): readonly Endpoint[] =>
  cluster.nodes.map(({ name }) => cluster.endpointOf(name, client));

/** The node that a URL names: by its address, its name, or its port on this machine. */
export function findEndpoint(
  cluster: ReachableCluster,
  definition: DatabaseDefinition,
  url: URL,
  client?: string,
): Endpoint | null {
  const port = Number(url.port || (url.protocol === "https:" ? 443 : 80));
  const named = findNodeAt(definition, url.hostname, port);
  const isLocal = ["localhost", "127.0.0.1", "0.0.0.0"].includes(url.hostname);
  const matches = cluster.nodes.filter(({ name }) => {
    if (named !== null) return name === named;
    const own = cluster.directAddressOf?.(name);
    return url.hostname === name || (own?.port === port && (isLocal || own.host === url.hostname));
  });
  return matches.length === 1 ? cluster.endpointOf(matches[0]!.name, client) : null;
}
