/**
 * One connection that speaks HTTP/1.1. It sends one request at a time, and none of them twice.
 *
 * undici would need less processor time. But it refuses an interim reply and a 204 with a length, and its
 * parser cannot start under `ulimit -v`.
 */

import { Agent, type IncomingMessage, request as startRequest } from "node:http";
import type { Duplex } from "node:stream";
import type { Exchange } from "../../../core/client.js";
import type { Address } from "../../../core/endpoint.js";
import { decodeBody } from "./http-codings.js";
import { type Connection, type Limits, type ReceivedReply, ReplyTooLarge } from "./template.js";

/** Replies with these statuses end with their header (RFC 9112, 6.3). */
const WITHOUT_BODY = [204, 304];
/** The statuses of redirects. 303 is left out, because it follows a request that was executed. */
export const REDIRECTS = [301, 302, 307, 308];

/** `connect` is called for the first request, and again after the node has closed the connection. */
export function openHttp({ host, port }: Address, connect: () => Duplex): Connection {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  agent.createConnection = connect;
  return {
    async send(request, limits) {
      const { response, body } = await exchange(request, { host, port, agent }, limits);
      return describeReply(response, await decodeBody(body, response, limits));
    },
    close: () => agent.destroy(),
  };
}

function exchange(
  request: Exchange["request"],
  target: Address & { readonly agent: Agent },
  limits: Limits,
): Promise<{ readonly response: IncomingMessage; readonly body: Buffer }> {
  return new Promise((resolve, reject) => {
    const { method, path, body } = request;
    const sent = startRequest({ ...target, method, path, headers: addLength(request) });
    let received: IncomingMessage | null = null;

    sent.on("response", (response) => {
      received = response;
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on("data", (chunk: Buffer) => {
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes <= limits.bytesMax) return;
        reject(new ReplyTooLarge(limits, response.statusCode));
        sent.destroy();
      });
      response.on("end", () => resolve({ response, body: Buffer.concat(chunks) }));
      response.on("error", reject);
    });
    // Stray bytes after a complete reply end the connection, but take nothing from that reply.
    sent.on("error", (error) => received?.complete === true || reject(error));
    sent.end(body);
  });
}

/** A length in a template is that of the request from which it was copied, so the body decides. */
function addLength({ headers, body }: Exchange["request"]): Exchange["request"]["headers"] {
  const { "content-length": stated, ...others } = headers;
  const needsLength = (body !== "" || stated !== undefined) && !("transfer-encoding" in others);
  return needsLength ? { ...others, "content-length": String(Buffer.byteLength(body)) } : others;
}

function describeReply(response: IncomingMessage, body: Buffer): ReceivedReply {
  const { statusCode: status = 0, headers } = response;
  const hasKnownEnd =
    "content-length" in headers ||
    /chunked$/i.test(headers["transfer-encoding"] ?? "") ||
    WITHOUT_BODY.includes(status);
  return {
    status,
    text: body.toString(),
    headers,
    mayBeCut: hasKnownEnd ? undefined : true,
    location: REDIRECTS.includes(status) ? headers.location : undefined,
  };
}
