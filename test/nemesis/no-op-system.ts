/** An example of every fault, and a system on which none of them has an effect. */

import type { Fault } from "../../nemesis/fault.js";
import type { Network, System, Target } from "../../nemesis/system.js";

export const nodes = ["n1", "n2"] as const;
const who = ["n1"];
const links = [{ from: "n1", to: "n2" }];

const nothing = (): Promise<void> => Promise.resolve();
const zero = (): Promise<number> => Promise.resolve(0);

/** Supports every operation, but none has an effect. */
const createNoOpTarget = (name: string): Target => ({
  name,
  kill: nothing,
  setVersion: () => undefined,
  changeAddress: () => Promise.resolve({ from: "10.0.0.1", to: "10.0.0.2" }),
  terminate: nothing,
  start: nothing,
  pause: nothing,
  resume: nothing,
  state: () => Promise.resolve("running"),
  starve: nothing,
  starvedMs: zero,
  setClock: nothing,
  readClock: () => Promise.resolve(Date.now()),
  setDisk: nothing,
  diskHits: zero,
  damage: () => Promise.resolve({ description: null, restore: nothing }),
  wipe: zero,
});

export const FAULTS: readonly Fault[] = [
  { f: "partition", pattern: "one-way", grudge: { n2: ["n1"] } },
  { f: "kill", who },
  { f: "pause", who },
  { f: "delay", links, latencyMs: 50, jitterMs: 0 },
  { f: "bandwidth", links, bytesPerSecond: 10 },
  { f: "packet", links, effects: { loss: 1 } },
  { f: "crash-loop", who, upMs: 5_000, downMs: 5_000 },
  { f: "rolling", who, downMs: 10, gapMs: 10 },
  { f: "starve", who, cpuShare: 0.1 },
  { f: "clock", who, skew: { kind: "bump", offsetMs: 10_000 } },
  { f: "disk", who, failure: { kind: "full" } },
  { f: "damage", who, damage: { kind: "torn" } },
  { f: "wipe", who },
  { f: "remove", who },
  { f: "add", who: ["n3"] },
  { f: "promote", who },
  { f: "upgrade", who },
  { f: "new-address", who },
  { f: "action", name: "nothing", who },
];

/** A network without faults and traffic. */
const noOpNetwork: Network = {
  cut: nothing,
  heal: nothing,
  delay: nothing,
  bandwidth: nothing,
  packet: nothing,
  counters: () =>
    Promise.resolve(
      nodes.flatMap((from) =>
        nodes
          .filter((to) => to !== from)
          .map((to) => ({
            from,
            to,
            passedBytes: 0,
            heldBytes: 0,
            heldConnections: 0,
            delayedBytes: 0,
          })),
      ),
    ),
};

export const createNoOpSystem = (network: Network = noOpNetwork): System => ({
  targets: nodes.map(createNoOpTarget),
  network,
  remove: nothing,
  add: nothing,
  members: () => Promise.resolve(nodes),
  promote: nothing,
  actions: { nothing: { run: () => Promise.resolve(null) } },
  leader: () => Promise.resolve("n2"),
});
