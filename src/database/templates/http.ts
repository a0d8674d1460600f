/** Request templates for HTTP. */

import { Agent, request as startRequest } from "node:http";
import * as z from "zod";
import { errorMessage } from "../../../checker/base/text.js";
import type { Exchange, Reply } from "../../core/client.js";
import type { Address } from "../../core/endpoint.js";
import type { Parsed } from "../../core/fields.js";
import { DefiniteError } from "../database-client.js";
import { openSocket, type TlsSettings } from "../tls.js";
import {
  encodeOperands,
  fillJson,
  fillText,
  isJsonTemplate,
  type Limits,
  type Operands,
  type Operation,
  type Protocol,
  type ReceivedReply,
  type ReplyRules,
  ReplyTooLarge,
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

const NO_CONTENT = 204;
const FORM = "application/x-www-form-urlencoded";
/** The statuses of redirects. 303 is left out, because it follows a request that was executed. */
const REDIRECTS = [301, 302, 307, 308];

export const HTTP: Protocol<HttpTemplate> = {
  packages: [],
  listParts(f, template) {
    const spec = addDefaults(f, template);
    const { body = "", headers = {} } = spec;
    const [path = "", query = ""] = spec.path.split(/\?(.*)/);
    const isForm = buildRequest(spec, {}).headers["content-type"]?.startsWith(FORM) === true;
    const plainEncoding = isForm ? "form" : "text";
    return [
      ["path", path, "path"],
      ["path", query, "form"],
      ["headers", Object.values(headers).join(), "text"],
      ["body", body, isJsonTemplate(body) ? "json" : plainEncoding],
    ];
  },
  buildRequest: (f, spec, operands) => buildRequest(addDefaults(f, spec), operands),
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
        return buildRequest({ method: "POST", ...transaction, body: withSteps }, ids);
      },
    };
  },
  open(at, { greet }, { tls }) {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    agent.createConnection = () => openSocket(at, tls);
    // These requests need no signal, because their connection is closed when they time out.
    const target = { host: at.host, port: at.port, agent };
    let isGreeted = false;
    return {
      async send(request, limits) {
        if (greet !== undefined && !isGreeted) {
          await sendRequest(buildRequest({ path: greet }, {}), target, limits).catch(
            (error: unknown) => {
              throw new DefiniteError("unreachable", errorMessage(error));
            },
          );
        }
        isGreeted = false;
        const reply = await sendRequest(request, target, limits);
        isGreeted = true;
        return reply;
      },
      close: () => agent.destroy(),
    };
  },
};

/** Sends one request on a new connection. */
export function fetchReply(
  spec: HttpRequest,
  { host, port }: Address,
  { tls, ...limits }: Limits & { readonly tls?: TlsSettings },
): Promise<Reply> {
  const agent = new Agent();
  agent.createConnection = () => openSocket({ host, port }, tls);
  return sendRequest(
    buildRequest(spec, {}),
    { host, port, agent, signal: limits.signal },
    limits,
  ).finally(() => agent.destroy());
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

function buildRequest(spec: HttpRequest, operands: Operands): Exchange["request"] {
  const fill = (text: string, encode: (text: string) => string): string =>
    fillText(text, operands, encode);
  const headers = Object.fromEntries(
    Object.entries(spec.headers ?? {}).map(([name, value]) => [
      name.toLowerCase(),
      fill(value, String),
    ]),
  );

  const request = {
    method: spec.method?.toUpperCase() ?? "GET",
    path: fill(spec.path, encodeURIComponent),
    headers,
  };
  const { body = "" } = spec;
  if (body === "") return { ...request, body };

  const isJson = isJsonTemplate(body);
  const plainType = /^[\w{}.-]+=/.test(body) ? FORM : "text/plain";
  const type = headers["content-type"] ?? (isJson ? "application/json" : plainType);
  return {
    ...request,
    headers: { ...headers, "content-type": type },
    body: isJson
      ? fillJson(body, operands)
      : fill(body, type.startsWith(FORM) ? encodeURIComponent : String),
  };
}

function sendRequest(
  { method, path, headers, body }: Exchange["request"],
  { host, port, agent, signal }: Address & { readonly agent: Agent; readonly signal?: AbortSignal },
  limits: Limits,
): Promise<ReceivedReply> {
  return new Promise((resolve, reject) => {
    const length = body === "" ? {} : { "content-length": Buffer.byteLength(body) };
    const options = { host, port, agent, signal, method, path, headers: { ...headers, ...length } };
    const sent = startRequest(options, (response) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
        chunks.push(chunk);
        if (bytes <= limits.bytesMax) return;
        reject(new ReplyTooLarge(limits, response.statusCode));
        sent.destroy();
      });
      response.on("end", () => {
        const {
          statusCode: status = 0,
          headers: { location, "content-length": stated, "transfer-encoding": chunked },
        } = response;
        const hasKnownEnd = stated !== undefined || chunked !== undefined || status === NO_CONTENT;
        resolve({
          status,
          text: Buffer.concat(chunks).toString(),
          headers: response.headers,
          ...(!hasKnownEnd && { mayBeCut: true }),
          ...(REDIRECTS.includes(status) && { location }),
        });
      });
      response.on("error", reject);
    });
    sent.on("error", reject);
    sent.end(body);
  });
}
