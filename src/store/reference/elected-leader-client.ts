/**
 * Client of clusters that elect their leader (raft mode, and leader mode with failover). It sends
 * reads, writes, cas and transactions to the current leader. With sessions, each request carries
 * the client's name and a sequence number, so that the store applies it only once even if it is
 * sent again.
 */

import { isReadOnlyTxn } from "../../../checker/base/micro-op.js";
import type { Json } from "../../../checker/history/event.js";
import { completionTypeOf } from "../../../checker/history/outcome.js";
import type { Client, Completion } from "../../core/client.js";
import type { Invocation } from "../../core/workload/generator.js";
import type { TxnMapping } from "../../core/workload/workload.js";
import { LeaderRouter, type LeaderRouterOptions } from "./leader-router.js";
import type { Request, Session } from "./server/protocol/wire.js";

export interface ElectedLeaderClientOptions extends LeaderRouterOptions {
  readonly timeoutMs: number;
  /** Maps operations to transactions. Null if they are reads, writes and cas of single keys. */
  readonly mapping: TxnMapping | null;
  /**
   * Whether the store has sessions. Without them, an operation that may have taken effect is not
   * sent again.
   */
  readonly sessions?: boolean;
  /** The node that answers read-only operations. Default: the leader. */
  readonly readFrom?: string;
}

export class ElectedLeaderClient implements Client {
  readonly #options: ElectedLeaderClientOptions;
  readonly #router: LeaderRouter;
  #seq = 0;

  constructor(options: ElectedLeaderClientOptions) {
    this.#options = options;
    this.#router = new LeaderRouter(options);
  }

  /** The node that is asked first. The completion names the node that answered. */
  nodeFor(op: Invocation): string {
    return this.#fixedNode(this.#buildRequest(op, null)) ?? this.#router.likelyLeader;
  }

  async invoke(op: Invocation, operation?: number): Promise<Completion> {
    const { mapping } = this.#options;
    const { timeoutMs = this.#options.timeoutMs } = op;
    // Process numbers are never reused, so the process and a counter identify a session.
    const session = { client: `process ${op.process}`, seq: this.#seq++ };
    const request = this.#buildRequest(op, this.#options.sessions === true ? session : null);

    const fixed = this.#fixedNode(request);
    const { node, answer } =
      fixed !== null
        ? {
            node: fixed,
            answer: await this.#router.requestFrom(fixed, request, timeoutMs, operation),
          }
        : await this.#router.request(request, timeoutMs, operation);

    if (answer.ok !== true) {
      // A read-only transaction has no effect, whatever its outcome.
      const kind = request.op === "txn" && isReadOnlyTxn(request.ops) ? "read" : op.f;
      const error = `${answer.error}: ${answer.message}`;
      return { type: completionTypeOf(answer.error, kind), value: op.value, node, error };
    }

    if (request.op === "txn" && mapping !== null) {
      // The reply to a transaction is the list of its completed micro-operations.
      const done = answer.value as readonly Json[];
      return { type: "ok", value: mapping.result(op.f, op.value, done), node };
    }
    return { type: "ok", value: op.f === "read" ? answer.value : op.value, node };
  }

  close(): void {
    this.#router.close();
  }

  /** The node that executes this request whoever leads, or null if the leader executes it. */
  #fixedNode(request: Request): string | null {
    const { readFrom = null } = this.#options;
    const isRead = request.op === "read" || (request.op === "txn" && isReadOnlyTxn(request.ops));
    return isRead ? readFrom : null;
  }

  #buildRequest(op: Invocation, sessionId: Session | null): Request {
    const { mapping } = this.#options;
    const session = sessionId === null ? {} : { session: sessionId };
    if (mapping !== null) return { op: "txn", ops: mapping.steps(op.f, op.value), ...session };

    const key = op.key ?? "";
    if (op.f === "read") return { op: "read", key };
    if (op.f === "write") return { op: "write", key, value: op.value, ...session };

    const pair = op.value;
    if (op.f !== "cas" || !Array.isArray(pair) || pair.length !== 2) {
      throw new Error(`unsupported operation: ${op.f} ${JSON.stringify(pair)}`);
    }
    const [from, to] = pair as [Json, Json];
    return { op: "cas", key, from, to, ...session };
  }
}
