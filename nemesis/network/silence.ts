/**
 * Lets a node in a network namespace vanish like a machine without power.
 *
 * The kernel outlives a killed process, and closes its connections. So from just before the kill
 * until the next start, the node neither sends nor receives. The sockets that it leaves behind would
 * go on trying to deliver their close, so each is reset when it next sends anything. The other end
 * then has a connection of which the node knows nothing, and gets a reset when it uses that.
 */

import { isIPv4 } from "node:net";
import { sum } from "es-toolkit";
import { readTcpTable, type TableEntry } from "../host/sockets.js";
import type { NodeName, SilenceCounts } from "../system.js";
import { parseFilterCounts } from "./firewall.js";
import type { InterceptedNode, Links } from "./relay.js";

interface SilencesOptions {
  /** Lists the nodes with the addresses that they have now. */
  readonly listNodes: () => readonly InterceptedNode[];
  /** The addresses of all nodes and of the clients, such as 198.18.0.0/24. */
  readonly subnet: string;
  readonly links: Pick<Links, "resetConnections"> | null;
  /** Runs commands of nft where a node runs. */
  readonly nft: (node: NodeName, commands: string) => Promise<string>;
}

const TABLE = "inet kvtest_silence";
/** The addresses and ports of a packet, as its socket knows them. */
const CONNECTION = "ip saddr . tcp sport . ip daddr . tcp dport";

export class Silences {
  readonly #options: SilencesOptions;
  readonly #silent = new Set<NodeName>();

  constructor(options: SilencesOptions) {
    this.#options = options;
  }

  /** Implements `Namespaces.vanish`. */
  async vanish(name: NodeName, kill: () => Promise<void>): Promise<SilenceCounts> {
    const { listNodes, links, nft } = this.#options;
    this.#silent.add(name);
    try {
      await this.#loadRules();
      await kill();
    } catch (error) {
      // The node may still be running, and then no start would end its silence.
      await this.end(name);
      throw error;
    }

    // The relay would answer keep-alives in the place of the node. Its resets are dropped like the node's.
    const [left] = await Promise.all([
      listLeftSockets(listNodes().find((node) => node.name === name)!),
      links?.resetConnections(name),
    ]);
    if (left.length > 0) {
      await nft(name, `add element ${TABLE} left { ${left.map(formatConnection).join(", ")} }`);
    }
    return { withheldCloses: left.length, passedPackets: await this.#countPassed() };
  }

  /** Lets the node send and receive again. Idempotent. */
  async end(name: NodeName): Promise<void> {
    if (this.#silent.delete(name)) await this.#loadRules();
  }

  /** Adapts the rules to a new address of a node. */
  async reload(): Promise<void> {
    if (this.#silent.size > 0) await this.#loadRules();
  }

  /** A network has no such rules until a node vanishes. Each node gets all of them in one transaction. */
  async #loadRules(): Promise<void> {
    const { listNodes, subnet, nft } = this.#options;
    const silent = listNodes().filter(({ name }) => this.#silent.has(name));
    await Promise.all(listNodes().map((node) => nft(node.name, formatRules(node, silent, subnet))));
  }

  async #countPassed(): Promise<number> {
    const { listNodes, nft } = this.#options;
    const countAt = async ({ name }: InterceptedNode): Promise<number> => {
      const counts = parseFilterCounts(await nft(name, `list counters table ${TABLE}`));
      return counts.get("silence")!.passed.packets;
    };
    return sum(await Promise.all(listNodes().map(countAt)));
  }
}

/**
 * The rules of one node. Packets are dropped where they arrive, because a sender of UDP would get an
 * error. Only the clients have no rules, so TCP is also dropped where it leaves. Later hooks count what
 * has got through all the same.
 */
function formatRules(
  node: InterceptedNode,
  silent: readonly InterceptedNode[],
  subnet: string,
): string {
  const isSilent = silent.some(({ name }) => name === node.name);
  const addresses = silent.flatMap(({ host, alias }) => [host, alias]).join(", ");
  const senders = isSilent ? "" : `ip saddr { ${addresses} }`;
  const arriving = silent.length === 0 ? [] : [`iifname != lo ${senders}`];
  const leaving = isSilent ? [`meta l4proto tcp ip daddr ${subnet} ip daddr != ${node.host}`] : [];
  const drop = (match: string): string => `${match} drop`;
  const count = (match: string): string => `${match} counter name passed_silence`;

  // The priority -300 comes before connections are tracked and their addresses translated.
  const chains: readonly (readonly [string, string, readonly string[]])[] = [
    ["arriving", "prerouting priority -300", arriving.map(drop)],
    ["arrived", "input priority 1", arriving.map(count)],
    [
      "closing",
      "output priority -300",
      [
        // A new connection may get the ports of an old one.
        `tcp flags & syn == syn delete @left { ${CONNECTION} }`,
        `tcp flags & rst == 0 ${CONNECTION} @left reject with tcp reset`,
      ],
    ],
    ["leaving", "output priority 1", leaving.map(drop)],
    ["gone", "postrouting priority 1", leaving.map(count)],
  ];
  return [
    `add table ${TABLE}`,
    `add counter ${TABLE} passed_silence`,
    `add set ${TABLE} left { type ipv4_addr . inet_service . ipv4_addr . inet_service; flags dynamic; }`,
    ...chains.flatMap(([name, hook, rules]) => [
      `add chain ${TABLE} ${name} { type filter hook ${hook}; }`,
      `flush chain ${TABLE} ${name}`,
      ...rules.map((rule) => `add rule ${TABLE} ${name} ${rule}`),
    ]),
  ].join("\n");
}

/** The sockets that the kernel keeps for a node whose processes have ended, and that have something to send. */
async function listLeftSockets({ pid }: InterceptedNode): Promise<readonly TableEntry[]> {
  const tables = await Promise.all([readTcpTable(pid, ""), readTcpTable(pid, "6")]);
  return tables.flat().filter(({ isClosing, local }) => isClosing && isIPv4(local.host));
}

const formatConnection = ({ local, remote }: TableEntry): string =>
  `${local.host} . ${local.port} . ${remote!.host} . ${remote!.port}`;
