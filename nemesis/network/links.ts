/**
 * Links of a cluster, relayed in a worker thread, so that a busy client does not slow down the
 * network. The thread ends with its process, so links cannot outlive the harness. All links of a
 * process share the thread, because each further one would compile the relay again.
 */

import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import type { LinkCounters, MessageLimit, NodeName, PassedMessages } from "../system.js";
import type { WorkerReply, WorkerCall, LinkAddress } from "./worker-protocol.js";
import type { Address } from "./endpoint.js";
import { LinkEffects } from "./effects.js";
import type { LinkState } from "./link.js";
import { type Links, type LinksOptions, listPairs } from "./relay.js";
import type { LinkMessage } from "./message-log.js";
import { packageFile } from "../host/package-file.js";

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
  thread.postMessage({ options, port: port2 }, [port2]);

  const links = new WorkerLinks(port1, options);
  await links.opened;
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

type SuccessReply = Extract<WorkerReply, { readonly kind: "done" | "messages" | "counted" }>;

interface PendingRequest {
  readonly resolve: (reply: SuccessReply) => void;
  readonly reject: (error: Error) => void;
}

class WorkerLinks extends LinkEffects implements Links {
  readonly opened: Promise<void>;
  readonly #port: MessagePort;
  readonly #pending = new Map<number, PendingRequest>();
  #addresses: readonly LinkAddress[] = [];
  #nextId = 0;
  /** Why the worker accepts no more requests; null while it does. */
  #ended: Error | null = null;
  #closing: Promise<void> | null = null;

  constructor(port: MessagePort, { framing }: LinksOptions) {
    super(framing ?? null);
    this.#port = port;
    this.opened = new Promise<void>((resolve, reject) => {
      port.on("message", (reply: WorkerReply) => {
        if (reply.kind === "open") {
          this.#addresses = reply.addresses;
          resolve();
        } else if (reply.kind === "failed") {
          reject(new Error(reply.why));
        } else {
          this.#settle(reply);
        }
      });
      port.once("close", () => {
        const closed = threadError ?? new Error("the links are closed");
        this.#fail(closed);
        reject(closed);
      });
    });
  }

  address(from: NodeName, to: NodeName): Address {
    const link = this.#addresses.find(
      (candidate) => candidate.from === from && candidate.to === to,
    );
    if (link === undefined) throw new Error(`no link from "${from}" to "${to}"`);
    return link.at;
  }

  async setUpstream(node: NodeName, upstream: Address | null): Promise<void> {
    await this.#request({ call: "setUpstream", node, upstream });
  }

  async set(from: NodeName, to: NodeName, change: Partial<LinkState>): Promise<void> {
    await this.#request({ call: "set", from, to, change });
  }

  async holdAfter(limit: MessageLimit | null): Promise<PassedMessages | null> {
    const reply = await this.#request({ call: "holdAfter", limit });
    return reply.kind === "counted" ? reply.passed : null;
  }

  async counters(): Promise<readonly LinkCounters[]> {
    const reply = await this.#request({ call: "counters" });
    return reply.kind === "done" ? reply.counters : [];
  }

  async messages(sinceMs = 0): Promise<readonly LinkMessage[]> {
    const reply = await this.#request({ call: "messages", sinceMs });
    return reply.kind === "messages" ? reply.messages : [];
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    if (this.#ended === null) await this.#request({ call: "close" }).catch(() => null);
    this.#port.close();
    this.#fail(new Error("the links are closed"));
  }

  #request(call: WorkerCall): Promise<SuccessReply> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== null) {
        reject(this.#ended);
        return;
      }
      const id = this.#nextId++;
      this.#pending.set(id, { resolve, reject });
      // A thread is no window, so it has no origin.
      // oxlint-disable-next-line unicorn/require-post-message-target-origin
      this.#port.postMessage({ ...call, id });
    });
  }

  #settle(reply: Extract<WorkerReply, { readonly id: number }>): void {
    const open = this.#pending.get(reply.id);
    this.#pending.delete(reply.id);
    if (reply.kind === "wrong") open?.reject(new Error(reply.why));
    else open?.resolve(reply);
  }

  #fail(error: Error): void {
    this.#ended ??= error;
    for (const open of this.#pending.values()) open.reject(this.#ended);
    this.#pending.clear();
  }
}
