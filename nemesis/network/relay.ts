/**
 * A relay in user space, which needs no root. It has one listener per pair (from, to), and one
 * `Link` per direction.
 *
 * A connection from a to b carries bytes in both directions: requests obey the link a > b, answers
 * the link b > a. So one-way cuts are exact, whoever dialled. The relay runs in the calling thread;
 * `openLinks` runs it in a worker.
 */

import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import {
  CLIENTS,
  type LinkCounters,
  type MessageLimit,
  type Network,
  type NodeName,
  type PassedMessages,
} from "../system.js";
import { CatchUpLimit } from "./catch-up-limit.js";
import { Connection } from "./connection.js";
import { Destinations } from "./destinations.js";
import { LinkEffects } from "./effects.js";
import { type Address, LinkEndpoint } from "./endpoint.js";
import { Link, type LinkState } from "./link.js";
import { PortListener } from "./listener.js";
import { MessageCounter } from "./message-counter.js";
import type { Framing } from "./message-faults.js";
import { type LinkMessage, MessageLog, type MessageLogOptions } from "./message-log.js";

/** The nodes that `openLinks` connects, and how. */
export interface LinksOptions {
  readonly nodes: readonly NodeName[];
  /**
   * Links only between each of these single clients and the nodes. Default: between all nodes, and
   * CLIENTS.
   */
  readonly clients?: readonly string[];
  /** Address to listen on. Default 127.0.0.1. */
  readonly host?: string;
  /**
   * Adds a Unix socket to every port (`Address.path`), which takes half the CPU time of TCP. It is
   * in Linux's abstract namespace, so that it ends with the process. Default: false.
   */
  readonly unixSockets?: boolean;
  /** Bytes queued per direction of a connection before the sender is blocked. Default 1 MiB. */
  readonly bufferBytesMax?: number;
  /** How to split streams into messages. Required for message loss, duplication and reordering. */
  readonly framing?: Framing | null;
  /** Keeps a log of the latest messages; needs `framing`. Default: null, no log. */
  readonly messageLog?: MessageLogOptions | null;
  /**
   * Nodes in network namespaces, whose connections to any port of another node are redirected to
   * their link. Default: none, and a link leads to the address of `setUpstream`.
   */
  readonly intercepted?: readonly InterceptedNode[];
}

export interface InterceptedNode {
  readonly name: NodeName;
  /** A process in its network namespace. */
  readonly pid: number;
  readonly host: string;
  /**
   * An address of the relay. The links to the node listen on it, and the links from the node dial
   * from it.
   */
  readonly alias: string;
}

/** TCP proxies between all pairs of nodes, and between the clients and each node. */
export interface Links
  extends Required<
      Omit<
        Network,
        | "packet"
        | "packetEffects"
        | "distributions"
        | "shapesClients"
        | "unaffected"
        | "dropsPackets"
      >
    >,
    Pick<Network, "packet" | "packetEffects"> {
  /**
   * The address that `from` (a node or CLIENTS) uses to reach the node `to`. Does not change when
   * nodes restart.
   */
  address(from: NodeName, to: NodeName): Address;
  /**
   * Sets the address of a node for new connections. With null, new connections are reset, and those
   * between intercepted nodes are refused.
   */
  setUpstream(node: NodeName, upstream: Address | null): Promise<void>;
  /** Resets the connections between this node and the others, at both ends. */
  resetConnections(node: NodeName): Promise<void>;
  /** Says at which address the other nodes dial an intercepted node from now on. */
  setHost(node: NodeName, host: string): Promise<void>;
  /**
   * Logged messages sent since `sinceMs` (ms on the clock of `process.hrtime`). Default: all that
   * are kept.
   */
  messages(sinceMs?: number): Promise<readonly LinkMessage[]>;
  /** Closes all connections and listeners. Idempotent. */
  close(): Promise<void>;
}

/**
 * Opens a relay in this thread.
 * @throws if a listener cannot be opened, after closing the others
 */
export async function openRelay(options: LinksOptions): Promise<Relay> {
  const relay = new Relay(options);
  try {
    await relay.listen();
  } catch (error) {
    await relay.close();
    throw error;
  }
  return relay;
}

export class Relay extends LinkEffects implements Links {
  readonly #options: Omit<Required<LinksOptions>, "framing" | "messageLog" | "clients"> & {
    readonly framing: Framing | null;
  };
  readonly #messageLog: MessageLog | null;
  readonly #links = new Map<string, Link>();
  readonly #listeners = new Map<string, PortListener>();
  readonly #upstreams = new Map<NodeName, Address>();
  readonly #connections = new Set<Connection>();
  readonly #destinations: ReadonlyMap<NodeName, Destinations>;
  /** The current address of each intercepted node. */
  readonly #hosts: Map<NodeName, string>;
  readonly #counter: MessageCounter;
  #isClosed = false;

  constructor(options: LinksOptions) {
    super(options.framing ?? null);
    const { framing = null, messageLog = null } = options;
    this.#messageLog = messageLog === null || framing === null ? null : new MessageLog(messageLog);
    this.#options = {
      host: "127.0.0.1",
      unixSockets: false,
      bufferBytesMax: 2 ** 20,
      framing: null,
      intercepted: [],
      ...options,
    };
    this.#destinations = new Map(
      this.#options.intercepted.map(({ name, pid }) => [name, new Destinations(pid)]),
    );
    this.#hosts = new Map(this.#options.intercepted.map(({ name, host }) => [name, host]));

    for (const [from, to] of listPairs(options.nodes, options.clients)) {
      this.#links.set(linkKey(from, to), new Link(from, to));
    }

    const ofNodes = [...this.#links.values()].filter(
      ({ from, to }) => options.nodes.includes(from) && options.nodes.includes(to),
    );
    this.#counter = new MessageCounter(
      () => performance.now(),
      (isHolding) => {
        for (const link of ofNodes) link.stop(isHolding);
      },
    );
    for (const link of ofNodes) link.onPassed = () => this.#counter.count(link.from, link.to);
  }

  async listen(): Promise<void> {
    const dialled = [...this.#links.values()].filter(({ to }) => this.#options.nodes.includes(to));
    await Promise.all(dialled.map(({ from, to }) => this.#listen(from, to)));
  }

  address(from: NodeName, to: NodeName): Address {
    const listener = this.#listeners.get(linkKey(from, to));
    if (listener === undefined) throw new Error(`no link from "${from}" to "${to}"`);
    return listener.address;
  }

  /** All listener addresses, for use in another thread. */
  addresses(): readonly { readonly from: NodeName; readonly to: NodeName; readonly at: Address }[] {
    return [...this.#links.values()].flatMap(({ from, to }) => {
      const at = this.#listeners.get(linkKey(from, to))?.address;
      return at === undefined ? [] : [{ from, to, at }];
    });
  }

  async setUpstream(node: NodeName, upstream: Address | null): Promise<void> {
    if (!this.#options.nodes.includes(node)) throw new Error(`unknown node "${node}"`);
    if (upstream === null) this.#upstreams.delete(node);
    else this.#upstreams.set(node, upstream);

    // The relay may have taken a whole snapshot, of which a slow network would have left most with its sender.
    if (upstream === null) {
      this.#reset(this.#listLinksFrom(node).filter(({ holdsCatchUp }) => holdsCatchUp));
    }

    // The kernel refuses a connection only if nothing listens. A port of 127.0.0.1 must stay open,
    // because any program could take it meanwhile, whereas the alias of a node is ours alone.
    const { intercepted } = this.#options;
    if (this.#isClosed || !intercepted.some(({ name }) => name === node)) return;
    const listeners = intercepted.flatMap(
      ({ name }) => this.#listeners.get(linkKey(name, node)) ?? [],
    );
    await Promise.all(listeners.map((one) => (upstream === null ? one.refuse() : one.open())));
  }

  holdAfter(limit: MessageLimit | null): Promise<PassedMessages | null> {
    return this.#counter.holdAfter(limit);
  }

  async holdCatchUp(from: NodeName, to: NodeName, bytes: number | null): Promise<boolean> {
    const link = this.#link(from, to);
    const others = [...this.#listLinksFrom(from), this.#link(to, from)]
      .filter((other) => other !== link)
      .map((other) => (): number => other.count.passedBytes);
    return link.limitCatchUp(bytes === null ? null : new CatchUpLimit(bytes, others));
  }

  async resetConnections(node: NodeName): Promise<void> {
    this.#reset(this.#listLinksFrom(node));
  }

  async setHost(node: NodeName, host: string): Promise<void> {
    this.#hosts.set(node, host);
  }

  /** The links from a node to the other nodes. */
  #listLinksFrom(node: NodeName): readonly Link[] {
    return this.#options.nodes.flatMap((to) => this.#links.get(linkKey(node, to)) ?? []);
  }

  #reset(links: readonly Link[]): void {
    for (const connection of this.#connections) {
      if (links.some((link) => connection.uses(link))) connection.reset();
    }
  }

  async counters(): Promise<readonly LinkCounters[]> {
    return [...this.#links.values()].map((link) => link.counters());
  }

  async messages(sinceMs = 0): Promise<readonly LinkMessage[]> {
    return this.#messageLog?.messages(sinceMs) ?? [];
  }

  /** Changes the state of a link; all link faults use this. */
  async set(from: NodeName, to: NodeName, change: Partial<LinkState>): Promise<void> {
    const link = this.#link(from, to);
    link.set(change);
    if (link.state.cut !== "reset") return;
    for (const connection of this.#connections) {
      if (connection.uses(link)) connection.resetBoth(link);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const closed = [...this.#listeners.values()].map((listener) => listener.close());
    for (const connection of this.#connections) connection.destroy();
    this.#connections.clear();
    await Promise.all(closed);
  }

  async #listen(from: NodeName, to: NodeName): Promise<void> {
    const { unixSockets, intercepted } = this.#options;
    const [source, target] = [from, to].map((end) => intercepted.find(({ name }) => name === end));
    const host = (source && target?.alias) ?? this.#options.host;
    const path = unixSockets ? { path: `\0kvtest-link-${randomUUID()}` } : {};
    const listener = new PortListener({ host, ...path }, (accepted) => {
      if (this.#isClosed) accepted.destroy();
      else if (source && target) void this.#connectRedirected(accepted, source, target);
      else this.#connect(LinkEndpoint.fromAccepted(accepted), from, to);
    });
    this.#listeners.set(linkKey(from, to), listener);
    await listener.open();
  }

  /**
   * Connects a redirected socket to the port that its node had dialled. The socket stays paused
   * until its destination is known.
   */
  async #connectRedirected(
    accepted: Socket,
    source: InterceptedNode,
    { name }: InterceptedNode,
  ): Promise<void> {
    const host = this.#hosts.get(name)!;
    const port = await this.#destinations
      .get(source.name)!
      .findPort(host, accepted.remotePort ?? 0);
    const destination = port === null ? null : { host, port, localAddress: source.alias };
    if (this.#isClosed) accepted.destroy();
    else this.#connect(LinkEndpoint.fromAccepted(accepted), source.name, name, destination);
  }

  /** Without a `destination`, the connection leads to the upstream address of `to`. */
  #connect(
    dialler: LinkEndpoint,
    from: NodeName,
    to: NodeName,
    destination?: Address | null,
  ): void {
    const { bufferBytesMax, framing } = this.#options;
    const connection = new Connection(dialler, {
      forward: this.#link(from, to),
      backward: this.#link(to, from),
      upstream: () => (destination === undefined ? (this.#upstreams.get(to) ?? null) : destination),
      pipes: {
        bufferBytesMax,
        framing,
        messageLog: this.#messageLog,
        connection: this.#messageLog?.nextConnection() ?? 0,
      },
      onClosed: (ended) => void this.#connections.delete(ended),
    });
    this.#connections.add(connection);
  }

  #link(from: NodeName, to: NodeName): Link {
    const link = this.#links.get(linkKey(from, to));
    if (link === undefined) throw new Error(`no link from "${from}" to "${to}"`);
    return link;
  }
}

/** All directed pairs of nodes, and of clients and nodes. */
export function listPairs(
  nodes: readonly NodeName[],
  clients?: readonly string[],
): [from: NodeName, to: NodeName][] {
  const ends = [...nodes, ...(clients ?? [CLIENTS])];
  const isLinked = (a: string, b: string): boolean =>
    clients === undefined ? a !== b : clients.includes(a) !== clients.includes(b);
  if (new Set(ends).size !== ends.length) {
    throw new Error(
      `invalid node names: ${nodes.join(", ")} (expected unique names other than "${CLIENTS}")`,
    );
  }
  return ends.flatMap((from) =>
    ends.filter((to) => isLinked(from, to)).map((to): [NodeName, NodeName] => [from, to]),
  );
}

/** The key of a link in a map. It is JSON, because node names may contain any character. */
const linkKey = (from: NodeName, to: NodeName): string => JSON.stringify([from, to]);
