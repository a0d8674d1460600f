/** The HTTP listener, for curl: the same requests as over TCP, one at a time. */

import http from "node:http";
import { isObject } from "../../../../checker/base/json.js";
import { now } from "./clock.js";
import { reloadHardwareFile } from "./hardware.js";
import type { ReplicaNode } from "./node.js";
import type { Json, ReplicaError, Reply } from "./protocol/wire.js";
import { parseRequest } from "./request.js";

const BODY_BYTES_MAX = 1024 * 1024;

/** The HTTP status of each error. `partial` is no success, because the write may not survive. */
const STATUS: { readonly [error in ReplicaError]: number } = {
  "bad-request": 400,
  mismatch: 409,
  conflict: 409,
  "not-leader": 421,
  unsupported: 501,
  "no-quorum": 503,
  partial: 504,
};

const ROUTES: {
  readonly [path: string]: { readonly method: "GET" | "POST"; readonly op: string };
} = {
  "/write": { method: "POST", op: "write" },
  "/delete": { method: "POST", op: "delete" },
  "/cas": { method: "POST", op: "cas" },
  "/txn": { method: "POST", op: "txn" },
  "/promote": { method: "POST", op: "promote" },
  "/delay": { method: "POST", op: "delay" },
  "/voters": { method: "POST", op: "voters" },
  "/read": { method: "GET", op: "read" },
  "/dump": { method: "GET", op: "dump" },
  "/health": { method: "GET", op: "health" },
};

export function createHttpServer(node: ReplicaNode): http.Server {
  const server = http.createServer((request, response) => {
    request.on("error", () => response.destroy());
    response.on("error", () => response.destroy());
    route(node, request, response);
  });
  server.on("clientError", (_error, socket) => {
    if (socket.writable) socket.end("HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n");
    else socket.destroy();
  });
  return server;
}

function route(
  node: ReplicaNode,
  request: http.IncomingMessage,
  response: http.ServerResponse,
): void {
  const [path = "", query = ""] = (request.url ?? "").split("?", 2);
  if (path === "/clock" && request.method === "GET") {
    reloadHardwareFile();
    send(response, 200, { ok: true, value: now().clockMs });
    return;
  }

  const target = Object.hasOwn(ROUTES, path) ? ROUTES[path] : undefined;
  if (target === undefined) {
    const paths = Object.keys(ROUTES).join(" ");
    send(response, 404, badRequest(`${path} is unknown, expected one of ${paths}`));
    return;
  }
  if (request.method !== target.method) {
    response.setHeader("allow", target.method);
    send(response, 405, badRequest(`${path} answers ${target.method} only`));
    return;
  }

  if (target.method === "GET") {
    ask(node, { ...Object.fromEntries(new URLSearchParams(query)), op: target.op }, response);
    return;
  }
  readBody(request, (body) => {
    if (body === null) {
      response.setHeader("connection", "close");
      send(response, 413, badRequest(`the body is longer than ${BODY_BYTES_MAX} bytes`));
      return;
    }
    askBody(node, target.op, body, response);
  });
}

function askBody(node: ReplicaNode, op: string, body: string, response: http.ServerResponse): void {
  let json: Json;
  try {
    json = JSON.parse(body) as Json; // JSON.parse returns any
  } catch {
    send(response, 400, badRequest("the body is not JSON"));
    return;
  }
  if (isObject(json)) ask(node, { ...json, op }, response);
  else send(response, 400, badRequest("the body is not a JSON object"));
}

function ask(node: ReplicaNode, json: Json, response: http.ServerResponse): void {
  const request = parseRequest(json);
  if (typeof request === "string") {
    send(response, 400, badRequest(request));
    return;
  }
  node.request(request, (reply) => send(response, reply.ok ? 200 : STATUS[reply.error], reply));
}

/** Calls back with null if the body is too long. Does not call back if the client disconnects. */
function readBody(request: http.IncomingMessage, done: (body: string | null) => void): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  request.on("data", (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= BODY_BYTES_MAX) chunks.push(chunk);
  });
  request.on("end", () =>
    done(bytes <= BODY_BYTES_MAX ? Buffer.concat(chunks).toString("utf8") : null),
  );
}

function send(response: http.ServerResponse, status: number, reply: Reply): void {
  if (response.destroyed) return;
  response.writeHead(status, { "content-type": "application/json" });
  response.end(`${JSON.stringify(reply)}\n`);
}

function badRequest(message: string): Reply {
  return { ok: false, error: "bad-request", message };
}
