/** The interface between the interpreter of a test and the clients that execute its operations. */

import type { Json } from "../../checker/history/event.js";
import type { ExcuseReason } from "../../checker/run/excuses.js";
import type { Invocation } from "./workload/generator.js";

/** The outcome of an operation. It becomes the completion event in the history. */
export interface Completion {
  readonly type: "ok" | "fail" | "info";
  readonly value: Json;
  readonly node: string;
  /** The node at which the request was repeated last, if that is not `node`. */
  readonly redirectedTo?: string;
  readonly error?: string;
  readonly siblings?: readonly Json[];
  /** The value is null only because a user's client returned nothing. */
  readonly hasNoResult?: true;
  /** Set if the database has answered, and `error` stands in place of that answer. */
  readonly excuse?: ExcuseReason;
}

/**
 * A connection to the database, which one process of the history uses at a time. `invoke` resolves
 * for every failure of the database, and rejects only for bugs in kvtest or in a user's client.
 */
export interface Client {
  /** Connects before the first operation, for clients whose connections take long. */
  connect?(): Promise<unknown>;
  /** The node that the operation will be sent to. It is recorded in the invocation event. */
  nodeFor(op: Invocation): string;
  /**
   * Executes one operation. `operation` is the index of its invocation in the history, which
   * requests to the reference store carry.
   */
  invoke(op: Invocation, operation?: number): Promise<Completion>;
  close(): void;
}

/** Opens the client of a thread. Connections are made by the first operation that needs them. */
export type OpenClient = (thread: number) => Client;

/**
 * A request to a node, and its reply. Other protocols than HTTP leave the parts that they do not
 * have empty.
 */
export interface Exchange {
  readonly node: string;
  readonly request: {
    readonly method: string;
    readonly path: string;
    readonly headers: { readonly [name: string]: string };
    readonly body: string;
  };
  /** The reply. Null if none came, for the reason in `error`. */
  readonly reply: Reply | null;
  /** The names of the headers of that reply. Their values may be secret, and are not kept. */
  readonly headerNames?: readonly string[];
  readonly error?: string;
  readonly tookMs: number;
}

/** All keys of all runs begin with this prefix, and so do the names of their tables and queues. */
export const OWN_PREFIX = "kvtest";

export interface Reply {
  /** The HTTP status. Other protocols use the HTTP status with the same meaning. */
  readonly status: number;
  /**
   * What another protocol calls the status, such as NOT_FOUND or "exit 1". It is "" for a success.
   */
  readonly code?: string;
  /** Whether the text is always JSON, and never a bare value. */
  readonly isJson?: boolean;
  /** Whether only the end of the connection ended the text, which a crash of the node does too. */
  readonly mayBeCut?: boolean;
  readonly text: string;
}

/**
 * Stands in place of a node's name if the client chose the node itself. The history then names no
 * node.
 */
export const UNKNOWN_NODE = "";

/** The same client, with some of its methods replaced. */
export const overrideClient = (client: Client, methods: Partial<Client>): Client => ({
  connect: async () => client.connect?.(),
  nodeFor: (op) => client.nodeFor(op),
  invoke: (op, index) => client.invoke(op, index),
  close: () => client.close(),
  ...methods,
});

/** The node to which a client is assigned. Clients are distributed evenly. */
export const homeOfThread = (nodes: readonly string[], thread: number): string =>
  nodes[thread % nodes.length] ?? "n1";
