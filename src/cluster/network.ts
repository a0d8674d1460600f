/**
 * Connects the nodes with each other and with the clients: through user-space links, network
 * namespaces, hosts, or directly.
 */

import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { errorMessage } from "../../checker/base/text.js";
import { USER_ID } from "../../nemesis/host/privileges.js";
import {
  CLIENTS,
  type Links,
  type Namespaces,
  type Network,
  openLinks,
  openNamespaces,
} from "../../nemesis/index.js";
import { formatAdmissionRules } from "../../nemesis/network/firewall.js";
import { KernelNetwork } from "../../nemesis/network/kernel-network.js";
import type { Framing } from "../../nemesis/network/message-faults.js";
import type { LinkMessage } from "../../nemesis/network/message-log.js";
import { isClient } from "../../nemesis/system.js";
import type { Address } from "../core/endpoint.js";
import type { NetworkKind } from "../core/network.js";
import type { FaultNeeds } from "../core/trial.js";
import { HostError } from "../core/usage-error.js";
import type { ClusterDefinition } from "./launch.js";
import type { NodePlacement } from "./local-host.js";
import { HAS_PRIVATE_NETWORK } from "./private-network.js";
import { findOwnAddress, type RemoteHost } from "./remote-host.js";

export interface ClusterNetwork {
  /** The network faults that can be injected, or null if there are none. */
  readonly faults: Network | null;
  /** Whether nodes can reach each other in ways that faults do not affect. Default: false. */
  readonly canBeBypassed?: boolean;
  /** What can happen to the machine of a node. It is absent unless each node has its own namespace. */
  readonly machines?: Pick<Namespaces, "vanish" | "endSilence" | "changeAddress">;
  /** The address that a node listens on. */
  hostOf(node: string): string;
  /**
   * The address at which `from` (a node, CLIENTS, or one of `clients`) reaches `to`. `port` is the
   * port of `to`, or 0 if that is not known yet.
   */
  address(from: string, to: string, port: number): Address;
  /**
   * Opens a client connection to the node from this process. It takes the link of `from`, which is
   * one of `clients`.
   */
  dial(to: string, port: number, from?: string): Duplex;
  place(node: string): NodePlacement;
  /** Points the links at the address where the node listens. Null means that the node is down. */
  setListenAddress(node: string, at: Omit<Address, "host"> | null): Promise<void>;
  /** The messages recorded since `sinceMs`. Empty when messages are not recorded. */
  messages(sinceMs?: number): Promise<readonly LinkMessage[]>;
  close(): Promise<void>;
}

interface ClusterNetworkOptions {
  readonly nodes: readonly string[];
  /** For each node, its further names in a namespace. Default: none. */
  readonly hostNames?: readonly (readonly string[])[];
  /** The single clients that faults can hit. Default: none. */
  readonly clients?: readonly string[];
  readonly framing: Framing | null;
  /** Whether the nodes can listen on and connect to Unix sockets. Links then offer them too. */
  readonly unixSockets: boolean;
  /** Default: anybody may connect. */
  readonly closed?: ClusterDefinition["closed"];
  /**
   * The ports of nodes that may assume that they all run on 127.0.0.1. The field is absent if the
   * nodes make no such assumption.
   */
  readonly loopbackPorts?: readonly number[];
  /** Whether links record messages. */
  readonly recordMessages: boolean;
  /** The host of each node, for the network of that kind. */
  readonly hosts: readonly RemoteHost[];
  readonly needs: FaultNeeds;
}

export async function openClusterNetwork(
  kind: NetworkKind,
  options: ClusterNetworkOptions,
): Promise<ClusterNetwork> {
  const { nodes, clients = [] } = options;
  const open = {
    proxies: openProxyNetwork,
    namespaces: openNamespaceNetwork,
    hosts: openHostNetwork,
    direct: openDirectNetwork,
  }[kind];
  const network = await open(options);
  if (clients.length === 0) return network;

  // In namespaces, ports of 127.0.0.1 may lead to nodes, and only the subnet is closed to other
  // users.
  const host = kind === "namespaces" ? network.hostOf(CLIENTS) : HOST;
  const links = await openLinks({ nodes, clients, host }).catch(async (error: unknown) => {
    await network.close();
    throw error;
  });
  return addClientLinks(network, links);
}

/**
 * Adds links for single clients to a network. These links lead to the addresses that all clients
 * use, so a fault that hits all clients hits the single clients too.
 */
function addClientLinks(network: ClusterNetwork, links: Links): ClusterNetwork {
  const shared = network.faults;
  const choose = (from: string, to: string): Network => {
    if (isClient(from) || isClient(to)) return links;
    if (shared === null) throw new Error(`no link from "${from}" to "${to}"`);
    return shared;
  };
  return {
    ...network,
    faults: {
      cutModes: shared?.cutModes,
      dropsPackets: shared?.dropsPackets,
      distributions: shared?.distributions,
      packetEffects: shared?.packetEffects,
      shapesClients: shared?.shapesClients,
      unaffected: shared?.unaffected,
      cut: (from, to, mode) => choose(from, to).cut(from, to, mode),
      heal: (from, to) => choose(from, to).heal(from, to),
      delay: async (from, to, delay) => choose(from, to).delay?.(from, to, delay),
      bandwidth: async (from, to, limit) => choose(from, to).bandwidth?.(from, to, limit),
      packet: shared?.packet?.bind(shared),
      holdAfter: shared?.holdAfter?.bind(shared),
      holdCatchUp: shared?.holdCatchUp?.bind(shared),
      counters: async (wanted) =>
        (await Promise.all([shared?.counters(wanted) ?? [], links.counters()])).flat(),
    },
    address: (from, to, port) =>
      isClient(from) ? links.address(from, to) : network.address(from, to, port),
    dial: (to, port, from) =>
      isClient(from)
        ? connect({ ...links.address(from, to), noDelay: true })
        : network.dial(to, port, from),
    setListenAddress: async (node, at) => {
      await network.setListenAddress(node, at);
      await links.setUpstream(node, at && network.address(CLIENTS, node, at.port));
    },
    close: async () => void (await Promise.all([links.close(), network.close()])),
  };
}

const HOST = "127.0.0.1";
/**
 * Nodes with their own network namespace or host use fixed ports, which are free there and which
 * the other nodes know in advance.
 */
export const OWN_PORT_BASE = 7000;

async function openProxyNetwork({
  nodes,
  framing,
  unixSockets,
  recordMessages,
}: ClusterNetworkOptions): Promise<ClusterNetwork> {
  const links = await openLinks({
    nodes,
    host: HOST,
    unixSockets,
    framing,
    messageLog: recordMessages ? {} : null,
  });
  return {
    faults: links,
    canBeBypassed: true,
    hostOf: () => HOST,
    address: (from, to) => links.address(from, to),
    dial: (to) => connect({ ...links.address(CLIENTS, to), noDelay: true }),
    place: () => ({}),
    setListenAddress: (node, at) =>
      links.setUpstream(node, at === null ? null : { host: HOST, ...at }),
    messages: (sinceMs) => links.messages(sinceMs),
    close: () => links.close(),
  };
}

async function openNamespaceNetwork({
  nodes,
  hostNames,
  needs,
  loopbackPorts,
}: ClusterNetworkOptions): Promise<ClusterNetwork> {
  const network = await openNamespaces({
    nodes,
    distributions: needs.distributions,
    isRelayed: needs.isRelayed,
    loopbackPorts,
    isPrivate: HAS_PRIVATE_NETWORK,
  }).catch((error: unknown) => {
    const hint = "a program gets the right to it with: unshare -Urn PROGRAM";
    const message = HAS_PRIVATE_NETWORK ? errorMessage(error) : `${errorMessage(error)}; ${hint}`;
    throw new HostError(message, { cause: error });
  });

  // Relaying a request costs as much as sending it, so clients connect directly unless a fault
  // needs their links.
  const links = needs.slowsClients === true ? network.links : null;
  const formatHosts = (): string =>
    nodes
      .map((node, i) =>
        [network.hostOf(node), ...new Set([node, ...(hostNames?.[i] ?? [])])].join(" "),
      )
      .join("\n");
  // Clients keep the first address of a node, which leads to wherever it is.
  const firstHosts = new Map(nodes.map((node) => [node, network.hostOf(node)]));
  const addressForClients = (to: string, port: number): Address =>
    links?.address(CLIENTS, to) ?? { host: firstHosts.get(to)!, port };

  return {
    faults: network.faults,
    machines: network,
    hostOf: (node) => network.hostOf(node),
    address: (from, to, port) =>
      from === CLIENTS ? addressForClients(to, port) : { host: network.hostOf(to), port },
    dial: (to, port) => connect({ ...addressForClients(to, port), noDelay: true }),
    place: (node) => ({
      prefix: network.commandPrefix(node),
      sandbox: { hostName: node, hosts: formatHosts() },
    }),
    setListenAddress: async (node, at) => {
      if (at !== null) network.watchListeners(node);
      await network.links?.setUpstream(
        node,
        at === null ? null : { host: network.hostOf(node), port: at.port },
      );
    },
    messages: () => Promise.resolve([]),
    close: () => network.close(),
  };
}

/**
 * Opens the network of remote hosts. It changes the firewall and the traffic control of the hosts
 * only if the faults or a closed database need it.
 */
async function openHostNetwork({
  nodes,
  hosts,
  needs,
  closed,
}: ClusterNetworkOptions): Promise<ClusterNetwork> {
  const faultKinds = new Set(needs.kinds);
  const hostOf = (node: string): RemoteHost => hosts[nodes.indexOf(node)]!;
  const clientAddresses = await Promise.all(
    hosts.map((host) => findOwnAddress(host, OWN_PORT_BASE)),
  );

  if (closed !== undefined) {
    await prepareHosts(hosts, async ({ name, agent }, index) => {
      const rules = formatAdmissionRules({
        ports: [OWN_PORT_BASE, ...(closed.ports ?? [])],
        addresses: [...hosts.map(({ address }) => address), clientAddresses[index]!],
        users: [0, USER_ID],
      });
      await agent.nft(["-f", "-"], rules).catch((error: unknown) => {
        if (closed.hasPassword === true) return;
        throw new Error(
          `${name}: the database has no password, so it needs a firewall, which requires nftables and root ` +
            `(--via 'ssh {} sudo -n'): ${errorMessage(error).split("\n")[0]}`,
        );
      });
    });
  }

  const needsShaping = faultKinds.has("delay") || faultKinds.has("bandwidth");
  const needsFaults = needsShaping || faultKinds.has("partition") || faultKinds.has("packet");
  const addressOf = (node: string, other: string): string =>
    other === CLIENTS ? clientAddresses[nodes.indexOf(node)]! : hostOf(other).address;
  const listOthers = (node: string): readonly string[] => [
    ...nodes.filter((other) => other !== node),
    CLIENTS,
  ];

  const devices = needsShaping
    ? await prepareHosts(hosts, async (host) => {
        const why = faultKinds.has("delay") ? await host.agent.explainNoNetem() : null;
        if (why !== null) throw new Error(`${host.name}: packets cannot be delayed: ${why}`);
        const node = nodes[hosts.indexOf(host)]!;
        return host.agent.openSharedDevices(
          listOthers(node).map((other) => addressOf(node, other)),
        );
      })
    : null;

  const network = new KernelNetwork({
    nodes,
    match: (node, other, way) => {
      const address = addressOf(node, other);
      return `${address.includes(":") ? "ip6" : "ip"} ${way === "in" ? "saddr" : "daddr"} ${address}`;
    },
    findPackets:
      devices === null
        ? undefined
        : (from, to) => ({
            device: devices[nodes.indexOf(from)]![addressOf(from, to)]!,
            class: listOthers(from).indexOf(to) + 1,
          }),
    loadRules: (node, rules) => hostOf(node).agent.nft(["-f", "-"], rules),
    listCounters: (node) => hostOf(node).agent.nft(["-j", "list", "counters"], null),
    tc: (node, args) => hostOf(node).agent.tc(args),
    controlPort: (node) => hostOf(node).controlPort,
    shapesClients: false,
    hasNetem: faultKinds.has("delay"),
  });
  if (needsFaults) {
    await network.open().catch((error: unknown) => {
      throw new HostError(errorMessage(error), { cause: error });
    });
  }

  return {
    faults: needsFaults ? network : null,
    hostOf: (node) => hostOf(node).address,
    address: (_, to, port) => ({ host: hostOf(to).address, port }),
    dial: (to, port) => connect({ host: hostOf(to).address, port, noDelay: true }),
    place: () => ({}),
    setListenAddress: () => Promise.resolve(),
    messages: () => Promise.resolve([]),
    close: () => Promise.resolve(),
  };
}

/**
 * Calls `prepare` for all hosts at once.
 * @throws HostError with the problems of all hosts
 */
async function prepareHosts<T>(
  hosts: readonly RemoteHost[],
  prepare: (host: RemoteHost, index: number) => Promise<T>,
): Promise<T[]> {
  const results = await Promise.allSettled(hosts.map(prepare));
  const problems = results.flatMap((result) =>
    result.status === "rejected" ? [errorMessage(result.reason)] : [],
  );
  if (problems.length > 0) throw new HostError(problems.join("\n"));
  return results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}

const openDirectNetwork = async (): Promise<ClusterNetwork> => ({
  faults: null,
  hostOf: () => HOST,
  address: (_, __, port) => ({ host: HOST, port }),
  dial: (_, port) => connect({ host: HOST, port, noDelay: true }),
  place: () => ({}),
  setListenAddress: () => Promise.resolve(),
  messages: () => Promise.resolve([]),
  close: () => Promise.resolve(),
});
