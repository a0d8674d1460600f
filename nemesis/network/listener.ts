/** Listener of a link: a TCP port, and optionally a Unix socket. */

import { once } from "node:events";
import { createServer, type ListenOptions, type Server, type Socket } from "node:net";
import type { Address } from "./endpoint.js";

export class PortListener {
  readonly #onSocket: (socket: Socket) => void;
  readonly #servers: Server[] = [];
  /** The latest change. Changes are made one at a time, in their order. */
  #changed: Promise<unknown> = Promise.resolve();
  /** The port is known once the listener is open. */
  address: Address;

  constructor(at: Pick<Address, "host" | "path">, onSocket: (socket: Socket) => void) {
    this.address = { ...at, port: 0 };
    this.#onSocket = onSocket;
  }

  /** Listens on any free port at first, and on the same one after `refuse`. Idempotent. */
  open(): Promise<void> {
    return this.#change(async () => {
      if (this.#servers.length > 0) return;

      const { host, port, path } = this.address;
      const bound = (await this.#listen({ host, port })).address();
      if (bound === null || typeof bound === "string") {
        throw new Error("a TCP server without a port");
      }
      this.address = { ...this.address, port: bound.port };
      if (path !== undefined) await this.#listen({ path });
    });
  }

  /** Stops listening, so that new connections are refused. Those that are open stay. */
  refuse(): Promise<void> {
    return this.#change(async () => {
      for (const server of this.#servers.splice(0)) server.close();
    });
  }

  /** Stops listening, and resolves when the connections have ended. */
  close(): Promise<void> {
    return this.#change(async () => {
      await Promise.all(
        this.#servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))),
      );
    });
  }

  #change(change: () => Promise<void>): Promise<void> {
    const changed = this.#changed.then(change);
    this.#changed = changed.catch(() => undefined);
    return changed;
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
