import { once } from "node:events";
import net from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Peers } from "../../../../src/store/reference/server/peers.js";
import type { Json, NodeConfig } from "../../../../src/store/reference/server/protocol/wire.js";
import { longTest } from "../../../support/long-tests.js";
import { leaderConfig } from "./protocol/single-node.js";
import { freePorts } from "./real-node.js";

/** Records the messages of each connection. */
class Listener {
  readonly connections: Json[][] = [];
  readonly sockets: net.Socket[] = [];
  readonly server = net.createServer((socket) => {
    const lines: Json[] = [];
    let rest = "";
    this.connections.push(lines);
    this.sockets.push(socket);
    socket.on("error", () => undefined);
    socket.setEncoding("utf8").on("data", (chunk: string) => {
      const parts = (rest + chunk).split("\n");
      rest = parts.pop() ?? "";
      for (const part of parts) lines.push(JSON.parse(part) as Json);
    });
  });

  async listen(port: number): Promise<number> {
    this.server.listen(port, "127.0.0.1");
    await once(this.server, "listening");
    return (this.server.address() as net.AddressInfo).port;
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy();
    this.server.close();
  }
}

let listener: Listener;
let peers: Peers | null;
let lost: { peer: string; dropped: number }[];
let connected: string[];
beforeEach(() => {
  listener = new Listener();
  peers = null;
  lost = [];
  connected = [];
});
afterEach(() => {
  peers?.close();
  listener.close();
});

function createPeers(port: number): Peers {
  const config: NodeConfig = {
    name: "n1",
    host: "127.0.0.1",
    port: 0,
    httpPort: 0,
    dataDir: "",
    peers: [{ name: "n2", host: "127.0.0.1", port }],
    fsync: false,
    seed: 1,
    protocol: leaderConfig(),
  };
  peers = new Peers(config, {
    onConnected: (peer) => connected.push(peer),
    onLost: (peer, _why, dropped) => lost.push({ peer, dropped }),
  });
  return peers;
}

test("the first line names the sender, and messages from before the connection follow in order", async () => {
  const sender = createPeers(await listener.listen(0));
  sender.send("n2", 1);
  sender.dial();
  sender.send("n2", { two: 2 });
  sender.send("nobody", 3);
  await expect.poll(() => listener.connections).toEqual([[{ peer: "n1" }, 1, { two: 2 }]]);
  expect(connected).toEqual(["n2"]);
});

test("the oldest messages are dropped if too many are queued", async () => {
  const sender = createPeers(await listener.listen(0));
  for (let i = 0; i < 10_000; i++) sender.send("n2", i);
  sender.dial();
  const [last, queued] = [9999, 4096];
  await expect.poll(() => listener.connections[0]?.at(-1)).toBe(last);
  expect(listener.connections[0]).toEqual([
    { peer: "n1" },
    ...Array.from({ length: queued }, (_, i) => last - queued + 1 + i),
  ]);
  listener.sockets[0]?.destroy();
  await expect.poll(() => lost).toEqual([{ peer: "n2", dropped: 10_000 - queued }]);
});

test("a broken connection is replaced, and the new one also starts with the name of the sender", async () => {
  const sender = createPeers(await listener.listen(0));
  sender.dial();
  for (let connection = 1; connection <= 3; connection++) {
    await expect.poll(() => listener.connections.length).toBe(connection);
    sender.send("n2", connection);
    await expect
      .poll(() => listener.connections[connection - 1])
      .toEqual([{ peer: "n1" }, connection]);
    listener.sockets[connection - 1]?.resetAndDestroy();
  }
  await expect.poll(() => connected.length).toBe(4);
});

test("the sender dials until the peer listens", async () => {
  const [port = 0] = await freePorts(1);
  const sender = createPeers(port);
  sender.dial();
  sender.send("n2", "early");
  await new Promise((resolve) => setTimeout(resolve, 300));
  await listener.listen(port);
  await expect.poll(() => listener.connections).toEqual([[{ peer: "n1" }, "early"]]);
});

longTest(
  "a peer that does not read does not block the sender, and receives the newest messages later",
  async () => {
    const sender = createPeers(await listener.listen(0));
    sender.dial();
    await expect.poll(() => listener.sockets.length).toBe(1);
    listener.sockets[0]?.pause();
    const big = "x".repeat(2000);
    for (let i = 0; i < 30_000; i++) {
      sender.send("n2", [i, big]);
      if (i % 1000 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    listener.sockets[0]?.resume();
    await expect.poll(() => listener.connections[0]?.at(-1)).toEqual([29_999, big]);
    expect(listener.connections[0]?.length).toBeLessThan(30_000);
  },
);
