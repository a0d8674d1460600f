/** Effects of a delay on the bytes of a link. */

import { afterEach, describe, expect, test } from "vitest";
import { CLIENTS } from "../../../nemesis/system.js";
import { type Peer, TRANSPORTS } from "./peers.js";
import {
  closeAll,
  openRelayFixture,
  type RelayFixtureOptions,
  readCounters,
  sleep,
  waitForCounters,
} from "./relay-fixture.js";

afterEach(closeAll);

async function ping(near: Peer): Promise<number> {
  const start = performance.now();
  near.send("x");
  await new Promise<void>((resolve) => void near.socket.once("data", () => resolve()));
  return performance.now() - start;
}

/** Alternates round trips over a link and over one without faults. Sorted, ms. */
async function pings(
  near: Peer,
  beside: Peer,
  count: number,
): Promise<{ tookMs: number[]; besideMs: number[] }> {
  const tookMs: number[] = [];
  const besideMs: number[] = [];
  for (let i = 0; i < count; i++) {
    tookMs.push(await ping(near));
    besideMs.push(await ping(beside));
  }
  for (const list of [tookMs, besideMs]) list.sort((a, b) => a - b);
  return { tookMs, besideMs };
}

describe.each(TRANSPORTS)("over $over", (transport) => {
  const openFixture = (options: RelayFixtureOptions = {}) =>
    openRelayFixture({ ...options, transport });

  test("a delay is never shorter than requested, and within 20 % of it at p50", async () => {
    const { relay, dialNode } = await openFixture({ echo: true });
    const [near, beside] = [await dialNode(), await dialNode(CLIENTS)];
    await relay.delay("n1", "n2", { latencyMs: 60, jitterMs: 0 });
    await relay.delay("n2", "n1", { latencyMs: 40, jitterMs: 0 });
    const delayed = await pings(near, beside, 15);
    expect(delayed.tookMs[0]).toBeGreaterThanOrEqual(100);
    expect(delayed.tookMs[7]! - delayed.besideMs[7]!).toBeLessThanOrEqual(120);
    expect((await readCounters(relay, "n1", "n2")).delayedBytes).toBe(15);
    await relay.delay("n1", "n2", null);
    await relay.delay("n2", "n1", { latencyMs: 0, jitterMs: 0 });
    const free = await pings(near, beside, 15);
    expect(free.tookMs[7]! - free.besideMs[7]!).toBeLessThan(20);
    expect((await readCounters(relay, "n2", "n1")).delayedBytes).toBe(15);
  });

  test("jitter spreads the delay evenly, and never reorders bytes", async () => {
    const { relay, server, dialNode } = await openFixture();
    const near = await dialNode();
    const far = await server.peer(0);
    await relay.delay("n1", "n2", { latencyMs: 30, jitterMs: 30 });
    let sent = "";
    for (let i = 0; i < 40; i++) {
      near.send(`${i};`);
      sent += `${i};`;
      await sleep(2);
    }
    await far.waitFor(sent);
    await relay.delay("n2", "n1", { latencyMs: 30, jitterMs: 20 });
    await relay.delay("n1", "n2", null);
    const beside = await dialNode(CLIENTS);
    for (const end of [far, await server.peer(1)]) end.socket.pipe(end.socket);
    const { tookMs, besideMs } = await pings(near, beside, 30);
    expect(tookMs[0]).toBeGreaterThanOrEqual(10);
    expect(tookMs.at(-1)! - tookMs[0]!).toBeGreaterThan(15);
    expect(tookMs[15]! - besideMs[15]!).toBeLessThan(50);
  });

  test("removing a delay releases delayed bytes", async () => {
    const { relay, server, dialNode } = await openFixture();
    const near = await dialNode();
    const far = await server.peer(0);
    await relay.delay("n1", "n2", { latencyMs: 60_000, jitterMs: 0 });
    near.send("slow");
    await waitForCounters(relay, { delayedBytes: 4 }, () => ({
      near: near.error,
      peers: server.peers.length,
    }));
    expect(far.received.length).toBe(0);
    await relay.delay("n1", "n2", null);
    await far.waitFor("slow");
  });

  test("a cut also holds bytes that are already delayed", async () => {
    const { relay, server, dialNode } = await openFixture();
    const near = await dialNode();
    const far = await server.peer(0);
    await relay.delay("n1", "n2", { latencyMs: 80, jitterMs: 0 });
    near.send("way");
    await waitForCounters(relay, { delayedBytes: 3 });
    await relay.cut("n1", "n2");
    await sleep(150);
    expect(far.received.length).toBe(0);
    expect((await readCounters(relay, "n1", "n2")).heldBytes).toBe(3);
    await relay.heal("n1", "n2");
    await far.waitFor("way");
  });
});
