/** HTTP servers in the process of the test. */

import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { type Duplex, duplexPair } from "node:stream";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import type { Endpoint } from "../../../src/core/endpoint.js";
import { type FindEndpoint } from "../../../src/store/database/templates/connections.js";
import type { HttpTemplate } from "../../../src/store/database/templates/http.js";
import { findTemplates } from "../../../src/store/database/templates/protocols.js";
import { createTemplateClient } from "../../../src/store/database/templates/template-client.js";

export const createHttpClient = (http: HttpTemplate, at: Endpoint, findEndpoint?: FindEndpoint) =>
  createTemplateClient(findTemplates({ http })!, at, { findEndpoint });

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** A body that is not a string is sent as JSON. */
export type Reply = readonly [
  status: number,
  body?: unknown,
  headers?: { readonly [name: string]: string },
];

const createStore = (answer: (request: Request) => Reply): Server =>
  createServer((request, response) => {
    const { method = "", url: path = "", headers } = request;
    text(request)
      .then((body) => answer({ method, path, headers, body }))
      .catch((): Reply => [400, "cannot parse the request"])
      .then(
        ([status, body = "", more]) =>
          response
            .writeHead(status, more)
            .end(typeof body === "string" ? body : JSON.stringify(body)),
        () => undefined,
      );
  });

/** Without sockets, so each reply arrives within two turns of the event loop. */
export function serveInMemory(answer: (request: Request) => Reply, name: string): Endpoint {
  const server = createStore(answer);
  const ignore = (): void => undefined;
  const open = (): Duplex => {
    const [near, far] = duplexPair();
    server.emit("connection", far);
    // An agent calls these on a connection that it keeps.
    return Object.assign(near, {
      setKeepAlive: ignore,
      setTimeout: ignore,
      ref: ignore,
      unref: ignore,
    });
  };
  return { name, host: name, port: 80, connect: open };
}

/** The server is closed when the test ends. */
export async function serve(answer: (request: Request) => Reply, name = "n1"): Promise<Endpoint> {
  const server = createStore(answer);
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  return { name, ...address, connect: () => connect(address) };
}
