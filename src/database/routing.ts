/**
 * Sends reads and writes to the nodes that accept them.
 *
 * The home of a client is the node to which it is assigned. kvtest finds the nodes that accept
 * requests with probes: reads and writes of its own keys, outside of the history.
 */

import { isReadOnlyTxn } from "../../checker/base/micro-op.js";
import type { ErrorName } from "../../checker/history/outcome.js";
import { listKinds } from "../../checker/run/services.js";
import { effectsOf } from "../../checker/run/tested.js";
import type { AbsentNodes } from "../../nemesis/absent-nodes.js";
import type { Time } from "../../nemesis/time.js";
import { type Client, type Completion, overrideClient, UNKNOWN_NODE } from "../core/client.js";
import type { ClusterClients } from "../core/database.js";
import type { TestSpec } from "../core/test-spec.js";
import { PROBE_PREFIX } from "../run/prober.js";
import type { Invocation } from "../workload/generator.js";
import { microOpMapping } from "../workload/micro-ops.js";
import type { TxnMapping } from "../workload/workload.js";
import { type DatabaseDefinition, listOperations } from "./definition.js";
import { OPERATIONS } from "./templates/template.js";

interface Outage extends AbsentNodes {
  readonly isOver: boolean;
}

interface RoutingOptions {
  readonly definition: DatabaseDefinition;
  readonly test: TestSpec;
  /** The nodes that accepted writes in the smoke test, if there was one. */
  readonly writers: readonly string[];
  readonly time: Time;
  /** Opens a client that follows no redirect. */
  readonly openAt: ClusterClients["open"];
  /** The leader that the definition reports. */
  readonly findLeader: () => Promise<string | null>;
  readonly warn: (text: string) => void;
}

/**
 * Sends writes to the nodes that accept them. Reads stay on a client's own node, unless the
 * definition sends them to the leader.
 */
export function routeClients(clients: ClusterClients, options: RoutingOptions): ClusterClients {
  const { definition, test, writers, time } = options;
  const { homes, open } = clients;
  const hasFollowers = writers.length > 0 && writers.length < homes.length;
  const { clientNodes } = definition;
  const usualWriteNodes = hasFollowers || clientNodes === "leader" ? "leader" : null;
  const { writeNodes = usualWriteNodes } = definition;
  if (writeNodes === null) return clients;
  if (hasFollowers && definition.writeNodes === undefined && clientNodes !== "leader") {
    options.warn(
      `only ${writers.join(", ")} accepted writes, so they go to the nodes that do (writeNodes: leader)`,
    );
  }

  const operations = listOperations(definition);
  const probe = (f: "read" | "write", node: string, openClient = open): Promise<Completion> => {
    const key = `${PROBE_PREFIX}R${homes.indexOf(node)}`;
    const value = f === "write" ? 1 : null;
    const isTxn = !operations.includes(f);
    const op = isTxn ? { f: "txn", key: null, value: [[f[0]!, key, value]] } : { f, key, value };
    const client = openClient(node, isTxn ? microOpMapping : null);
    return client.invoke({ ...op, process: -1, time: 0 }).finally(() => client.close());
  };
  const succeeds = async (f: "read" | "write", node: string) =>
    (await probe(f, node)).type === "ok";

  const follow = (accepts: (node: string) => Promise<boolean>): Route =>
    routeByProbes(homes, { first: writers, time }, accepts);
  const routeWrite =
    writeNodes === "leader"
      ? follow((node) => succeeds("write", node))
      : routeAmong(writeNodes, test.nodes);
  const outages: Outage[] = [];
  const leads =
    clientNodes === "leader" && (operations.includes("write") || operations.includes("transact"))
      ? createLeaderCheck(homes, { ...options, outages }, (node) =>
          probe("write", node, options.openAt),
        )
      : null;
  const routeRead: Route =
    leads === null
      ? (home) => home
      : follow(async (node) => (await succeeds("read", node)) && leads(node));

  const isRead = ({ f, value }: Invocation, mapping: TxnMapping | null): boolean => {
    if (test.workload.operations !== undefined) return test.workload.operations[f] === "read";
    return mapping === null ? !effectsOf(f, value).writes : isReadOnlyTxn(mapping.steps(f, value));
  };
  return {
    ...clients,
    openDirect: open,
    noteOutage(absent) {
      const outage = { ...absent, isOver: false };
      outages.push(outage);
      return () => void (outage.isOver = true);
    },
    ...(writeNodes !== "leader" && writeNodes.length > 1 && { writing: writeNodes }),
    open: (home, mapping, name) =>
      createRoutedClient(
        home,
        (op) => (isRead(op, mapping) ? routeRead : routeWrite)(home),
        (node) =>
          leads === null
            ? open(node, mapping, name)
            : keepReadsOfLeader(open(node, mapping, name), leads, (op) => isRead(op, mapping)),
      ),
  };
}

/**
 * Whether kvtest decides which node gets this kind of request. If the client decides, kvtest
 * claims nothing about single nodes.
 */
export function addressesNode(
  { clientChoosesNode, shell, client }: DatabaseDefinition,
  f: string,
): boolean {
  if (clientChoosesNode !== undefined) return !clientChoosesNode;

  const program =
    typeof client === "object" ? [client.command, ...(client.args ?? [])].join(" ") : undefined;
  const request = OPERATIONS.find((name) => name === f);
  const command = program ?? (request && shell?.[request]?.run);
  return command === undefined || /\{(?:host|port)\}/.test(command);
}

/** Whether the definition can read the state of a chosen node. */
export const canDumpNodes = (definition: DatabaseDefinition): boolean =>
  listOperations(definition).includes("dump") && addressesNode(definition, "dump");

/** Removes the node from the operations whose client chooses its node itself. */
export function forgetUnaddressedNodes(
  clients: ClusterClients,
  definition: DatabaseDefinition,
): ClusterClients {
  if (OPERATIONS.every((f) => addressesNode(definition, f))) return clients;

  const nameNode = (op: Invocation, node: string): string => {
    const kind = listKinds(op)[0]!;
    const request = op.f === "txn" && kind === "read" ? "readList" : kind;
    return addressesNode(definition, request) ? node : UNKNOWN_NODE;
  };
  return {
    ...clients,
    serving: addressesNode(definition, "read") ? clients.serving : "unaddressed",
    dump: addressesNode(definition, "dump") ? clients.dump : undefined,
    open(...args) {
      const client = clients.open(...args);
      return overrideClient(client, {
        nodeFor: (op) => nameNode(op, client.nodeFor(op)),
        async invoke(op, index) {
          const completion = await client.invoke(op, index);
          return { ...completion, node: nameNode(op, completion.node) };
        },
      });
    },
  };
}

/**
 * These errors of a write do not distinguish a leader from a follower, because a leader that is cut
 * off has them too.
 */
const UNDECIDED: readonly string[] = [
  "timeout",
  "no-quorum",
  "partial",
  "conflict",
] satisfies ErrorName[];
const DISCONNECTED: readonly string[] = ["unreachable", "reset"] satisfies ErrorName[];

/**
 * Returns a check of whether a node that has just answered a read did so as a leader. Where
 * followers refuse reads, the answer itself says that, and a deposed leader that goes on answering
 * must be caught. Once a follower has answered a read, only a write can decide.
 */
function createLeaderCheck(
  nodes: readonly string[],
  {
    definition,
    writers,
    findLeader,
    warn,
    outages,
  }: RoutingOptions & { readonly outages: readonly Outage[] },
  write: (node: string) => Promise<Completion>,
): (node: string) => Promise<boolean> {
  const findLatest = (node: string, ...hows: Outage["how"][]): Outage | undefined =>
    outages.findLast((outage) => hows.includes(outage.how) && outage.nodes.includes(node));
  const isCutOff = (node: string): boolean =>
    outages.some((one) => !one.isOver && one.how === "cut off" && one.nodes.includes(node));

  // Followers that forward writes accept them too, so a write cannot tell them from the leader.
  const allAccept = nodes.length > 1 && writers.length === nodes.length;
  if (typeof definition.leader === "string" || (definition.leader !== undefined && allAccept)) {
    // But a leader that was cut off, and still acknowledges writes, does not forward them.
    const wasLeader = new Map<string, boolean>();
    return async (node) => {
      const isReported = (await findLeader().catch(() => null)) === node;
      if (isReported || !isCutOff(node)) wasLeader.set(node, isReported);
      if (isReported || wasLeader.get(node) !== true) return isReported;
      return (await write(node)).type === "ok" && isCutOff(node);
    };
  }

  const warnIfAllLead = async (): Promise<void> => {
    if ((await Promise.all(nodes.map(write))).every(({ type }) => type === "ok")) {
      warn(
        "every node accepts writes, so all get the reads of the leader; `leader` in the definition names it",
      );
    }
  };
  if (allAccept) void warnIfAllLead();

  // Each node that leads, with its latest crash before that. A further crash ends its term.
  const leading = new Map<string, Outage | undefined>();
  const hasLed = new Set<string>();
  let followersAnswer = false;
  return async (node) => {
    if (hasLed.has(node) && !followersAnswer) return true;

    const crash = findLatest(node, "down", "restarting");
    const mayCrashAgain = crash?.how === "restarting" && !crash.isOver;
    const pause = findLatest(node, "paused");
    const beganPaused = pause?.isOver === false;
    const { type, error = "" } = await write(node);
    const name = error.split(":")[0]!;
    if (type === "ok" || name === "unsupported") {
      if (!mayCrashAgain) leading.set(node, crash);
      hasLed.add(node);
      return true;
    }
    if (!UNDECIDED.includes(name)) {
      leading.delete(node);
      followersAnswer ||= !DISCONNECTED.includes(name);
    }

    // A follower would have refused the write, unless it was paused.
    const wasPaused = beganPaused || findLatest(node, "paused") !== pause;
    return (
      !wasPaused &&
      leading.has(node) &&
      leading.get(node) === findLatest(node, "down", "restarting")
    );
  };
}

/**
 * Fails the reads of a node that no longer leads. It may have stepped down since the last probe.
 */
const keepReadsOfLeader = (
  client: Client,
  leads: (node: string) => Promise<boolean>,
  isRead: (op: Invocation) => boolean,
): Client =>
  overrideClient(client, {
    async invoke(op, index) {
      const done = await client.invoke(op, index);
      if (done.type !== "ok" || !isRead(op) || (await leads(done.node))) return done;
      return {
        type: "fail",
        value: op.value,
        node: done.node,
        error: "not-leader: it answered, but accepts no write",
      };
    },
  });

/** The node for an operation of a client with this home. */
type Route = (home: string) => string;

/** Clients whose home is not among the nodes are spread over them. */
const routeAmong =
  (nodes: readonly string[], allNodes: readonly string[]): Route =>
  (home) =>
    nodes.length === 0 || nodes.includes(home)
      ? home
      : nodes[allNodes.indexOf(home) % nodes.length]!;

const PROBE_INTERVAL_MS = 500;

/**
 * Returns a route to the nodes that accept the probe. The workload's own writes are not used for
 * this search, because those that fail would be indefinite and weaken the check. Every node is
 * probed, so that two leaders both get clients.
 *
 * `first` names the nodes that accept the probe at the start.
 */
function routeByProbes(
  nodes: readonly string[],
  { first, time }: { readonly first: readonly string[]; readonly time: Time },
  probe: (node: string) => Promise<boolean>,
): Route {
  const states = nodes.map((node) => ({ node, accepts: first.includes(node), dueMs: 0 }));
  const update = async (state: (typeof states)[number]): Promise<void> => {
    state.dueMs = Number.POSITIVE_INFINITY;
    state.accepts = await probe(state.node);
    state.dueMs = time.nowMs() + PROBE_INTERVAL_MS;
  };

  // While no node accepts the probe, clients stay with the nodes that accepted it last.
  let lastAccepting = first;
  return (home) => {
    for (const state of states.filter(({ dueMs }) => dueMs <= time.nowMs())) {
      void update(state);
    }
    const accepting = states.flatMap(({ node, accepts }) => (accepts ? node : []));
    if (accepting.length > 0) lastAccepting = accepting;
    return routeAmong(lastAccepting, nodes)(home);
  };
}

/** A client with a connection to each node that `choose` has named. */
function createRoutedClient(
  home: string,
  choose: (op: Invocation) => string,
  open: (node: string) => Client,
): Client {
  const clients = new Map<string, Client>();
  const clientOf = (node: string): Client => {
    if (!clients.has(node)) clients.set(node, open(node));
    return clients.get(node)!;
  };
  /** The history has recorded this node for the next operation. */
  let announced: string | null = null;
  return {
    connect: async () => clientOf(home).connect?.(),
    nodeFor(op) {
      announced = choose(op);
      return announced;
    },
    invoke(op, index): Promise<Completion> {
      const node = announced ?? choose(op);
      announced = null;
      return clientOf(node).invoke(op, index);
    },
    close() {
      for (const client of clients.values()) client.close();
    },
  };
}
