/** A small cluster of external programs (TCP echo servers), with optional traffic on every link. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createProcessGroupTarget, type ProcessTarget } from "../../nemesis/host/process-group.js";
import { openLinks } from "../../nemesis/network/links.js";
import type { Links } from "../../nemesis/network/relay.js";
import { CLIENTS, type System, type Target } from "../../nemesis/system.js";

const ECHO = `
  const server = require("node:net").createServer((socket) => {
    socket.on("error", () => {});
    socket.pipe(socket);
    socket.on("data", (bytes) => bytes.equals(Buffer.from("busy")) && setInterval(() => {
      for (const end = Date.now() + 20; Date.now() < end; );
    }, 1));
  });
  server.listen(0, "127.0.0.1", () => console.log(server.address().port));
  process.stdin.on("end", () => process.exit()).resume();
`;

/**
 * Leads its own process group and exits when its standard input closes, so that no test leaves it
 * behind.
 */
async function spawnEcho(): Promise<{ child: ChildProcess; pgid: number; port: number }> {
  const child = spawn(process.execPath, ["-e", ECHO], {
    detached: true,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  return { child, pgid: child.pid!, port: Number(line.toString()) };
}

export interface ExternalCluster {
  readonly system: System & {
    readonly targets: readonly (ProcessTarget & Required<Pick<Target, "start">>)[];
  };
  readonly links: Links;
  /** Sets what `leader()` returns. */
  setLeader(name: string | null): void;
  pgid(name: string): number;
  /** The signal that ended the node's previous process. */
  endSignal(name: string): NodeJS.Signals | null;
  /** Makes the node use a whole CPU. */
  burnCpu(name: string): Promise<void>;
  close(): Promise<void>;
}

/**
 * With `traffic`, every pair of ends keeps one connection, sends a line every 5 ms and reconnects
 * when it breaks.
 */
export async function startExternalCluster(
  nodes: readonly string[],
  options: { readonly traffic: boolean },
): Promise<ExternalCluster> {
  const links = await openLinks({ nodes, framing: { by: "lines" } });
  const running = new Map<string, { child: ChildProcess; pgid: number }>();
  const ended = new Map<string, ChildProcess>();
  const start = async (name: string): Promise<void> => {
    const { child, pgid, port } = await spawnEcho();
    const before = running.get(name);
    if (before !== undefined) ended.set(name, before.child);
    running.set(name, { child, pgid });
    await links.setUpstream(name, { host: "127.0.0.1", port });
  };
  await Promise.all(nodes.map(start));
  const pgid = (name: string): number => running.get(name)!.pgid;
  const targets = nodes.map((name) => ({
    ...createProcessGroupTarget(name, () => pgid(name)),
    start: () => start(name),
  }));
  let leader: string | null = nodes[0] ?? null;
  const stop = options.traffic ? sendTraffic(nodes, links) : (): void => undefined;
  return {
    system: { targets, network: links, leader: async () => leader },
    links,
    setLeader: (name) => {
      leader = name;
    },
    pgid,
    endSignal: (name) => ended.get(name)?.signalCode ?? running.get(name)?.child.signalCode ?? null,
    async burnCpu(name) {
      const socket = connect(links.address(CLIENTS, name)).on("error", () => undefined);
      socket.write("busy");
      await once(socket, "data");
      socket.destroy();
    },
    async close() {
      stop();
      await links.close();
      for (const { child } of running.values()) child.kill("SIGKILL");
    },
  };
}

function sendTraffic(nodes: readonly string[], links: Links): () => void {
  const pairs = [...nodes, CLIENTS].flatMap((from) =>
    nodes.filter((to) => to !== from).map((to) => ({ from, to })),
  );
  const sockets = new Map<string, Socket>();
  const timer = setInterval(() => {
    for (const { from, to } of pairs) {
      const name = `${from} > ${to}`;
      const known = sockets.get(name);
      const socket =
        known === undefined || known.destroyed ? connect(links.address(from, to)) : known;
      if (socket !== known) socket.on("error", () => undefined).resume();
      sockets.set(name, socket);
      socket.write(".\n");
    }
  }, 5);
  return () => {
    clearInterval(timer);
    for (const socket of sockets.values()) socket.destroy();
  };
}
