/** Client for read, write, cas and dump on the reference store, in modes without elections. */

import type { Json } from "../../../checker/history/event.js";
import { completionTypeOf } from "../../../checker/history/outcome.js";
import type { Client, Completion } from "../../core/client.js";
import type { Invocation } from "../../core/workload/generator.js";
import type { Channel, Dial, RequestResult } from "./connection.js";
import type { Request } from "./server/protocol/wire.js";

export interface RegisterClientOptions {
  /** The node that this client uses first. */
  readonly home: string;
  readonly nodes: readonly string[];
  /**
   * The node that executes requests. Without a leader, the client sends everything to one node,
   * which at first is its home.
   */
  readonly leader?: string;
  /** The node that answers reads. Default: the node that executes the other requests. */
  readonly readFrom?: string;
  /** Whether a delete leaves a tombstone. By default a delete writes null. */
  readonly tombstones?: boolean;
  /** Whether the client moves to the next node when its node does not answer. Default: false. */
  readonly switchesNodes?: boolean;
  readonly dial: Dial;
  readonly timeoutMs: number;
}

export class RegisterClient implements Client {
  readonly #options: RegisterClientOptions;
  readonly #connections = new Map<string, Channel>();
  /**
   * Vector-clock context from the last read of each key. The next write of the key sends it back.
   */
  readonly #contexts = new Map<string, Json>();
  /** The node in use. */
  #node: string;

  constructor(options: RegisterClientOptions) {
    this.#options = options;
    this.#node = options.home;
  }

  nodeFor(op: Invocation): string {
    const { leader = this.#node, readFrom = leader } = this.#options;
    return op.f === "read" ? readFrom : leader;
  }

  async invoke(op: Invocation, operation?: number): Promise<Completion> {
    const node = this.nodeFor(op);
    const connection = this.#connections.get(node);
    const completion = await (connection?.usable === true
      ? this.#send(connection, node, op, operation)
      : this.#connectAndSend(node, op, operation));
    if (this.#options.switchesNodes === true && this.#isUnreachable(node, completion)) {
      this.#switchNode();
    }
    return completion;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  /** Whether the node could not be reached, or the connection to it broke. */
  #isUnreachable(node: string, { type }: Completion): boolean {
    return type !== "ok" && !this.#connections.get(node)?.usable;
  }

  #switchNode(): void {
    const { nodes } = this.#options;
    this.#node = nodes[(nodes.indexOf(this.#node) + 1) % nodes.length] ?? this.#node;
  }

  async #connectAndSend(node: string, op: Invocation, operation?: number): Promise<Completion> {
    const { dial, timeoutMs } = this.#options;
    const opened = await dial(node, timeoutMs);
    if (opened.kind === "unreachable") {
      return {
        type: completionTypeOf("unreachable", op.f),
        value: op.value,
        node,
        error: `unreachable: ${opened.why}`,
      };
    }
    this.#connections.set(node, opened.connection);
    return this.#send(opened.connection, node, op, operation);
  }

  async #send(
    connection: Channel,
    node: string,
    op: Invocation,
    operation?: number,
  ): Promise<Completion> {
    const answer = await connection.request(
      this.#buildRequest(op),
      op.timeoutMs ?? this.#options.timeoutMs,
      operation,
    );
    if (answer.ok === null && answer.error === "timeout") connection.close();
    return this.#buildCompletion(op, node, answer);
  }

  #buildRequest(op: Invocation): Request {
    const key = op.key ?? "";
    switch (op.f) {
      case "read":
        return { op: "read", key };
      case "write": {
        // A delete applies to the current versions, not to those that this client read last.
        if (op.value === null && this.#options.tombstones === true) {
          return { op: "write", key, value: null, delete: true };
        }
        const context = this.#contexts.get(key);
        return context === undefined
          ? { op: "write", key, value: op.value }
          : { op: "write", key, value: op.value, context };
      }
      case "cas": {
        const pair = op.value;
        if (!Array.isArray(pair) || pair.length !== 2) {
          throw new Error(`invalid value for cas: ${JSON.stringify(pair)} (expected [from, to])`);
        }
        const [from, to] = pair as [Json, Json];
        return { op: "cas", key, from, to };
      }
      case "dump":
        return { op: "dump" };
      default:
        throw new Error(`unsupported operation: ${op.f}`);
    }
  }

  #buildCompletion(op: Invocation, node: string, answer: RequestResult): Completion {
    if (answer.ok !== true) {
      return {
        type: completionTypeOf(answer.error, op.f),
        value: op.value,
        node,
        error: `${answer.error}: ${answer.message}`,
      };
    }

    if (op.f === "read" && answer.context !== undefined) {
      this.#contexts.set(op.key ?? "", answer.context);
    }
    const value = op.f === "write" || op.f === "cas" ? op.value : answer.value;
    return answer.siblings === undefined
      ? { type: "ok", value, node }
      : { type: "ok", value, node, siblings: answer.siblings };
  }
}
