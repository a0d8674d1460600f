/** A request of an action in another protocol than HTTP. It is sent as reads and writes are. */

import { connect } from "node:net";
import * as z from "zod";
import type { SharedBoundary } from "../../../nemesis/host/shared-boundary.js";
import { launchFields } from "../../cluster/launch.js";
import type { Address } from "../../core/endpoint.js";
import { formatReply } from "../../core/exchange-text.js";
import type { Output } from "../../core/fields.js";
import { PROTOCOLS, type TemplateFields } from "./templates/protocols.js";
import { isOk, parseReply, replyRules, requestLine } from "./templates/template.js";
import type { TlsSettings } from "./tls.js";

const commonFields = {
  /** The node that gets the request, or `any`. Default: the node that the action is about. */
  to: z.string().exactOptional(),
  ok: replyRules.ok,
  peer: launchFields.peer,
  separator: launchFields.separator,
};

export const protocolRequests = [
  z.strictObject({ redis: requestLine, ...commonFields }),
  z.strictObject({ tcp: requestLine, ...commonFields }),
  z.strictObject({
    grpc: z.string().regex(/^[\w.]+\/\w+$/),
    body: z.string().exactOptional(),
    ...commonFields,
  }),
] as const;

/**
 * A command of Redis, a line for a store that speaks `tcp`, or a method of gRPC with its `body` in JSON.
 * It has the placeholders of a node.
 */
export type ProtocolRequest = Output<(typeof protocolRequests)[number]>;

/** The part of a request that may have placeholders. */
export function readText(request: ProtocolRequest): string {
  if ("grpc" in request) return request.body ?? "{}";
  return "redis" in request ? request.redis : request.tcp;
}

interface SendingOptions {
  readonly cwd: string;
  readonly boundary?: SharedBoundary;
  readonly signal: AbortSignal;
  readonly findTls: (node: string) => TlsSettings | undefined;
  readonly onOutput?: (text: string) => void;
}

const REPLY_BYTES_MAX = 2 ** 20;

/**
 * Sends a request on a connection of its own. `text` is the result of `readText` without its
 * placeholders. Resolves with the problem, or with null if the reply is a success.
 */
export async function sendInProtocol(
  definition: TemplateFields,
  request: ProtocolRequest & { readonly text: string; readonly at: Address & { name: string } },
  { cwd, boundary, signal, findTls, onOutput }: SendingOptions,
): Promise<string | null> {
  const { text, at, ok } = request;
  const name = (["redis", "tcp", "grpc"] as const).find((field) => field in request)!;
  const spec = "grpc" in request ? { ok, method: request.grpc, body: text } : { ok, send: text };

  // The settings of the protocol, such as the files of gRPC, are those of the reads and writes.
  const requests = definition[name] ?? { read: spec, write: spec };
  const { host, port } = at;
  const files = { cwd, boundary, tls: findTls(at.name) };
  const endpoint = { name: at.name, host, port, connect: () => connect({ host, port }) };
  const connection = PROTOCOLS[name].open(endpoint, requests, files);
  const close = (): void => connection.close();
  signal.addEventListener("abort", close);
  try {
    const built = PROTOCOLS[name].buildRequest("write", spec, {});
    const reply = await connection.send(built, { signal, bytesMax: REPLY_BYTES_MAX });
    onOutput?.(reply.text);
    return isOk(spec, parseReply(reply), "") ? null : formatReply(reply);
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}
