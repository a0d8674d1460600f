/** Request templates for HTTP. */

import * as z from "zod";
import { memoize } from "../../../../checker/base/memoize.js";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Exchange, Reply } from "../../../core/client.js";
import type { Address } from "../../../core/endpoint.js";
import type { Parsed } from "../../../core/fields.js";
import { DefiniteError } from "../database-client.js";
import { openSocket, type TlsSettings } from "../tls.js";
import { openHttp } from "./http-connection.js";
import {
  encodeOperands,
  fillJson,
  fillText,
  isJsonTemplate,
  type Limits,
  type Operands,
  type Operation,
  type Protocol,
  type ReplyRules,
  type Requests,
  replyRules,
  requestHeaders,
  requestsOf,
} from "./template.js";

const requestFields = {
  /** Default: PUT for write, DELETE for delete, POST for cas and append, otherwise GET. */
  method: z
    .string()
    .regex(/^[A-Za-z]+$/, "expected a method such as PUT")
    .exactOptional(),
  /** With the query, such as /get?key={key}. */
  path: z
    .string()
    .regex(
      /^\/[!-~]*$/,
      'expected a path that begins with "/" and has no spaces, such as "/kv/{key}"',
    ),
  /** The content type defaults to JSON, a form or plain text, as the body looks. */
  headers: requestHeaders,
  /**
   * Default: {value} for a write or append that has it nowhere else, {"from":{from},"to":{to}} for
   * cas.
   */
  body: z.string(`expected a text in quotes, such as '{"value":"{value}"}'`).exactOptional(),
};

/**
 * Template of a request. `path`, `headers` and `body` may contain {key} {value} {from} {to}. In a
 * JSON body, a placeholder in quotes becomes a string ("5") and one without stays JSON (5). Reads
 * accept both.
 */
export interface HttpRequest extends Parsed<typeof requestFields>, ReplyRules {}

const STEPS = "{steps}";

/** A piece of JSON that has these placeholders. */
const describeStep = (...placeholders: readonly string[]) =>
  z
    .string()
    .refine(
      (text) => isJsonTemplate(text) && placeholders.every((one) => text.includes(one)),
      `expected JSON with ${placeholders.join(" and ")}`,
    );

const transactionFields = {
  /** Default: POST. */
  method: requestFields.method,
  path: requestFields.path,
  headers: requestHeaders,
  /** JSON in which {steps} stands for the steps with commas between them, as in {"ops":[{steps}]}. */
  body: z
    .string()
    .refine(
      (text) => text.includes(STEPS) && isJsonTemplate(text.replace(STEPS, "0,0")),
      `expected JSON with a list of the steps, such as '{"ops":[{steps}]}'`,
    ),
  /** The step that reads {key}. */
  read: describeStep("{key}"),
  /** The step that sets {key} to {value}. */
  write: describeStep("{key}", "{value}").exactOptional(),
  /** In place of `write`: the step that adds {value} to the list at {key}. A read then returns that list. */
  append: describeStep("{key}", "{value}").exactOptional(),
  /** A JSON pointer to the list in the reply that has a result for each step. Default: all of the reply. */
  results: z.string().regex(/^\//, 'expected a JSON pointer such as "/results"').exactOptional(),
  /** A JSON pointer to the value in the result of a read. Without one there, the key is absent. Default: all of it. */
  value: z.string().regex(/^\//, 'expected a JSON pointer such as "/value"').exactOptional(),
  base64: replyRules.base64,
  ok: replyRules.ok,
  notDone: replyRules.notDone,
  redirect: replyRules.redirect,
};

const templateFields = {
  /** One request that carries all steps of a transaction. */
  transaction: z
    .strictObject(transactionFields)
    .refine(
      ({ write, append }) => (write === undefined) !== (append === undefined),
      "expected either the step write or the step append",
    )
    .exactOptional(),
  /**
   * Path that is requested first on every new connection. If it fails, the operation was definitely
   * not sent.
   */
  greet: z.string().startsWith("/").exactOptional(),
};

/** The HTTP requests that read and write a key, and what their replies mean. */
export interface HttpTemplate extends Requests<HttpRequest>, Parsed<typeof templateFields> {}
export const httpTemplate: z.ZodType<HttpTemplate> = z.strictObject({
  ...requestsOf(z.strictObject({ ...requestFields, ...replyRules })),
  ...templateFields,
});

const FORM = "application/x-www-form-urlencoded";

export const HTTP: Protocol<HttpTemplate> = {
  packages: [],
  listParts(f, template) {
    const spec = addDefaults(f, template);
    const { body = "", headers = {} } = spec;
    const [path = "", query = ""] = spec.path.split(/\?(.*)/);
    const isForm =
      buildRequest(describeBody(spec), {}).headers["content-type"]?.startsWith(FORM) === true;
    const plainEncoding = isForm ? "form" : "text";
    return [
      ["path", path, "path"],
      ["path", query, "form"],
      ["headers", Object.values(headers).join(), "text"],
      ["body", body, isJsonTemplate(body) ? "json" : plainEncoding],
    ];
  },
  buildRequest: (f, spec, operands) => buildRequest(prepare(spec)(f), operands),
  findTransaction({ transaction }) {
    if (transaction === undefined) return null;

    const { body, results, value: place, base64, ok, notDone, redirect } = transaction;
    return {
      writesBy: transaction.append === undefined ? "write" : "append",
      rules: { value: results, ok, notDone, redirect },
      readRules: { value: place, base64 },
      buildRequest(steps, ids) {
        const texts = steps.map(({ f, key, value }) =>
          fillJson(transaction[f]!, encodeOperands({ base64 }, { key, value })),
        );
        const withSteps = body.replace(STEPS, () => texts.join());
        return buildRequest({ method: "POST", ...transaction, body: withSteps, isJson: true }, ids);
      },
    };
  },
  open(at, { greet }, { tls }) {
    // The requests need no signal, because their connection is closed when they time out.
    const connection = openHttp(at, () => openSocket(at, tls));
    if (greet === undefined) return connection;

    let isGreeted = false;
    return {
      async send(request, limits) {
        if (!isGreeted) {
          const greeting = buildRequest(describeBody({ path: greet }), {});
          await connection.send(greeting, limits).catch((error: unknown) => {
            throw new DefiniteError("unreachable", errorMessage(error));
          });
        }
        isGreeted = false;
        const reply = await connection.send(request, limits);
        isGreeted = true;
        return reply;
      },
      close: () => connection.close(),
    };
  },
};

/** Sends one request on a new connection. */
export async function fetchReply(
  spec: HttpRequest,
  { host, port }: Address,
  { tls, ...limits }: Limits & { readonly tls?: TlsSettings },
): Promise<Reply> {
  const { signal } = limits;
  signal.throwIfAborted();
  const connection = openHttp({ host, port }, () => openSocket({ host, port }, tls));
  const close = (): void => connection.close();
  signal.addEventListener("abort", close);
  try {
    return await connection.send(buildRequest(describeBody(spec), {}), limits);
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

/** The request with its default method and body. */
export function addDefaults(
  f: Operation,
  spec: HttpRequest,
): HttpRequest & { readonly method: string } {
  const outside = JSON.stringify([spec.path, spec.headers]);
  if (f === "write" || f === "append") {
    const method = f === "write" ? "PUT" : "POST";
    return { method, ...(!outside.includes("{value}") && { body: "{value}" }), ...spec };
  }
  if (f === "cas") {
    return {
      method: "POST",
      ...(!outside.includes("{to}") && { body: '{"from":{from},"to":{to}}' }),
      ...spec,
    };
  }
  return { method: f === "delete" ? "DELETE" : "GET", ...spec };
}

/** A template that says whether its body is JSON. */
type PreparedRequest = HttpRequest & { readonly isJson: boolean };

const describeBody = (spec: HttpRequest): PreparedRequest => ({
  ...spec,
  isJson: isJsonTemplate(spec.body ?? ""),
});

/** Finding the defaults and the kind of the body takes longer than filling in a template. */
const prepare = memoize((spec: HttpRequest) => {
  const prepared: { [f in Operation]?: PreparedRequest } = {};
  return (f: Operation): PreparedRequest => (prepared[f] ??= describeBody(addDefaults(f, spec)));
});

function buildRequest(spec: PreparedRequest, operands: Operands): Exchange["request"] {
  const fill = (text: string, encode: (text: string) => string): string =>
    fillText(text, operands, encode);
  const method = spec.method?.toUpperCase() ?? "GET";
  const path = fill(spec.path, encodeURIComponent);
  const headers: { [name: string]: string } = {};
  for (const name in spec.headers) headers[name.toLowerCase()] = fill(spec.headers[name]!, String);

  const { body = "", isJson } = spec;
  if (body === "") return { method, path, headers, body };

  const plainType = /^[\w{}.-]+=/.test(body) ? FORM : "text/plain";
  const type = (headers["content-type"] ??= isJson ? "application/json" : plainType);
  const filled = isJson
    ? fillJson(body, operands)
    : fill(body, type.startsWith(FORM) ? encodeURIComponent : String);
  return { method, path, headers, body: filled };
}
