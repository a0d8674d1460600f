/** Tries the request `status` of a definition on each node of a running cluster. */

import type { TestCluster } from "../../core/test-cluster.js";
import { UsageError } from "../../core/usage-error.js";
import { StatusChanges } from "../../result/diagnosis/story-statuses.js";
import { askStatus } from "../../run/status-watch.js";

/**
 * Resolves with a line for each node, or with none if the definition has no such request.
 * @throws UsageError if no node answers it
 */
export async function tryStatus({ system, nodes }: TestCluster): Promise<readonly string[]> {
  if (system.status === undefined) return [];

  const statuses = await Promise.all(nodes.map(({ name }) => askStatus(system, name)));
  const lines = statuses.map(
    (one) => `status of ${one.node}: ${new StatusChanges().describe(one)}`,
  );
  if (statuses.some(({ fields }) => fields !== undefined)) return lines;
  throw new UsageError("no node answers the request status:", lines);
}
