/** Adapts the faults that users write, so that they are injected like the built-in faults. */

import { errorMessage } from "../../checker/base/text.js";
import type { CustomFault, System } from "../../nemesis/index.js";
import type { TestCluster } from "../core/test-cluster.js";
import { hideSecrets } from "../core/secrets.js";

/** Returns the system of the cluster, with the user's own faults added. */
export function addCustomFaults(cluster: TestCluster, faults: readonly CustomFault[]): System {
  const { system } = cluster;
  if (faults.length === 0) return system;

  const addressOf = (node: string) => {
    if (cluster.directAddressOf === undefined) {
      throw new Error("the nodes of this cluster have no addresses");
    }
    return cluster.directAddressOf(node);
  };

  const entries = faults.map((fault): [string, NonNullable<System["custom"]>[string]] => [
    fault.name,
    async (nodes) => {
      const { effective, evidence, undo } = await fault.inject({ nodes, addressOf, system });
      const proof = {
        effective: Object.is(effective, true),
        evidence: hideSecrets(evidence ?? "") || `as reported by ${fault.name}`,
      };

      // The fault counts as stuck until its `undo` has returned without an error.
      let failure: string | null = "its undo did not return";
      return {
        async undo() {
          try {
            await undo?.();
          } catch (error) {
            failure = `its undo failed: ${errorMessage(error)}`;
            throw error;
          }
          failure = null;
        },
        evidence: async () =>
          failure === null ? proof : { ...proof, stuck: true, evidence: failure },
      };
    },
  ]);
  return { ...system, custom: Object.fromEntries(entries) };
}
