import { once } from "node:events";
import { createServer } from "node:net";
import { expect, test } from "vitest";
import { findFreePorts } from "../../src/cluster/free-ports.js";
import { longTest } from "../support/long-tests.js";

test("the ports are distinct, free, and outside the ephemeral range", async () => {
  const ports = await findFreePorts(200);
  expect(new Set(ports).size).toBe(200);
  for (const port of ports) {
    expect(port).toBeGreaterThanOrEqual(10_000);
    expect(port).toBeLessThan(20_000);
    const server = createServer().listen(port, "127.0.0.1");
    await once(server, "listening");
    server.close();
  }
});

test("ports in use and ports that were returned before are skipped", async () => {
  const [first = 0] = await findFreePorts(1);
  const following = Array.from({ length: 10 }, (_, i) => first + 1 + i);
  const holders = await Promise.all(
    following.map(async (port) => {
      const server = createServer();
      const listens = new Promise((resolve) =>
        server.once("error", resolve).once("listening", resolve),
      );
      server.listen(port, "127.0.0.1");
      await listens;
      return server;
    }),
  );
  const ports = await findFreePorts(20);
  const taken = [first, ...following];
  expect(ports.filter((port) => taken.includes(port))).toEqual([]);
  for (const holder of holders) holder.close();
});

longTest(
  "no port is one that fetch refuses, even after a round through the whole range",
  async () => {
    for (let round = 0; round < 100; round++) {
      expect(Math.min(...(await findFreePorts(100)))).toBeGreaterThan(10_080);
    }
  },
);
