/** Connections dialled in the relay's own thread. */

import { Agent, createServer, request } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { closeAll, readCounters, openRelayFixture, resources, waitUntilStable } from "./relay-fixture.js";
import { waitUntil, TRANSPORTS } from "./peers.js";

afterEach(closeAll);

const transport = TRANSPORTS.find(({ over }) => over.includes("same thread"))!;

test("reusing a buffer after a write does not change what arrives", async () => {
  const { relay, server, dialNode } = await openRelayFixture({ transport });
  const near = await dialNode();
  const buffer = Buffer.from("first.");
  await relay.cut("n1", "n2");
  near.send(buffer);
  buffer.write("LATER.");
  await relay.heal("n1", "n2");
  await (await server.peer(0)).waitFor("first.");
});

test("bytes written before the connection is established arrive in order", async () => {
  const { server, tryDial } = await openRelayFixture({ transport });
  const near = tryDial();
  for (const word of ["1", "2", "3"]) near.send(word);
  near.socket.end("4");
  await (await server.peer(0)).waitFor("1234");
});

test("a connection closed before it is established never reaches the node", async () => {
  const { relay, server, tryDial, dialNode } = await openRelayFixture({ transport });
  const [closes, resets] = [tryDial(), tryDial()];
  closes.socket.destroy();
  resets.reset();
  await waitUntil("both are gone", () => closes.isClosed && resets.isClosed);
  expect([closes.error, resets.error]).toEqual([null, null]);
  const late = await dialNode();
  late.send("late");
  await (await server.peer(0)).waitFor("late");
  expect(server.peers).toHaveLength(1);
  expect((await readCounters(relay, "n1", "n2")).resetConnections).toBe(0);
});

test("an HTTP agent reuses one connection, and leaves no listeners on it", async () => {
  const accepted: Socket[] = [];
  const server = createServer((incoming, outgoing) => void outgoing.end(incoming.url));
  server.on("connection", (socket) => void accepted.push(socket));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  resources.push({ close: () => void server.close() });
  const { relay } = await openRelayFixture({ transport });
  await relay.setUpstream("n2", { host: "127.0.0.1", port: (server.address() as AddressInfo).port });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  agent.createConnection = () => relay.dial("n1", "n2");
  const listeners = new Set<number>();
  for (let n = 0; n < 30; n++) {
    const body = await new Promise((resolve, reject) => {
      request({ agent, path: `/${n}` }, (response) => void response.setEncoding("utf8").on("data", resolve))
        .on("error", reject)
        .on("close", () => listeners.add(Object.values(agent.freeSockets)[0]?.[0]?.listenerCount("error") ?? 0))
        .end();
    });
    expect(body).toBe(`/${n}`);
  }
  expect(accepted).toHaveLength(1);
  expect(Math.max(...listeners)).toBeLessThanOrEqual(3);
  agent.destroy();
  await waitUntil("the server is notified", () => accepted[0]!.destroyed);
});

test("closing with unread data, or before later writes of the other side, resets the other side", async () => {
  const { relay, server, dialNode } = await openRelayFixture({ transport });
  const [unread, abrupt] = [await dialNode(), await dialNode()];
  const [first, second] = [await server.peer(0), await server.peer(1)];
  unread.socket.pause();
  first.send(Buffer.alloc(1 << 20, "x"));
  await waitUntilStable(async () => (await readCounters(relay, "n2", "n1")).passedBytes);
  unread.socket.destroy();
  abrupt.socket.destroy();
  await waitUntil("the first is notified", () => transport.wasReset(first));
  await waitUntil("the second receives the end", () => second.hasEnded);
  // It has already read the end, so it notices the reset only when it writes.
  await waitUntil("the second is notified", () => {
    if (!second.isClosed) second.send("are you there?");
    return second.isClosed;
  });
});

test("an idle connection times out, an active one does not", async () => {
  const { relay } = await openRelayFixture({ echo: true, transport });
  const [idle, active] = [relay.dial("n1", "n2"), relay.dial("n1", "n2")];
  for (const socket of [idle, active]) resources.push({ close: () => void socket.destroy() });
  const timedOut: string[] = [];
  idle.setTimeout(400, () => timedOut.push("idle"));
  active.setTimeout(60_000, () => timedOut.push("active"));
  active.on("data", () => undefined);
  await waitUntil("a connection times out", async () => {
    active.write("x");
    await sleep(5);
    return timedOut.length > 0;
  });
  expect(timedOut).toEqual(["idle"]);
  active.setTimeout(0);
  expect([active.timeout, idle.timeout]).toEqual([0, 400]);
});
