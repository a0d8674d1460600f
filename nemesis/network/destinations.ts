/**
 * Finds out where the redirected connections of a node were meant to go, from the sockets of that
 * node.
 *
 * Reading the table of sockets takes many milliseconds. All connections that arrive meanwhile share
 * the next reading. Otherwise a node that opens a connection for each request would outrun its
 * links, and seem not to recover.
 */

import { addTo } from "../../checker/base/lists.js";
import { listensAt, readTcpTable, type TableEntry } from "../host/sockets.js";

/** The sockets of a node by their local port. */
type Sockets = ReadonlyMap<number, readonly TableEntry[]>;

export class Destinations {
  readonly #tables: readonly (() => Promise<Sockets>)[];

  /** `pid` is a process in the network namespace of the node. */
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

  /**
   * The port of `host` that the node has dialled from `localPort`, or null if that socket is gone.
   */
  async findPort(host: string, localPort: number): Promise<number | null> {
    const sockets: TableEntry[] = [];
    const isToHost = ({ remote }: TableEntry): boolean =>
      remote?.host === host || remote?.host === "127.0.0.1";
    // A server may have the same port at another address, and its connections were accepted.
    const isDialled = (socket: TableEntry): boolean =>
      isToHost(socket) &&
      socket.inode !== 0 &&
      !sockets.some((other) => listensAt(other, socket.local));

    for (const read of this.#tables) {
      sockets.push(...((await read()).get(localPort) ?? []));
      if (sockets.some(isDialled)) break;
    }

    // If no socket counts as dialled, the connection is closed already, or the program dials from
    // its listener's port.
    const newestFirst = sockets.filter(isToHost).toSorted((a, b) => b.inode - a.inode);
    return (newestFirst.find(isDialled) ?? newestFirst[0])?.remote?.port ?? null;
  }
}

/**
 * Runs one `read` at a time. Each caller gets the result of a `read` that began after the caller
 * had asked.
 */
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
