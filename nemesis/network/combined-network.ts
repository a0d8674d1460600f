/**
 * A network with both a firewall and a relay. The kernel cuts and loses packets of all protocols.
 * The relay delays, limits, counts and holds what goes over TCP.
 *
 * Each change of the firewall, and each look at its counters, starts a program for every node. So
 * the kernel is left alone where the relay can answer.
 */

import { CLIENTS, type LinkCounters, type Network, type NodeName } from "../system.js";
import type { KernelNetwork } from "./kernel-network.js";
import type { Links } from "./relay.js";

/** `usesUdp` says whether the nodes have a way to each other that the relay does not carry. */
export function combineNetworks(
  kernel: KernelNetwork,
  links: Links,
  usesUdp: () => boolean,
): Network {
  /** What the kernel is doing to which links, such as "cut n1 n2". */
  const inKernel = new Set<string>();
  /** The counters of the kernel, if it has had no fault since they were read. */
  let resting: readonly LinkCounters[] | null = [];
  let changes = 0;

  const changeKernel = async (name: string, isActive: boolean, change: Promise<void>) => {
    inKernel.add(name);
    resting = null;
    changes++;
    await change;
    if (!isActive) inKernel.delete(name);
  };

  const readKernel = async (): Promise<readonly LinkCounters[]> => {
    const changesIfResting = inKernel.size === 0 ? changes : null;
    const counters = await kernel.counters();
    if (changes === changesIfResting) resting = counters;
    return counters;
  };

  const isRelayed = (...ends: readonly NodeName[]): boolean =>
    !ends.includes(CLIENTS) && !usesUdp();
  const healKernel = async (from: NodeName, to: NodeName): Promise<void> => {
    const name = `cut ${from} ${to}`;
    if (inKernel.has(name)) await changeKernel(name, false, kernel.heal(from, to));
  };

  return {
    cutModes: kernel.cutModes,
    dropsPackets: kernel.dropsPackets,
    packetEffects: kernel.packetEffects,
    unaffected: "only TCP was affected, not UDP",
    async cut(from, to, mode) {
      // A cut may replace one of the other kind, which ends only when the new one is in effect.
      if (mode === "hold" && isRelayed(from, to)) {
        await links.cut(from, to, mode);
        await healKernel(from, to);
      } else {
        await changeKernel(`cut ${from} ${to}`, true, kernel.cut(from, to, mode));
        await links.heal(from, to);
      }
    },
    async heal(from, to) {
      await Promise.all([healKernel(from, to), links.heal(from, to)]);
    },
    packet: (from, to, effects) =>
      changeKernel(`loss ${from} ${to}`, effects !== null, kernel.packet(from, to, effects)),
    delay: (...args) => links.delay(...args),
    bandwidth: (...args) => links.bandwidth(...args),
    holdAfter: (limit) => links.holdAfter(limit),
    holdCatchUp: (...args) => links.holdCatchUp(...args),
    async counters(wanted) {
      const ofRelay = ["delayedBytes", "throttledBytes"];
      if (wanted?.includes("passedBytes") && !usesUdp()) ofRelay.push("passedBytes");
      if (wanted?.every((counter) => ofRelay.includes(counter))) {
        return links.counters();
      }

      // Without a fault, the kernel counts only what passes.
      const filtered =
        wanted === undefined || wanted.includes("passedBytes") || resting === null
          ? await readKernel()
          : resting;
      return (await links.counters()).map((relayed) => {
        const own = filtered.find(({ from, to }) => from === relayed.from && to === relayed.to);
        if (own === undefined) return relayed;
        return {
          ...own,
          heldBytes: own.heldBytes + relayed.heldBytes,
          heldConnections: own.heldConnections + relayed.heldConnections,
          delayedBytes: relayed.delayedBytes,
          throttledBytes: relayed.throttledBytes,
        };
      });
    },
  };
}
