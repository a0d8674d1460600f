/** Client for transactions on the reference store in leader mode without failover. */

import { isArray } from "../../../checker/base/json.js";
import { isReadOnlyTxn, type MicroOp } from "../../../checker/base/micro-op.js";
import { completionTypeOf, type ErrorName } from "../../../checker/history/outcome.js";
import type { Client, Completion } from "../../core/client.js";
import type { Invocation } from "../../core/workload/generator.js";
import type { TxnMapping } from "../../core/workload/workload.js";
import type { Channel, Dial } from "./connection.js";
import type { Request } from "./server/protocol/wire.js";

export interface TxnClientOptions {
  /** The only node that accepts transactions with writes. */
  readonly leader: string;
  /** The node that answers read-only transactions. Default: the leader. */
  readonly readFrom?: string;
  readonly dial: Dial;
  readonly timeoutMs: number;
  /** Maps the operations of the workload to transactions. */
  readonly mapping: TxnMapping;
}

export class TxnClient implements Client {
  readonly #options: TxnClientOptions;
  readonly #connections = new Map<string, Channel>();

  constructor(options: TxnClientOptions) {
    this.#options = options;
  }

  nodeFor({ f, value }: Invocation): string {
    return this.#nodeFor(this.#options.mapping.steps(f, value));
  }

  #nodeFor(ops: readonly MicroOp[]): string {
    const { leader, readFrom = leader } = this.#options;
    return isReadOnlyTxn(ops) ? readFrom : leader;
  }

  async invoke(op: Invocation, operation?: number): Promise<Completion> {
    const { dial, timeoutMs, mapping } = this.#options;
    const ops = mapping.steps(op.f, op.value);
    // A read-only transaction has no effect, whatever its outcome.
    const kind = isReadOnlyTxn(ops) ? "read" : op.f;
    const node = this.#nodeFor(ops);
    const failed = (error: ErrorName, message: string): Completion => ({
      type: completionTypeOf(error, kind),
      value: op.value,
      node,
      error: `${error}: ${message}`,
    });

    let connection = this.#connections.get(node);
    if (connection?.usable !== true) {
      const opened = await dial(node, timeoutMs);
      if (opened.kind === "unreachable") return failed("unreachable", opened.why);
      connection = opened.connection;
      this.#connections.set(node, connection);
    }

    const request: Request = { op: "txn", ops };
    const answer = await connection.request(request, op.timeoutMs ?? timeoutMs, operation);
    if (answer.ok === null && answer.error === "timeout") connection.close();
    if (answer.ok !== true) return failed(answer.error, answer.message);
    if (!isArray(answer.value)) {
      return failed(
        "crash",
        `invalid reply ${JSON.stringify(answer.value)} (expected a list of micro-operations)`,
      );
    }
    return { type: "ok", value: mapping.result(op.f, op.value, answer.value), node };
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }
}
