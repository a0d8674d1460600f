/**
 * Sends reads and writes to the nodes that accept them.
 *
 * The home of a client is the node to which it is assigned. kvtest finds the nodes that accept
 * requests with probes: reads and writes of its own keys, outside of the history.
 */

import { isReadOnlyTxn } from "../../../checker/base/micro-op.js";
import { listKinds } from "../../../checker/run/services.js";
import { effectsOf } from "../../../checker/run/tested.js";
import type { Time } from "../../../nemesis/time.js";
import { type Client, type Completion, overrideClient, UNKNOWN_NODE } from "../../core/client.js";
import type { ClusterClients } from "../../core/database.js";
import { PROBE_PREFIX } from "../../core/encoding.js";
import type { TestSpec } from "../../core/test-spec.js";
import type { Invocation } from "../../core/workload/generator.js";
import { microOpMapping } from "../../core/workload/micro-ops.js";
import type { TxnMapping } from "../../core/workload/workload.js";
import { type DatabaseDefinition, listOperations } from "./definition.js";
import { type LeaderOptions, LeaderReads } from "./leader-reads.js";
import { OPERATIONS } from "./templates/template.js";

interface RoutingOptions
  extends Pick<LeaderOptions, "findLeader" | "claimsLead" | "forms" | "warn"> {
  readonly definition: DatabaseDefinition;
  readonly test: TestSpec;
  /** The nodes that accepted writes in the smoke test, if there was one. */
  readonly writers: readonly string[];
  readonly time: Time;
  /** Opens a client that follows no redirect. */
  readonly openAt: ClusterClients["open"];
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
  const probe = (f: "read" | "write", node: string, openClient = open): Promise<Completion> =>
    sendProbe({ homes, open: openClient }, definition, f, node);
  const succeeds = async (f: "read" | "write", node: string) =>
    (await probe(f, node)).type === "ok";

  const follow = (accepts: (node: string) => Promise<boolean>): Route =>
    routeByProbes(homes, { first: writers, time }, accepts);
  const routeWrite =
    writeNodes === "leader"
      ? follow((node) => succeeds("write", node))
      : routeAmong(writeNodes, test.nodes);
  const canWrite = operations.includes("write") || operations.includes("transact");
  const leader =
    clientNodes === "leader" && canWrite
      ? new LeaderReads({
          ...options,
          nodes: homes,
          write: (node) => probe("write", node, options.openAt),
        })
      : null;
  const routeRead: Route =
    leader === null
      ? (home) => home
      : follow(async (node) => (await succeeds("read", node)) && leader.leads(node));

  const isRead = ({ f, value }: Invocation, mapping: TxnMapping | null): boolean => {
    if (test.workload.operations !== undefined) return test.workload.operations[f] === "read";
    return mapping === null ? !effectsOf(f, value).writes : isReadOnlyTxn(mapping.steps(f, value));
  };
  return {
    ...clients,
    openDirect: open,
    noteOutage: (absent) => leader?.noteOutage(absent) ?? (() => undefined),
    ...(writeNodes !== "leader" && writeNodes.length > 1 && { writing: writeNodes }),
    open: (home, mapping, name) =>
      createRoutedClient(
        home,
        (op) => (isRead(op, mapping) ? routeRead : routeWrite)(home),
        (node) =>
          leader === null
            ? open(node, mapping, name)
            : leader.keepReads(open(node, mapping, name), (op) => isRead(op, mapping)),
      ),
  };
}

/** Reads or writes a key of kvtest's own at a node, outside of the history. */
export function sendProbe(
  { homes, open }: Pick<ClusterClients, "homes" | "open">,
  definition: DatabaseDefinition,
  f: "read" | "write",
  node: string,
): Promise<Completion> {
  const key = `${PROBE_PREFIX}R${homes.indexOf(node)}`;
  const value = f === "write" ? 1 : null;
  const isTxn = !listOperations(definition).includes(f);
  const op = isTxn ? { f: "txn", key: null, value: [[f[0]!, key, value]] } : { f, key, value };
  const client = open(node, isTxn ? microOpMapping : null);
  return client.invoke({ ...op, process: -1, time: 0 }).finally(() => client.close());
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
