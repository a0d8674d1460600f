/**
 * Network faults by the kernel of each node's host or namespace. nftables cuts links, loses packets
 * and counts; traffic control delays packets and limits their bandwidth where they leave.
 */

import type { LinkCounters, LinkDelay, Network } from "../system.js";
import { CLIENTS, CUT_MODES, type CutMode, type NodeName, type PacketEffects } from "../system.js";
import {
  formatFilterRules,
  formatFilterTable,
  type LinkFilter,
  type PacketClass,
  parseFilterCounts,
} from "./firewall.js";
import {
  formatClass,
  formatTcCommands,
  NETEM_DISTRIBUTIONS,
  NO_SHAPE,
  parseShapeCounters,
  type ShapeCounters,
  type ShapedPackets,
  type TrafficShape,
} from "./traffic-control.js";

export interface KernelNetworkOptions {
  readonly nodes: readonly NodeName[];
  /**
   * nft expression for the packets that arrive at `node` from `other` (in) or leave for it (out).
   */
  readonly match: (node: NodeName, other: NodeName, way: "in" | "out") => string;
  /** Loads commands of nft as one transaction where the node runs. */
  readonly loadRules: (node: NodeName, rules: string) => Promise<unknown>;
  /** Resolves with the output of `nft -j list counters` there. */
  readonly listCounters: (node: NodeName) => Promise<string>;
  /** Runs tc where the node runs. With `shapesClients`, it is also run for CLIENTS. */
  readonly tc: (node: NodeName, args: readonly string[]) => Promise<string>;
  /** Where the packets of a link leave. Default: no delays and no bandwidth limits. */
  readonly findPackets?: (from: NodeName, to: NodeName) => ShapedPackets;
  readonly shapesClients: boolean;
  /** Whether the kernels have netem, which delays need. */
  readonly hasNetem: boolean;
  /**
   * A TCP port of the node that is never filtered, because kvtest controls the node through it.
   * Default: none.
   */
  readonly controlPort?: (node: NodeName) => number;
}

interface KernelLink {
  readonly from: NodeName;
  readonly to: NodeName;
  cut: CutMode | null;
  loss: number;
  shape: TrafficShape;
  isShaped: boolean;
  /** Totals of earlier shapes, because tc resets its counters with every change. */
  shaped: ShapeCounters;
  /** The latest change of the shape. */
  reshaped: Promise<void>;
}

export class KernelNetwork implements Network {
  readonly cutModes = CUT_MODES;
  readonly dropsPackets = true;
  readonly packetEffects = ["loss"] as const;
  readonly distributions = NETEM_DISTRIBUTIONS;
  readonly delay?: NonNullable<Network["delay"]>;
  readonly bandwidth?: NonNullable<Network["bandwidth"]>;
  readonly shapesClients: boolean;
  readonly #options: KernelNetworkOptions;
  readonly #links: readonly KernelLink[];
  /** The latest change of each node's rules. */
  readonly #changes = new Map<NodeName, { readonly done: Promise<void>; hasStarted: boolean }>();

  constructor(options: KernelNetworkOptions) {
    this.#options = options;
    this.shapesClients = options.shapesClients;
    const ends = [...options.nodes, CLIENTS];
    this.#links = ends.flatMap((from) =>
      ends
        .filter((to) => to !== from)
        .map((to) => ({
          from,
          to,
          cut: null,
          loss: 0,
          shape: NO_SHAPE,
          isShaped: false,
          shaped: { delayedBytes: 0, throttledBytes: 0 },
          reshaped: Promise.resolve(),
        })),
    );

    if (options.findPackets === undefined) return;
    this.bandwidth = (from, to, bytesPerSecond) => this.#reshape(from, to, { bytesPerSecond });
    if (options.hasNetem) this.delay = (from, to, delay) => this.#delay(from, to, delay);
  }

  async open(): Promise<void> {
    await Promise.all(
      this.#options.nodes.map(async (node) => {
        const filters = this.#filters(node);
        await this.#load(node, `${formatFilterTable(filters)}\n${this.#formatRules(node)}`);
      }),
    );
  }

  /** Loads the rules again, after `match` has changed. */
  async reload(): Promise<void> {
    await Promise.all(this.#options.nodes.map((node) => this.#update(CLIENTS, node)));
  }

  async cut(from: NodeName, to: NodeName, mode: CutMode = "drop"): Promise<void> {
    this.#link(from, to).cut = mode;
    await this.#update(from, to);
  }

  async heal(from: NodeName, to: NodeName): Promise<void> {
    this.#link(from, to).cut = null;
    await this.#update(from, to);
  }

  async packet(from: NodeName, to: NodeName, effects: PacketEffects | null): Promise<void> {
    this.#link(from, to).loss = effects?.loss ?? 0;
    await this.#update(from, to);
  }

  async counters(): Promise<readonly LinkCounters[]> {
    const { nodes, listCounters } = this.#options;
    const readCounts = async (node: NodeName) =>
      [node, parseFilterCounts(await listCounters(node))] as const;
    const countsByNode = new Map(await Promise.all(nodes.map(readCounts)));
    const shapeCounts = await Promise.all(this.#links.map((link) => this.#countShaped(link)));

    return this.#links.map(({ from, to }, i) => {
      const counts = countsByNode.get(to === CLIENTS ? from : to)?.get(this.#nameOf(from, to));
      return {
        ...shapeCounts[i]!,
        from,
        to,
        passedBytes: counts?.passed.bytes ?? 0,
        heldBytes: counts?.held.bytes ?? 0,
        heldConnections: counts?.dials.packets ?? 0,
        resetConnections: counts?.reset.packets ?? 0,
        lostMessages: counts?.lost.packets ?? 0,
      };
    });
  }

  /**
   * Filters for all links to the node, and for its link to the clients, whose machine has no rules.
   */
  #filters(node: NodeName): readonly LinkFilter[] {
    return this.#links
      .filter(({ from, to }) => to === node || (from === node && to === CLIENTS))
      .map(({ from, to, cut, loss }): LinkFilter => {
        const way = to === node ? "in" : "out";
        const match = this.#options.match(node, way === "in" ? from : to, way);
        return { name: this.#nameOf(from, to), match, way, cut, loss };
      });
  }

  #formatRules(node: NodeName): string {
    return formatFilterRules(
      this.#filters(node),
      this.#classify(node),
      this.#options.controlPort?.(node) ?? null,
    );
  }

  #classify(node: NodeName): readonly PacketClass[] {
    const { findPackets, match } = this.#options;
    return this.#links.flatMap(({ from, to }) => {
      const number = from === node ? (findPackets?.(from, to).class ?? null) : null;
      return number === null ? [] : [{ match: match(from, to, "out"), class: formatClass(number) }];
    });
  }

  #nameOf(from: NodeName, to: NodeName): string {
    const short = (end: NodeName): string =>
      end === CLIENTS ? "c" : String(this.#options.nodes.indexOf(end) + 1);
    return `${short(from)}_${short(to)}`;
  }

  #link(from: NodeName, to: NodeName): KernelLink {
    const link = this.#links.find((candidate) => candidate.from === from && candidate.to === to);
    if (link === undefined) throw new Error(`no link from "${from}" to "${to}"`);
    return link;
  }

  /**
   * Changes the rules where the link is filtered. Changes that are requested meanwhile are made
   * together.
   */
  #update(from: NodeName, to: NodeName): Promise<void> {
    const node = to === CLIENTS ? from : to;
    const latest = this.#changes.get(node);
    if (latest !== undefined && !latest.hasStarted) return latest.done;

    const before = latest?.done.catch(() => undefined) ?? Promise.resolve();
    const change = {
      hasStarted: false,
      done: before.then(() => {
        change.hasStarted = true;
        return this.#load(node, this.#formatRules(node));
      }),
    };
    this.#changes.set(node, change);
    return change.done;
  }

  async #load(node: NodeName, rules: string): Promise<void> {
    await this.#options.loadRules(node, `${rules}\n`);
  }

  async #delay(from: NodeName, to: NodeName, delay: LinkDelay | null): Promise<void> {
    const { distribution = "constant" } = delay ?? {};
    if (!NETEM_DISTRIBUTIONS.includes(distribution)) {
      throw new Error(
        `unsupported delay distribution: ${distribution} (expected one of ${NETEM_DISTRIBUTIONS.join(", ")})`,
      );
    }
    await this.#reshape(from, to, { delay });
  }

  /** Changes the delay or the bandwidth of a link, after its earlier changes are over. */
  #reshape(from: NodeName, to: NodeName, change: Partial<TrafficShape>): Promise<void> {
    const link = this.#link(from, to);
    const act = async (): Promise<void> => {
      const shape = { ...link.shape, ...change };
      const shaped = await this.#countShaped(link);
      for (const command of formatTcCommands(this.#findPackets(link), shape, link.isShaped)) {
        await this.#options.tc(from, command);
        link.isShaped = command[1] === "add";
        if (!link.isShaped) link.shaped = shaped;
      }
      link.shape = shape;
    };
    link.reshaped = link.reshaped.catch(() => undefined).then(act);
    return link.reshaped;
  }

  /** The bytes that were delayed and throttled on the link, under all its shapes so far. */
  async #countShaped(link: KernelLink): Promise<ShapeCounters> {
    if (!link.isShaped) return link.shaped;

    const packets = this.#findPackets(link);
    const args = ["-s", "-j", "qdisc", "show", "dev", packets.device];
    const listed = await this.#options.tc(link.from, args);
    const { delayedBytes, throttledBytes } = parseShapeCounters(listed, packets);
    return {
      delayedBytes: link.shaped.delayedBytes + delayedBytes,
      throttledBytes: link.shaped.throttledBytes + throttledBytes,
    };
  }

  #findPackets({ from, to }: KernelLink): ShapedPackets {
    const packets = this.#options.findPackets?.(from, to);
    if (packets === undefined) throw new Error("this network has no traffic control");
    return packets;
  }
}
