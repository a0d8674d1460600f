/**
 * Both ends of a link in these tests: a server that keeps what it receives, and a client that can
 * wait for bytes.
 */

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type Server as NetServer, Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Address } from "../../../nemesis/index.js";
import type { Relay } from "../../../nemesis/network/relay.js";

/**
 * Listening address of these tests. On Linux every process uses its own loopback address, so that a
 * late connection from another test process cannot arrive at a reused port.
 */
export const HOST = process.platform === "linux" ? loopbackOf(process.pid) : "127.0.0.1";

/** Pids have at most 22 bits. 127.0.0.x is left to other programs. */
function loopbackOf(pid: number): string {
  return `127.${64 + ((pid >> 16) & 63)}.${(pid >> 8) & 255}.${pid & 255}`;
}

/** How the two ends connect to a link. */
export interface Transport {
  readonly over: "TCP" | "Unix sockets";
  readonly unixSockets: boolean;
  readonly dial: (
    relay: Relay,
    from: string,
    to: string,
    options: { readonly allowHalfOpen: boolean },
  ) => Duplex;
  /** Whether this end noticed the reset. */
  readonly wasReset: (peer: Peer) => boolean;
}

const dialAddress: Transport["dial"] = (relay, from, to, options) =>
  connect({ ...relay.address(from, to), noDelay: true, ...options });

const overTcp: Transport = {
  over: "TCP",
  unixSockets: false,
  dial: dialAddress,
  wasReset: ({ isClosed, error }) => isClosed && error === "ECONNRESET",
};

export const TRANSPORTS: readonly Transport[] = [
  overTcp,
  // Unix sockets have no reset: the stream just ends. Only Linux has them without a file.
  ...(process.platform === "linux"
    ? [
        {
          over: "Unix sockets" as const,
          unixSockets: true,
          dial: dialAddress,
          wasReset: ({ hasEnded }: Peer) => hasEnded,
        },
      ]
    : []),
];

/**
 * Additional checks after the timeout, because a suspended process first has to handle pending
 * events.
 */
const FINAL_CHECKS = 10;

/**
 * Polls until the state meets the condition. After a timeout, throws an error with the last state.
 */
export async function waitUntil<T>(
  condition: string,
  read: () => T | Promise<T>,
  isMet: (state: T) => boolean = (state) => state === true,
  timeoutMs = 20_000,
): Promise<void> {
  const startMs = performance.now();
  let late = 0;
  for (let checks = 1; ; checks++) {
    const state = await read();
    if (isMet(state)) return;
    if (performance.now() - startMs > timeoutMs) late += 1;
    if (late > FINAL_CHECKS) {
      throw new Error(
        `not within ${timeoutMs} ms and ${checks} checks: ${condition}; last state: ${JSON.stringify(state)}`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

export class Peer {
  readonly socket: Duplex;
  received = Buffer.alloc(0);
  hasEnded = false;
  isClosed = false;
  error: string | null = null;

  constructor(socket: Duplex) {
    this.socket = socket;
    socket.on("data", (bytes) => {
      this.received = Buffer.concat([this.received, bytes]);
    });
    socket.on("end", () => {
      this.hasEnded = true;
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      this.error = error.code ?? error.message;
    });
    socket.on("close", () => {
      this.isClosed = true;
    });
  }

  send(text: string | Buffer): void {
    this.socket.write(text);
  }

  reset(): void {
    const { socket } = this;
    if (socket instanceof Socket && socket.remoteFamily !== undefined) socket.resetAndDestroy();
    else socket.destroy();
  }

  async waitFor(text: string): Promise<void> {
    await waitUntil(
      `receive ${JSON.stringify(text.slice(0, 200))}`,
      () => this.received.toString(),
      (received) => received === text,
    );
  }
}

export interface Server {
  readonly host: string;
  readonly port: number;
  readonly path?: string;
  readonly peers: readonly Peer[];
  /** Resolves to the nth connection, from 0, when it has arrived. */
  peer(n: number): Promise<Peer>;
  close(): Promise<void>;
}

/** With `echo`, sends everything back. */
export async function startServer({
  echo,
  host = HOST,
  port = 0,
  unixSockets = false,
}: {
  readonly echo: boolean;
  readonly host?: string;
  readonly port?: number;
  readonly unixSockets?: boolean;
}): Promise<Server> {
  const peers: Peer[] = [];
  const createPeerServer = (): NetServer =>
    createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      peers.push(new Peer(socket));
      if (echo) socket.pipe(socket);
    });
  const servers = [createPeerServer().listen({ host, port })];
  const unix = unixSockets ? { path: `\0kvtest-test-${randomUUID()}` } : {};
  if (unix.path !== undefined) servers.push(createPeerServer().listen(unix));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const bound = servers[0]?.address() ?? null;
  if (bound === null || typeof bound === "string") throw new Error("no port");
  return {
    host,
    port: bound.port,
    ...unix,
    peers,
    async peer(n) {
      await waitUntil(`connection ${n}`, () => peers.length > n);
      return peers[n]!;
    },
    async close() {
      for (const peer of peers) peer.socket.destroy();
      await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    },
  };
}

export async function dial(address: Address): Promise<Peer> {
  const socket = connect({ ...address, noDelay: true, allowHalfOpen: true });
  const peer = new Peer(socket);
  await once(socket, "connect");
  return peer;
}
