/** Runs simulated clusters with many seeds, and checks properties of their histories. */

import {
  checkConvergence,
  checkStaleness,
  isOpEvent,
  type Json,
  type Operation,
  pairEvents,
} from "../../../../../checker/index.js";
import {
  type ClusterSimulationConfig,
  type ClusterSimulationResult,
  simulateCluster,
} from "../hunt/simulate-cluster.js";
import { isLinearizable, registerOps } from "./linearizable.js";

export { DELETES, WITHOUT_KILLS } from "../hunt/bug-simulations.js";

export type Simulated = ClusterSimulationConfig;
export type Property = (run: ClusterSimulationResult) => boolean;

export interface Seeds {
  readonly held: readonly number[];
  readonly failed: readonly number[];
  readonly counts: { readonly [what: string]: number };
}

/** Runs the seeds 1 to `runs`, and returns which of them have the property. */
export async function seedsWhere(
  runs: number,
  simulated: Simulated,
  holds: Property,
): Promise<Seeds> {
  const [held, failed]: [number[], number[]] = [[], []];
  const counts: { [what: string]: number } = {};
  for (let seed = 1; seed <= runs; seed++) {
    const run = await simulateCluster({ ...simulated, seed });
    (holds(run) ? held : failed).push(seed);
    for (const [what, n] of Object.entries(run.counts)) counts[what] = (counts[what] ?? 0) + n;
  }
  return { held, failed, counts };
}

/** Returns the first seed whose run does not have the property, or null if there is none. */
export async function firstWithout(
  runs: number,
  simulated: Simulated,
  holds: Property,
): Promise<number | null> {
  for (let seed = 1; seed <= runs; seed++) {
    if (!holds(await simulateCluster({ ...simulated, seed }))) return seed;
  }
  return null;
}

/** Five nodes and six keys, as most tests of quorum mode need them. */
export const FIVE_NODES = {
  nodes: 5,
  workload: { keys: 6, mix: { read: 0.5, write: 0.5, cas: 0 } },
  faults: "none",
} as const;

/** Uses the slow check of this folder, which also checks the mismatches of cas operations. */
export const linearizable: Property = ({ events }) => isLinearizable(registerOps(events));

/** Whether all nodes have the same data in the end. */
export const agree: Property = ({ events }) => {
  const dumps = new Map<string, string>();
  for (const event of events) {
    if (!isOpEvent(event) || event.f !== "dump" || event.type !== "ok") continue;
    const held = Object.entries(event.value as { readonly [key: string]: Json });
    dumps.set(event.node!, JSON.stringify(held.sort(([a], [b]) => (a < b ? -1 : 1))));
  }
  return new Set(dumps.values()).size === 1;
};

/** Whether the last operation of every client succeeds, after all faults have ended. */
export const progresses: Property = ({ events, clients }) => {
  const last = new Map<number, string>();
  for (const event of events) {
    if (isOpEvent(event) && !["dump", "probe"].includes(event.f) && event.type !== "invoke") {
      last.set(event.process % clients, event.type);
    }
  }
  return [...last.values()].every((type) => type === "ok");
};

/** Whether the replicas of every key agree and no acknowledged write is lost. */
export const converges =
  (replicas?: number): Property =>
  ({ events }) => {
    const { status, details } = checkConvergence(pairEvents(events), { replicas });
    return status === "valid" && details.lost.length === 0;
  };

/** Whether every read returns a value that was not already replaced when it began. */
export const fresh: Property = ({ events }) =>
  checkStaleness(pairEvents(events)).status === "valid";

/**
 * Whether every read returns the latest write that was acknowledged before it began, or a newer
 * one. Weaker than `fresh`: a read may miss an unacknowledged write that an earlier read returned.
 * For runs without deletes and cas.
 */
export const seesAcknowledged: Property = ({ events }) => {
  const { operations } = pairEvents(events);
  const writes = operations.filter(({ f, type }) => f === "write" && type !== "fail");
  const endOf = (key: string | null, value: Json): number => {
    if (value === null) return -1;
    const write = writes.find((each) => each.key === key && each.value === value);
    return write?.type === "ok" && write.completed !== null
      ? write.completed
      : Number.POSITIVE_INFINITY;
  };
  return operations.every((read) => {
    if (read.f !== "read" || read.type !== "ok") return true;
    const end = endOf(read.key, read.result);
    const isMissed = (write: Operation): boolean =>
      write.key === read.key &&
      write.type === "ok" &&
      write.completed! < read.invoked &&
      end < write.invoked;
    return !writes.some(isMissed);
  });
};

/** The replies of all nodes to a health request, some time after the run. */
export function healthsOf({ simulation, nodes }: ClusterSimulationResult): readonly Json[] {
  simulation.runUntil(simulation.nowMs + 3000);
  return nodes.map((node) => simulation.health(node));
}

/** The state of one node: key -> [value]. */
export type Dump = { readonly [key: string]: readonly Json[] };

/** Whether the node holds all appends of each transaction, or none of them. */
export function isAtomic(
  events: readonly { readonly type: string; readonly value?: Json }[],
  dump: Dump,
): boolean {
  return events
    .filter(({ type, value }) => type === "invoke" && Array.isArray(value))
    .map(({ value }) => (value as [string, string, Json][]).filter(([f]) => f === "append"))
    .every((appends) => {
      const held = appends.filter(([, key, value]) =>
        (dump[key]?.[0] as Json[] | undefined)?.includes(value),
      );
      return held.length === 0 || held.length === appends.length;
    });
}
