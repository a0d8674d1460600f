/**
 * The client of a definition that describes its requests as data (templates), for every protocol.
 * It fills in the templates, follows redirects, and interprets replies by the definition's rules.
 */

import { type Json } from "../../../../checker/base/json.js";
import type { Address, Endpoint } from "../../../core/endpoint.js";
import { type DatabaseClient, type OperationOptions } from "../database-client.js";
import type { ReplyForms } from "../reply-forms.js";
import { decodeValues } from "../written-values.js";
import { type Context, REPLY_BYTES_MAX } from "./connections.js";
import { fetchReply, type HttpRequest } from "./http.js";
import type { Templates } from "./protocols.js";
import { requireValue } from "./replies.js";
import { type ClientFiles, parseReply } from "./template.js";
import { dump, read } from "./template-reads.js";
import { TemplateSession } from "./template-session.js";
import { compareAndSet, remove, transact, transactSingleStep, write } from "./template-updates.js";

type TemplateClient = DatabaseClient & Required<Pick<DatabaseClient, "read" | "write" | "close">>;

/** The client has a method for each request that the definition has. */
export function createTemplateClient(
  templates: Templates,
  at: Endpoint,
  {
    cwd = ".",
    findEndpoint = () => null,
    forms,
    ...files
  }: Partial<Context> & { readonly forms?: ReplyForms } = {},
): TemplateClient {
  const session = new TemplateSession(templates, at, { ...files, cwd, findEndpoint }, forms);
  const { requests, transaction } = templates;

  const client: TemplateClient = {
    read: (key, options) => read(session, key, options),
    write: (key, value, options) => write(session, { f: "write", key, value }, options),
    close: () => session.connections.close(),
    ...(requests.delete && { delete: (key, options) => remove(session, key, options) }),
    ...(requests.cas && {
      cas: (key, from, to, options) => compareAndSet(session, { key, from, to }, options),
    }),
    ...(requests.dump && { dump: (options) => dump(session, options) }),
    ...(requests.append && {
      transact: (steps, options) => transactSingleStep(session, steps, options),
    }),
    ...(transaction && { transact: (steps, options) => transact(session, steps, options) }),
  };
  return decodeValues(session.values, client);
}

/** Sends one HTTP request on a new connection and returns the value in the reply. */
export async function requestJson(
  spec: HttpRequest,
  at: Address,
  { signal, tls }: OperationOptions & Pick<ClientFiles, "tls">,
): Promise<Json> {
  const reply = await fetchReply(spec, at, { signal, tls, bytesMax: REPLY_BYTES_MAX });
  return requireValue({ ...spec, absent: [] }, parseReply(reply), "");
}
