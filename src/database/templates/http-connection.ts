/** One connection that speaks HTTP/1.1. It sends one request at a time, and none of them twice. */

import type { Duplex } from "node:stream";
import type { Dispatcher } from "undici";
import Client from "undici/lib/dispatcher/client.js";
import type { Exchange } from "../../core/client.js";
import type { Address } from "../../core/endpoint.js";
import { type Connection, type Limits, type ReceivedReply, ReplyTooLarge } from "./template.js";

const NO_CONTENT = 204;
/** The statuses of redirects. 303 is left out, because it follows a request that was executed. */
const REDIRECTS = [301, 302, 307, 308];
/** The longest time that a timer of Node.js accepts. */
const FOREVER_MS = 2 ** 31 - 1;

/** `connect` is called for the first request, and again after the node has closed the connection. */
export function openHttp({ host, port }: Address, connect: () => Duplex): Connection {
  // undici reports the last error of a socket. An alert of TLS comes before its end, and says more.
  let firstError: CodedError | undefined;
  const explain = (error: CodedError): Error => {
    const cause = isEarlyEnd(error) ? (firstError ?? error) : error;
    return isEarlyEnd(cause) ? createReset() : cause;
  };

  const client = new Client(`http://${host.includes(":") ? `[${host}]` : host}:${port}`, {
    connect(_, onSocket) {
      // undici takes the socket only after this call, and then finds an earlier error by itself.
      firstError = undefined;
      const socket = connect().on("error", (error) => void (firstError ??= error));
      queueMicrotask(() => onSocket(null, socket as Parameters<typeof onSocket>[1] & object));
    },
    // The caller has its own timeouts, and a node decides by itself when a connection is idle.
    headersTimeout: 0,
    bodyTimeout: 0,
    keepAliveTimeout: FOREVER_MS,
    keepAliveMaxTimeout: FOREVER_MS,
    keepAliveTimeoutThreshold: 1000,
  });
  return {
    send: ({ method, path, headers, body }: Exchange["request"], limits: Limits) =>
      new Promise((resolve, reject) => {
        const reader = new ReplyReader(limits, resolve, (error) => reject(explain(error)));
        client.dispatch({ method, path, headers, body }, reader);
      }),
    close: () => client.destroy(CLOSED, () => undefined),
  };
}

/** The error of Node.js for a connection that has ended before its reply. */
const createReset = (): Error => Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });

/** Each probe closes a connection, and Node.js would format the stack of a new error each time. */
const CLOSED = createReset();

/** The codes with which undici reports that. */
const EARLY_ENDS: readonly unknown[] = ["UND_ERR_SOCKET", "UND_ERR_RES_CONTENT_LENGTH_MISMATCH"];

type CodedError = Error & { readonly code?: unknown };
const isEarlyEnd = ({ code }: CodedError): boolean => EARLY_ENDS.includes(code);

class ReplyReader implements Dispatcher.DispatchHandler {
  readonly #limits: Limits;
  readonly #resolve: (reply: ReceivedReply) => void;
  readonly #reject: (error: Error) => void;
  #isSent = false;
  #status = 0;
  #headers: NonNullable<ReceivedReply["headers"]> = {};
  readonly #chunks: Buffer[] = [];
  #bytes = 0;

  constructor(
    limits: Limits,
    resolve: (reply: ReceivedReply) => void,
    reject: (error: Error) => void,
  ) {
    this.#limits = limits;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** undici calls this before each attempt. A second one could apply a write twice. */
  onRequestStart(request: Dispatcher.DispatchController): void {
    if (this.#isSent) request.abort(createReset());
    this.#isSent = true;
  }

  onResponseStart(
    _: unknown,
    status: number,
    headers: NonNullable<ReceivedReply["headers"]>,
  ): void {
    this.#status = status;
    this.#headers = headers;
  }

  onResponseData(request: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes <= this.#limits.bytesMax) return;
    request.abort(new ReplyTooLarge(this.#limits, this.#status));
  }

  onResponseEnd(): void {
    const status = this.#status;
    const headers = this.#headers;
    const hasKnownEnd =
      "content-length" in headers || "transfer-encoding" in headers || status === NO_CONTENT;
    this.#resolve({
      status,
      text: Buffer.concat(this.#chunks, this.#bytes).toString(),
      headers,
      mayBeCut: hasKnownEnd ? undefined : true,
      location: REDIRECTS.includes(status) ? [headers["location"]].flat()[0] : undefined,
    });
  }

  onResponseError(_: unknown, error: Error): void {
    this.#reject(error);
  }
}
