/**
 * A network of Linux network namespaces, one per node. Every node has its own address, and a cut
 * affects all its traffic.
 *
 * Every pair of nodes has its own veth pair, and so have each node and the clients. nft cuts a link
 * where its packets arrive, tc shapes it where they leave. A namespace is held by a process that
 * ends with this one, and takes its devices and rules with it.
 *
 * For faults that the kernel does not have, the TCP connections between nodes are redirected
 * through `Links`.
 *
 * The process must be allowed to configure its own network: as root, or in a user namespace
 * (`unshare -Urn`).
 */

import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { range } from "es-toolkit";
import { execa } from "execa";
import { errorMessage } from "../../checker/base/text.js";
import { findExecutable, quoteFailure, runSystemTool } from "../host/run-program.js";
import { hasReceivedDatagrams } from "../host/sockets.js";
import {
  type AddressChange,
  CLIENTS,
  type Network,
  type NodeName,
  type SilenceCounts,
} from "../system.js";
import { AddressTranslation } from "./address-translation.js";
import { combineNetworks } from "./combined-network.js";
import { formatUserRules } from "./firewall.js";
import { KernelNetwork } from "./kernel-network.js";
import { openLinks } from "./links.js";
import { openNftShell } from "./nft-shell.js";
import type { InterceptedNode, Links } from "./relay.js";
import { explainNoNetem } from "./shared-devices.js";
import { Silences } from "./silence.js";
import { NETEM_DISTRIBUTIONS } from "./traffic-control.js";

export interface NamespacesOptions {
  readonly nodes: readonly NodeName[];
  /**
   * The distributions of the delays that will be injected. Distributions that the kernel lacks need
   * links. Default: none.
   */
  readonly distributions?: readonly string[];
  /** Whether TCP between the nodes is relayed in any case, to count messages. Default: false. */
  readonly isRelayed?: boolean;
  /**
   * For programs that expect to share 127.0.0.1 with the other nodes: the port of each node. See
   * `AddressTranslation`. Default: programs use the addresses of the nodes.
   */
  readonly loopbackPorts?: readonly number[];
  /**
   * Whether this process has a network namespace of its own, whose rules may be changed too.
   * Default: false, and a firewall keeps other users out.
   */
  readonly isPrivate?: boolean;
}

/** A network with one Linux network namespace for each node. */
export interface Namespaces {
  readonly faults: Network;
  /**
   * Address of a node, for other nodes and clients. All its ports are free. For CLIENTS: their
   * address as nodes see it.
   */
  hostOf(node: NodeName): string;
  /**
   * Gives a node that is down another address. The old one then leads nowhere, except that the clients
   * reach each node at its first address for good.
   */
  changeAddress(node: NodeName): Promise<AddressChange>;
  /**
   * Calls `kill`, and keeps everybody from learning that the programs of the node have ended. It then
   * neither sends nor receives until `endSilence`.
   */
  vanish(node: NodeName, kill: () => Promise<void>): Promise<SilenceCounts>;
  /** Idempotent. */
  endSilence(node: NodeName): Promise<void>;
  /**
   * Arguments to put before a command to run it in the node's namespace. The process id stays the
   * same.
   */
  commandPrefix(node: NodeName): readonly string[];
  /**
   * The links that clients must use, so that all faults affect them, or null if they connect
   * directly.
   */
  readonly links: Pick<Links, "address" | "setUpstream"> | null;
  /** With `loopbackPorts`, call this when the program of a node is started. */
  watchListeners(node: NodeName): void;
  /** Deletes devices and rules. A namespace ends with the last program in it. Idempotent. */
  close(): Promise<void>;
}

export const NAMESPACE_PROGRAMS = ["unshare", "nsenter", "ip", "tc", "nft"];

/**
 * 198.18.0.0/15 is reserved for benchmarking (RFC 2544) and not routed. This is the number of /24
 * subnets in it.
 */
const SUBNETS = 512;
const NODES_MAX = 100;
/** The last number of the address of the clients. */
const CLIENTS_NUMBER = 254;
const formatSubnet = (n: number): string => `198.${18 + Math.floor(n / 256)}.${n % 256}`;
const subnetsInUse = new Set<string>();
/** The number of networks that this process has opened, which goes into the names of devices. */
let opened = 0;
const toLetter = (n: number): string => String.fromCodePoint(97 + (Math.floor(n) % 26));

/** The address of the node with this index in the first network of a process with `isPrivate`. */
export const privateHostOf = (index: number): string => `${formatSubnet(0)}.${index + 1}`;

/** Explains why this process cannot create namespaces; null if it can. Leaves nothing behind. */
export async function explainNoNamespaces(): Promise<string | null> {
  try {
    await (await openNamespaces({ nodes: ["n1"] })).close();
    return null;
  } catch (error) {
    return errorMessage(error);
  }
}

/**
 * Creates a network namespace for each node.
 * @throws if a program or permission is missing, after undoing what was done
 */
export async function openNamespaces(options: NamespacesOptions): Promise<Namespaces> {
  const { nodes, isPrivate = false } = options;
  if (nodes.length > NODES_MAX) {
    throw new Error(`too many nodes: ${nodes.length} (at most ${NODES_MAX})`);
  }
  if (process.platform !== "linux") throw new Error("network namespaces require Linux");
  for (const program of NAMESPACE_PROGRAMS) {
    if (findExecutable(program) === null) {
      throw new Error(`network namespaces need ${program}, which is not installed`);
    }
  }

  const subnet = findFreeSubnet(isPrivate ? 0 : process.pid * 7);
  subnetsInUse.add(subnet);

  // Everything that is set up adds its closer. They run once, in reverse order.
  const closers: (() => unknown)[] = [() => subnetsInUse.delete(subnet)];
  const runClosers = async (): Promise<void> => {
    for (const closer of closers.toReversed()) await closer();
  };
  let closed: Promise<void> | null = null;
  const close = (): Promise<void> => {
    closed ??= runClosers();
    return closed;
  };

  try {
    const connected = await connectNodes(options, subnet, (closer) => void closers.push(closer));
    return { ...connected, close };
  } catch (error) {
    await close();
    throw new Error(`cannot create network namespaces: ${errorMessage(error)}`, { cause: error });
  }
}

async function connectNodes(
  {
    nodes,
    distributions = [],
    isRelayed = false,
    loopbackPorts,
    isPrivate = false,
  }: NamespacesOptions,
  subnet: string,
  onClose: (closer: () => unknown) => void,
): Promise<Omit<Namespaces, "close">> {
  const holders = nodes.map(holdNamespace);
  onClose(() => Promise.all(holders.map(({ release }) => release())));
  const [noNetem, ...pids] = await Promise.all([
    explainNoNetem(),
    ...holders.map(({ pid }) => pid),
  ]);
  const layout = new Layout(nodes, subnet, pids);

  const run = (
    end: NodeName,
    program: string,
    args: readonly string[],
    input?: string,
  ): Promise<string> => {
    const [command = "", ...words] = [
      ...layout.enter(end),
      findExecutable(program) ?? program,
      ...args,
    ];
    return runSystemTool(command, words, input);
  };
  const batch = (end: NodeName, lines: readonly string[]) =>
    run(end, "ip", ["-batch", "-"], `${lines.join("\n")}\n`);

  // The kernel would delete the devices of the clients by itself, but only a little later.
  const deletions = nodes.map((node) => `link delete ${layout.deviceOf(CLIENTS, node)}`);
  onClose(() => batch(CLIENTS, deletions).catch(() => undefined));
  await batch(CLIENTS, ["link set lo up", ...layout.formatVethPairs()]);
  await Promise.all(nodes.map((node) => batch(node, layout.formatRoutes(node))));

  const intercepted = layout.listNodes();
  const needsLinks = distributions.some(
    (distribution) =>
      noNetem !== null || !NETEM_DISTRIBUTIONS.some((known) => known === distribution),
  );
  const links = isRelayed || needsLinks ? await openLinks({ nodes, intercepted }) : null;
  onClose(() => links?.close());

  const shells = new Map([...nodes, CLIENTS].map((end) => [end, openNftShell(layout.enter(end))]));
  onClose(() => Promise.all(Array.from(shells.values(), (shell) => shell.close())));
  const nft = (end: NodeName, commands: string) => shells.get(end)!.run(commands);

  if (!isPrivate) {
    const linkPorts = links === null ? [] : nodes.map((node) => links.address(CLIENTS, node).port);
    const rules = formatUserRules({
      name: layout.prefix,
      subnet: `${subnet}.0/24`,
      linkPorts,
      user: process.getuid!(),
    });
    await nft(CLIENTS, rules);
  }

  const kernel = new KernelNetwork({
    nodes,
    // Packets are not matched by device, because what links relay arrives at the device of the
    // clients.
    match: (_, other, way) =>
      `ip ${way === "in" ? "saddr" : "daddr"} { ${layout.listAddresses(other).join(", ")} }`,
    findPackets: (from, to) => ({ device: layout.deviceOf(from, to), class: null }),
    loadRules: nft,
    listCounters: (node) => nft(node, "list counters"),
    tc: (end, args) => run(end, "tc", args),
    shapesClients: true,
    hasNetem: noNetem === null,
  });
  const translation = new AddressTranslation({
    nodes: intercepted,
    clientsHost: layout.hostOf(CLIENTS),
    isPrivate,
    ports: loopbackPorts ?? null,
    links,
    nft,
  });
  onClose(() => translation.close());
  await Promise.all([kernel.open(), translation.open()]);

  const silences = new Silences({
    listNodes: () => layout.listNodes(),
    subnet: `${subnet}.0/24`,
    links,
    nft,
  });
  const changeAddress = async (node: NodeName): Promise<AddressChange> => {
    const from = layout.hostOf(node);
    const commands = layout.changeAddress(node);
    const to = layout.hostOf(node);
    await Promise.all([...commands].map(([end, lines]) => batch(end, lines)));
    await links?.setHost(node, to);
    await Promise.all([kernel.reload(), silences.reload(), translation.setHost(node, to)]);
    return { from, to };
  };
  // The routes of a node name its own address, so one changes at a time.
  let changed: Promise<unknown> = Promise.resolve();

  return {
    faults:
      links === null
        ? kernel
        : combineNetworks(kernel, links, () => pids.some(hasReceivedDatagrams)),
    hostOf: (node) => layout.hostOf(node),
    changeAddress: (node) => {
      const change = changed.then(() => changeAddress(node));
      changed = change.catch(() => undefined);
      return change;
    },
    vanish: (node, kill) => silences.vanish(node, kill),
    endSilence: (node) => silences.end(node),
    commandPrefix: (node) => layout.enter(node),
    links,
    watchListeners: (node) => translation.watchListeners(node),
  };
}

/**
 * Lets packets from and to 127.0.0.1 leave the machine, and keeps connection tracking from getting
 * in the way.
 */
export const ALLOW_TRANSLATION = `
echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
{ echo 1 >/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal; echo 5 >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_time_wait; } 2>/dev/null || true`;

/**
 * The script of a holder, which is the process that keeps a network namespace alive. It turns IPv6
 * off, because nodes could otherwise reach each other at addresses that no rule matches.
 */
const HOLD = `${ALLOW_TRANSLATION}
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
if [ -d /proc/sys/net/ipv6 ]; then echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6; echo 0 >/proc/sys/net/ipv6/conf/lo/disable_ipv6; fi
echo
read -r end`;

interface Holder {
  /** Resolves when the namespace is set up. */
  readonly pid: Promise<number>;
  readonly release: () => Promise<void>;
}

/** Starts a process in a new network namespace. It ends when its input closes. */
function holdNamespace(): Holder {
  // A holder must outlast Ctrl-C, because faults are reverted after it.
  const options = { detached: true, reject: false } as const;
  const holder = execa("unshare", ["--net", "sh", "-ec", HOLD, "kvtest-network"], options);
  const failed = holder.then((result) => Promise.reject(new Error(quoteFailure(result))));
  return {
    pid: Promise.race([once(holder.stdout, "data").then(() => holder.pid!), failed]),
    release: async () => {
      holder.stdin.destroy();
      await holder;
    },
  };
}

/** The addresses of the nodes and clients, and the names of their devices. */
class Layout {
  readonly #nodes: readonly NodeName[];
  readonly #subnet: string;
  /** A process in the namespace of each node. */
  readonly #pids: readonly number[];
  /** The last number of the address of each node that has changed it. */
  readonly #moved = new Map<NodeName, number>();
  /** The beginning of the names of devices and tables in the namespace of the clients. */
  readonly prefix = `kvt${process.pid}${toLetter(opened / 26)}${toLetter(opened++)}`;

  constructor(nodes: readonly NodeName[], subnet: string, pids: readonly number[]) {
    this.#nodes = nodes;
    this.#subnet = subnet;
    this.#pids = pids;
  }

  hostOf(end: NodeName): string {
    if (end === CLIENTS) return `${this.#subnet}.${CLIENTS_NUMBER}`;
    return `${this.#subnet}.${this.#moved.get(end) ?? this.#number(end)}`;
  }

  listNodes(): readonly InterceptedNode[] {
    return this.#nodes.map((name) => ({
      name,
      pid: this.#pidOf(name),
      host: this.hostOf(name),
      alias: this.aliasOf(name),
    }));
  }

  /**
   * Gives the node its next address, and returns the commands of ip that each namespace needs. Each node
   * takes its own share of the free addresses in turn, so an old one never leads to another node.
   */
  changeAddress(node: NodeName): ReadonlyMap<NodeName, readonly string[]> {
    const { length } = this.#nodes;
    const own = range(1, CLIENTS_NUMBER)
      .filter((number) => (number > NODES_MAX ? number - NODES_MAX : number) > length)
      .filter((_, i) => i % length === this.#number(node) - 1);
    if (own.length < 2) throw new Error(`${length} nodes leave no addresses to change to`);

    const old = this.hostOf(node);
    this.#moved.set(node, own[(own.indexOf(this.#moved.get(node) ?? 0) + 1) % own.length]!);
    const host = this.hostOf(node);

    const route = (end: NodeName, to: string): string =>
      `route replace ${to} dev ${this.deviceOf(end, node)} src ${this.hostOf(end)}`;
    const first = `${this.#subnet}.${this.#number(node)}`;
    return new Map<NodeName, readonly string[]>([
      ...this.#nodes.map((other) => [other, [route(other, `${host}/32`)]] as const),
      [
        node,
        [`addr del ${old}/24 dev ${this.deviceOf(node, CLIENTS)}`, ...this.formatRoutes(node)],
      ],
      [
        CLIENTS,
        [route(CLIENTS, `${host}/32`), `${route(CLIENTS, `${first}/32 via ${host}`)} onlink`],
      ],
    ]);
  }

  /** The address in this process's namespace at which links stand in for the node. */
  aliasOf(node: NodeName): string {
    return `${this.#subnet}.${NODES_MAX + this.#number(node)}`;
  }

  listAddresses(end: NodeName): readonly string[] {
    return end === CLIENTS ? [this.hostOf(end)] : [this.hostOf(end), this.aliasOf(end)];
  }

  /**
   * Name of the device that connects `end` to `other`. The names of the clients' devices must be
   * unique on this machine.
   */
  deviceOf(end: NodeName, other: NodeName): string {
    if (end === CLIENTS) return `${this.prefix}${this.#number(other)}`;
    return other === CLIENTS ? "eth0" : `to${this.#number(other)}`;
  }

  enter(end: NodeName): readonly string[] {
    return end === CLIENTS ? [] : ["nsenter", `--net=/proc/${this.#pidOf(end)}/ns/net`, "--"];
  }

  formatVethPairs(): readonly string[] {
    return this.#nodes.flatMap((node, i) => {
      const device = this.deviceOf(CLIENTS, node);
      const inside = (end: NodeName, other: NodeName) =>
        `name ${this.deviceOf(end, other)} netns ${this.#pidOf(end)}`;
      return [
        `link add name ${device} type veth peer ${inside(node, CLIENTS)}`,
        ...this.#nodes
          .slice(i + 1)
          .map((other) => `link add ${inside(node, other)} type veth peer ${inside(other, node)}`),
        `addr add ${this.hostOf(CLIENTS)}/32 dev ${device}`,
        `addr add ${this.aliasOf(node)}/32 dev ${device}`,
        `link set ${device} up`,
        `route add ${this.hostOf(node)}/32 dev ${device} src ${this.hostOf(CLIENTS)}`,
      ];
    });
  }

  formatRoutes(node: NodeName): readonly string[] {
    const host = this.hostOf(node);
    const device = this.deviceOf(node, CLIENTS);
    return [
      "link set lo up",
      `addr add ${host}/24 dev ${device}`,
      `link set ${device} up`,
      ...this.#nodes
        .filter((other) => other !== node)
        .flatMap((other) => [
          `link set ${this.deviceOf(node, other)} up`,
          `route replace ${this.hostOf(other)}/32 dev ${this.deviceOf(node, other)} src ${host}`,
        ]),
    ];
  }

  #pidOf(node: NodeName): number {
    return this.#pids[this.#number(node) - 1]!;
  }

  #number(node: NodeName): number {
    const at = this.#nodes.indexOf(node);
    if (at < 0) throw new Error(`unknown node "${node}"`);
    return at + 1;
  }
}

/** A /24 subnet that is not in use on this machine; `first` or one after it. */
function findFreeSubnet(first: number): string {
  const addresses = Object.values(networkInterfaces()).flatMap((ofDevice) =>
    (ofDevice ?? []).map(({ address }) => address),
  );
  for (let i = 0; i < SUBNETS; i++) {
    const subnet = formatSubnet((first + i) % SUBNETS);
    const isTaken =
      subnetsInUse.has(subnet) || addresses.some((address) => address.startsWith(`${subnet}.`));
    if (!isTaken) return subnet;
  }
  throw new Error("no free subnet for network namespaces in 198.18.0.0/15");
}
