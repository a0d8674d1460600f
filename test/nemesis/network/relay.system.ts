import { afterEach, describe, expect, test } from "vitest";
import { draw } from "../../../checker/base/random.js";
import { openRelay } from "../../../nemesis/network/relay.js";
import { CLIENTS } from "../../../nemesis/system.js";
import { chooseSeed } from "../../support/rounds.js";
import { dial, startServer, TRANSPORTS, waitUntil } from "./peers.js";
import {
  closeAll,
  openRelayFixture,
  type RelayFixtureOptions,
  readCounters,
  resources,
  sleep,
  waitForCounters,
  waitUntilStable,
} from "./relay-fixture.js";

const seed = chooseSeed("relay");

afterEach(closeAll);

describe.each(TRANSPORTS)("over $over", (transport) => {
  const { wasReset } = transport;
  const openFixture = (options: RelayFixtureOptions = {}) =>
    openRelayFixture({ ...options, transport });

  test("an open link passes and counts bytes in both directions, and passes a half-close", async () => {
    const { relay, server, dialNode } = await openFixture();
    const near = await dialNode();
    near.send("hello");
    const far = await server.peer(0);
    await far.waitFor("hello");
    near.socket.end();
    await waitUntil("the end arrives", () => far.hasEnded);
    far.send("still here");
    await near.waitFor("still here");
    far.socket.end();
    await waitUntil("both are closed", () => near.isClosed && far.isClosed);
    expect(await readCounters(relay, "n1", "n2")).toMatchObject({
      passedBytes: 5,
      heldBytes: 0,
      delayedBytes: 0,
    });
    expect(await readCounters(relay, "n2", "n1")).toMatchObject({ passedBytes: 10 });
  });

  test("a one-way cut affects one direction only, and held bytes arrive after the heal in order", async () => {
    const { relay, server, dialNode } = await openFixture();
    const near = await dialNode();
    const far = await server.peer(0);
    near.send("1");
    await far.waitFor("1");
    await relay.cut("n1", "n2");
    for (const word of ["2", "3", "4"]) near.send(word);
    far.send("answer");
    await near.waitFor("answer");
    await sleep();
    expect(far.received.toString()).toBe("1");
    expect(await readCounters(relay, "n1", "n2")).toMatchObject({ passedBytes: 1, heldBytes: 3 });
    expect(await readCounters(relay, "n2", "n1")).toMatchObject({ passedBytes: 6, heldBytes: 0 });
    await relay.heal("n1", "n2");
    near.send("5");
    await far.waitFor("12345");
  });

  test("a cut of the return direction passes the request and holds the answer", async () => {
    const { relay, server, dialNode } = await openFixture({ echo: true });
    const near = await dialNode();
    const far = await server.peer(0);
    await relay.cut("n2", "n1");
    near.send("ping");
    await far.waitFor("ping");
    await sleep();
    expect(near.received.toString()).toBe("");
    expect((await readCounters(relay, "n2", "n1")).heldBytes).toBe(4);
    await relay.heal("n2", "n1");
    await near.waitFor("ping");
  });

  test("a cut between clients and a node does not affect links between nodes", async () => {
    const { relay, server, dialNode } = await openFixture({ echo: true });
    const client = await dialNode(CLIENTS);
    const peer = await dialNode();
    await relay.cut(CLIENTS, "n2");
    client.send("c");
    peer.send("p");
    await peer.waitFor("p");
    await sleep();
    expect(client.received.toString()).toBe("");
    expect(server.peers).toHaveLength(2);
    await relay.heal(CLIENTS, "n2");
    await client.waitFor("c");
  });

  test("a close and a reset behind a cut become visible only after the heal", async () => {
    const { relay, server, dialNode } = await openFixture();
    const [ends, resets] = [await dialNode(), await dialNode()];
    ends.send("e");
    resets.send("r");
    await waitUntil(
      "both have arrived",
      () => server.peers.length === 2 && server.peers.every((peer) => peer.received.length === 1),
    );
    const [ended, reset] = ["e", "r"].map(
      (word) => server.peers.find((peer) => peer.received.toString() === word)!,
    );
    await relay.cut("n1", "n2");
    ends.socket.end();
    resets.reset();
    await sleep();
    expect([ended!.hasEnded, wasReset(reset!)]).toEqual([false, false]);
    await relay.heal("n1", "n2");
    await waitUntil("both are notified", () => ended!.hasEnded && wasReset(reset!));
    expect(ended!.error).toBe(null);
  });

  test("a reset passes an open link in both directions", async () => {
    const { server, dialNode } = await openFixture();
    const first = await dialNode();
    first.send("x");
    const far = await server.peer(0);
    // Wait until the relay is connected to the node: a connection that is being opened cannot be
    // reset.
    await far.waitFor("x");
    first.reset();
    await waitUntil("the node is notified", () => wasReset(far));
    const second = await dialNode();
    (await server.peer(1)).reset();
    await waitUntil("the dialler is notified", () => wasReset(second));
  });

  test("a connection during a cut of either direction is held and counted, and served after the heal", async () => {
    const { relay, server, dialNode } = await openFixture({ echo: true });
    for (const [from, to] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ] as const) {
      const before = server.peers.length;
      await relay.cut(from, to);
      const near = await dialNode();
      near.send("anybody?");
      await sleep();
      expect(server.peers).toHaveLength(before);
      expect((await readCounters(relay, from, to)).heldConnections).toBe(1);
      await relay.heal(from, to);
      await near.waitFor("anybody?");
    }
  });

  test("a dialler that gives up during a cut never reaches the node", async () => {
    const { relay, server, dialNode } = await openFixture();
    await relay.cut("n1", "n2");
    const [closes, resets] = [await dialNode(), await dialNode()];
    closes.send("x");
    await waitForCounters(relay, { heldBytes: 1 });
    closes.socket.destroy();
    resets.reset();
    await sleep();
    await relay.heal("n1", "n2");
    const late = await dialNode();
    late.send("late");
    await (await server.peer(0)).waitFor("late");
    expect(server.peers).toHaveLength(1);
  });

  test("connections to a node that is down are reset, and reach it again on another port", async () => {
    const { relay, server, dialNode, tryDial } = await openFixture({ echo: true });
    const first = await dialNode();
    first.send("1");
    await first.waitFor("1");
    await server.close();
    const refused = tryDial();
    await waitUntil("the refusal", () => wasReset(refused));
    const again = await startServer({ echo: true, unixSockets: transport.unixSockets });
    resources.push(again);
    await relay.setUpstream("n2", again);
    const second = await dialNode();
    second.send("2");
    await second.waitFor("2");
    await relay.setUpstream("n2", null);
    const nowhere = tryDial();
    await waitUntil("the connection is closed", () => nowhere.isClosed);
  });

  test("a cut link holds bytes up to its limit and then blocks the sender; nothing is lost", async () => {
    const bufferBytesMax = 256 * 1024;
    const { relay, server, dialNode } = await openFixture({ bufferBytesMax });
    const near = await dialNode();
    const far = await server.peer(0);
    await relay.cut("n1", "n2");
    const total = 64 * 1024 * 1024;
    const block = Buffer.alloc(1024 * 1024, "f");
    for (let sent = 0; sent < total; sent += block.length) near.send(block);
    near.socket.end("!");
    const heldBytes = await waitUntilStable(
      async () => (await readCounters(relay, "n1", "n2")).heldBytes,
    );
    expect(heldBytes).toBeGreaterThan(bufferBytesMax / 2);
    expect(heldBytes).toBeLessThanOrEqual(bufferBytesMax + 64 * 1024);
    expect(far.received.length).toBe(0);
    let receivedBytes = 0;
    far.socket.removeAllListeners("data");
    far.socket.on("data", (bytes) => {
      receivedBytes += bytes.length;
    });
    await relay.heal("n1", "n2");
    await waitUntil("everything has arrived", () => far.hasEnded);
    expect(receivedBytes).toBe(total + 1);
  });

  test("a node that does not read blocks its sender instead of filling the relay", async () => {
    const { relay, server, dialNode } = await openFixture();
    const near = await dialNode();
    const far = await server.peer(0);
    far.socket.pause();
    const block = Buffer.alloc(1024 * 1024, "s");
    for (let i = 0; i < 64; i++) near.send(block);
    const passedBytes = await waitUntilStable(
      async () => (await readCounters(relay, "n1", "n2")).passedBytes,
    );
    expect(passedBytes).toBeLessThan(32 * 1024 * 1024);
    let receivedBytes = 0;
    far.socket.removeAllListeners("data");
    far.socket.on("data", (bytes) => {
      receivedBytes += bytes.length;
    });
    far.socket.resume();
    await waitUntil("everything arrives", () => receivedBytes === 64 * 1024 * 1024);
  });

  test("random cuts, heals and delays lose and reorder nothing on many connections", async () => {
    const { relay, dialNode } = await openFixture({ echo: true });
    const peers = await Promise.all(Array.from({ length: 60 }, () => dialNode()));
    const sent = peers.map(() => "");
    let cuts = 0;
    for (let step = 0; step < 60; step++) {
      const pick = (label: string): number => draw(seed, step, label);
      const [from, to] = pick("way") < 0.5 ? (["n1", "n2"] as const) : (["n2", "n1"] as const);
      const what = pick("what");
      if (what < 0.3) await relay.cut(from, to).then(() => (cuts += 1));
      else if (what < 0.6) await relay.heal(from, to);
      else if (what < 0.8) {
        await relay.delay(from, to, { latencyMs: 20 * pick("ms"), jitterMs: 10 * pick("jitter") });
      } else await relay.delay(from, to, null);
      for (const [i, peer] of peers.entries()) {
        if (pick(`says ${i}`) < 0.5) continue;
        const word = `${step}.${i};`.repeat(1 + Math.floor(200 * pick(`words ${i}`)));
        peer.send(word);
        sent[i] += word;
      }
      await sleep(5);
    }
    expect(cuts, "the link was cut").toBeGreaterThan(5);
    for (const [from, to] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ] as const) {
      await relay.heal(from, to);
      await relay.delay(from, to, null);
    }
    for (const peer of peers) peer.socket.end();
    await waitUntil("all echoes are back", () => peers.every((peer) => peer.isClosed));
    for (const [i, peer] of peers.entries()) {
      expect(peer.received.toString() === sent[i], `connection ${i}`).toBe(true);
    }
  });

  test("unknown and repeated names are rejected", async () => {
    const { relay } = await openFixture();
    expect(() => relay.address("n1", "n9")).toThrow('no link from "n1" to "n9"');
    expect(() => relay.address("n1", CLIENTS)).toThrow("no link");
    await expect(relay.cut("n1", "n1")).rejects.toThrow("no link");
    await expect(relay.setUpstream("n9", null)).rejects.toThrow('unknown node "n9"');
    await expect(openRelay({ nodes: ["n1", "n1"] })).rejects.toThrow("invalid node names");
    await expect(openRelay({ nodes: [CLIENTS] })).rejects.toThrow("invalid node names");
  });

  test("closing ends every connection, and is idempotent", async () => {
    const { relay, server, dialNode, tryDial } = await openFixture();
    const near = await dialNode();
    near.send("x");
    const far = await server.peer(0);
    const address = relay.address("n1", "n2");
    await relay.close();
    await relay.close();
    await waitUntil("both ends are notified", () => near.hasEnded && far.hasEnded);
    await expect(dial(address)).rejects.toThrow("ECONNREFUSED");
    const late = tryDial();
    await waitUntil("the refusal", () => late.isClosed);
    expect(late.error).toBe("ECONNREFUSED");
  });
});
