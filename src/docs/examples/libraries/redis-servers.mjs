/** What the examples for lock libraries share. */

import { Redis } from "ioredis";

/**
 * Redis servers that know nothing of each other, as Redlock needs them. They keep their locks
 * through a crash.
 */
export const independentServers = {
  start: {
    command: "redis-server",
    args: "--bind {host} --port {port} --dir {data} --protected-mode no --appendonly yes --appendfsync always".split(
      " ",
    ),
  },
  run: { workload: "lock", nodes: 3 },
};

/** By default ioredis waits for a reply without a limit. */
const commandTimeout = Number(process.env.COMMAND_TIMEOUT_MS) || undefined;

/** The first command connects. */
export const connect = ({ host, port, url }, options = {}) =>
  new Redis(url ?? `redis://${host}:${port}`, { lazyConnect: true, commandTimeout, ...options }).on(
    "error",
    () => undefined,
  );

export const disconnect = (servers) => servers.forEach((server) => server.disconnect());
