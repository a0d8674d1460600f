/**
 * A cluster of the reference store in a deterministic simulation. It runs the same protocol cores,
 * clients, faults and checkers as a cluster of processes, with a scheduler and virtual time in
 * place of processes, sockets and clocks.
 *
 * All work on the cluster runs inside `drive`, which alternates between one simulated event and the
 * callbacks that it triggered. The same seed and the same work therefore give the same events in
 * the same order.
 */

import { setImmediate as turn } from "node:timers/promises";
import { CLIENTS, type System, type Time } from "../../../nemesis/index.js";
import type { LinkName } from "../../../nemesis/system.js";
import type { KeptLine, TestCluster } from "../../core/test-cluster.js";
import type { Channel, Dial, RequestResult } from "./connection.js";
import { modeOf } from "./modes/modes.js";
import { createCore } from "./server/create-core.js";
import { explainCore } from "./server/protocol/explained-core.js";
import type { BugName } from "./server/protocol/planted-bugs.js";
import { Simulation, type SimulationOptions } from "./server/protocol/simulate.js";
import type { ProtocolConfig, Request } from "./server/protocol/wire.js";
import { createSimulatedSystem } from "./simulated-system.js";

export interface SimulatedClusterOptions {
  readonly nodes: readonly string[];
  readonly protocol: ProtocolConfig;
  readonly seed: number;
  /** Name of a planted bug that all nodes have. */
  readonly bug?: BugName;
  /**
   * Overrides the defaults of the simulation, which model a local network and a solid-state disk.
   */
  readonly network?: Partial<SimulationOptions>;
  /** Default: the nodes log nothing. */
  readonly keepsLogs?: boolean;
}

/** The bounds of the delay of a message, as in a local network. */
const LATENCY_MS = [0.2, 2] as const;
/**
 * How long a client needs to find that a node is down. A client without a rate tries again at once,
 * so with the delay of a message, a short outage would fill the history with thousands of refusals.
 */
const REFUSAL_MS = 5;
/** The bounds of the time of a write, as on a solid-state disk. */
const DISK_WRITE_MS = [0.1, 2] as const;
/**
 * The most events in a row that do not let the work continue. The limit ends a run whose work waits
 * for something that never happens, while timers keep the simulation going.
 */
const IDLE_EVENTS_MAX = 5_000_000;
/** After this many batches of events, the event loop of this process gets a turn. */
const BATCHES_PER_TURN = 1000;

/** The logs are kept in memory, so they end after this many lines of all nodes. */
const LINES_MAX = 500_000;
const LOGS_END = "kvtest: the logs of this simulation are too long, so they end here";

export class SimulatedCluster implements TestCluster {
  readonly nodes: readonly { readonly name: string }[];
  readonly system: System;
  readonly time: Time;
  /** Nodes, links and virtual time, for faults that the nemesis does not know. */
  readonly simulation: Simulation;
  readonly keptLines: KeptLine[] = [];
  readonly #channels = new Map<string, Set<SimulatedChannel>>();
  /**
   * Whether a timer callback has run since the last check. If so, code outside of the simulation may
   * be able to continue.
   */
  #hasWork = false;

  constructor({ nodes, protocol, seed, bug, network, keepsLogs }: SimulatedClusterOptions) {
    this.nodes = nodes.map((name) => ({ name }));
    this.simulation = new Simulation({
      seed,
      nodes,
      createCore: (members) => {
        const core = createCore(protocol, { ...members, bug });
        return keepsLogs ? explainCore(core, (format) => this.#log(members.self, format)) : core;
      },
      latencyMs: LATENCY_MS,
      lossShare: 0,
      duplicateShare: 0,
      diskMs: DISK_WRITE_MS,
      clockSkewMs: 0,
      ...network,
    });

    this.time = {
      nowMs: () => this.simulation.nowMs,
      after: (ms, callback) => this.#after(ms, callback),
      soon: (callback) => process.nextTick(callback),
    };

    const mode = modeOf(protocol);
    this.system = createSimulatedSystem({
      sim: this.simulation,
      nodes,
      leadership: mode.leadership(protocol),
      adminSupport: {
        members: mode.supportsMembershipChange?.(protocol, nodes.length) === true,
        leader: mode.supportsPromotion?.(protocol) === true,
      },
      time: this.time,
      onDown: (node) => this.#resetAll(node),
    });
  }

  readonly dial: Dial = async (node, timeoutMs, from = CLIENTS) => {
    const onClose = (closed: SimulatedChannel): void =>
      void this.#channels.get(node)?.delete(closed);
    const channel = new SimulatedChannel(this.simulation, this.time, { from, to: node }, onClose);
    const channels = this.#channels.get(node) ?? new Set();
    this.#channels.set(node, channels.add(channel));

    const hello = await channel.request({ op: "health" }, timeoutMs);
    if (hello.ok === true) return { kind: "open", connection: channel };
    channel.close();
    return { kind: "unreachable", why: hello.message };
  };

  async isResponding(node: string, timeoutMs: number): Promise<boolean> {
    const opened = await this.dial(node, timeoutMs);
    if (opened.kind !== "open") return false;
    opened.connection.close();
    return true;
  }

  /** A simulated node cannot exit: an exception in its protocol ends the whole run. */
  watchExits(): () => void {
    return () => undefined;
  }

  /** Advances virtual time until the work is done. */
  async drive<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const result = work.finally(() => {
      state.isDone = true;
    });
    // The caller gets the rejection only at the end. Until then it must not count as unhandled.
    result.catch(() => undefined);

    await runPendingCallbacks();
    for (let batches = 1; !state.isDone; batches++) {
      // Without a turn of the event loop, this process would handle no signal or message.
      if (batches % BATCHES_PER_TURN === 0) await turn();
      this.#runUntilWork();
      await runPendingCallbacks();
    }
    return result;
  }

  /** Runs events until one of them may let code outside of the simulation continue. */
  #runUntilWork(): void {
    this.#hasWork = false;
    for (let events = 0; !this.#hasWork; events++) {
      if (!this.simulation.runNext()) {
        throw new Error("deadlock in the simulated run: no event is left, but work is pending");
      }
      if (events > IDLE_EVENTS_MAX) {
        throw new Error(
          `no progress in the simulated run after ${IDLE_EVENTS_MAX.toLocaleString("en")} events`,
        );
      }
    }
  }

  killNow(): void {
    // There are no processes to kill.
  }

  stop(): Promise<void> {
    for (const { name } of this.nodes) this.#resetAll(name);
    return Promise.resolve();
  }

  #log(node: string, format: () => string): void {
    // The nodes start while the simulation is made, at its time 0.
    const atMs = (this.simulation as Simulation | undefined)?.nowMs ?? 0;
    const { length } = this.keptLines;
    if (length < LINES_MAX) this.keptLines.push({ node, atMs, format });
    if (length === LINES_MAX) this.keptLines.push({ node, atMs, format: () => LOGS_END });
  }

  #after(ms: number, callback: () => void): () => void {
    let isCancelled = false;
    this.simulation.after(Math.max(0, ms), () => {
      if (isCancelled) return;
      this.#hasWork = true;
      callback();
    });
    return () => {
      isCancelled = true;
    };
  }

  #resetAll(node: string): void {
    for (const channel of this.#channels.get(node) ?? []) channel.reset();
  }
}

/**
 * A client connection to a simulated node. Replies that arrive after the connection broke are
 * dropped.
 */
class SimulatedChannel implements Channel {
  usable = true;
  readonly #sim: Simulation;
  readonly #time: Time;
  /** The node, and the name under which its links know the client. */
  readonly #link: LinkName;
  readonly #onClose: (channel: SimulatedChannel) => void;
  readonly #pending = new Set<(answer: RequestResult) => void>();

  constructor(
    sim: Simulation,
    time: Time,
    link: LinkName,
    onClose: (channel: SimulatedChannel) => void,
  ) {
    this.#sim = sim;
    this.#time = time;
    this.#link = link;
    this.#onClose = onClose;
  }

  request(request: Request, timeoutMs: number): Promise<RequestResult> {
    return new Promise((resolve) => {
      const end = (answer: RequestResult): void => {
        if (!this.#pending.delete(end)) return;
        cancelTimeout();
        resolve(answer);
      };
      this.#pending.add(end);
      const cancelTimeout = this.#time.after(timeoutMs, () =>
        end({ ok: null, error: "timeout", message: "no answer in time" }),
      );

      const { from, to } = this.#link;
      if (!this.usable || !this.#sim.isUp(to)) {
        this.reset(REFUSAL_MS);
        return;
      }
      // Replies and timeouts are both scheduled on the virtual clock, so that `drive` notices them.
      this.#sim.request(to, request, (reply) => void this.#time.after(0, () => end(reply)), from);
    });
  }

  /**
   * Breaks the connection after the node was killed. Pending requests fail unless the client link
   * is cut.
   */
  reset(afterMs: number = LATENCY_MS[0]): void {
    this.usable = false;
    const notify = (): void => {
      // A reset cannot cross a cut link either. The request then ends with its timeout.
      if (this.#sim.links.isCut(this.#link.to, this.#link.from)) return;
      for (const end of this.#pending) {
        end({ ok: null, error: "reset", message: "connection closed" });
      }
    };
    this.#time.after(afterMs, notify);
    this.#onClose(this);
  }

  close(): void {
    this.usable = false;
    this.#onClose(this);
    for (const end of this.#pending) {
      end({ ok: null, error: "reset", message: "closed by the client" });
    }
  }
}

/**
 * Waits for all callbacks of the latest event. It waits two ticks, since one callback may schedule
 * another. A tick comes after all promise callbacks and costs a tenth of a turn of the event loop.
 */
async function runPendingCallbacks(): Promise<void> {
  await new Promise<void>((resolve) => process.nextTick(resolve));
  await new Promise<void>((resolve) => process.nextTick(resolve));
}
