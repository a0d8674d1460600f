/**
 * A connection to one replica. Requests and replies are JSON, one per line, and are matched by
 * `id`.
 *
 * Each client has its own connections, so that clients fail independently. A new connection sends a
 * health request first: a link accepts connections for a dead node and then closes them, and only
 * the health reply distinguishes "the operation was never sent" (definite) from "the connection
 * broke after it was sent" (indefinite).
 */

import { connect } from "node:net";
import type { Duplex } from "node:stream";
import type { ErrorName } from "../../../checker/history/outcome.js";
import type { Address } from "../../core/endpoint.js";
import type { NodeRequest, Reply, ReplyLine, Request } from "./server/protocol/wire.js";

/** A reply, or the reason why there is none. */
export type RequestResult =
  Reply | { readonly ok: null; readonly error: ErrorName; readonly message: string };

/** Sends requests to one node. */
export interface Channel {
  /** False once the connection is broken or closed. */
  readonly usable: boolean;
  /**
   * Sends a request, and never rejects. `operation` is the index of the operation's invocation in
   * the history, by which message logs are matched with the history. Nodes ignore that index.
   */
  request(
    request: Request | NodeRequest,
    timeoutMs: number,
    operation?: number,
  ): Promise<RequestResult>;
  close(): void;
}

export type DialResult =
  | { readonly kind: "open"; readonly connection: Channel }
  | { readonly kind: "unreachable"; readonly why: string };

/**
 * Opens a channel to the named node. Resolves with the reason when the node does not answer in
 * time. `from` names a client that has links of its own.
 */
export type Dial = (node: string, timeoutMs: number, from?: string) => Promise<DialResult>;

type PendingRequest = {
  readonly resolve: (answer: RequestResult) => void;
  readonly deadline: number;
};

/** Timers have a resolution of 1 ms, so a deadline that is this near counts as reached. */
const TIMER_SLACK_MS = 0.5;

export class ReplicaConnection implements Channel {
  readonly #stream: Duplex;
  readonly #pending = new Map<number, PendingRequest>();
  #nextId = 1;
  /** The text after the last line break. */
  #partial = "";
  /** Why the connection is broken, or null while it is usable. */
  #broken: string | null = null;
  #timer: NodeJS.Timeout | null = null;
  #timerDeadline = 0;

  private constructor(stream: Duplex) {
    this.#stream = stream;
    stream.setEncoding("utf8");
    stream.on("data", (chunk: string) => this.#receive(chunk));
    stream.on("error", (error: Error) => this.#break(error.message));
    stream.on("close", () => this.#break("connection closed"));
  }

  /**
   * Connects and waits for a health reply. Resolves with the reason when there is none within
   * `timeoutMs`.
   */
  static open(address: Address, timeoutMs: number): Promise<DialResult> {
    return ReplicaConnection.over(connect({ ...address, noDelay: true }), timeoutMs);
  }

  /** Like `open`, but over an existing stream, which may still be connecting. */
  static async over(stream: Duplex, timeoutMs: number): Promise<DialResult> {
    const connection = new ReplicaConnection(stream);
    const hello = await connection.request({ op: "health" }, timeoutMs);
    if (hello.ok === true) return { kind: "open", connection };
    connection.close();
    return { kind: "unreachable", why: hello.message };
  }

  get usable(): boolean {
    return this.#broken === null;
  }

  /**
   * Sends a request, and never rejects. After a timeout the caller must close the connection,
   * because the node may still be working on the request.
   */
  request(
    request: Request | NodeRequest,
    timeoutMs: number,
    operation?: number,
  ): Promise<RequestResult> {
    if (this.#broken !== null) {
      return Promise.resolve({ ok: null, error: "reset", message: this.#broken });
    }
    const id = this.#nextId++;
    return new Promise((resolve) => {
      const deadline = performance.now() + timeoutMs;
      this.#pending.set(id, { resolve, deadline });
      this.#setTimer(deadline);
      this.#stream.write(`${JSON.stringify({ id, operation, ...request })}\n`);
    });
  }

  close(): void {
    this.#break("closed by the client");
  }

  /**
   * Makes sure that the timer fires by `deadline`. All requests share one timer, which is usually
   * set for an earlier deadline already, so most requests cost no timer of their own.
   */
  #setTimer(deadline: number): void {
    if (this.#timer !== null && this.#timerDeadline <= deadline) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerDeadline = deadline;
    this.#timer = setTimeout(() => this.#expire(), deadline - performance.now());
  }

  #expire(): void {
    this.#timer = null;
    const now = performance.now();
    let next = Number.POSITIVE_INFINITY;
    for (const [id, pending] of this.#pending) {
      if (pending.deadline <= now + TIMER_SLACK_MS) {
        this.#pending.delete(id);
        pending.resolve({ ok: null, error: "timeout", message: "no answer in time" });
      } else {
        next = Math.min(next, pending.deadline);
      }
    }
    if (next !== Number.POSITIVE_INFINITY) this.#setTimer(next);
  }

  #receive(chunk: string): void {
    const lines = (this.#partial + chunk).split("\n");
    this.#partial = lines.pop() ?? "";
    for (const line of lines) {
      let reply: ReplyLine;
      try {
        // The reference store wrote the line, so only the id is checked.
        reply = JSON.parse(line) as ReplyLine;
      } catch {
        this.#break(`invalid reply from the node (expected JSON): ${line.slice(0, 80)}`);
        return;
      }

      const pending = this.#pending.get(reply.id);
      if (pending === undefined) continue;
      this.#pending.delete(reply.id);
      pending.resolve(reply);
    }
  }

  #break(why: string): void {
    if (this.#broken !== null) return;
    this.#broken = why;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#stream.destroy();
    for (const pending of this.#pending.values()) {
      pending.resolve({ ok: null, error: "reset", message: why });
    }
    this.#pending.clear();
  }
}
