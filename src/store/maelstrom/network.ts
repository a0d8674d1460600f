/**
 * The simulated network between nodes, services and clients: latency, partitions, loss, duplicates
 * and reordering.
 *
 * As in Maelstrom, latency applies to messages between nodes and to services, but not to clients,
 * because slow clients hide anomalies. Partitions never separate nodes from services.
 *
 * The latency of a message depends only on the seed, its link, and how many messages the link
 * carried before. The same conversation therefore gets the same delays, regardless of how the
 * operating system schedules the nodes.
 */

import { addTo } from "../../../checker/base/lists.js";
import { draw } from "../../../checker/base/random.js";
import type { Network } from "../../../nemesis/index.js";
import { sampleDelayMs } from "../../../nemesis/network/latency.js";
import {
  CLIENTS,
  type LinkCounters,
  type LinkDelay,
  type PacketEffects,
} from "../../../nemesis/system.js";
import type { Message } from "./message.js";
import type { MaelstromMessageLog } from "./message-log.js";

export const LATENCY_DISTRIBUTIONS = ["constant", "uniform", "exponential"] as const;

export interface Latency {
  readonly meanMs: number;
  readonly distribution: (typeof LATENCY_DISTRIBUTIONS)[number];
}

export interface Endpoint {
  readonly kind: "node" | "client" | "service";
  /**
   * The connection in the message log: 1 + the number of the operation that the client executes,
   * and 0 for nodes and services.
   */
  readonly connection: number;
  /** Delivers a message to this endpoint. `id` is unique to the message. */
  receive(message: Message, id: number): void;
}

export interface NetworkCounts {
  /** Messages between nodes and services. */
  servers: number;
  /** Messages from and to clients. */
  clients: number;
  /** Replies that arrived after their client had given up. */
  late: number;
  /** Requests to services that may return stale values. */
  staleServices: number;
}

export interface NetworkOptions {
  readonly seed: number;
  readonly latency: Latency;
  readonly log: MaelstromMessageLog;
  /** Called for messages whose sender or receiver does not exist. */
  readonly onUndeliverable: (message: Message) => void;
  readonly onSent?: (message: Message) => void;
  readonly onReceived?: (message: Message) => void;
}

export class SimulatedNetwork {
  readonly counts: NetworkCounts = { servers: 0, clients: 0, late: 0, staleServices: 0 };
  readonly #options: NetworkOptions;
  readonly #endpoints = new Map<string, Endpoint>();
  /** The links by sender, then by receiver. All clients together are one end of a link. */
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #inFlight = new DelayQueue<Transit>((transit) => this.#deliver(transit));
  /** When a node or service last sent a message to another. */
  #lastServerMessageMs = 0;

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  attach(name: string, endpoint: Endpoint): void {
    this.#endpoints.set(name, endpoint);
  }

  detach(name: string): void {
    this.#endpoints.delete(name);
  }

  send(message: Message): void {
    const from = this.#endpoints.get(message.src);
    const to = this.#endpoints.get(message.dest);
    if (from === undefined || to === undefined) {
      if (to === undefined && CLIENT_NAME.test(message.dest)) this.counts.late++;
      else this.#options.onUndeliverable(message);
      return;
    }

    this.#options.onSent?.(message);
    const hasClient = from.kind === "client" || to.kind === "client";
    this.#count(message, hasClient);
    const link = this.#link(
      from.kind === "client" ? CLIENTS : message.src,
      to.kind === "client" ? CLIENTS : message.dest,
    );
    const id = this.#options.log.add({
      from: link.from,
      to: link.to,
      connection: from.connection || to.connection,
      text: message.text,
    });

    const n = link.sent++;
    if (link.delay !== null) link.delayedBytes += message.text.length;
    const delayMs = (hasClient ? 0 : this.#latencyMs(link, n)) + this.#faultDelayMs(link, n);
    this.#applyPacketFaults({ message, link, id }, n, delayMs);
  }

  /** The network as the nemesis sees it. */
  get faults(): Network {
    return {
      cut: async (from, to) => {
        this.#link(from, to).isCut = true;
      },
      heal: async (from, to) => {
        this.#link(from, to).isCut = false;
      },
      delay: async (from, to, delay) => {
        this.#link(from, to).delay = delay;
      },
      packet: async (from, to, packet) => {
        this.#link(from, to).packet = packet;
      },
      counters: async () =>
        [...this.#links.values()].flatMap((links) => [...links.values()].map(readCounters)),
    };
  }

  /** How long nodes and services have been silent. 0 while a message is in flight. */
  get silentMs(): number {
    return this.#inFlight.isEmpty ? performance.now() - this.#lastServerMessageMs : 0;
  }

  close(): void {
    this.#inFlight.clear();
  }

  #count({ dest }: Message, hasClient: boolean): void {
    if (hasClient) {
      this.counts.clients++;
      return;
    }
    this.counts.servers++;
    this.#lastServerMessageMs = performance.now();
    if (STALE_SERVICES.has(dest)) this.counts.staleServices++;
  }

  #applyPacketFaults(transit: Transit, n: number, delayMs: number): void {
    const { link } = transit;
    const happens = (effect: keyof PacketEffects): boolean => {
      const probability = link.packet?.[effect] ?? 0;
      return probability > 0 && this.#draw(link, n, effect) < probability;
    };

    if (happens("loss")) {
      link.lostMessages++;
      return;
    }

    const isReordered = happens("reorder");
    if (isReordered) link.reorderedMessages++;
    const lateMs = isReordered ? REORDER_MS_MAX * this.#draw(link, n, "reorder delay") : 0;
    this.#schedule(transit, delayMs + lateMs);

    if (happens("duplicate")) {
      link.duplicatedMessages++;
      this.#schedule(transit, delayMs + REORDER_MS_MAX * this.#draw(link, n, "duplicate delay"));
    }
  }

  #schedule(transit: Transit, delayMs: number): void {
    if (delayMs > 0) this.#inFlight.add(transit, delayMs);
    else this.#deliver(transit);
  }

  /**
   * Delivers a message. It is lost if its link is cut by now, even if it was sent before the cut.
   */
  #deliver({ message, link, id }: Transit): void {
    if (link.isCut) {
      link.heldBytes += message.text.length;
      return;
    }
    const to = this.#endpoints.get(message.dest);
    if (to === undefined) return;
    link.passedBytes += message.text.length;
    this.#options.log.markArrived(id);
    this.#options.onReceived?.(message);
    to.receive(message, id);
  }

  #latencyMs(link: Link, n: number): number {
    const { meanMs, distribution } = this.#options.latency;
    if (meanMs === 0 || distribution === "constant") return meanMs;
    const u = this.#draw(link, n, "latency");
    return distribution === "uniform" ? 2 * meanMs * u : -Math.log(1 - u) * meanMs;
  }

  #faultDelayMs(link: Link, n: number): number {
    if (link.delay === null) return 0;
    let draws = 0;
    return sampleDelayMs(link.delay, () => this.#draw(link, n, `delay ${draws++}`));
  }

  #draw(link: Link, n: number, label: string): number {
    return draw(this.#options.seed, n, `${link.from}>${link.to} ${label}`);
  }

  #link(from: string, to: string): Link {
    let links = this.#links.get(from);
    if (links === undefined) {
      links = new Map();
      this.#links.set(from, links);
    }
    let link = links.get(to);
    if (link === undefined) {
      link = createLink(from, to);
      links.set(to, link);
    }
    return link;
  }
}

export const CLIENT_NAME = /^c\d+$/;
const STALE_SERVICES = new Set(["seq-kv", "lww-kv"]);

/** Maximum extra delay of reordered messages and duplicates. */
const REORDER_MS_MAX = 100;

interface Transit {
  readonly message: Message;
  readonly link: Link;
  readonly id: number;
}

interface Link {
  readonly from: string;
  readonly to: string;
  /** The number of messages so far. The draws for a message depend on its number. */
  sent: number;
  isCut: boolean;
  delay: LinkDelay | null;
  packet: PacketEffects | null;
  passedBytes: number;
  heldBytes: number;
  delayedBytes: number;
  lostMessages: number;
  duplicatedMessages: number;
  reorderedMessages: number;
}

const createLink = (from: string, to: string): Link => ({
  from,
  to,
  sent: 0,
  isCut: false,
  delay: null,
  packet: null,
  passedBytes: 0,
  heldBytes: 0,
  delayedBytes: 0,
  lostMessages: 0,
  duplicatedMessages: 0,
  reorderedMessages: 0,
});

const readCounters = (link: Link): LinkCounters => ({
  from: link.from,
  to: link.to,
  passedBytes: link.passedBytes,
  heldBytes: link.heldBytes,
  heldConnections: 0,
  delayedBytes: link.delayedBytes,
  lostMessages: link.lostMessages,
  duplicatedMessages: link.duplicatedMessages,
  reorderedMessages: link.reorderedMessages,
});

/**
 * Calls `onDue` for each item after its delay. Items are grouped by millisecond, so that one timer
 * is enough.
 */
class DelayQueue<Item> {
  readonly #onDue: (item: Item) => void;
  readonly #itemsByMs = new Map<number, Item[]>();
  /** All items that were due until this time have been handled. */
  #handledMs = 0;
  #wakeMs = Number.POSITIVE_INFINITY;
  #timer: NodeJS.Timeout | null = null;

  constructor(onDue: (item: Item) => void) {
    this.#onDue = onDue;
  }

  get isEmpty(): boolean {
    return this.#itemsByMs.size === 0;
  }

  add(item: Item, delayMs: number): void {
    const now = performance.now();
    if (this.isEmpty) this.#handledMs = Math.floor(now);
    const dueMs = Math.max(this.#handledMs + 1, Math.round(now + delayMs));
    addTo(this.#itemsByMs, dueMs, item);
    if (dueMs < this.#wakeMs) this.#wakeAt(dueMs);
  }

  clear(): void {
    this.#itemsByMs.clear();
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #wakeAt(timeMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#wakeMs = timeMs;
    this.#timer = setTimeout(() => this.#handleDue(), Math.max(0, timeMs - performance.now()));
  }

  #handleDue(): void {
    this.#wakeMs = Number.POSITIVE_INFINITY;
    const nowMs = Math.floor(performance.now());
    while (this.#handledMs < nowMs && !this.isEmpty) {
      this.#handledMs++;
      const items = this.#itemsByMs.get(this.#handledMs);
      if (items === undefined) continue;
      this.#itemsByMs.delete(this.#handledMs);
      for (const item of items) this.#onDue(item);
    }

    if (this.isEmpty) return;
    let nextMs = this.#handledMs + 1;
    while (!this.#itemsByMs.has(nextMs)) nextMs++;
    if (nextMs < this.#wakeMs) this.#wakeAt(nextMs);
  }
}
