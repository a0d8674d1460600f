import { once } from "node:events";
import { connect } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { CUT_MODES, type CutMode } from "../../../nemesis/system.js";
import { closeAll, readCounters, type RelayFixture, openRelayFixture, resources, sleep } from "./relay-fixture.js";
import { type Peer, startServer, waitUntil, TRANSPORTS } from "./peers.js";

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

  test("refuse: new connections are refused, open ones are held, and both recover at the same address", async () => {
    const all = await openEchoConnection();
    const { relay, near, tryDial } = all;
    const before = relay.address("n1", "n2");
    await relay.cut("n1", "n2", "refuse");
    const refused = tryDial();
    await waitUntil("the refusal", () => refused.isClosed);
    expect(refused.error).toBe("ECONNREFUSED");
    near.send("b");
    await sleep();
    expect(near.received.toString()).toBe("a");
    expect(await readCounters(relay, "n1", "n2")).toMatchObject({ heldBytes: 1, refusedConnections: 1 });
    await relay.heal("n1", "n2");
    await near.waitFor("ab");
    expect(relay.address("n1", "n2")).toEqual(before);
    await expectOpen(all);
  });

  test("refuse: the port is not given to another program meanwhile", async () => {
    const all = await openEchoConnection();
    const { relay } = all;
    const { port } = relay.address("n1", "n2");
    await relay.cut("n1", "n2", "refuse");
    // A few hundred connections would usually get a free port, because the operating system assigns them by itself.
    const server = await startServer({ echo: false });
    resources.push(server);
    const own = new Set<number>();
    for (let i = 0; i < 300; i++) {
      const socket = connect(server);
      await once(socket, "connect");
      own.add(socket.localPort!);
      socket.resetAndDestroy();
    }
    expect(own.has(port)).toBe(false);
    await relay.heal("n1", "n2");
    await expectOpen(all);
  });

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

  test("hang: open connections keep working, and new ones are accepted but get no answer until the heal", async () => {
    const { relay, near, server, dialNode } = await openEchoConnection();
    await relay.cut("n1", "n2", "hang");
    near.send("b");
    await near.waitFor("ab");
    const late = await dialNode();
    late.send("x");
    await sleep();
    expect([late.received.length, late.isClosed, server.peers.length]).toEqual([0, false, 1]);
    expect((await readCounters(relay, "n1", "n2")).heldConnections).toBe(1);
    await relay.heal("n1", "n2");
    await late.waitFor("x");
  });

  test("half-open: one end is reset at once, the other when it sends after the heal", async () => {
    const all = await openEchoConnection();
    const { relay, near, far } = all;
    far.socket.unpipe(far.socket);
    await relay.cut("n1", "n2", "half-open");
    await waitUntil("n1 is notified", () => wasReset(near));
    far.send("still there?");
    await sleep();
    expect([far.hasEnded, far.isClosed]).toEqual([false, false]);
    expect((await readCounters(relay, "n1", "n2")).resetConnections).toBe(1);
    // New connections work, as if n1 had restarted.
    await expectOpen(all);
    await relay.heal("n1", "n2");
    await sleep();
    expect(far.isClosed).toBe(false);
    far.send("hello?");
    await waitUntil("n2 is notified", () => wasReset(far));
  });

  test("half-open in the other direction: the node is reset, and the dialler is not", async () => {
    const { relay, near, far } = await openEchoConnection();
    await relay.cut("n2", "n1", "half-open");
    await waitUntil("n2 is notified", () => wasReset(far));
    near.send("anybody?");
    await sleep();
    expect([near.hasEnded, near.isClosed]).toEqual([false, false]);
    near.socket.end();
    await sleep();
    expect(near.isClosed).toBe(false);
    await relay.heal("n2", "n1");
    await waitUntil("n1 is notified", () => near.isClosed);
  });

  test("changing the cut mode applies the last one, and one heal ends them all", async () => {
    const all = await openEchoConnection();
    const { relay, dialNode, tryDial } = all;
    const modes: readonly CutMode[] = [...CUT_MODES, ...[...CUT_MODES].reverse()];
    for (const mode of modes) await relay.cut("n1", "n2", mode);
    await relay.cut("n1", "n2", "refuse");
    const refused = tryDial();
    await waitUntil("the refusal", () => refused.isClosed);
    expect(refused.error).toBe("ECONNREFUSED");
    await relay.cut("n1", "n2", "hang");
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
      for (const peer of [near, late, far])
        await waitUntil(`nothing is open after ${mode}`, () => peer.hasEnded || peer.isClosed);
    }
  });
});
