import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { Destinations } from "../../nemesis/network/destinations.js";

const host = "127.0.0.1";

/** Opens a connection to a server of its own. */
async function dial(): Promise<{ readonly from: number; readonly port: number }> {
  const server = createServer().listen(0, host);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  // A socket that is bound first shares its port with no other.
  const socket = connect({ host, port, localAddress: host });
  await once(socket, "connect");
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  return { from: socket.localPort!, port };
}

test("connections that arrive together get their destinations from one reading", async () => {
  const destinations = new Destinations(process.pid);
  const dialled = await Promise.all(Array.from({ length: 100 }, () => dial()));
  const asked = dialled.map(({ from }) => destinations.findPort(host, from));
  const found = await Promise.race([
    Promise.all(asked),
    Promise.race(asked).then(() => nextTurn("only some")),
  ]);
  expect(found).toEqual(dialled.map(({ port }) => port));
});

test("a connection that arrives during a reading gets its destination too", async () => {
  const destinations = new Destinations(process.pid);
  const checks: Promise<void>[] = [];
  for (let i = 0; i < 100; i++) {
    const { from, port } = await dial();
    checks.push(destinations.findPort(host, from).then((found) => expect(found).toBe(port)));
  }
  await Promise.all(checks);
});

test("a connection that was accepted at the same port of another address is not the one dialled", async () => {
  const { from, port } = await dial();
  const otherAddress = { host: "127.0.0.77", port: from };
  const server = createServer().listen(otherAddress);
  await once(server, "listening");
  const caller = connect({ ...otherAddress, localAddress: host });
  await once(server, "connection");
  onTestFinished(() => {
    caller.destroy();
    server.close();
  });

  expect(await new Destinations(process.pid).findPort(host, from)).toBe(port);
});

test("a port from which nobody has dialled has no destination", async () => {
  expect(await new Destinations(process.pid).findPort(host, 1)).toBeNull();
});
