/** The faults that need both the processes of a node and its network: it vanishes, or gets another address. */

import type { AddressChange, SilenceCounts, Target } from "../../nemesis/system.js";
import type { ClusterNetwork } from "./network.js";
import type { ClusterNode } from "./node.js";

/** Returns no fault if the network cannot do that. `all` are the nodes that know this one by its names. */
export function createMachineFaults(
  node: ClusterNode,
  all: readonly ClusterNode[],
  network: ClusterNetwork,
): Pick<Target, "vanish" | "countSilence" | "changeAddress"> {
  const { machines } = network;
  if (machines === undefined) return {};

  const changeAddress = async (): Promise<AddressChange> => {
    const change = await machines.changeAddress(node.name);
    const hosts = network.place(node.name).sandbox!.hosts!;
    await Promise.all(all.map(({ options }) => options.runner.replaceHosts(hosts)));
    return change;
  };

  let silence: SilenceCounts | null = null;
  return {
    // The next start of the node ends its silence.
    vanish: async () => {
      silence = await machines.vanish(node.name, () => node.kill());
    },
    countSilence: () => silence,
    ...(node.options.program.survivesNewAddress === true && { changeAddress }),
  };
}
