/** Finds free ports for programs that must know their port before they start. */

import { createServer, type ListenOptions, type Server } from "node:net";

/**
 * The range of ports lies below the ephemeral ranges of Linux and other systems. Another process
 * could otherwise be given the port of a node that is down or does not listen yet. It lies above
 * 10080, the highest port to which `fetch` refuses to connect (Fetch Standard, "Port blocking").
 */
const FIRST = 10_081;
const COUNT = 20_000 - FIRST;
/** Processes start at different offsets, and reuse a port only after all others. */
let next = (process.pid * 97) % COUNT;

/** The sockets that reserve the ports of the latest clusters of this process, the oldest first. */
const reservations: Server[] = [];
const RESERVATIONS_MAX = 256;

/**
 * Reserves a port. The port of a node that is down looks free. So on Linux, kvtest processes
 * announce their ports to each other by abstract Unix sockets, which disappear with the process.
 * Returns false if another process has reserved the port.
 */
async function reserve(port: number): Promise<boolean> {
  if (process.platform !== "linux") return true;
  const reservation = await tryListen({ path: `\0kvtest-port-${port}` });
  if (reservation === null) return false;
  reservations.push(reservation.unref());
  if (reservations.length > RESERVATIONS_MAX) reservations.shift()?.close();
  return true;
}

/**
 * Returns distinct ports that are free now. They are held open until all are found, and then
 * released.
 */
export async function findFreePorts(count: number): Promise<readonly number[]> {
  const held = new Map<number, Server>();
  try {
    for (let tries = 0; held.size < count; tries++) {
      if (tries === COUNT) {
        throw new Error(`found no ${count} free ports from ${FIRST} to ${FIRST + COUNT - 1}`);
      }
      const port = FIRST + (next++ % COUNT);
      const server = (await reserve(port)) ? await tryListen({ port, host: "127.0.0.1" }) : null;
      if (server !== null) held.set(port, server);
    }
    return [...held.keys()];
  } finally {
    await Promise.all(
      [...held.values()].map(
        (server) => new Promise<void>((resolve) => server.close(() => resolve())),
      ),
    );
  }
}

/** Returns null when the address is in use. */
function tryListen(address: ListenOptions): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on("error", () => resolve(null));
    server.listen(address, () => resolve(server));
  });
}
