import { expect, test } from "vitest";
import { dial, startServer, waitUntil } from "./peers.js";

test("a condition that is never met reports the last state and the number of checks", async () => {
  let checks = 0;
  const never = waitUntil(
    "it counts to a million",
    () => ({ count: ++checks }),
    ({ count }) => count === 1e6,
    20,
  );
  await expect(never).rejects.toThrow(
    /not within 20 ms and \d+ checks: it counts to a million; last state: {"count":\d+}/,
  );
});

test("a process that was suspended past the timeout still sees events that have arrived", async () => {
  const server = await startServer({ echo: false });
  const near = await dial(server);
  const far = await server.peer(0);
  near.send("in time");
  const received = waitUntil(
    "it is received",
    () => {
      // Simulates a machine that gave this process no CPU time.
      for (const endMs = performance.now() + 30; performance.now() < endMs; );
      return far.received.toString();
    },
    (text) => text === "in time",
    20,
  );
  await received;
  near.socket.destroy();
  await server.close();
});

test.runIf(process.platform === "linux")(
  "a connection to the same port on 127.0.0.1 does not arrive here",
  async () => {
    const usual = await startServer({ echo: false, host: "127.0.0.1" });
    const here = await startServer({ echo: false, port: usual.port });
    const near = await dial(usual);
    await usual.peer(0);
    const own = await dial(here);
    await here.peer(0);
    expect([here.host === usual.host, here.peers.length, usual.peers.length]).toEqual([
      false,
      1,
      1,
    ]);
    for (const peer of [near, own]) peer.socket.destroy();
    await Promise.all([usual.close(), here.close()]);
  },
);
