import { expect, test, vi } from "vitest";
import { createMessage } from "../../../src/store/maelstrom/message.js";
import { MaelstromMessageLog } from "../../../src/store/maelstrom/message-log.js";
import { type Latency, SimulatedNetwork } from "../../../src/store/maelstrom/network.js";
import { until } from "../../cli/kvtest.js";

/**
 * Creates a network with the nodes n1, n2, n3 and the client c1, and records the messages that they
 * receive.
 */
function createNetwork(latency: Latency, seed = 1) {
  const received: string[] = [];
  const log = new MaelstromMessageLog();
  const network = new SimulatedNetwork({
    seed,
    latency,
    log,
    onUndeliverable: ({ dest }) => void received.push(`undeliverable: ${dest}`),
  });
  for (const name of ["n1", "n2", "n3"]) {
    network.attach(name, {
      kind: "node",
      connection: 0,
      receive: ({ body }) => void received.push(`${name}: ${Number(body["n"])}`),
    });
  }
  network.attach("c1", {
    kind: "client",
    connection: 2,
    receive: ({ body }) => void received.push(`c1: ${Number(body["n"])}`),
  });
  const send = (src: string, dest: string, n: number): void =>
    network.send(createMessage(src, dest, { n }));
  return { network, received, send, log };
}

const NO_LATENCY: Latency = { meanMs: 0, distribution: "constant" };

test("a cut link drops the messages of one direction between nodes, but not those of clients", async () => {
  const { network, received, send } = createNetwork(NO_LATENCY);
  await network.faults.cut("n1", "n2");
  for (const [src, dest] of [
    ["n1", "n2"],
    ["n2", "n1"],
    ["c1", "n2"],
    ["n1", "c1"],
  ] as const) {
    send(src, dest, 1);
  }
  await network.faults.heal("n1", "n2");
  send("n1", "n2", 2);
  expect(received).toEqual(["n1: 1", "n2: 1", "c1: 1", "n2: 2"]);
  const counters = await network.faults.counters();
  expect(counters.find(({ from, to }) => from === "n1" && to === "n2")?.heldBytes).toBeGreaterThan(
    0,
  );
});

test("a delay counts the bytes of the messages that it delays, as a cut does", async () => {
  const { network, send } = createNetwork(NO_LATENCY);
  await network.faults.cut("n1", "n2");
  await network.faults.delay!("n1", "n3", { latencyMs: 50, jitterMs: 0 });
  send("n1", "n2", 1);
  send("n1", "n3", 1);
  network.close();

  const [cut, delayed] = await network.faults.counters();
  expect(cut!.heldBytes).toBeGreaterThan(1);
  expect(delayed!.delayedBytes).toBe(cut!.heldBytes);
});

test("messages to unknown nodes are reported, late replies to closed clients are counted", () => {
  const { network, received, send } = createNetwork(NO_LATENCY);
  send("n1", "n9", 1);
  send("n1", "c77", 1);
  expect([received, network.counts.late]).toEqual([["undeliverable: n9"], 1]);
});

const ORDER = Array.from({ length: 40 }, (_, n) => n);

/** Sends messages in order and returns them in the order of their arrival. Uses virtual time. */
function arrivals(seed: number, distribution: Latency["distribution"]): readonly string[] {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  try {
    const { received, send } = createNetwork({ meanMs: 100, distribution }, seed);
    for (const n of ORDER) send("n1", "n2", n);
    vi.advanceTimersByTime(1000);
    return received;
  } finally {
    vi.useRealTimers();
  }
}

test("constant latency keeps the order, random latency changes it depending on the seed", () => {
  const inOrder = ORDER.map((n) => `n2: ${n}`);
  expect(arrivals(1, "constant")).toEqual(inOrder);
  const first = arrivals(1, "uniform");
  expect(arrivals(1, "uniform")).toEqual(first);
  expect(countInversions(first, inOrder)).toBeGreaterThan(200);
  expect(countInversions(first, arrivals(2, "uniform"))).toBeGreaterThan(200);
});

/** The number of pairs, out of 780, that have another order in b than in a. */
const countInversions = (a: readonly string[], b: readonly string[]): number =>
  a.flatMap((first, i) => a.slice(i + 1).filter((second) => b.indexOf(first) > b.indexOf(second)))
    .length;

test("packet faults lose and duplicate messages", async () => {
  const { network, received, send } = createNetwork(NO_LATENCY);
  await network.faults.packet?.("n1", "n2", { loss: 1 });
  await network.faults.packet?.("n1", "n3", { duplicate: 1 });
  send("n1", "n2", 1);
  send("n1", "n3", 1);
  await until(
    "the duplicate",
    () => received.length,
    (count) => count === 2,
  );
  expect(received).toEqual(["n3: 1", "n3: 1"]);
});

test("the message log contains lost messages, and the clients' connections", async () => {
  const { network, send, log } = createNetwork(NO_LATENCY);
  await network.faults.cut("n1", "n2");
  send("n1", "n2", 1);
  send("c1", "n2", 2);
  const [lost, request] = await log.messages();
  expect(lost).toMatchObject({ from: "n1", to: "n2", arrivedMs: null, connection: 0 });
  expect(request).toMatchObject({
    from: "clients",
    to: "n2",
    connection: 2,
    text: '{"src":"c1","dest":"n2","body":{"n":2}}',
  });
  expect(request!.arrivedMs).toBeGreaterThanOrEqual(request!.sentMs);
});
