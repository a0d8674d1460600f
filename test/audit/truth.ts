/**
 * Runs a scenario, and notes what really happens by looking into the simulator. Looking changes
 * nothing in the run. All times are in milliseconds, on the clock of the history.
 */

import type { HistoryEvent, Json, OpEvent } from "../../checker/history/event.js";
import { type Completion, overrideClient } from "../../src/core/client.js";
import type { ClusterClients } from "../../src/core/database.js";
import type { TestSpec } from "../../src/core/test-spec.js";
import type { HistoryWriter } from "../../src/result/directory/history-writer.js";
import { createCore } from "../../src/store/reference/server/create-core.js";
import type { Core, Members } from "../../src/store/reference/server/protocol/protocol.js";
import type { SimulatedCluster } from "../../src/store/reference/simulated-cluster.js";
import { simulateEvents, storeOf } from "../store/reference/simulate.js";
import { planScenario, type Scenario } from "./scenario.js";

/** A part of the run, by the indexes of events and by time. */
export interface Span {
  from: number;
  to: number;
  fromMs: number;
  toMs: number;
}

/** A span in which no node and no link changed its state. */
export interface Period extends Span {
  readonly down: readonly string[];
  readonly paused: readonly string[];
  /** The nodes that cannot talk with a majority. */
  readonly "cut off": readonly string[];
  readonly hasCutLink: boolean;
}

/** An operation of a client, from its invocation to its completion. */
export interface Request extends Span, Pick<OpEvent, "f" | "key" | "type" | "value" | "error"> {
  /** The values that a read returned. There are several only if the store keeps siblings. */
  readonly results: readonly Json[];
  readonly isWrite: boolean;
  readonly asked: string;
  readonly answeredBy: string;
}

export interface Trial extends Span {
  readonly name: string;
  readonly family: string;
  readonly isWalk?: boolean;
  /** The part before the recovery and the read-back. */
  readonly load: Span;
}

/** The values of each key on each running node, at the event `at`. */
export interface Snapshot {
  readonly at: number;
  readonly replicas: readonly { readonly [key: string]: readonly Json[] }[];
  /** The same, a moment earlier, when kvtest last asked for the state of a node. */
  readonly whenAsked: Snapshot["replicas"];
}

interface Observations {
  readonly periods: Period[];
  /** There is a snapshot for each time that kvtest finished a comparison of the replicas. */
  readonly snapshots: Snapshot[];
  /** Each time that a node became the leader, with the first event at which it led. */
  readonly elections: { readonly node: string; readonly at: number }[];
  /** The spans in which a cluster that has had a leader had none that was running. */
  readonly vacancies: Span[];
  /** The acknowledged requests that kvtest sent outside of the history. */
  readonly probes: { readonly request: string; readonly node: string; readonly atMs: number }[];
  readonly stall: Pick<Span, "fromMs" | "toMs">;
}

export interface Truth extends Observations {
  readonly scenario: Scenario;
  readonly test: TestSpec;
  readonly events: readonly HistoryEvent[];
  readonly requests: readonly Request[];
  readonly trials: readonly Trial[];
}

export const contains = ({ from, to }: Span, index: number): boolean => from <= index && index < to;

export const overlap = (a: Span, b: Span): boolean => a.from < b.to && b.from < a.to;

export async function observeRun(scenario: Scenario): Promise<Truth> {
  const resolved = planScenario(scenario);
  const { protocol, bug } = storeOf(resolved.test);
  const stall = { fromMs: Infinity, toMs: Infinity };
  const seen: Observations = {
    periods: [],
    snapshots: [],
    elections: [],
    vacancies: [],
    probes: [],
    stall,
  };

  const cores = new Map<string, Core>();
  const keepCore = (members: Members): Core => {
    cores.set(members.self, createCore(protocol, { ...members, bug }));
    return cores.get(members.self)!;
  };
  const events = await simulateEvents(resolved, {
    network: { createCore: keepCore },
    wrap(clients, history, _, cluster) {
      const run = { scenario, cluster, history, seen, nodes: resolved.test.nodes };
      watchFaults(run);
      watchNodes(run, cores);
      stallKvtest(run);
      return watchProbes(run, routeClients(run, clients));
    },
  });

  const requests = listRequests(events);
  return { ...seen, scenario, test: resolved.test, events, requests, trials: listTrials(events) };
}

interface Run {
  readonly scenario: Scenario;
  readonly nodes: readonly string[];
  readonly cluster: SimulatedCluster;
  readonly history: HistoryWriter;
  readonly seen: Observations;
}

/** Begins a new period whenever the simulator changes a node or a link. */
function watchFaults({ cluster: { simulation }, history, nodes, seen }: Run): void {
  const { links } = simulation;
  const countReachable = (node: string): number =>
    nodes.filter((peer) => !links.isCut(node, peer) && !links.isCut(peer, node)).length;

  for (const method of ["crash", "start", "pause", "resume", "cut", "heal"] as const) {
    const change: (node: string, peer: string) => void = simulation[method].bind(simulation);
    simulation[method] = (node?: string, peer?: string) => {
      change(node!, peer!);

      const nowMs = history.now() / 1e6;
      Object.assign(seen.periods.at(-1) ?? {}, { to: history.events, toMs: nowMs });
      seen.periods.push({
        from: history.events,
        to: Infinity,
        fromMs: nowMs,
        toMs: Infinity,
        down: nodes.filter((one) => !simulation.isUp(one)),
        paused: nodes.filter((one) => simulation.isPaused(one)),
        "cut off": nodes.filter((one) => 2 * countReachable(one) <= nodes.length),
        hasCutLink: nodes.some((one) => countReachable(one) < nodes.length),
      });
    };
  }
}

/** Reads the roles and the data of the nodes from their memory. */
function watchNodes({ cluster, history, nodes, seen }: Run, cores: Map<string, Core>): void {
  const { simulation } = cluster;
  const readData = (node: string) => {
    const now = { nowMs: simulation.nowMs, clockMs: 0 };
    const input = { kind: "request", id: -1, request: { op: "dump" }, ...now } as const;
    const { reply } = cores
      .get(node)!
      .step(input)
      .find((effect) => effect.kind === "reply")!;
    return structuredClone(reply.ok && reply.value) as Snapshot["replicas"][number];
  };

  const terms = new Map<string, number | undefined>();
  let wasLed = false;
  let vacancy: Span | null = null;
  let whenAsked: Snapshot["replicas"] = [];
  history.listen(({ f, type, index: at, time }) => {
    const running = nodes.filter((node) => simulation.isUp(node));
    if (f === "dump" && type === "invoke") whenAsked = running.map(readData);
    if (f === "replicas") seen.snapshots.push({ at, whenAsked, replicas: running.map(readData) });

    let isLed = false;
    for (const node of nodes) {
      const { role, term } = (simulation.health(node) ?? {}) as { role?: string; term?: number };
      const led = role === "leader" ? term : undefined;
      if (led !== undefined && led !== terms.get(node)) seen.elections.push({ node, at });
      terms.set(node, led);
      isLed ||= role === "leader" && simulation.isUp(node) && !simulation.isPaused(node);
    }

    wasLed ||= isLed;
    if (isLed || !wasLed) {
      vacancy = null;
    } else if (vacancy === null) {
      vacancy = { from: at, to: at, fromMs: time / 1e6, toMs: time / 1e6 };
      seen.vacancies.push(vacancy);
    } else {
      Object.assign(vacancy, { to: at, toMs: time / 1e6 });
    }
  });
}

/** Holds back the timers of kvtest and the replies to it during the stall. The nodes go on. */
function stallKvtest({ scenario, cluster: { time }, history, seen: { stall } }: Run): void {
  if (scenario.stall === null) return;

  const { afterMs, forMs } = scenario.stall;
  history.listen((event) => {
    if (!("fault" in event) || stall.fromMs !== Infinity) return;
    stall.fromMs = event.time / 1e6 + afterMs;
    stall.toMs = stall.fromMs + forMs;
  });

  const after = time.after.bind(time);
  time.after = (ms, action) => {
    let cancel = after(ms, () => {
      const nowMs = history.now() / 1e6;
      if (stall.fromMs < nowMs && nowMs < stall.toMs) cancel = after(stall.toMs - nowMs, action);
      else action();
    });
    return () => cancel();
  };
}

/**
 * Makes each client talk to its home node. A node that forwards uses its own links, and answers in
 * its own name. After a redirect, the client reaches the other node by itself.
 */
function routeClients({ scenario, cluster }: Run, clients: ClusterClients): ClusterClients {
  const { routing } = scenario;
  if (routing === "direct") return clients;

  const { simulation, time } = cluster;
  const isRunning = (node: string): boolean => simulation.isUp(node) && !simulation.isPaused(node);
  const open: ClusterClients["open"] = (node, mapping) => {
    const client = clients.open(node, mapping, routing === "forward" ? node : undefined);
    return overrideClient(client, {
      nodeFor: () => node,
      async invoke(op, index): Promise<Completion> {
        if (!isRunning(node)) {
          await new Promise<void>((resolve) => void time.after(10, resolve));
          return { type: "fail", value: op.value, node, error: "unreachable: no connection" };
        }

        const answer = await client.invoke(op, index);
        if (answer.node === node) return answer;
        if (routing === "redirect") return { ...answer, node, redirectedTo: answer.node };
        if (isRunning(node)) return { ...answer, node };
        return { type: "info", value: op.value, node, error: "reset: connection closed" };
      },
    });
  };
  return { ...clients, serving: "each", open };
}

function watchProbes({ history, seen }: Run, clients: ClusterClients): ClusterClients {
  const open: ClusterClients["open"] = (...address) => {
    const client = clients.open(...address);
    return overrideClient(client, {
      async invoke(op, index) {
        const answer = await client.invoke(op, index);
        if (index === undefined && answer.type === "ok") {
          const node = answer.redirectedTo ?? answer.node;
          seen.probes.push({ request: JSON.stringify(op), node, atMs: history.now() / 1e6 });
        }
        return answer;
      },
    });
  };
  return { ...clients, open };
}

/** The span from one event to another, which is endless without the second. */
export const spanEvents = (first: HistoryEvent, last: HistoryEvent | undefined): Span => ({
  from: first.index,
  to: last?.index ?? Infinity,
  fromMs: first.time / 1e6,
  toMs: (last?.time ?? Infinity) / 1e6,
});

function listRequests(events: readonly HistoryEvent[]): readonly Request[] {
  const requests: Request[] = [];
  const invocations = new Map<number, OpEvent>();
  for (const event of events) {
    if (event.process === "nemesis" || event.f === "dump" || event.f === "probe") continue;
    if (event.type === "invoke") {
      invocations.set(event.process, event);
      continue;
    }

    const invocation = invocations.get(event.process)!;
    const { f, key, value } = invocation;
    const steps = f === "txn" ? (value as string[][]).map(([step]) => step!) : [f];
    requests.push({
      ...spanEvents(invocation, event),
      f,
      key,
      value,
      type: event.type,
      error: event.error,
      results: event.siblings?.length ? event.siblings : [event.value],
      isWrite: steps.some((step) => !["read", "r", "rp", "scan", "poll"].includes(step)),
      asked: event.node!,
      answeredBy: event.redirectedTo ?? event.node!,
    });
  }
  return requests;
}

function listTrials(events: readonly HistoryEvent[]): readonly Trial[] {
  return events
    .filter(({ f }) => f === "trial")
    .map((start) => {
      const spanUntil = (name: string): Span =>
        spanEvents(
          start,
          events.find(({ f, index }) => f === name && index > start.index),
        );
      const {
        name,
        family = name,
        isWalk,
      } = start.value as { name: string; family?: string; isWalk?: boolean };
      return { ...spanUntil("trial"), name, family, isWalk, load: spanUntil("reverted") };
    });
}
