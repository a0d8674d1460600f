/**
 * Looks for traffic between nodes that does not pass their links, and that a partition of links
 * therefore does not cut: connections to another port, to the address that a node announced itself,
 * and UDP.
 *
 * Such traffic is called a bypass. The search samples the sockets of the nodes, so it misses Unix
 * sockets, shared files, UDP between ports that the kernel chose, and connections to the main port
 * of a node that begin and end between two samples.
 */

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { ANY_HOST, listSockets, readSocketTable, type SocketInfo } from "../host/sockets.js";
import type { BypassWatch, LinkName, NodeName, ProcessId } from "../system.js";
import type { Address } from "./endpoint.js";

export interface WatchedNode {
  readonly name: NodeName;
  /** The port that its links lead to. */
  readonly port: number;
  processes(): Promise<readonly ProcessId[]>;
}

interface SampledNode extends WatchedNode {
  readonly sockets: readonly SocketInfo[];
}

const SAMPLE_INTERVAL_MS = 400;
/**
 * A lower port was chosen by a program. Linux chooses ports from here upwards, and other systems
 * start even higher.
 */
const EPHEMERAL_PORT_MIN = 32_768;

/**
 * Returns `System.watchBypass` for nodes on this machine. `advice` says what the user should do
 * about a bypass.
 */
export function createBypassWatcher(
  nodes: readonly WatchedNode[],
  advice: string,
): (links: readonly LinkName[]) => BypassWatch {
  // How each pair of nodes was seen talking. Nodes that did so once may do so between any two
  // samples.
  const seen = new Map<string, string>();
  return (links) => {
    const isNode = (name: NodeName): boolean => nodes.some((node) => node.name === name);
    const pairs = links.filter(({ from, to }) => isNode(from) && isNode(to));
    if (pairs.length === 0) return { stop: () => undefined, explain: () => Promise.resolve(null) };

    const watch = new Watch(nodes, pairs, seen);
    return {
      stop: () => watch.stop(),
      explain: async () => {
        const problem = await watch.explain();
        return problem === null ? null : `${problem}: ${advice}`;
      },
    };
  };
}

const pairKey = (a: NodeName, b: NodeName): string => [a, b].sort().join(" ");
const format = ({ host, port }: Address): string => `${host}:${port}`;
/** Identifies a connection in the same way at both of its ends. */
const connectionKey = ({ local, remote }: SocketInfo): string =>
  [local.port, remote?.port ?? 0].sort((a, b) => a - b).join();

/** Samples the sockets of the nodes while the links of `pairs` are cut. */
class Watch {
  readonly #nodes: readonly WatchedNode[];
  readonly #pairs: readonly LinkName[];
  readonly #seen: Map<string, string>;
  readonly #timer: NodeJS.Timeout;
  readonly #datagramsBefore = countDatagrams();
  /** Connections that are older than the cut, or whose dialler is known. */
  readonly #explained = new Set(readSocketTable("self", ["TCP"]).map(connectionKey));
  /**
   * Ports that this process or their own node connects to. Closed connections to them prove
   * nothing.
   */
  readonly #innocentPorts = new Set<number>();
  /** By port: connections that were closed before their dialler was seen. */
  readonly #unexplained = new Map<number, string>();
  /** Whether a sample has failed to see the sockets of the nodes. */
  #isBlind = false;
  /** Resolves when the latest sample is over. */
  #sampled: Promise<void>;
  #isStopped = false;

  constructor(
    nodes: readonly WatchedNode[],
    pairs: readonly LinkName[],
    seen: Map<string, string>,
  ) {
    this.#nodes = nodes;
    this.#pairs = pairs;
    this.#seen = seen;
    subscribe("net.client.socket", this.#noteOwnSocket);
    this.#sampled = Promise.resolve();
    this.#requestSample();
    this.#timer = setInterval(() => this.#requestSample(), SAMPLE_INTERVAL_MS).unref();
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    clearInterval(this.#timer);
    unsubscribe("net.client.socket", this.#noteOwnSocket);
    this.#requestSample();
  }

  async explain(): Promise<string | null> {
    await this.#sampled;
    const talking = this.#pairs
      .map(({ from, to }) => this.#seen.get(pairKey(from, to)))
      .find(Boolean);
    if (talking !== undefined) {
      return `the nodes were not separated, because ${talking}, past the proxies`;
    }

    const doubt = this.#isBlind
      ? "the connections of the nodes cannot be seen on this machine (it needs /proc or lsof, and nodes of the same user)"
      : [...this.#unexplained].find(([port]) => !this.#innocentPorts.has(port))?.[1];
    return doubt === undefined ? null : `kvtest could not confirm the partition, because ${doubt}`;
  }

  readonly #noteOwnSocket = (message: unknown): void => {
    // The message has the form that Node.js documents for this channel.
    const { socket } = message as { readonly socket: Socket };
    socket.once("connect", () => this.#innocentPorts.add(socket.remotePort ?? 0));
  };

  #requestSample(): void {
    this.#sampled = this.#sampled
      .then(() => this.#sample())
      .catch(() => {
        this.#isBlind = true;
      });
  }

  async #sample(): Promise<void> {
    const pids = await Promise.all(
      this.#nodes.map(async (node) => (await node.processes()).map(({ pid }) => pid)),
    );
    const sockets = await listSockets(pids);
    if (sockets === null) {
      this.#isBlind = true;
      return;
    }

    const nodes = this.#nodes.map((node, i) => ({ ...node, sockets: sockets[i]! }));
    // Without /proc, datagrams cannot be counted, so there may have been some.
    const hasDatagrams =
      this.#datagramsBefore === null || countDatagrams() !== this.#datagramsBefore;
    for (const from of nodes) {
      for (const to of nodes) {
        this.#findOpenConnections(from, to);
        if (from !== to && hasDatagrams) this.#findUdp(from, to);
      }
    }
    this.#findClosedConnections(nodes);
  }

  #findOpenConnections(from: SampledNode, to: SampledNode): void {
    const dialled = from.sockets.filter((socket) =>
      to.sockets.some((other) => leadsTo(socket, other)),
    );
    for (const socket of dialled) {
      this.#explained.add(connectionKey(socket));
      const { protocol, local, remote } = socket;
      if (from === to) {
        this.#innocentPorts.add(remote!.port);
      } else {
        const ends = `${format(local)} > ${format(remote!)}`;
        this.#note(from, to, `${from.name} had a ${protocol} connection to ${to.name} (${ends})`);
      }
    }
  }

  /** UDP needs no connection, so two nodes with open sockets count as talking. */
  #findUdp(from: SampledNode, to: SampledNode): void {
    const server = to.sockets.find(
      (socket) => isOpenUdp(socket) && socket.local.port < EPHEMERAL_PORT_MIN,
    );
    if (server === undefined || !from.sockets.some(isOpenUdp)) return;

    const { port } = server.local;
    this.#note(from, to, `${from.name} and ${to.name} use UDP (port ${port} of ${to.name})`);
  }

  /** The kernel remembers closed connections for a while, but not who has dialled them. */
  #findClosedConnections(nodes: readonly SampledNode[]): void {
    const closed = readSocketTable("self", ["TCP"]).filter(
      (socket) => socket.inode === 0 && !this.#explained.has(connectionKey(socket)),
    );
    const hasAccepted = (listener: SocketInfo): boolean =>
      closed.some(
        ({ local, remote }) =>
          receivesAt(listener, local) || (remote !== null && receivesAt(listener, remote)),
      );

    for (const { name, port, sockets } of nodes) {
      if (!this.#pairs.some(({ from, to }) => from === name || to === name)) continue;

      const unlinked = sockets.filter(
        (socket) =>
          socket.protocol === "TCP" && socket.remote === null && socket.local.port !== port,
      );
      for (const { local } of unlinked.filter(hasAccepted)) {
        this.#unexplained.set(
          local.port,
          `${name} accepted short connections on ${format(local)}, which no link leads to`,
        );
      }
    }
  }

  #note(from: WatchedNode, to: WatchedNode, description: string): void {
    const key = pairKey(from.name, to.name);
    if (!this.#seen.has(key)) this.#seen.set(key, description);
  }
}

const isOpenUdp = ({ protocol, remote }: SocketInfo): boolean =>
  protocol === "UDP" && remote === null;

/** Whether `socket` is connected to the address at which `other` receives. */
const leadsTo = (socket: SocketInfo, other: SocketInfo): boolean =>
  socket.remote !== null &&
  socket.protocol === other.protocol &&
  (other.remote === null || other.protocol === "UDP") &&
  receivesAt(other, socket.remote) &&
  // Another machine may use the same port.
  (other.local.host !== ANY_HOST ||
    isLoopback(socket.remote.host) ||
    socket.remote.host === socket.local.host);

const receivesAt = ({ local }: SocketInfo, { host, port }: Address): boolean =>
  local.port === port && (local.host === host || local.host === ANY_HOST);

const isLoopback = (host: string): boolean => host.startsWith("127.") || host === "[::1]";

/**
 * UDP datagrams that programs of this machine have received, as a text that changes with them; null
 * without /proc.
 */
function countDatagrams(): string | null {
  const files = ["/proc/self/net/snmp", "/proc/self/net/snmp6"].filter((path) => existsSync(path));
  if (files.length === 0) return null;
  return files
    .map((path) => /^(?:Udp:|Udp6InDatagrams)\s+(\d+)/m.exec(readFileSync(path, "utf8"))?.[1])
    .join();
}
