/**
 * The NAT rules of nodes in network namespaces. They have three purposes.
 *
 * With links, all TCP connections between nodes are redirected to the links.
 *
 * The clients reach a node at its first address, also after it has got another.
 *
 * With `ports`, programs that expect to share 127.0.0.1 with the other nodes keep working, for TCP:
 * - A listener on 127.0.0.1 is also reached at the address of its node, and the other way round.
 * - 127.0.0.1 leads to another node at its port, and at any port on which only that node listens.
 * - Connections to those ports, or to a listener on 127.0.0.1, come from 127.0.0.1. Many servers
 *   trust no others.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { ANY_HOST, countUnconnected, listListeners } from "../host/sockets.js";
import { CLIENTS, type NodeName } from "../system.js";
import type { Address } from "./endpoint.js";
import type { InterceptedNode, Links } from "./relay.js";

interface AddressTranslationOptions {
  readonly nodes: readonly InterceptedNode[];
  readonly clientsHost: string;
  /** Whether the rules of the clients' namespace may be changed. */
  readonly isPrivate: boolean;
  /** The port of each node. */
  readonly ports: readonly number[] | null;
  readonly links: Pick<Links, "address"> | null;
  /** Loads rules where a node or the clients run. */
  readonly nft: (end: NodeName, rules: string) => Promise<unknown>;
}

/** The ports that identify a node, each with that node. */
type OwnedPorts = readonly (readonly [port: number, owner: InterceptedNode])[];

const LOOPBACK = "127.0.0.1";
/** How often listeners are looked for until a node has opened its own port. */
const STARTING_INTERVAL_MS = 20;
/** How often listeners are looked for once the node has opened its own port. */
const STARTED_INTERVAL_MS = 250;
/** A node that restarts mostly opens the listeners that it had before, whose rules are still there. */
const RESTARTED_INTERVAL_MS = 1000;
/**
 * How long listeners are looked for after a node has opened its own port. The watch must end,
 * because looking takes time from the clients.
 */
const WATCH_MS = 5_000;

/** The number of tables that this process has created, which makes their names unique. */
let tables = 0;

export class AddressTranslation {
  #options: AddressTranslationOptions;
  readonly #firstHosts: ReadonlyMap<NodeName, string>;
  readonly #table = `ip kvtest_nat${++tables}`;
  /** For each node and port, the addresses at which the node has been seen listening. */
  readonly #listeners = new Map<NodeName, Map<number, Set<string>>>();
  /** The current watch of each node. An earlier watch ends when it is replaced. */
  readonly #watches = new Map<NodeName, () => Promise<void>>();
  /** The rules that were last loaded for each node, and for the clients. */
  readonly #loaded = new Map<NodeName, string>();
  /** The ports to which 127.0.0.1 leads. Their owners have loaded the rules for them. */
  #routed: OwnedPorts;
  /** Resolves when the latest update is over. Updates run one at a time. */
  #updated: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: AddressTranslationOptions) {
    this.#options = options;
    this.#firstHosts = new Map(options.nodes.map(({ name, host }) => [name, host]));
    for (const { name } of options.nodes) this.#listeners.set(name, new Map());
    this.#routed = this.#listOwnedPorts();
  }

  async open(): Promise<void> {
    // Without rules the kernel does not track connections, which is faster.
    if (this.#options.ports !== null || this.#options.links !== null) await this.#update();
  }

  /** Adapts the rules to the new address of a node. It is expected to listen there as it did at the old one. */
  async setHost(name: NodeName, host: string): Promise<void> {
    const { nodes } = this.#options;
    const old = nodes.find((node) => node.name === name)!;
    for (const hosts of this.#listeners.get(name)!.values()) {
      if (hosts.delete(old.host)) hosts.add(host);
    }

    const moved = { ...old, host };
    this.#options = { ...this.#options, nodes: nodes.with(nodes.indexOf(old), moved) };
    this.#routed = this.#routed.map(([port, owner]) => [port, owner === old ? moved : owner]);
    await this.#update();
  }

  /** Adapts the rules to the listeners that the node opens from now on. */
  watchListeners(name: NodeName): void {
    const { nodes, ports } = this.#options;
    if (ports === null || this.#isClosed) return;

    const index = nodes.findIndex((node) => node.name === name);
    const listeners = this.#listeners.get(name)!;
    let remainingMs = WATCH_MS;
    const intervalMs = this.#watches.has(name) ? RESTARTED_INTERVAL_MS : STARTED_INTERVAL_MS;
    const isCurrent = (): boolean => !this.#isClosed && this.#watches.get(name) === look;
    const look = async (): Promise<void> => {
      const { pid } = nodes[index]!;
      let open: readonly Address[] = [];
      let areRulesStale = true;
      while (remainingMs > 0 && isCurrent()) {
        // Listing the sockets is slow, so it waits for a sign that there is a new listener. The last
        // look needs none, because a listener may have taken the place of another.
        const isLast = remainingMs <= intervalMs;
        if (isLast || countUnconnected(pid) !== open.length) open = await listListeners(pid);
        for (const { host, port } of open) {
          const hosts = listeners.get(port) ?? new Set();
          areRulesStale ||= !hosts.has(host);
          listeners.set(port, hosts.add(host));
        }
        if (areRulesStale && !this.#isClosed) {
          // If the update fails, the next look tries again.
          areRulesStale = await this.#update().then(
            () => false,
            () => true,
          );
        }

        const hasStarted = listeners.has(ports[index]!);
        if (hasStarted) remainingMs -= intervalMs;
        await sleep(hasStarted ? intervalMs : STARTING_INTERVAL_MS, undefined, {
          ref: false,
        });
      }
    };

    this.#watches.set(name, look);
    void look();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#updated;
    if (this.#loaded.has(CLIENTS)) {
      await this.#options.nft(CLIENTS, `delete table ${this.#table}\n`).catch(() => undefined);
    }
  }

  /**
   * Loads the rules that have changed. A connection keeps the translation of its first packet, so the
   * owner of a port gets its rule before anyone is led to that port.
   */
  #update(): Promise<unknown> {
    const { clientsHost, isPrivate, ports, nft } = this.#options;
    const load = async (end: NodeName, rules: string): Promise<void> => {
      if (this.#loaded.get(end) === rules) return;
      await nft(end, rules);
      this.#loaded.set(end, rules);
    };

    const loadAll = (owned: OwnedPorts): Promise<unknown> => {
      const loads = this.#options.nodes.map((node) =>
        load(node.name, this.#formatNodeRules(node, owned)),
      );
      if (isPrivate && ports !== null) {
        loads.push(load(CLIENTS, this.#formatClientRules(clientsHost)));
      }
      return Promise.all(loads);
    };
    const reroute = async (): Promise<void> => {
      const owned = this.#listOwnedPorts();
      await loadAll(owned);
      this.#routed = owned;
      await loadAll(owned);
    };

    const updated = this.#updated.then(reroute);
    this.#updated = updated.catch(() => undefined);
    return updated;
  }

  #formatNodeRules({ name, host }: InterceptedNode, owned: OwnedPorts): string {
    const { nodes, links, clientsHost } = this.#options;
    const relayed = links === null ? [] : nodes.filter((other) => other.name !== name);
    const reach = (other: InterceptedNode): string =>
      links === null ? other.host : `${other.alias}:${links.address(name, other.name).port}`;

    const listOnlyAt = (at: string, notAt: string): readonly number[] =>
      [...this.#expectListeners(name)].flatMap(([port, hosts]) =>
        hosts.has(at) && !hosts.has(notAt) && !hosts.has(ANY_HOST) ? [port] : [],
      );
    const leadInwards = (match: string): readonly string[] =>
      listOnlyAt(LOOPBACK, host).map((port) => `${match} tcp dport ${port} dnat to ${LOOPBACK}`);
    const inwards = leadInwards(`ip daddr ${host}`);

    const firstHost = this.#firstHosts.get(name)!;
    const ofClients = `ip saddr ${clientsHost} ip daddr ${firstHost}`;
    const following =
      host === firstHost ? [] : [...leadInwards(ofClients), `${ofClients} dnat to ${host}`];

    return this.#formatTable(host, {
      prerouting: [...inwards, ...following],
      input: [
        `ip daddr ${LOOPBACK} snat to ${LOOPBACK}`,
        ...owned
          .filter(([, owner]) => owner.name === name)
          .map(([port]) => `tcp dport ${port} snat to ${LOOPBACK}`),
        ...relayed.map((other) => `ip saddr ${other.alias} snat to ${other.host}`),
      ],
      output: [
        ...inwards,
        ...listOnlyAt(host, LOOPBACK).map(
          (port) => `ip daddr ${LOOPBACK} tcp dport ${port} dnat to ${host}`,
        ),
        ...this.#routed
          .filter(([, owner]) => owner.name !== name)
          .map(([port, owner]) => `ip daddr ${LOOPBACK} tcp dport ${port} dnat to ${reach(owner)}`),
        ...relayed.map(
          (other) => `ip daddr ${other.host} meta l4proto tcp dnat to ${reach(other)}`,
        ),
      ],
    });
  }

  /**
   * The listeners that a node has, or is expected to have. A node that joins may be called back
   * before its listener has been seen. Until then, its port is expected at the address that an
   * earlier node has chosen for its own.
   */
  #expectListeners(name: NodeName): ReadonlyMap<number, ReadonlySet<string>> {
    const { nodes, ports } = this.#options;
    const seen = this.#listeners.get(name)!;
    if (ports === null) return seen;

    const usual =
      nodes.map((node, i) => this.#listeners.get(node.name)!.get(ports[i]!)).find(Boolean) ??
      new Set<string>();
    return new Map([[ports[nodes.findIndex((node) => node.name === name)]!, usual], ...seen]);
  }

  /**
   * The rules that lead the clients from 127.0.0.1 to the nodes. With links, the rules of the
   * clients cover only the main port of each node. Links listen on 127.0.0.1 too, at ports that a
   * node may use as well.
   */
  #formatClientRules(host: string): string {
    const output = this.#routed
      .filter(
        ([port]) => this.#options.links === null || this.#options.ports?.includes(port) === true,
      )
      .map(([port, owner]) => `ip daddr ${LOOPBACK} tcp dport ${port} dnat to ${owner.host}`);
    return this.#formatTable(host, { prerouting: [], input: [], output });
  }

  /**
   * The ports that identify a node. Until all nodes are up, another node may still open the same
   * port.
   */
  #listOwnedPorts(): OwnedPorts {
    const { nodes, ports } = this.#options;
    if (ports === null) return [];

    const listenersOf = ({ name }: InterceptedNode) => this.#listeners.get(name)!;
    const areAllUp = nodes.every((node, i) => listenersOf(node).has(ports[i]!));
    return nodes.flatMap((node, i) => {
      const exclusive = [...listenersOf(node).keys()].filter((port) =>
        nodes.every((other) => other === node || !listenersOf(other).has(port)),
      );
      const own = ports.indexOf(ports[i]!) === ports.lastIndexOf(ports[i]!) ? [ports[i]!] : [];
      return [...new Set([...own, ...(areAllUp ? exclusive : [])])].map(
        (port) => [port, node] as const,
      );
    });
  }

  /** Replaces the rules in one transaction. Open connections keep their translation. */
  #formatTable(
    host: string,
    chains: Record<"prerouting" | "input" | "output", readonly string[]>,
  ): string {
    const postrouting = [
      `ip saddr ${LOOPBACK} ip daddr ${host.replace(/\.\d+$/, ".0/24")} ip daddr != ${host} snat to ${host}`,
    ];
    // Destinations are translated before the filters see a packet, and sources afterwards.
    const priorityOf = (hook: string) => (hook === "input" || hook === "postrouting" ? 100 : -100);
    return [
      `add table ${this.#table}`,
      `flush table ${this.#table}`,
      ...Object.entries({ ...chains, postrouting }).flatMap(([hook, rules]) => [
        `add chain ${this.#table} ${hook} { type nat hook ${hook} priority ${priorityOf(hook)}; }`,
        ...rules.map((rule) => `add rule ${this.#table} ${hook} ${rule}`),
      ]),
      "",
    ].join("\n");
  }
}
