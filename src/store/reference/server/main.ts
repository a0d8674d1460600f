/**
 * The replica program: one node of the reference store.
 *
 *     node main.js '<NodeConfig as JSON>'
 *
 * The program trusts this argument. kvtest makes it from settings that their schemas have validated
 * (`../settings.ts`), and the compiler checks that it has this type.
 *
 * Prints one ReadyLine on stdout once all listeners are open. Stops when stdin ends: the parent
 * process holds the other end of that pipe, so a parent that dies, even by SIGKILL, leaves no node
 * behind.
 */

import { randomUUID } from "node:crypto";
import fs from "node:fs";
import type { AddressInfo, ListenOptions, Server } from "node:net";
import path from "node:path";
import { pino } from "pino";
import { createCore, logFormat } from "./create-core.js";
import { createFaultyDisk } from "./disk.js";
import { watchHardwareFile } from "./hardware.js";
import { createHttpServer } from "./http.js";
import { DamagedLogError, Log } from "./log.js";
import { ReplicaNode } from "./node.js";
import { Peers } from "./peers.js";
import { explainCore, type WriteLine } from "./protocol/explained-core.js";
import type { NodeConfig, ReadyLine } from "./protocol/wire.js";
import { createTcpServer } from "./tcp.js";

const EXIT = { stopped: 0, logDamaged: 65, noPort: 69, diskFailure: 74, bug: 255 } as const;

/** The length of the queue of connections that are not accepted yet. It is Node's default. */
const BACKLOG = 511;

// Only kvtest starts this program, so its argument needs no validation.
run(JSON.parse(process.argv[2]!) as NodeConfig);

function run(config: NodeConfig): void {
  const destination = pino.destination({ fd: 2, sync: true });
  // A closed stdout or stderr is no reason to exit.
  destination.on("error", () => undefined);
  process.stdout.on("error", () => undefined);
  const logger = pino({ base: { node: config.name } }, destination);

  const stop = (code: number, why: string, error?: unknown): never => {
    if (code === EXIT.stopped) logger.info(why);
    else logger.fatal({ err: error }, why);
    process.exit(code);
  };

  process.on("uncaughtException", (error) =>
    stop(EXIT.bug, "internal error of the replica", error),
  );
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => stop(EXIT.stopped, signal));
  }
  process.stdin.on("error", () => stop(EXIT.stopped, "stdin broke"));
  process.stdin.on("end", () => stop(EXIT.stopped, "stdin ended"));
  process.stdin.resume();

  const { hardwareFile } = config;
  if (hardwareFile !== undefined) watchHardwareFile(hardwareFile);

  let log: Log;
  try {
    fs.mkdirSync(config.dataDir, { recursive: true });
    log = new Log(path.join(config.dataDir, "log"), {
      format: logFormat(config.protocol),
      fsync: config.fsync,
      disk: hardwareFile === undefined ? undefined : createFaultyDisk(hardwareFile, config.seed),
    });
  } catch (error) {
    if (error instanceof DamagedLogError) return stop(EXIT.logDamaged, error.message);
    return stop(EXIT.diskFailure, `cannot open the log: ${String(error)}`, error);
  }
  logger.info({ entries: log.entries.length, cutBytes: log.cutBytes }, "log recovered");

  const names = config.peers.map(({ name }) => name);
  const peers = new Peers(config, {
    onConnected: (peer) => {
      logger.info({ peer }, "connected");
      node.connected(peer);
    },
    onLost: (peer, why, dropped) => logger.info({ peer, why, dropped }, "connection lost"),
  });
  const core = createCore(config.protocol, {
    self: config.name,
    peers: names,
    seed: config.seed,
    previousStarts: config.previousStarts ?? 0,
    bug: config.bug,
  });
  const node = new ReplicaNode({
    core: explainCore(core, collectLines(destination)),
    log,
    send: (to, message) => peers.send(to, message),
    onDiskFailure: (error) =>
      stop(EXIT.diskFailure, `cannot write the log: ${error.message}`, error),
  });
  node.start();

  void listen(config, node, (error) =>
    stop(EXIT.noPort, `cannot listen: ${error.message}`, error),
  ).then((ready) => {
    process.stdout.write(`${JSON.stringify(ready)}\n`);
    logger.info(ready, "ready");
    return peers.dial();
  });
}

/** The lines of one turn of the event loop share a write. */
function collectLines(destination: { write(text: string): unknown }): WriteLine {
  let lines = "";
  return (format) => {
    if (lines === "") {
      setImmediate(() => {
        destination.write(lines);
        lines = "";
      });
    }
    lines += `${format()}\n`;
  };
}

/** Resolves once all listeners are open. */
async function listen(
  config: NodeConfig,
  node: ReplicaNode,
  onError: (error: Error) => void,
): Promise<ReadyLine> {
  const { name, host, port, httpPort, unixSocket = false } = config;
  const peers = new Set(config.peers.map((peer) => peer.name));
  const tcp = createTcpServer(node, peers);
  const http = createHttpServer(node);

  const listeners: [Server, ListenOptions][] = [
    [tcp, { port, host, backlog: BACKLOG }],
    [http, { port: httpPort, host }],
  ];
  // A path that starts with a NUL is an abstract socket, which leaves no file behind.
  const socket = unixSocket ? { path: `\0kvtest-node-${randomUUID()}` } : {};
  if (socket.path !== undefined) {
    listeners.push([createTcpServer(node, peers), { path: socket.path, backlog: BACKLOG }]);
  }

  await Promise.all(
    listeners.map(
      ([listener, where]) =>
        new Promise<void>((resolve) => void listener.on("error", onError).listen(where, resolve)),
    ),
  );
  return {
    ready: true,
    name,
    port: portOf(tcp),
    httpPort: portOf(http),
    pid: process.pid,
    ...socket,
  };
}

function portOf(server: Server): number {
  // The address of a listening TCP server is always an AddressInfo.
  return (server.address() as AddressInfo).port;
}
