/**
 * Lets a shell work on the cluster of another, over a Unix socket. The sockets are in a folder that only
 * the user can access, and a shell finds running clusters by listing that folder.
 */

import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type ChannelOptions, createBirpc } from "birpc";
import { ClusterGone, describeCluster, type ShellCluster } from "./held-run.js";

type Offered = Pick<ShellCluster, "ask">;

/** The folder of the sockets. Only this user can access it. */
const folder = (): string => join(tmpdir(), `kvtest-${userInfo().uid}`);
const SUFFIX = ".shell";

export interface SharedCluster {
  /** Identifies the cluster for `kvtest shell --join`. */
  readonly id: string;
  close(): void;
}

/** Lets other shells find and use a cluster of this process. */
export async function shareCluster(cluster: ShellCluster): Promise<SharedCluster> {
  const id = String(process.pid);
  mkdirSync(folder(), { recursive: true, mode: 0o700 });
  const path = join(folder(), id + SUFFIX);
  rmSync(path, { force: true });

  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    createBirpc<object, Offered>({ ask: (order) => cluster.ask(order) }, openChannel(socket));
  });
  await once(server.listen(path), "listening");

  return {
    id,
    close() {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}

/** One JSON value on each line. An error closes the socket, which is all that either side needs to know. */
function openChannel(socket: Socket): ChannelOptions {
  const lines = createInterface({ input: socket }).on("error", () => undefined);
  return {
    post: (message) => socket.write(`${JSON.stringify(message)}\n`),
    on: (receive) => void lines.on("line", receive),
    deserialize: JSON.parse,
  };
}

/** The ids of all running clusters. Removes the sockets of clusters that were killed. */
export async function listClusters(): Promise<readonly string[]> {
  if (!existsSync(folder())) return [];
  const files = readdirSync(folder()).filter((file) => file.endsWith(SUFFIX));
  const runningIds = await Promise.all(
    files.map(async (file) => {
      const path = join(folder(), file);
      const socket = await tryConnect(path);
      if (socket === null) rmSync(path, { force: true });
      socket?.destroy();
      return socket === null ? null : file.slice(0, -SUFFIX.length);
    }),
  );
  return runningIds.filter((id) => id !== null);
}

function tryConnect(path: string): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.once("connect", () => resolve(socket));
    socket.once("error", () => resolve(null));
  });
}

/**
 * Connects to the cluster with this id, of which the other shell stays in charge.
 * @throws ClusterGone
 */
export async function joinCluster(id: string): Promise<ShellCluster & { close(): void }> {
  const socket = await tryConnect(join(folder(), id + SUFFIX));
  if (socket === null) throw new ClusterGone();

  const owner = createBirpc<Offered>({}, { ...openChannel(socket), timeout: -1 });
  socket.on("close", () => owner.$close());
  // An order fails only if the cluster has ended. All else is its answer.
  const ask: Offered["ask"] = (order) =>
    owner.ask(order).catch(() => Promise.reject(new ClusterGone()));

  const { nodes } = await describeCluster({ ask });
  return { nodes: nodes.map(({ name }) => name), ask, close: () => socket.destroy() };
}
