/**
 * Links of a cluster, relayed in a worker thread, so that a busy client does not slow down the
 * network. The thread ends with its process, so links cannot outlive the harness. All links of a
 * process share the thread, because each further one would compile the relay again.
 */

import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import { type BirpcReturn, createBirpc } from "birpc";
import { packageFile } from "../host/package-file.js";
import type { LinkCounters, MessageLimit, NodeName, PassedMessages } from "../system.js";
import { LinkEffects } from "./effects.js";
import type { Address } from "./endpoint.js";
import type { LinkState } from "./link.js";
import type { RemoteRelay } from "./links-worker.js";
import type { LinkMessage } from "./message-log.js";
import { type Links, type LinksOptions, listPairs } from "./relay.js";

/**
 * Opens one listener on loopback (and optionally a Unix socket) for every pair (from, to), where
 * `from` is a node or CLIENTS and `to` is a node.
 *
 * @throws if node names repeat or a listener cannot be opened
 */
export async function openLinks(options: LinksOptions): Promise<Links> {
  // Throws for invalid names before a thread is started.
  listPairs(options.nodes);
  const { port1, port2 } = new MessageChannel();
  // The ports of open links keep the process alive, so the thread need not.
  thread ??= startThread();
  thread.unref();
  thread.postMessage(port2, [port2]);

  const links = new WorkerLinks(port1, options);
  await links.open(options);
  return links;
}

let thread: Worker | null = null;
/** Why the latest thread has ended, if it failed. */
let threadError: Error | null = null;

function startThread(): Worker {
  threadError = null;
  const worker = new Worker(packageFile("dist/nemesis/network/links-worker.js"), { execArgv: [] });
  return worker.once("error", (error) => {
    threadError = new Error(`the link worker failed: ${error.message}`, { cause: error });
    thread = null;
  });
}

class WorkerLinks extends LinkEffects implements Links {
  readonly #port: MessagePort;
  readonly #rpc: BirpcReturn<RemoteRelay>;
  #addresses: ReturnType<RemoteRelay["addresses"]> = [];
  /** Why the worker accepts no more requests; null while it does. */
  #ended: Error | null = null;
  #closing: Promise<void> | null = null;

  constructor(port: MessagePort, { framing }: LinksOptions) {
    super(framing ?? null);
    this.#port = port;
    this.#rpc = createBirpc<RemoteRelay>(
      {},
      {
        post: (message) => port.postMessage(message),
        on: (receive) => void port.on("message", receive),
        // A call needs no time limit, because the port closes if the thread dies.
        timeout: -1,
      },
    );
    port.once("close", () => this.#fail(threadError ?? new Error("the links are closed")));
  }

  async open(options: LinksOptions): Promise<void> {
    try {
      await this.#relay.open(options);
      this.#addresses = await this.#relay.addresses();
    } catch (error) {
      this.#port.close();
      throw error;
    }
  }

  address(from: NodeName, to: NodeName): Address {
    const link = this.#addresses.find(
      (candidate) => candidate.from === from && candidate.to === to,
    );
    if (link === undefined) throw new Error(`no link from "${from}" to "${to}"`);
    return link.at;
  }

  async setUpstream(node: NodeName, upstream: Address | null): Promise<void> {
    await this.#relay.setUpstream(node, upstream);
  }

  async set(from: NodeName, to: NodeName, change: Partial<LinkState>): Promise<void> {
    await this.#relay.set(from, to, change);
  }

  async holdAfter(limit: MessageLimit | null): Promise<PassedMessages | null> {
    return this.#relay.holdAfter(limit);
  }

  async holdCatchUp(from: NodeName, to: NodeName, bytes: number | null): Promise<boolean> {
    return this.#relay.holdCatchUp(from, to, bytes);
  }

  async resetConnections(node: NodeName): Promise<void> {
    await this.#relay.resetConnections(node);
  }

  async setHost(node: NodeName, host: string): Promise<void> {
    await this.#relay.setHost(node, host);
  }

  async counters(): Promise<readonly LinkCounters[]> {
    return this.#relay.counters();
  }

  async messages(sinceMs = 0): Promise<readonly LinkMessage[]> {
    return this.#relay.messages(sinceMs);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    if (this.#ended === null) await this.#relay.close().catch(() => null);
    this.#port.close();
    this.#fail(new Error("the links are closed"));
  }

  /** @throws if the worker accepts no more requests */
  get #relay(): BirpcReturn<RemoteRelay> {
    if (this.#ended !== null) throw this.#ended;
    return this.#rpc;
  }

  #fail(error: Error): void {
    this.#ended ??= error;
    this.#rpc.$close(this.#ended);
  }
}
