/**
 * The TCP listener. Clients send requests as JSON lines, pipelined by id; peers send protocol
 * messages on the same port.
 */

import net from "node:net";
import { isObject } from "../../../../checker/base/json.js";
import { LineWriter, readLines } from "./lines.js";
import type { ReplicaNode } from "./node.js";
import type { Json, NodeName, Reply } from "./protocol/wire.js";
import { parseRequest } from "./request.js";

/** The id of a reply to a line without an id. */
const NO_ID = -1;

/** The most characters in a client's line. A longer line closes its connection. */
const CLIENT_LINE_MAX = 1024 * 1024;
/**
 * The most characters in a peer's line. It is more than for clients, because a peer may put several
 * entries or siblings into one line.
 */
const PEER_LINE_MAX = 256 * 1024 * 1024;
/** How long a refused connection stays open, so that the other end can read the reason. */
const REFUSED_MS = 1000;

export function createTcpServer(node: ReplicaNode, peers: ReadonlySet<NodeName>): net.Server {
  // Connections may be half-open, because a client may end its side after its last request and
  // still expect replies.
  return net.createServer(
    { noDelay: true, allowHalfOpen: true },
    (socket) => new Connection(socket, node, peers),
  );
}

class Connection {
  readonly #socket: net.Socket;
  readonly #node: ReplicaNode;
  readonly #peers: ReadonlySet<NodeName>;
  readonly #writer: LineWriter;
  /** The other end: not yet known, a client, a refused connection, or a peer. */
  #other: "unknown" | "client" | "refused" | { readonly peer: NodeName } = "unknown";
  #unanswered = 0;
  #ended = false;

  constructor(socket: net.Socket, node: ReplicaNode, peers: ReadonlySet<NodeName>) {
    this.#socket = socket;
    this.#node = node;
    this.#peers = peers;
    this.#writer = new LineWriter(socket);
    // Errors need no handling here: the client notices them, and "close" follows. Pending replies
    // are dropped.
    socket.on("error", () => socket.destroy());
    socket.on("end", () => {
      this.#ended = true;
      this.#endIfDone();
    });
    readLines(socket, {
      onLine: (line) => this.#line(line),
      onTooLong: () => this.#refuse("the line is too long"),
      lineMax: () => (typeof this.#other === "object" ? PEER_LINE_MAX : CLIENT_LINE_MAX),
    });
  }

  #line(line: string): void {
    if (this.#other === "refused") return;
    let json: Json;
    try {
      json = JSON.parse(line) as Json; // JSON.parse returns any
    } catch {
      this.#answer(NO_ID, badRequest("the line is not valid JSON"));
      return;
    }

    if (typeof this.#other === "object") {
      this.#node.message(this.#other.peer, json);
    } else if (this.#other === "unknown" && isObject(json) && json["peer"] !== undefined) {
      this.#hello(json["peer"]);
    } else {
      this.#request(json);
    }
  }

  #hello(name: Json): void {
    if (typeof name === "string" && this.#peers.has(name)) this.#other = { peer: name };
    else this.#refuse(`${JSON.stringify(name)} is not a peer of this node`);
  }

  #request(json: Json): void {
    this.#other = "client";
    const id = isObject(json) ? json["id"] : undefined;
    if (typeof id !== "number") {
      this.#answer(NO_ID, badRequest("id is missing or not a number"));
      return;
    }

    const request = parseRequest(json);
    if (typeof request === "string") {
      this.#answer(id, badRequest(request));
      return;
    }

    this.#unanswered++;
    this.#node.request(request, (reply) => {
      this.#unanswered--;
      this.#answer(id, reply);
      this.#endIfDone();
    });
  }

  #answer(id: number, reply: Reply): void {
    this.#writer.write(JSON.stringify({ id, ...reply }));
  }

  #refuse(why: string): void {
    this.#answer(NO_ID, badRequest(why));
    this.#other = "refused";
    this.#writer.end();
    setTimeout(() => this.#socket.destroy(), REFUSED_MS).unref();
  }

  #endIfDone(): void {
    if (this.#ended && this.#unanswered === 0) this.#writer.end();
  }
}

function badRequest(message: string): Reply {
  return { ok: false, error: "bad-request", message };
}
