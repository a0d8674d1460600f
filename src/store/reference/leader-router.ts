/**
 * Sends requests to the current leader. It follows the leader hints in replies and tries the next
 * node when a node does not answer.
 *
 * A request that may have been received is sent again only if it is idempotent: a read, or a
 * request with a session. An operation of that kind has an unknown outcome only when the client's
 * timeout expires.
 */

import type { ErrorName } from "../../../checker/history/outcome.js";
import type { Time } from "../../../nemesis/index.js";
import type { Channel, Dial, RequestResult } from "./connection.js";
import type { ReplicaError, Request } from "./server/protocol/wire.js";

export interface LeaderRouterOptions {
  /** The node that is asked first. */
  readonly home: string;
  readonly nodes: readonly string[];
  readonly dial: Dial;
  readonly time: Time;
  /** Whether some nodes are cut off from the others now. Default: never. */
  readonly isPartitioned?: () => boolean;
}

export interface RoutedResult {
  /** The node that answered, or the last one that was asked. */
  readonly node: string;
  readonly answer: RequestResult;
}

/** After this share of the timeout without an answer, the router asks another node. */
const ATTEMPT_SHARE = 1 / 3;
/** Delay before the next attempt when no node named a leader. */
const RETRY_DELAY_MS = 20;

/**
 * In a partition, a router asks its home again at this interval. Otherwise all clients would stay
 * with an old leader for as long as it answers, and nobody would ask a second one.
 */
const HOME_INTERVAL_MS = 500;

/** Errors after which another node is asked, and whether the request can have taken effect. */
const RETRYABLE_ERRORS: { readonly [error in ReplicaError | ErrorName]?: "no effect" | "unknown" } =
  {
    unreachable: "no effect",
    "not-leader": "no effect",
    "no-quorum": "no effect",
    partial: "unknown",
    timeout: "unknown",
    reset: "unknown",
  };

export class LeaderRouter {
  readonly #options: LeaderRouterOptions;
  readonly #connections = new Map<string, Channel>();
  #likelyLeader: string;
  #homeDueMs = 0;

  constructor(options: LeaderRouterOptions) {
    this.#options = options;
    this.#likelyLeader = options.home;
  }

  /** The node that gets the next request. */
  get likelyLeader(): string {
    return this.#likelyLeader;
  }

  /** Asks nodes until one gives a final answer or the time is up. Never rejects. */
  async request(request: Request, timeoutMs: number, operation?: number): Promise<RoutedResult> {
    const { time, home, isPartitioned } = this.#options;
    const deadline = time.nowMs() + timeoutMs;
    let unknownResult: RoutedResult | null = null;
    for (;;) {
      const node = this.#likelyLeader;
      const leftMs = deadline - time.nowMs();
      const attemptMs = Math.max(1, Math.min(leftMs, ATTEMPT_SHARE * timeoutMs));
      const answer = await this.requestFrom(node, request, attemptMs, operation);

      const effect = answer.ok === true ? undefined : RETRYABLE_ERRORS[answer.error];
      if (node === home) this.#homeDueMs = time.nowMs() + HOME_INTERVAL_MS;
      if (effect === undefined) {
        if (isPartitioned?.() && time.nowMs() >= this.#homeDueMs) this.#likelyLeader = home;
        return { node, answer };
      }
      if (effect === "unknown") unknownResult = { node, answer };

      const hasLeaderHint = this.#chooseNext(node, answer);
      const isOutOfTime = time.nowMs() + RETRY_DELAY_MS >= deadline;
      const mustNotRepeat = unknownResult !== null && !isRepeatable(request);
      if (isOutOfTime || mustNotRepeat) return unknownResult ?? { node, answer };
      if (!hasLeaderHint) {
        await new Promise<void>((resolve) => void time.after(RETRY_DELAY_MS, resolve));
      }
    }
  }

  /** Sends the request to this node, once. */
  async requestFrom(
    node: string,
    request: Request,
    timeoutMs: number,
    operation?: number,
  ): Promise<RequestResult> {
    let connection = this.#connections.get(node);
    if (connection?.usable !== true) {
      const opened = await this.#options.dial(node, timeoutMs);
      if (opened.kind === "unreachable") {
        return { ok: null, error: "unreachable", message: opened.why };
      }
      connection = opened.connection;
      this.#connections.set(node, connection);
    }

    const answer = await connection.request(request, timeoutMs, operation);
    if (answer.ok === null && answer.error === "timeout") connection.close();
    return answer;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  /** Chooses the node to ask next. Returns whether the reply named that node as the leader. */
  #chooseNext(from: string, answer: RequestResult): boolean {
    const { nodes } = this.#options;
    const named = answer.ok === false ? answer.leader : undefined;
    this.#likelyLeader = named ?? nodes[(nodes.indexOf(from) + 1) % nodes.length] ?? from;
    return named !== undefined;
  }
}

/**
 * Whether sending the request twice is safe: it changes nothing, or its session detects the retry.
 */
function isRepeatable(request: Request): boolean {
  if (["read", "dump", "health"].includes(request.op)) return true;
  return "session" in request && request.session !== undefined;
}
