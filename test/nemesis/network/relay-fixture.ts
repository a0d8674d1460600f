/** A relay between n1, n2 and clients, with a server for n2 in this process. */

import { once } from "node:events";
import { openRelay, type Relay } from "../../../nemesis/network/relay.js";
import type { LinkCounters } from "../../../nemesis/system.js";
import {
  HOST,
  Peer,
  type Server,
  startServer,
  TRANSPORTS,
  type Transport,
  waitUntil,
} from "./peers.js";

/** Closed after each test. */
export const resources: { close(): Promise<void> | void }[] = [];

export async function closeAll(): Promise<void> {
  for (const resource of resources.splice(0).reverse()) await resource.close();
}

export interface RelayFixture {
  readonly relay: Relay;
  /** The server of n2. */
  readonly server: Server;
  /** Opens a connection to n2. */
  readonly dialNode: (from?: string) => Promise<Peer>;
  /**
   * Dials without waiting for success, because the reset may arrive before the connection is
   * established.
   */
  readonly tryDial: () => Peer;
}

export interface RelayFixtureOptions {
  readonly echo?: boolean;
  /** Default: over TCP. */
  readonly transport?: Transport;
  readonly bufferBytesMax?: number;
}

export async function openRelayFixture({
  echo = false,
  transport = TRANSPORTS[0]!,
  ...rest
}: RelayFixtureOptions = {}): Promise<RelayFixture> {
  const { unixSockets } = transport;
  const server = await startServer({ echo, unixSockets });
  resources.push(server);
  const relay = await openRelay({ host: HOST, unixSockets, nodes: ["n1", "n2"], ...rest });
  resources.push(relay);
  await relay.setUpstream("n2", server);
  const peerOf = (from: string, allowHalfOpen: boolean): Peer => {
    const peer = new Peer(transport.dial(relay, from, "n2", { allowHalfOpen }));
    resources.push({ close: () => void peer.socket.destroy() });
    return peer;
  };
  return {
    relay,
    server,
    async dialNode(from = "n1") {
      const peer = peerOf(from, true);
      await once(peer.socket, "connect");
      return peer;
    },
    tryDial: () => peerOf("n1", false),
  };
}

export async function readCounters(relay: Relay, from: string, to: string): Promise<LinkCounters> {
  const found = (await relay.counters()).find((link) => link.from === from && link.to === to);
  if (found === undefined) throw new Error(`no counters for ${from} > ${to}`);
  return found;
}

/** `more` adds details to the error message. */
export const waitForCounters = (
  relay: Relay,
  wanted: Partial<LinkCounters>,
  more: () => object = () => ({}),
): Promise<void> =>
  waitUntil(
    `n1 > n2 has ${JSON.stringify(wanted)}`,
    async () => ({ ...(await readCounters(relay, "n1", "n2")), ...more() }),
    (counters) =>
      Object.entries(wanted).every(
        ([name, value]) => counters[name as keyof LinkCounters] === value,
      ),
  );

/** Waits until a counter has started and stopped growing, and returns it. */
export async function waitUntilStable(count: () => Promise<number>): Promise<number> {
  let before = -1;
  await waitUntil("the counter is stable", async () => {
    const now = await count();
    const isStable = now > 0 && now === before;
    before = now;
    await sleep(50);
    return isStable;
  });
  return before;
}

/** Long enough for bytes that are not held to arrive over loopback. */
export const sleep = (ms = 100): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
