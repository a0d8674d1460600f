import { afterEach, describe, expect, test } from "vitest";
import { CUT_MODES, type CutMode } from "../../../nemesis/system.js";
import { type Peer, TRANSPORTS, waitUntil } from "./peers.js";
import {
  closeAll,
  openRelayFixture,
  type RelayFixture,
  readCounters,
  sleep,
} from "./relay-fixture.js";

afterEach(closeAll);

/** Expects a new connection to work. */
async function expectOpen({ dialNode }: RelayFixture): Promise<void> {
  const peer = await dialNode();
  peer.send("whole");
  await peer.waitFor("whole");
}

describe.each(TRANSPORTS)("over $over", (transport) => {
  const { wasReset } = transport;
  /** Opens a relay to an echo server, with one open connection. */
  async function openEchoConnection(): Promise<RelayFixture & { near: Peer; far: Peer }> {
    const all = await openRelayFixture({ echo: true, transport });
    const near = await all.dialNode();
    near.send("a");
    await near.waitFor("a");
    return { ...all, near, far: await all.server.peer(0) };
  }

  test("reset: both ends of an open connection are reset, and so are new connections until the heal", async () => {
    const all = await openEchoConnection();
    const { relay, near, far, server, tryDial } = all;
    await relay.cut("n2", "n1", "reset");
    await waitUntil("both are notified", () => wasReset(near) && wasReset(far));
    const late = tryDial();
    await waitUntil("the reset", () => wasReset(late));
    expect(server.peers).toHaveLength(1);
    expect((await readCounters(relay, "n2", "n1")).resetConnections).toBe(2);
    await relay.heal("n2", "n1");
    await expectOpen(all);
  });

  test("changing the cut mode applies the last one, and one heal ends them all", async () => {
    const all = await openEchoConnection();
    const { relay, dialNode } = all;
    const modes: readonly CutMode[] = [...CUT_MODES, ...[...CUT_MODES].reverse()];
    for (const mode of modes) await relay.cut("n1", "n2", mode);
    const held = await dialNode();
    held.send("x");
    await sleep();
    expect(held.received.length).toBe(0);
    await relay.heal("n1", "n2");
    await held.waitFor("x");
    await relay.heal("n1", "n2");
    await expectOpen(all);
  });

  test("closing a relay during any cut closes all connections", async () => {
    for (const mode of CUT_MODES) {
      const { relay, near, server, tryDial } = await openEchoConnection();
      await relay.cut("n1", "n2", mode);
      const late = tryDial();
      await relay.close();
      const far = server.peers[0]!;
      for (const peer of [near, late, far]) {
        await waitUntil(`nothing is open after ${mode}`, () => peer.hasEnded || peer.isClosed);
      }
    }
  });
});
