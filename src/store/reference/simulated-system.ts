/** The faults that the nemesis can inject into a simulated cluster. */

import { BUILT_IN_KINDS } from "../../../nemesis/fault.js";
import type {
  FaultKind,
  FaultSupport,
  Network,
  System,
  Target,
  Time,
} from "../../../nemesis/index.js";
import { sampleDelayMs } from "../../../nemesis/network/latency.js";
import { MessageCounter } from "../../../nemesis/network/message-counter.js";
import type { LinkCounters } from "../../../nemesis/system.js";
import { SIMULATED_FAULTS } from "../../core/simulated-faults.js";
import { type AdminClient, createAdminActions } from "./admin.js";
import { latestLeader, leaderTerm } from "./leadership.js";
import type { Leadership } from "./modes/mode.js";
import type { Simulation } from "./server/protocol/simulate.js";
import type { Reply } from "./server/protocol/wire.js";

export interface SimulatedSystemOptions {
  readonly sim: Simulation;
  readonly nodes: readonly string[];
  readonly leadership: Leadership;
  /** Whether members can be added and removed, and leaders promoted. */
  readonly adminSupport: { readonly members: boolean; readonly leader: boolean };
  readonly time: Time;
  /** Called when a node was killed, to break its connections. */
  readonly onDown: (node: string) => void;
}

/**
 * The faults that `createSimulatedSystem` will support. `more` lists those of remove, add and
 * promote that the mode offers.
 */
export const describeSimulatedSupport = ({
  hasLeader,
  more,
}: {
  readonly hasLeader: boolean;
  readonly more: readonly FaultKind[];
}): FaultSupport => ({
  kinds: BUILT_IN_KINDS.filter((kind) => SIMULATED_FAULTS.includes(kind) || more.includes(kind)),
  hasLeader,
  countsMessages: true,
  diskFailures: ["slow"],
});

export function createSimulatedSystem(options: SimulatedSystemOptions): System {
  const { sim, nodes, leadership, adminSupport, onDown } = options;
  return {
    targets: nodes.map((name) => createTarget(sim, name, onDown)),
    network: createNetwork(options),
    ...(leadership === "none" ? {} : { leader: async () => findLeader(sim, nodes, leadership) }),
    ...createAdminActions(createAdminClient(options), adminSupport),
  };
}

/** Creates a client whose administrative requests take the same path as requests of clients. */
function createAdminClient({ sim, nodes, time }: SimulatedSystemOptions): AdminClient {
  return {
    runningNodes: () => nodes.filter((node) => sim.isUp(node)),
    request: (node, request, timeoutMs) =>
      new Promise((resolve) => {
        // Replies and timeouts are both scheduled on the virtual clock, so their order is
        // deterministic.
        const cancelTimeout = time.after(timeoutMs, () => resolve(null));
        const onReply = (reply: Reply): void => {
          cancelTimeout();
          time.after(0, () => resolve(reply));
        };
        if (!sim.isUp(node) || request.op === "delay") resolve(null);
        else if (request.op === "promote") sim.promote(node, onReply);
        else sim.request(node, request, onReply);
      }),
    time,
  };
}

function findLeader(
  sim: Simulation,
  nodes: readonly string[],
  leadership: Exclude<Leadership, "none">,
): string | null {
  if (leadership !== "elected") return leadership.always;
  return latestLeader(nodes.map((name) => ({ name, term: leaderTerm(sim.health(name)) })));
}

function createTarget(sim: Simulation, name: string, onDown: (node: string) => void): Target {
  const kill = async (): Promise<void> => {
    sim.crash(name);
    onDown(name);
  };
  return {
    name,
    kill,
    // A simulated node has no graceful shutdown, so terminating it kills it.
    terminate: kill,
    async start() {
      sim.start(name);
    },
    async pause() {
      sim.pause(name);
    },
    async resume() {
      sim.resume(name);
    },
    async state() {
      if (!sim.isUp(name)) return "gone";
      return sim.isPaused(name) ? "stopped" : "running";
    },
    diskFailures: ["slow"],
    async setDisk(failure) {
      sim.slowDisk(name, failure?.kind === "slow" ? failure.delayMs : 0);
    },
    async diskHits() {
      return sim.countDelayedWrites(name);
    },
    async wipe() {
      return sim.wipe(name);
    },
  };
}

function createNetwork({ sim, nodes, time }: SimulatedSystemOptions): Network {
  /** The links that faults have cut. They stay cut when held messages are released. */
  const cut = new Set<string>();
  let isHolding = false;
  const areNodes = (from: string, to: string): boolean =>
    nodes.includes(from) && nodes.includes(to);
  const update = (from: string, to: string): void => {
    if (cut.has(`${from} ${to}`) || (isHolding && areNodes(from, to))) sim.cut(from, to);
    else sim.heal(from, to);
  };

  const counter = new MessageCounter(
    () => time.nowMs(),
    (mustHold) => {
      if (mustHold === isHolding) return;
      isHolding = mustHold;
      for (const from of nodes) for (const to of nodes) if (from !== to) update(from, to);
    },
  );
  sim.links.onPassed = (from, to) => {
    if (areNodes(from, to)) counter.count(from, to);
  };

  return {
    async cut(from, to) {
      cut.add(`${from} ${to}`);
      update(from, to);
    },
    async heal(from, to) {
      cut.delete(`${from} ${to}`);
      update(from, to);
    },
    holdAfter: (limit) => counter.holdAfter(limit),
    async delay(from, to, latency) {
      const fault = latency && { extraMs: (draw: () => number) => sampleDelayMs(latency, draw) };
      sim.links.setFault(from, to, "delay", fault);
    },
    async packet(from, to, effects) {
      sim.links.setFault(from, to, "packet", effects);
    },
    async counters() {
      return sim.links.counts().map(
        ({ heldMessages, ...counts }): LinkCounters => ({
          ...counts,
          // Simulated nodes have no connections. Their equivalent is a message that was held back.
          heldConnections: heldMessages,
        }),
      );
    },
  };
}
