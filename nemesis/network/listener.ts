/** Listener of a link: a TCP port, and optionally a Unix socket. */

import { once } from "node:events";
import { createServer, type ListenOptions, type Server, type Socket } from "node:net";
import type { Address } from "./endpoint.js";

export class PortListener {
  readonly #onSocket: (socket: Socket) => void;
  readonly #servers: Server[] = [];
  /** The port is known once the listener is open. */
  address: Address;

  constructor(at: Pick<Address, "host" | "path">, onSocket: (socket: Socket) => void) {
    this.address = { ...at, port: 0 };
    this.#onSocket = onSocket;
  }

  /** Listens on any free port. */
  async open(): Promise<void> {
    const { host, path } = this.address;
    const bound = (await this.#listen({ host, port: 0 })).address();
    if (bound === null || typeof bound === "string") throw new Error("a TCP server without a port");
    this.address = { ...this.address, port: bound.port };
    if (path !== undefined) await this.#listen({ path });
  }

  async close(): Promise<void> {
    await Promise.all(
      this.#servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))),
    );
  }

  async #listen(where: ListenOptions): Promise<Server> {
    const server = createServer(
      { noDelay: true, allowHalfOpen: true, pauseOnConnect: true },
      this.#onSocket,
    );
    server.listen({ ...where, backlog: 511 });
    await once(server, "listening");
    this.#servers.push(server);
    return server;
  }
}
