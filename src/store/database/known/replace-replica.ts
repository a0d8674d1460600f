/** A change of members that needs no command: a new replica in place of an old one. */

import type { DatabaseDefinition, NamedAddress } from "../definition.js";

/**
 * The node starts without data, and then copies that of another.
 *
 * @param founder the node that would begin a new cluster if it had no data
 * @param isReplicating whether all replicas are up to date
 */
export const replaceReplica = (
  founder: string,
  isReplicating: (nodes: readonly NamedAddress[]) => Promise<boolean>,
): Required<Pick<DatabaseDefinition, "actions" | "repair">> => ({
  actions: {
    "replace-replica": {
      do: async ({ name }) => {
        if (name === founder) throw new Error(`${name} has founded the cluster`);
        return "its data will be deleted";
      },
      undo: async () => "it starts as a new replica",
      wipe: true,
      needsPeers: true,
    },
  },
  repair: {
    until: async (_, { nodes }) => {
      if (!(await isReplicating(nodes))) {
        throw new Error("some replica does not follow the others");
      }
    },
  },
});
