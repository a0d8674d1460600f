/**
 * The connection of a client: opened by the first operation that needs it, and replaced once it is
 * broken.
 */

import { DefiniteError } from "../database-client.js";

interface Closable {
  /** False once the connection is broken or closed. */
  readonly usable: boolean;
  close(): void;
}

export class ReusedConnection<T extends Closable> {
  readonly #open: () => Promise<T>;
  #connection: T | null = null;
  #isClosed = false;

  /** @param open must throw DefiniteError("unreachable") if it cannot connect */
  constructor(open: () => Promise<T>) {
    this.#open = open;
  }

  async get(): Promise<T> {
    if (this.#connection?.usable === true) return this.#connection;
    const opened = await this.#open();
    // The operation timed out while it was connecting.
    if (this.#isClosed) {
      opened.close();
      throw new DefiniteError("unreachable", "the client was closed");
    }
    this.#connection = opened;
    return opened;
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }
}
