/** A reset must not leak a descriptor, which would keep a worker alive forever. */

import { afterEach, expect, test } from "vitest";
import { TRANSPORTS, waitUntil } from "./peers.js";
import { closeAll, openRelayFixture } from "./relay-fixture.js";

afterEach(closeAll);

/** Unix sockets have no reset. */
const transports = TRANSPORTS.filter(({ unixSockets }) => !unixSockets);

test.each(transports)(
  "over $over, an end and a reset that waited behind a cut together close the other side",
  async (transport) => {
    const { relay, server, dialNode } = await openRelayFixture({ transport });
    const near = await dialNode();
    near.send("hello");
    const far = await server.peer(0);
    await far.waitFor("hello");
    await relay.cut("n1", "n2");
    near.socket.end();
    await new Promise((resolve) => setTimeout(resolve, 100));
    near.reset();
    await new Promise((resolve) => setTimeout(resolve, 100));
    // The answer meets the reset, so the relay notices it while the end is still queued.
    far.send("are you there?");
    await new Promise((resolve) => setTimeout(resolve, 100));
    await relay.heal("n1", "n2");
    await waitUntil("the other side is closed", () => {
      if (!far.socket.destroyed) far.send("?");
      return far.socket.destroyed;
    });
    expect(near.socket.destroyed).toBe(true);
  },
);

const sockets = (): number =>
  process.getActiveResourcesInfo().filter((name) => name === "TCPSocketWrap").length;

test.each(transports)(
  "over $over, a node that disappears behind a cut leaves no socket",
  async (transport) => {
    const before = sockets();
    const { relay, server, tryDial } = await openRelayFixture({ transport });
    // The node closes its side when it reads the end, as most programs do, so an end and a reset
    // meet in the relay.
    const near = tryDial();
    near.send("x");
    const far = await server.peer(0);
    await far.waitFor("x");
    await relay.cut("n1", "n2");
    await relay.cut("n2", "n1");
    far.socket.destroy();
    for (const bytes of [1, 2]) {
      near.send("y");
      await waitUntil("it is held", async () =>
        (await relay.counters()).some(
          ({ from, to, heldBytes }) => from === "n1" && to === "n2" && heldBytes === bytes,
        ),
      );
    }
    await relay.heal("n1", "n2");
    await relay.heal("n2", "n1");
    await waitUntil("the dialler is notified", () => near.isClosed);
    await relay.close();
    await waitUntil("every socket is gone", () => sockets() <= before);
  },
);
