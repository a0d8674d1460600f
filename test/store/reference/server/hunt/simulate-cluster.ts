/**
 * Simulated runs under random faults, which are more frequent than those of the nemesis and also
 * hit a node between two steps. Everything else is the same as in `kvtest run --simulate`. The
 * history depends on the seed only.
 */

import { draw } from "../../../../../checker/base/random.js";
import { type HistoryEvent, isOpEvent } from "../../../../../checker/index.js";
import type { TestSpec } from "../../../../../src/core/test-spec.js";
import { workloads } from "../../../../../src/core/workload/presets.js";
import type { OperationMix } from "../../../../../src/core/workload/register.js";
import type { Workload } from "../../../../../src/core/workload/workload.js";
import type { HistoryWriter } from "../../../../../src/result/directory/history-writer.js";
import { modeOf } from "../../../../../src/store/reference/modes/modes.js";
import type { Members } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type {
  Simulation,
  SimulationOptions,
} from "../../../../../src/store/reference/server/protocol/simulate.js";
import type { ProtocolConfig } from "../../../../../src/store/reference/server/protocol/wire.js";
import type { SimulatedCluster } from "../../../../../src/store/reference/simulated-cluster.js";
import { planReference } from "../../../../config/plan-test.js";
import { simulateEvents } from "../../simulate.js";
import { RandomFaults, type RandomFaultsConfig } from "./random-faults.js";
import { type AnyBugName, loadCreateCore } from "./variants.js";

type RegisterOptions = Omit<NonNullable<Parameters<typeof workloads.register>[0]>, "mix"> & {
  readonly name?: "register" | "unique-register";
  readonly mix?: OperationMix;
};

/** The parameters of a simulation, except for the seed. */
export interface ClusterSimulationConfig {
  readonly protocol: ProtocolConfig;
  /** Number of nodes. Default 3. */
  readonly nodes?: number;
  /** Number of clients. Default 4. */
  readonly clients?: number;
  /**
   * Default: reads, writes and cas of two registers. Options of a register workload may be given
   * alone.
   */
  readonly workload?: RegisterOptions | Workload;
  /** Operations per second of all clients. Default 400. */
  readonly rate?: number;
  /** Duration of the client load, in virtual ms. Default 1500. */
  readonly durationMs?: number;
  /** Client timeout per operation, ms. Default 300. */
  readonly timeoutMs?: number;
  /** "none": messages are delayed, but there are no faults. */
  readonly faults?: RandomFaultsConfig | "none";
  readonly network?: Partial<SimulationOptions>;
  /** Mean time between membership changes, ms. Absent: none. */
  readonly changeEveryMs?: number;
  /** Mean time between jumps of a node's wall clock, ms. Absent: none. */
  readonly jumpEveryMs?: number;
  /** Called before the clients start, to schedule actions of its own. */
  readonly prepare?: (simulation: Simulation) => void;
}

export interface ClusterSimulationOptions extends ClusterSimulationConfig {
  readonly seed: number;
  readonly bug?: AnyBugName;
}

export interface ClusterSimulationResult {
  readonly events: readonly HistoryEvent[];
  /** Number of operations by result ("write partial"), of faults, and of membership changes. */
  readonly counts: { readonly [what: string]: number };
  readonly nodes: readonly string[];
  /** Number of clients. Process p belongs to client p modulo this number. */
  readonly clients: number;
  /** The cluster after the run. */
  readonly simulation: Simulation;
}

/** Values are unique, so that a history allows few explanations. */
const REGISTERS = {
  keys: 2,
  // The hunts are tuned for keys that are never replaced.
  opsPerKey: 1e9,
  mix: { read: 0.5, write: 0.3, cas: 0.2 },
};

/**
 * Greatest probability that a message is lost, and that it is duplicated, while there are faults.
 */
const MESSAGE_FAULT_RATE = 0.1;

export async function simulateCluster(
  options: ClusterSimulationOptions,
): Promise<ClusterSimulationResult> {
  const { protocol, seed, bug, faults = {}, workload: given = {} } = options;
  const workload = isWorkload(given) ? given : createRegisters(given, protocol);
  const resolved = planReference(
    { mode: protocol.mode, nodes: options.nodes ?? 3, simulate: true },
    seed,
  );
  const counts: { [what: string]: number } = {};
  const count = (what: string): void => void (counts[what] = (counts[what] ?? 0) + 1);
  const rate = faults === "none" ? 0 : MESSAGE_FAULT_RATE;
  const durationMs = options.durationMs ?? 1500;
  const test: TestSpec = {
    ...resolved.test,
    workload: { ...resolved.test.workload, name: workload.name, check: workload.check ?? null },
    concurrency: options.clients ?? 4,
    timeLimitMs: durationMs,
    rate: options.rate ?? 400,
    timeoutMs: options.timeoutMs ?? 300,
    nemesis: { faults: [], partitions: [] },
    expectedChecks: [],
  };
  let simulation: Simulation | null = null;
  const prepare = (cluster: SimulatedCluster, history: HistoryWriter): void => {
    simulation = cluster.simulation;
    new Disturbance(options, { test, simulation, history, count }).start();
    options.prepare?.(simulation);
  };
  const createCore = await loadCreateCore(bug);
  const network = {
    createCore: (members: Members) => createCore(protocol, members),
    latencyMs: [0.1, 10],
    diskMs: [0.1, 3],
    lossShare: rate * draw(seed, 0, "loss"),
    duplicateShare: rate * draw(seed, 0, "duplicate"),
    ...options.network,
  } as const;
  const events = await simulateEvents(
    // The slow oracles can cope only with one open operation for each client.
    { ...resolved, test, workload: { ...workload, isSessionless: undefined } },
    { network, prepare, store: { nodes: test.nodes, protocol } },
  );
  for (const event of events) {
    if (!isOpEvent(event) || event.type === "invoke") continue;
    count(`${event.f} ${event.error?.replace(/:.*/s, "") ?? "ok"}`);
  }
  return { events, counts, nodes: test.nodes, clients: test.concurrency, simulation: simulation! };
}

const isWorkload = (given: RegisterOptions | Workload): given is Workload => "generator" in given;

function createRegisters({ name, ...given }: RegisterOptions, protocol: ProtocolConfig): Workload {
  const options = {
    ...REGISTERS,
    ...given,
    ...(modeOf(protocol).cas === "none" && { cas: false }),
  };
  return name === "register" ? workloads.register(options) : workloads.uniqueRegister(options);
}

interface DisturbanceContext {
  readonly test: TestSpec;
  readonly simulation: Simulation;
  readonly history: HistoryWriter;
  readonly count: (what: string) => void;
}

/**
 * The random faults, membership changes and clock jumps of a simulation. They end with the client
 * load.
 */
class Disturbance {
  readonly #options: ClusterSimulationOptions;
  readonly #context: DisturbanceContext;
  #draws = 0;
  #faults = 0;

  constructor(options: ClusterSimulationOptions, context: DisturbanceContext) {
    this.#options = options;
    this.#context = context;
  }

  start(): void {
    const { faults = {}, changeEveryMs, jumpEveryMs } = this.#options;
    const { test, simulation: sim, count } = this.#context;
    const { nodes, timeLimitMs: durationMs } = test;
    if (changeEveryMs !== undefined) {
      this.#every(changeEveryMs, "change", () => this.#changeMembers());
    }
    if (jumpEveryMs !== undefined) this.#every(jumpEveryMs, "jump", () => this.#jumpClock());
    if (faults !== "none") {
      const draws = (label: string): number => this.#draw(label);
      const onBegin = this.#recordFault.bind(this);
      const random = new RandomFaults({
        sim,
        nodes,
        durationMs,
        draw: draws,
        count,
        onBegin,
        ...faults,
      });
      random.start();
      sim.after(durationMs, () => random.repairAll());
    }
    sim.after(durationMs, () => sim.stopMessageLoss());
  }

  #changeMembers(): void {
    const { test, simulation: sim, count } = this.#context;
    const change = this.#draw("add") < 0.5 ? "add" : "remove";
    const node = this.#pick("member", test.nodes);
    for (const receiver of test.nodes) {
      if (!sim.isUp(receiver)) continue;
      sim.request(receiver, { op: "voters", change, node }, (reply) =>
        count(`${change} ${reply.ok ? "ok" : reply.error}`),
      );
    }
  }

  #jumpClock(): void {
    this.#context.count("jump");
    this.#context.simulation.jumpClock(
      this.#pick("clock", this.#context.test.nodes),
      2000 * this.#draw("by") - 1000,
    );
  }

  #every(meanMs: number, label: string, action: () => void): void {
    const { simulation: sim, test } = this.#context;
    sim.after(2 * meanMs * this.#draw(`${label} when`), () => {
      if (sim.nowMs >= test.timeLimitMs) return;
      action();
      this.#every(meanMs, label, action);
    });
  }

  /** Records the begin of a fault. The returned function records its end. */
  #recordFault(f: string, nodes: readonly string[]): () => void {
    const { history } = this.#context;
    const fault = { id: `f${this.#faults++}`, f, value: { nodes } };
    history.fault({ ...fault, phase: "begin" });
    return () => history.fault({ ...fault, phase: "end" });
  }

  #pick(label: string, from: readonly string[]): string {
    return from[Math.floor(from.length * this.#draw(label))]!;
  }

  #draw(label: string): number {
    return draw(this.#options.seed, this.#draws++, `disturbance ${label}`);
  }
}
