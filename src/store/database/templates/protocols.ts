/** The protocols that request templates can use, by their fields in a definition. */

import type { Parsed } from "../../../core/fields.js";
import { GRPC, grpcTemplate } from "./grpc.js";
import { HTTP, httpTemplate } from "./http.js";
import { REDIS, redisTemplate } from "./redis.js";
import { SHELL, shellTemplate } from "./shell.js";
import { TCP, tcpTemplate } from "./tcp.js";
import {
  METHODS,
  type Place,
  type Protocol,
  type Requests,
  type TransactionTemplate,
} from "./template.js";

export const templateFields = {
  http: httpTemplate.exactOptional(),
  grpc: grpcTemplate.exactOptional(),
  redis: redisTemplate.exactOptional(),
  /** A line for each request, and one for its reply. */
  tcp: tcpTemplate.exactOptional(),
  /** A command for each request, such as the store's own client. It is slow. */
  shell: shellTemplate.exactOptional(),
};

/** A definition has one of these fields, or a `client`. */
export interface TemplateFields extends Parsed<typeof templateFields> {}

export type ProtocolName = keyof TemplateFields;

export const PROTOCOLS: { readonly [name in ProtocolName]-?: Protocol } = {
  http: HTTP,
  grpc: GRPC,
  redis: REDIS,
  tcp: TCP,
  shell: SHELL,
};

// `Object.keys` does not keep the types of the keys.
export const PROTOCOL_NAMES = Object.keys(PROTOCOLS) as readonly ProtocolName[];

export interface Templates {
  readonly name: ProtocolName;
  readonly protocol: Protocol;
  readonly requests: Requests;
  readonly transaction: TransactionTemplate | null;
}

/** Returns null if the definition has a `client`. */
export function findTemplates(definition: TemplateFields): Templates | null {
  const name = PROTOCOL_NAMES.find((field) => definition[field] !== undefined);
  if (name === undefined) return null;

  const protocol = PROTOCOLS[name];
  const requests = definition[name]!;
  return { name, protocol, requests, transaction: protocol.findTransaction?.(requests) ?? null };
}

/** The step with which the templates write in a transaction, or null if they have no transactions. */
export function findWritingStep(definition: TemplateFields): "write" | "append" | null {
  const { transaction, requests } = findTemplates(definition) ?? {};
  // The requests `append` and `readList` are transactions of one step.
  return transaction?.writesBy ?? (requests?.append === undefined ? null : "append");
}

/** Where the requests for registers have the key, or values. */
export function listPlaces(
  { protocol, requests }: Templates,
  operand: "key" | "value",
): readonly Place[] {
  const placeholder = operand === "key" ? /\{key\}/ : /\{(?:value|from|to)\}/;
  const parts = METHODS.flatMap((f) =>
    requests[f] === undefined ? [] : protocol.listParts(f, requests[f]),
  );
  return parts.flatMap(([, text, place]) => (placeholder.test(text) ? place : []));
}
