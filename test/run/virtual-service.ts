/**
 * Runs kvtest in virtual time against a service in memory, by default with one node. Its clients
 * reach it over links that faults can hit.
 */

import { expect } from "vitest";
import type { LinkCounters, Network, System } from "../../nemesis/system.js";
import type { Time } from "../../nemesis/time.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { loadDatabase } from "../../src/config/load.js";
import { withOptions } from "../../src/config/options.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import type { StartContext } from "../../src/core/database.js";
import { completeObserver, type Measurements, type RunObserver } from "../../src/core/observer.js";
import type { GivenOptions } from "../../src/core/option.js";
import { nameNodes } from "../../src/core/test-spec.js";
import type { KnownDefect } from "../../src/core/traits.js";
import type { MakeRoom, PickTrial, Trial } from "../../src/core/trial.js";
import type { Workload } from "../../src/core/workload/workload.js";
import { run } from "../../src/run/run.js";
import { connectClients, type DefinedDatabase } from "../../src/store/database/create-database.js";
import { type DatabaseClient } from "../../src/store/database/definition.js";
import type { ReachableCluster } from "../../src/store/database/reachable-cluster.js";
import { freshDir } from "../cli/kvtest.js";
import { VirtualTime } from "../nemesis/virtual-time.js";

/** A library's view: its timers, and a call of its node over the links of its client. */
export interface Library {
  readonly time: Time;
  readonly node: string;
  readonly call: <T>(atServer: () => T) => Promise<T>;
  /** Sends a message from the node to another one and back, in no time. False if a link is cut. */
  readonly reaches: (peer: string) => boolean;
}

type Link = { -readonly [field in keyof LinkCounters]: LinkCounters[field] } & {
  isCut: boolean;
  latencyMs: number;
};

export interface Circumstances {
  /** No timer fires between these times, as when the event loop of kvtest stands still. */
  readonly stall?: readonly [fromMs: number, toMs: number];
  /** Default: the trials that the options ask for. */
  readonly trials?: readonly Trial[];
  /** The run has one walk of this mix, in place of the trials that the options ask for. */
  readonly mix?: string;
  /** Gives the trials as a search does. */
  readonly pickTrial?: PickTrial;
  readonly makeRoom?: MakeRoom;
  readonly failFast?: boolean;
  /** The signature of the defect at which the trials end. */
  readonly sought?: string;
  readonly known?: readonly KnownDefect[];
  readonly measured?: Measurements;
  readonly onlyMeasures?: true;
  /** A workload of the user's own. Default: the one that the options name. */
  readonly workload?: Workload;
  /** Further fields of the definition. */
  readonly fields?: object;
  /** What faults can do besides hitting the links. */
  readonly system?: (time: Time) => Partial<System>;
  readonly signal?: AbortSignal;
  readonly restartNodes?: (signal: AbortSignal, time: Time) => Promise<readonly string[]>;
  /** Whether a node is up, and whether the nodes form a cluster. Default: always. */
  readonly health?: Partial<Pick<ReachableCluster, "isResponding" | "isFormed" | "watchExits">>;
  readonly observer?: Partial<RunObserver>;
}

export async function runService(
  client: (library: Library) => DatabaseClient,
  options: GivenOptions,
  {
    stall = [0, 0],
    trials,
    mix,
    pickTrial,
    makeRoom,
    failFast,
    sought,
    known,
    signal,
    measured,
    onlyMeasures,
    fields,
    system,
    observer,
    restartNodes,
    health,
    workload,
  }: Circumstances = {},
) {
  const virtual = new VirtualTime();
  const time: Time = {
    nowMs: () => virtual.nowMs(),
    soon: (action) => virtual.soon(action),
    after: (ms, action) => {
      const dueMs = virtual.nowMs() + ms;
      return virtual.after(
        dueMs > stall[0] && dueMs < stall[1] ? stall[1] - virtual.nowMs() : ms,
        action,
      );
    },
  };
  const links = new Map<string, Link>();
  const linkOf = (from: string, to: string): Link => {
    const counts = { passedBytes: 0, heldBytes: 0, heldConnections: 0, delayedBytes: 0 };
    if (!links.has(from + to)) {
      links.set(from + to, { from, to, isCut: false, latencyMs: 0, ...counts });
    }
    return links.get(from + to)!;
  };
  const travel = async (link: Link): Promise<void> => {
    link.delayedBytes += Number(link.latencyMs > 0);
    await sleep(time, 1 + link.latencyMs);
    for (; link.isCut; await sleep(time, 50)) link.heldBytes++;
  };
  const pass = (link: Link): boolean => {
    link[link.isCut ? "heldBytes" : "passedBytes"]++;
    return !link.isCut;
  };
  const network: Network = {
    cutModes: ["reset"],
    cut: async (from, to) => void (linkOf(from, to).isCut = true),
    heal: async (from, to) => void (linkOf(from, to).isCut = false),
    delay: async (from, to, delay) => void (linkOf(from, to).latencyMs = delay?.latencyMs ?? 0),
    counters: async () => [...links.values()].map((link) => ({ ...link })),
  };
  const nodes = nameNodes(Number(options["nodes"] ?? 1)).map((name) => ({ name }));
  const cluster: ReachableCluster = {
    nodes,
    time,
    system: { targets: nodes, network, ...system?.(time) },
    endpointOf: (name, host = "clients") => ({
      name,
      host,
      port: 1,
      connect: () => expect.unreachable(),
    }),
    restartNodes: restartNodes && ((signal) => restartNodes(signal, time)),
    isResponding: async () => true,
    ...health,
    drive: (work) => virtual.advanceUntil(work),
    killNow: () => undefined,
    stop: async () => undefined,
  };
  const open = ({ host, name: node }: { readonly host: string; readonly name: string }) =>
    client({
      time,
      node,
      async call(atServer) {
        await travel(linkOf(host, node));
        const result = atServer();
        await travel(linkOf(node, host));
        return result;
      },
      reaches: (peer) => [linkOf(node, peer), linkOf(peer, node)].every(pass),
    });
  const out = freshDir();
  const loaded = await loadDatabase(
    {
      name: "library",
      start: { command: "node" },
      network: "proxies",
      client: open,
      scans: true,
      ...fields,
    },
    out,
  );
  if (!loaded.ok) throw new Error(loaded.problems.join("\n"));
  const resolved = requireResolved(
    withOptions(
      { ...loaded.value, workload, checkers: workload?.checkers ?? [] },
      { nodes: "1", seed: "1", rate: "max", ...options },
    ),
  );
  const database = resolved.database as DefinedDatabase;
  const start = (context: StartContext) =>
    virtual.advanceUntil(connectClients(cluster, database.chosen, context));
  const search = mix === undefined ? {} : ({ search: true, trials: [mix] } as const);
  const test = { ...resolved.test, nemesis: { ...resolved.test.nemesis, ...search, onlyMeasures } };
  return run(
    {
      ...resolved,
      test,
      plan: createPlan({ ...resolved, test, ...(trials && { written: trials }) }),
      pickTrial,
      makeRoom,
      database: { ...database, start },
    },
    {
      out,
      failFast,
      sought: sought === undefined ? undefined : { signature: sought },
      known,
      measured,
      mayLackEffects: pickTrial !== undefined,
      allowUntested: false,
      command: "kvtest run",
      signal: signal ?? new AbortController().signal,
      observer: completeObserver(observer),
    },
  );
}

export const sleep = (time: Time, ms: number) =>
  new Promise<void>((resolve) => void time.after(ms, resolve));
