/**
 * The subscribers of the workload `watch`. Their streams are independent of the client threads,
 * whose connections are replaced after every timeout: some bugs show only in a stream that stays
 * open while its node is cut off.
 */

import type { Json } from "../../../checker/history/event.js";
import type { Time } from "../../../nemesis/time.js";
import { sleep } from "../../../nemesis/timeout.js";
import type { Completion } from "../../core/client.js";
import type { ClusterClients } from "../../core/database.js";
import { runForeignCode } from "../../core/foreign-code.js";
import type { Invocation } from "../../core/workload/generator.js";
import { WATCHED_PREFIX, type WatchRequest } from "../../core/workload/watch.js";
import { awaitConnected, describeError, requireJson, TimedOut } from "./adapter-client.js";
import { type DatabaseClient, DefiniteError } from "./database-client.js";

interface SubscriberOptions {
  readonly open: (node: string) => DatabaseClient;
  readonly keyPrefix: string;
  /** How long it may take to establish a stream. */
  readonly timeoutMs: number;
  readonly time: Time;
}

/** Clients that also execute `watch`. Subscriber i begins on the i-th home. */
export function addSubscribers(
  clients: ClusterClients,
  options: SubscriberOptions,
): ClusterClients {
  const { homes, serving } = clients;
  const subscribers = new Map<number, Subscriber>();
  // The cast is safe, because the workload has generated the value.
  const requestOf = ({ value }: Invocation) => value as WatchRequest;
  const subscriberOf = (op: Invocation): Subscriber => {
    const { subscriber: id } = requestOf(op);
    // If every node must serve clients, each node keeps one subscriber. The others move around.
    const stays = id < homes.length && serving === "each";
    const nodes = stays ? [homes[id]!] : homes.map((_, i) => homes[(id + i) % homes.length]!);
    if (!subscribers.has(id)) subscribers.set(id, new Subscriber(nodes, options));
    return subscribers.get(id)!;
  };

  return {
    ...clients,
    open(home, mapping, name) {
      const client = clients.open(home, mapping, name);
      return {
        connect: async () => client.connect?.(),
        nodeFor: (op) =>
          op.f === "watch" ? subscriberOf(op).nodeFor(requestOf(op)) : client.nodeFor(op),
        invoke: (op, index) =>
          op.f === "watch" ? subscriberOf(op).collect(requestOf(op)) : client.invoke(op, index),
        close: () => client.close(),
      };
    },
    close() {
      for (const subscriber of subscribers.values()) subscriber.disconnect();
    },
  };
}

interface Stream {
  readonly abort: AbortController;
  /** The changes that have arrived since they were last collected. */
  readonly changes: Json[];
  /** The position after those changes. */
  token: Json;
  /** Why the stream has ended, or null while it is open. */
  end: { readonly error: unknown } | null;
}

/** The pause after a failed connection, because a node that is down refuses at once. */
const RETRY_DELAY_MS = 50;

/** Keeps one stream of changes open, and resumes it from the latest token after a disconnect. */
class Subscriber {
  readonly #nodes: readonly string[];
  readonly #options: SubscriberOptions;
  #disconnects = 0;
  #stream: Stream | null = null;
  /** The position after the changes that are in the history, or null before a subscription. */
  #token: Json = null;

  /** Each connection goes to the next of the nodes. */
  constructor(nodes: readonly string[], options: SubscriberOptions) {
    this.#nodes = nodes;
    this.#options = options;
  }

  nodeFor({ reconnect }: Partial<WatchRequest> = {}): string {
    const moves = reconnect === true && this.#stream !== null;
    return this.#nodes[(this.#disconnects + Number(moves)) % this.#nodes.length]!;
  }

  /**
   * Returns the changes that have arrived since the last call. A request to reconnect drops these
   * changes instead, so that the database must send them again.
   */
  async collect(request: WatchRequest): Promise<Completion> {
    if (request.reconnect === true) this.disconnect();
    const node = this.nodeFor();
    let state: "open" | "new" | "resumed" = "resumed";
    if (this.#stream !== null) state = "open";
    else if (this.#token === null) state = "new";

    try {
      const { changes, token, end } = this.#stream ?? (await this.#connect(node));
      if (end !== null && changes.length === 0) throw end.error;
      this.#token = token;
      return {
        type: "ok",
        node,
        value: { subscriber: request.subscriber, stream: state, changes: changes.splice(0) },
      };
    } catch (error) {
      this.disconnect();
      if (error instanceof DefiniteError && error.error === "compacted") this.#token = null;
      await sleep(RETRY_DELAY_MS, this.#options.time);
      return { type: "fail", node, value: request, error: describeError(error) };
    }
  }

  disconnect(): void {
    if (this.#stream === null) return;
    this.#stream.abort.abort();
    this.#stream = null;
    this.#disconnects++;
  }

  /** Resolves when the first batch has arrived, or the stream has ended. */
  #connect(node: string): Promise<Stream> {
    const { open, keyPrefix, timeoutMs, time } = this.#options;
    const stream: Stream = {
      abort: new AbortController(),
      changes: [],
      token: this.#token,
      end: null,
    };
    const { signal } = stream.abort;
    const prefix = keyPrefix + WATCHED_PREFIX;
    this.#stream = stream;

    return new Promise((resolve) => {
      let cancelTimeout = (): void => undefined;
      const end = (error: unknown): void => {
        stream.end ??= { error };
        cancelTimeout();
        resolve(stream);
      };

      const receive = async (): Promise<never> => {
        const client = open(node);
        // `close` runs in an async function, so that its exception counts as one of the client.
        signal.addEventListener(
          "abort",
          () => void runForeignCode(end, async () => client.close?.()).catch(end),
        );

        if (client.connect !== undefined) await awaitConnected(client.connect(), time);
        cancelTimeout = time.after(timeoutMs, () =>
          end(new TimedOut("the stream did not begin in time")),
        );
        const batches = client.watch!(prefix, { after: stream.token, signal });
        for await (const { changes, token = null } of batches) {
          if (stream.end !== null || signal.aborted) break;
          if (token === null) {
            throw new Error("the client's watch returned a batch without a token");
          }
          if (changes.some(({ key }) => typeof key !== "string")) {
            throw new Error(
              "the client's watch returned a change without a key (expected { key, value })",
            );
          }

          const own = changes.filter(({ key }) => key.startsWith(prefix));
          const batch = own.map(({ key, value }) => [
            key.slice(keyPrefix.length),
            requireJson(value),
          ]);
          for (const change of batch) stream.changes.push(change);
          stream.token = token;
          cancelTimeout();
          resolve(stream);
        }
        throw new Error("the stream has ended");
      };
      runForeignCode(end, receive).catch(end);
    });
  }
}
