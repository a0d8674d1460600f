/**
 * Finds out where the redirected connections of a node were meant to go, from the sockets of that
 * node.
 *
 * Reading their table takes many milliseconds. All connections that arrive meanwhile share the next
 * reading. Otherwise a node that opens a connection for each request would outrun its links, and
 * seem not to recover.
 */

import { addTo } from "../../checker/base/lists.js";
import { readTcpTable, type TableEntry } from "../host/sockets.js";

/** By local port. */
type Sockets = ReadonlyMap<number, readonly TableEntry[]>;

export class Destinations {
  readonly #tables: readonly (() => Promise<Sockets>)[];

  /** `pid`: a process in the network namespace of the node. */
  constructor(pid: number) {
    this.#tables = (["", "6"] as const).map((version) =>
      shareCalls(async () => {
        const byPort = new Map<number, TableEntry[]>();
        for (const socket of await readTcpTable(pid, version)) {
          addTo(byPort, socket.local.port, socket);
        }
        return byPort;
      }),
    );
  }

  /** The port of `host` that the node has dialled from `localPort`. Null: that socket is gone. */
  async findPort(host: string, localPort: number): Promise<number | null> {
    const found: TableEntry[] = [];
    for (const read of this.#tables) {
      const sockets = (await read()).get(localPort) ?? [];
      found.push(
        ...sockets.filter(({ remote }) => remote?.host === host || remote?.host === "127.0.0.1"),
      );
      if (found.some(({ inode }) => inode !== 0)) break;
    }
    // A closed connection may have had the same port.
    return found.toSorted((a, b) => b.inode - a.inode)[0]?.remote?.port ?? null;
  }
}

/** Runs one `read` at a time. Each caller gets the result of one that began after it had asked. */
function shareCalls<T>(read: () => Promise<T>): () => Promise<T> {
  let latest: Promise<unknown> = Promise.resolve();
  let waiting: Promise<T> | null = null;
  return () => {
    waiting ??= latest.then(() => {
      waiting = null;
      return read();
    });
    latest = waiting;
    return waiting;
  };
}
