/** Fills in the templates of one client, sends them, and follows redirects. */

import { randomInt } from "node:crypto";
import { type Json } from "../../../../checker/base/json.js";
import { memoize } from "../../../../checker/base/memoize.js";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Exchange } from "../../../core/client.js";
import type { Endpoint } from "../../../core/endpoint.js";
import { shorten } from "../../../core/exchange-text.js";
import { DefiniteError, type OperationOptions } from "../database-client.js";
import type { Templates } from "./protocols.js";
import { describe, ERROR_LENGTH } from "./replies.js";
import { removeContext } from "./siblings.js";
import {
  type ClientFiles,
  type Connection,
  encodeOperands,
  findRedirect,
  isOk,
  type Operands,
  type Operation,
  type ParsedReply,
  parseReply,
  type ReceivedReply,
  type ReplyRules,
  type TransactionStep,
  type TransactionTemplate,
} from "./template.js";

/** Finds the node that a redirect leads to. Returns null if it is not in the cluster. */
export type FindEndpoint = (url: URL) => Endpoint | null;

const REDIRECTS_MAX = 5;
export const REPLY_BYTES_MAX = 64 * 2 ** 20;

export interface Context extends ClientFiles {
  readonly findEndpoint: FindEndpoint;
}

/**
 * Identifiers have twelve digits, like the last part of a UUID. They begin at a random number,
 * because a database that was running already remembers those of earlier runs.
 */
let nextId = randomInt(1e11, 9e11);

/** The numbers under which a client sends its requests. */
interface Session {
  readonly clientId: number;
  readonly sequence: number;
}

const withoutContext = memoize(removeContext<ReplyRules>);
const hasSequence = memoize((spec: ReplyRules) => JSON.stringify(spec).includes("{sequence}"));

/** One connection per client and node, so that clients fail independently. */
export class Connections {
  readonly #templates: Templates;
  readonly #home: Endpoint;
  readonly #context: Context;
  readonly #open = new Map<string, Connection>();
  /** The numbers of the next request, or null if it begins a new session. */
  #session: Session | null = null;

  constructor(templates: Templates, home: Endpoint, context: Context) {
    this.#templates = templates;
    this.#home = home;
    this.#context = context;
  }

  /**
   * Fills in the template of an operation and sends the request.
   *
   * A session that numbers its requests goes on only after a success. Otherwise the sequence number
   * may never have arrived, and a store that allows no gaps would refuse all later numbers.
   */
  async send(
    f: Operation,
    operands: Operands,
    context: Json | undefined,
    options: OperationOptions,
  ): Promise<ParsedReply> {
    const { requests } = this.#templates;
    const lacksContext = requests.read.context !== undefined && context === undefined;
    const spec = lacksContext ? withoutContext(requests[f]!) : requests[f]!;
    const session = this.#session ?? { clientId: nextId++, sequence: 1 };
    this.#session = null;

    const { key, value, from, to } = encodeOperands(spec, operands);
    const { clientId, sequence } = session;
    const filled = { key, value, from, to, context, clientId, sequence, requestId: nextId++ };
    const request = this.#templates.protocol.buildRequest(f, spec, filled);
    const reply = await this.#followRedirects(spec, request, operands, options);

    if (!hasSequence(spec)) this.#session = session;
    else if (isOk(spec, reply, operands.key ?? "")) {
      this.#session = { ...session, sequence: session.sequence + 1 };
    }
    return reply;
  }

  /** Like `send`. A transaction is a session of its own. */
  sendTransaction(
    template: TransactionTemplate,
    steps: readonly TransactionStep[],
    options: OperationOptions,
  ): Promise<ParsedReply> {
    const ids = { clientId: nextId++, sequence: 1, requestId: nextId++ };
    return this.#followRedirects(template.rules, template.buildRequest(steps, ids), {}, options);
  }

  /** Sends the request, and repeats it wherever a redirect within the cluster leads. */
  async #followRedirects(
    spec: ReplyRules,
    first: Exchange["request"],
    operands: Operands,
    options: OperationOptions,
  ): Promise<ParsedReply> {
    let at = this.#home;
    let request = first;
    for (let redirects = 0; ; redirects++) {
      const received = await this.#sendTo(at, request, options);
      const sentLocation = received.location;
      const reply = parseReply(received);
      const location = sentLocation ?? findRedirect(spec, reply, operands.key ?? "");
      if (location === null) return reply;

      const scheme = this.#context.tls === undefined ? "http" : "https";
      const base = `${scheme}://${at.host}:${at.port}`;
      const url = URL.canParse(location, base) ? new URL(location, base) : null;
      let next: Endpoint | null;
      if (url === null) next = null;
      else if (url.origin === new URL(base).origin) next = at;
      else next = this.#context.findEndpoint(url);

      const isHttp = sentLocation !== undefined && reply.code === undefined;
      if (url === null || next === null || redirects === REDIRECTS_MAX) {
        const why = isHttp
          ? `HTTP ${reply.status}, redirected to ${shorten(location, ERROR_LENGTH)}`
          : describe(reply);
        throw new DefiniteError("not-leader", why);
      }

      // Some stores name only the leader, or a path whose reply would say nothing about this request. A
      // leader that was just deposed may even name itself.
      const named = url.pathname + url.search;
      const key = encodeURIComponent(operands.key ?? "");
      const dropsKey = named === "/" || (request.path.includes(key) && !named.includes(key));
      const followsPath = isHttp && !dropsKey;
      const path = followsPath ? named : request.path;
      options.onRedirect?.(next.name);
      at = next;
      request = { ...request, path };
    }
  }

  async #sendTo(
    at: Endpoint,
    request: Exchange["request"],
    options: OperationOptions,
  ): Promise<ReceivedReply> {
    const { name: node } = at;
    const { protocol, requests } = this.#templates;
    const { signal, onExchange } = options;
    const startMs = performance.now();

    if (!this.#open.has(node)) this.#open.set(node, protocol.open(at, requests, this.#context));
    const connection = this.#open.get(node)!;
    // A node may never answer, and not every library takes a signal.
    const giveUp = (): void => {
      this.#open.delete(node);
      connection.close();
    };
    signal.addEventListener("abort", giveUp);
    try {
      const received = await connection.send(request, { signal, bytesMax: REPLY_BYTES_MAX });
      const { status, code, isJson, mayBeCut, text, headers } = received;
      onExchange?.({
        node,
        request,
        tookMs: performance.now() - startMs,
        reply: { status, code, isJson, mayBeCut, text },
        headerNames: headers && Object.keys(headers),
      });
      return received;
    } catch (error) {
      const why = signal.aborted ? "timeout" : errorMessage(error);
      onExchange?.({ node, request, tookMs: performance.now() - startMs, reply: null, error: why });
      const isRefused = error instanceof Error && "code" in error && error.code === "ECONNREFUSED";
      throw isRefused ? new DefiniteError("unreachable", errorMessage(error)) : error;
    } finally {
      signal.removeEventListener("abort", giveUp);
    }
  }

  close(): void {
    for (const connection of this.#open.values()) connection.close();
  }
}
