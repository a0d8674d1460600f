/** A client for HTTP stores, built from request templates. */

import { Agent, request } from "node:http";
import { type Json, parseJson } from "../../checker/base/json.js";
import type { Address, Endpoint } from "../core/endpoint.js";
import { type OperationOptions, type DatabaseClient, fillTemplate, DefiniteError } from "./database-client.js";
import { errorMessage } from "../../checker/base/text.js";

/**
 * Template of a request. `path` may contain {key}, which is URL-encoded. `body` may contain {key} {value} {from} {to},
 * which are written as JSON.
 *
 * Status 200 to 299 means success. The statuses in `absent` mean null, those in `mismatch` and `notDone` a definite
 * failure. Any other status leaves a write indefinite.
 */
export interface HttpRequest {
  /** Default: GET for read and dump, PUT for write, POST for cas. */
  readonly method?: string;
  readonly path: string;
  readonly headers?: { readonly [name: string]: string };
  /** Default: {value} for write, {"from":{from},"to":{to}} for cas. */
  readonly body?: string;
  /** JSON pointer to the value in the response, such as /node/value. Default: the whole response. */
  readonly value?: string;
  /** Statuses that mean that the key does not exist. Default 404. */
  readonly absent?: readonly number[];
  /** Statuses that mean that the current value is not `from`. Default 409 and 412. */
  readonly mismatch?: readonly number[];
  /** Statuses that guarantee that the request had no effect. Default: none. */
  readonly notDone?: readonly number[];
}

export interface HttpTemplate {
  readonly read: HttpRequest;
  readonly write: HttpRequest;
  readonly cas?: HttpRequest;
  /** Returns the local state of the node as an object, key -> value. */
  readonly dump?: HttpRequest;
  /** Path that is requested first on every new connection. If it fails, the operation was definitely not sent. */
  readonly greet?: string;
}

const ABSENT = [404] as const;
const MISMATCH = [409, 412] as const;
const RESPONSE_BYTES_MAX = 64 * 2 ** 20;

interface HttpResponse {
  readonly status: number;
  readonly text: string;
}

export function createHttpClient(
  template: HttpTemplate,
  at: Omit<Endpoint, "name">,
): DatabaseClient & Required<Pick<DatabaseClient, "read" | "write">> {
  // One connection per client, so that clients fail independently.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  agent.createConnection = () => at.connect();
  let greeted = template.greet === undefined;
  const send = async (
    spec: HttpRequest,
    values: { readonly [name: string]: string },
    options: OperationOptions,
  ): Promise<HttpResponse> => {
    if (!greeted) await greet(template.greet ?? "/", options);
    try {
      return await sendRequest(at, agent, spec, values, options);
    } catch (error) {
      greeted = template.greet === undefined;
      const refused = error instanceof Error && "code" in error && error.code === "ECONNREFUSED";
      throw refused ? new DefiniteError("unreachable", errorMessage(error)) : error;
    }
  };
  const greet = async (path: string, options: OperationOptions): Promise<void> => {
    try {
      await sendRequest(at, agent, { path }, {}, options);
      greeted = true;
    } catch (error) {
      throw new DefiniteError("unreachable", errorMessage(error));
    }
  };
  const { read, write, cas, dump } = template;
  return {
    async read(key, options) {
      const response = await send(read, { key: encodeURIComponent(key) }, options);
      return (read.absent ?? ABSENT).includes(response.status) ? null : readValue(read, requireSuccess(read, response));
    },
    async write(key, value, options) {
      const values = { key: encodeURIComponent(key), value: JSON.stringify(value) };
      requireSuccess(write, await send({ method: "PUT", body: "{value}", ...write }, values, options));
    },
    ...(cas === undefined
      ? {}
      : {
          async cas(key: string, from: Json, to: Json, options: OperationOptions) {
            const values = { key: encodeURIComponent(key), from: JSON.stringify(from), to: JSON.stringify(to) };
            const body = '{"from":{from},"to":{to}}';
            const response = await send({ method: "POST", body, ...cas }, values, options);
            const mismatch = (cas.mismatch ?? MISMATCH).includes(response.status);
            if (mismatch) throw new DefiniteError("mismatch", `HTTP ${response.status}`);
            requireSuccess(cas, response);
          },
        }),
    ...(dump === undefined
      ? {}
      : {
          async dump(options: OperationOptions) {
            const state = readValue(dump, requireSuccess(dump, await send(dump, {}, options)));
            if (state === null || typeof state !== "object" || Array.isArray(state)) {
              throw new Error(
                `invalid dump response: ${JSON.stringify(state).slice(0, 80)} (expected an object, key -> value)`,
              );
            }
            return state as { readonly [key: string]: Json };
          },
        }),
    close: () => agent.destroy(),
  };
}

/** Sends one request on a new connection and returns the value in the response. */
export async function requestJson(spec: HttpRequest, at: Address, options: OperationOptions): Promise<Json> {
  const agent = new Agent();
  try {
    return readValue(spec, requireSuccess(spec, await sendRequest(at, agent, spec, {}, options)));
  } finally {
    agent.destroy();
  }
}

function sendRequest(
  at: Address,
  agent: Agent,
  spec: HttpRequest,
  values: { readonly [name: string]: string },
  { signal }: OperationOptions,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    // `values.key` is URL-encoded for the path; in a body the key is JSON.
    const key = JSON.stringify(decodeURIComponent(values["key"] ?? ""));
    const body = spec.body === undefined ? "" : fillTemplate(spec.body, { ...values, key });
    const sent = request(
      {
        host: at.host,
        port: at.port,
        agent,
        signal,
        method: spec.method ?? "GET",
        path: fillTemplate(spec.path, values),
        headers: {
          ...(body === "" ? {} : { "content-type": "application/json", "content-length": Buffer.byteLength(body) }),
          ...spec.headers,
        },
      },
      (response) => {
        let text = "";
        response.setEncoding("utf8");
        response.on("data", (chunk: string) => {
          text += chunk;
          if (text.length > RESPONSE_BYTES_MAX)
            sent.destroy(new Error(`response too large (at most ${RESPONSE_BYTES_MAX} bytes)`));
        });
        response.on("end", () => resolve({ status: response.statusCode ?? 0, text }));
        response.on("error", reject);
      },
    );
    sent.on("error", reject);
    sent.end(body);
  });
}

function requireSuccess({ notDone = [] }: HttpRequest, response: HttpResponse): HttpResponse {
  if (response.status >= 200 && response.status < 300) return response;
  const message = `HTTP ${response.status} ${response.text.slice(0, 80)}`.trimEnd();
  if (notDone.includes(response.status)) throw new DefiniteError("bad-request", message);
  throw new Error(message);
}

function readValue({ value }: HttpRequest, { text }: HttpResponse): Json {
  let found = parseJson(text);
  if (found === undefined) throw new Error(`invalid response (expected JSON): ${text.slice(0, 80)}`);
  for (const name of value?.split("/").slice(1) ?? []) {
    found =
      found !== null && typeof found === "object"
        ? Object.entries(found).find(([key]) => key === name)?.[1]
        : undefined;
  }
  // `found` comes from JSON.parse.
  return found === undefined ? null : (found as Json);
}
