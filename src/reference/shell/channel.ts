/**
 * Connects a shell to the process that runs the cluster, with one JSON value per line over a Unix
 * socket. The sockets are in a folder that only the user can access, and a shell finds running
 * clusters by listing that folder.
 */

import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import * as z from "zod";
import { errorMessage } from "../../../checker/base/text.js";
import { type ClusterStatus, type Control, requestSchema, statusSchema } from "./control.js";

const replySchema = z.union([
  z.object({ ok: z.literal(true), status: statusSchema }),
  z.object({ ok: z.literal(false), why: z.string() }),
]);

/** The folder of the sockets. Only this user can access it. */
const folder = (): string => join(tmpdir(), `kvtest-${userInfo().uid}`);
const SUFFIX = ".sock";

export interface ServedControl {
  /** Identifies the cluster for `kvtest shell --join`. */
  readonly id: string;
  close(): Promise<void>;
}

/** Lets shells find and control the cluster of this process. */
export async function serveControl(control: Control): Promise<ServedControl> {
  const id = String(process.pid);
  mkdirSync(folder(), { recursive: true, mode: 0o700 });
  const path = join(folder(), id + SUFFIX);
  rmSync(path, { force: true });

  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.on("close", () => sockets.delete(socket));
    createInterface({ input: socket }).on("line", (line) => {
      void execute(control, line).then((reply) => socket.write(`${JSON.stringify(reply)}\n`));
    });
  });
  await listening(server, path);

  return {
    id,
    close: () =>
      new Promise((resolve) => {
        for (const socket of sockets) socket.destroy();
        server.close(() => resolve());
      }),
  };
}

async function execute(control: Control, line: string): Promise<z.infer<typeof replySchema>> {
  try {
    const parsed = requestSchema.safeParse(JSON.parse(line));
    if (!parsed.success) return { ok: false, why: "invalid request" };
    // `ClusterStatus` has the type of the schema, except for `readonly`.
    return { ok: true, status: await control.request(parsed.data) };
  } catch (error) {
    return { ok: false, why: errorMessage(error) };
  }
}

function listening(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(path, () => resolve());
  });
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
 * Connects to the cluster with this id.
 * @throws if the cluster is not running
 */
export async function connectControl(id: string): Promise<Control & { close(): void }> {
  const socket = await tryConnect(join(folder(), id + SUFFIX));
  if (socket === null) throw new Error(`cluster ${id} is not running`);

  // Replies are matched with requests by their order.
  const waiting: {
    readonly resolve: (status: ClusterStatus) => void;
    readonly reject: (error: Error) => void;
  }[] = [];
  createInterface({ input: socket }).on("line", (line) => {
    const reply = replySchema.parse(JSON.parse(line));
    const first = waiting.shift();
    if (reply.ok) first?.resolve(reply.status);
    else first?.reject(new Error(reply.why));
  });

  const rejectAll = (): void => {
    for (const request of waiting.splice(0)) request.reject(new Error("the cluster has stopped"));
  };
  socket.on("error", rejectAll);
  socket.on("close", rejectAll);

  return {
    request: (controlRequest) =>
      new Promise((resolve, reject) => {
        if (socket.destroyed) {
          reject(new Error("the cluster has stopped"));
          return;
        }
        waiting.push({ resolve, reject });
        socket.write(`${JSON.stringify(controlRequest)}\n`);
      }),
    close: () => socket.destroy(),
  };
}
