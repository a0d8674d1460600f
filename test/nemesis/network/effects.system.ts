import { afterEach, expect, test } from "vitest";
import type { Framing } from "../../../nemesis/network/message-faults.js";
import { openRelay, type Relay } from "../../../nemesis/network/relay.js";
import type { LinkCounters } from "../../../nemesis/system.js";
import { dial, HOST, type Peer, type Server, startServer, waitUntil } from "./peers.js";
import { closeAll, resources } from "./relay-fixture.js";

afterEach(closeAll);

/** Connects n1 to n2. */
async function connectNodes(framing?: Framing): Promise<{
  relay: Relay;
  server: Server;
  near: Peer;
  far: Peer;
  counters: () => Promise<LinkCounters>;
}> {
  const server = await startServer({ echo: false });
  resources.push(server);
  const relay = await openRelay({
    host: HOST,
    nodes: ["n1", "n2"],
    ...(framing === undefined ? {} : { framing }),
  });
  resources.push(relay);
  await relay.setUpstream("n2", server);
  const near = await dial(relay.address("n1", "n2"));
  resources.push({ close: () => void near.socket.destroy() });
  const counters = async (): Promise<LinkCounters> =>
    (await relay.counters()).find(({ from, to }) => from === "n1" && to === "n2")!;
  return { relay, server, near, far: await server.peer(0), counters };
}

const sleep = (ms = 150): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const LINES = { by: "lines" } as const;
const numbers = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, i) => `${from + i}`);
const lines = (list: readonly string[]): string => list.map((line) => `${line}\n`).join("");
const readLines = (peer: Peer): string[] => peer.received.toString().split("\n").slice(0, -1);

test("a bandwidth limit holds its rate, keeps the order, and affects one direction only", async () => {
  const { relay, near, far, counters } = await connectNodes();
  await relay.bandwidth("n1", "n2", 40_000);
  const sent = Buffer.from(Array.from({ length: 20_000 }, (_, i) => i % 251));
  const start = performance.now();
  near.send(sent);
  await waitUntil("half of it", () => far.received.length >= 10_000);
  const halfMs = performance.now() - start;
  far.send("answer");
  await near.waitFor("answer");
  await waitUntil("all of it", () => far.received.length === sent.length);
  const wholeMs = performance.now() - start;
  expect(halfMs).toBeGreaterThan(0.8 * 250);
  expect(wholeMs).toBeGreaterThan(0.95 * 500);
  expect(wholeMs).toBeLessThan(5_000);
  expect(far.received.equals(sent)).toBe(true);
  expect((await counters()).throttledBytes).toBe(20_000);
});

test("all connections of a link share its bandwidth, and removing the limit releases queued bytes", async () => {
  const { relay, server, near, counters } = await connectNodes();
  const other = await dial(relay.address("n1", "n2"));
  resources.push({ close: () => void other.socket.destroy() });
  await relay.bandwidth("n1", "n2", 10_000);
  const start = performance.now();
  for (const peer of [near, other]) peer.send(Buffer.alloc(50_000, "b"));
  await waitUntil("bytes are queued", async () => ((await counters()).throttledBytes ?? 0) > 0);
  await sleep(500);
  // If this process was suspended, the relay has caught up by now, but the server has not read yet.
  const { passedBytes } = await counters();
  expect(passedBytes).toBeGreaterThan(2_000);
  const total = (): number => server.peers.reduce((sum, peer) => sum + peer.received.length, 0);
  await waitUntil("those bytes have arrived", () => total() >= passedBytes);
  // Ten bytes a millisecond, in slices of 20 ms.
  expect(total()).toBeLessThan(10 * (performance.now() - start) + 1_000);
  await relay.bandwidth("n1", "n2", null);
  await waitUntil("the rest", () => total() === 100_000);
  await expect(relay.bandwidth("n1", "n2", 0)).rejects.toThrow("invalid bandwidth: 0");
});

test("messages are lost with the requested probability, and the others arrive complete and in order", async () => {
  const { relay, near, far, counters } = await connectNodes(LINES);
  await relay.packet?.("n1", "n2", { loss: 0.3 });
  const sent = numbers(2_000);
  // Uneven pieces, so that messages and chunks do not coincide.
  const all = lines(sent);
  for (let at = 0; at < all.length; at += 777) near.send(all.slice(at, at + 777));
  await relay.delay("n2", "n1", null);
  await waitUntil(
    "all are judged",
    async () => readLines(far).length + ((await counters()).lostMessages ?? 0) === 2_000,
  );
  const heard = readLines(far);
  expect(heard.length).toBeGreaterThan(1_250);
  expect(heard.length).toBeLessThan(1_550);
  const kept = new Set(heard);
  expect(heard).toEqual(sent.filter((line) => kept.has(line)));
});

test("messages are duplicated, and swapped with the next one", async () => {
  const { relay, near, far, counters } = await connectNodes(LINES);
  await relay.packet?.("n1", "n2", { duplicate: 1 });
  near.send(lines(["a", "b"]));
  await far.waitFor("a\na\nb\nb\n");
  await relay.packet?.("n1", "n2", { reorder: 0.5 });
  const sent = numbers(1_000);
  near.send(lines(sent));
  await waitUntil("all arrive", () => readLines(far).length === 1_004);
  const heard = readLines(far).slice(4);
  expect(heard).not.toEqual(sent);
  expect(heard.toSorted((a, b) => Number(a) - Number(b))).toEqual(sent);
  for (const [i, line] of heard.entries()) {
    expect(Math.abs(Number(line) - i)).toBeLessThanOrEqual(1_000);
  }
  const swapped = (await counters()).reorderedMessages ?? 0;
  expect(swapped).toBeGreaterThan(150);
  expect((await counters()).duplicatedMessages).toBe(2);
});

test("a message that waits to be swapped arrives even if no other one follows", async () => {
  const { relay, near, far } = await connectNodes(LINES);
  await relay.packet?.("n1", "n2", { reorder: 1 });
  near.send("alone\n");
  await far.waitFor("alone\n");
  near.send("last\n");
  near.socket.end();
  await waitUntil("the end", () => far.hasEnded);
  expect(far.received.toString()).toBe("alone\nlast\n");
});

test("a handshake and a partly sent message are not affected", async () => {
  const { relay, near, far, counters } = await connectNodes({ by: "lines", spared: 1 });
  await relay.packet?.("n1", "n2", { loss: 1 });
  near.send("hello\n");
  await far.waitFor("hello\n");
  await relay.packet?.("n1", "n2", null);
  near.send("one\ntw");
  await far.waitFor("hello\none\ntw");
  await relay.packet?.("n1", "n2", { loss: 1 });
  near.send("o\nthree\nfo");
  await waitUntil("three is lost", async () => (await counters()).lostMessages === 1);
  await relay.packet?.("n1", "n2", null);
  near.send("ur\nfive\n");
  await far.waitFor("hello\none\ntwo\nfour\nfive\n");
});

test("without framing the link does not support message faults", async () => {
  const { relay } = await connectNodes();
  expect(relay.packet).toBeUndefined();
});

test("loss, delay, bandwidth limit and cut compose, and keep the order", async () => {
  const { relay, near, far } = await connectNodes(LINES);
  await relay.packet?.("n1", "n2", { loss: 0.5 });
  await relay.delay("n1", "n2", { latencyMs: 20, jitterMs: 15 });
  await relay.bandwidth("n1", "n2", 200_000);
  await relay.cut("n1", "n2");
  const sent = numbers(400);
  near.send(lines(sent));
  await sleep();
  expect(far.received.length).toBe(0);
  await relay.heal("n1", "n2");
  near.socket.end();
  await waitUntil("the end", () => far.hasEnded);
  const kept = new Set(readLines(far));
  expect(kept.size).toBeGreaterThan(100);
  expect(kept.size).toBeLessThan(300);
  expect([...kept]).toEqual(sent.filter((line) => kept.has(line)));
});
