import { afterEach, expect, test } from "vitest";
import { openLinks } from "../../../nemesis/network/links.js";
import {
  type LinkMessage,
  MessageLog,
  MessageRecorder,
} from "../../../nemesis/network/message-log.js";
import { openRelay, type Relay } from "../../../nemesis/network/relay.js";
import { dial, HOST, type Peer, startServer, waitUntil } from "./peers.js";
import { closeAll, resources } from "./relay-fixture.js";

afterEach(closeAll);

const FRAMED = {
  host: HOST,
  nodes: ["n1", "n2"],
  framing: { by: "lines" },
  messageLog: {},
} as const;

/** Connects n1 to n2. */
async function connectNodes(): Promise<{ relay: Relay; near: Peer; far: Peer }> {
  const server = await startServer({ echo: false });
  resources.push(server);
  const relay = await openRelay(FRAMED);
  resources.push(relay);
  await relay.setUpstream("n2", server);
  const near = await dial(relay.address("n1", "n2"));
  resources.push({ close: () => void near.socket.destroy() });
  return { relay, near, far: await server.peer(0) };
}

const textsOf = (messages: readonly LinkMessage[]): readonly string[] =>
  messages.map(({ text }) => text);
const now = (): number => Number(process.hrtime.bigint()) / 1e6;

test("messages of both directions are logged line by line, even if their bytes arrive in pieces", async () => {
  const { relay, near, far } = await connectNodes();
  const before = now();
  near.send("one\ntw");
  await far.waitFor("one\ntw");
  near.send("o\n\nthree\n");
  await far.waitFor("one\ntwo\n\nthree\n");
  far.send("answer\nunfinished");
  await near.waitFor("answer\nunfinished");
  const messages = await relay.messages();
  expect(textsOf(messages)).toEqual(["one", "two", "three", "answer"]);
  expect(messages.map(({ from, to, bytes }) => `${from} ${to} ${bytes}`)).toEqual([
    "n1 n2 3",
    "n1 n2 3",
    "n1 n2 5",
    "n2 n1 6",
  ]);
  expect(new Set(messages.map(({ connection }) => connection)).size).toBe(1);
  for (const { sentMs, arrivedMs } of messages) {
    expect(sentMs).toBeGreaterThanOrEqual(before);
    expect(arrivedMs).toBeGreaterThanOrEqual(sentMs);
    expect(arrivedMs).toBeLessThan(now());
  }
});

test("a message held by a cut arrives after the heal", async () => {
  const { relay, near, far } = await connectNodes();
  near.send("before\n");
  await far.waitFor("before\n");
  await relay.cut("n1", "n2", "drop");
  near.send("held\n");
  await waitUntil("it is logged", async () => (await relay.messages()).length === 2);
  expect((await relay.messages()).at(-1)).toMatchObject({ text: "held", arrivedMs: null });
  const healed = now();
  await relay.heal("n1", "n2");
  await far.waitFor("before\nheld\n");
  const held = (await relay.messages()).at(-1);
  expect(held?.sentMs).toBeLessThan(healed);
  expect(held?.arrivedMs).toBeGreaterThanOrEqual(healed);
  near.send("after\n");
  await far.waitFor("before\nheld\nafter\n");
  expect((await relay.messages()).at(-1)).toMatchObject({
    text: "after",
    arrivedMs: expect.any(Number) as number,
  });
});

test("a lost message never arrives, a duplicated one is logged once, and swapped ones keep their own times", async () => {
  const { relay, near, far } = await connectNodes();
  await relay.packet?.("n1", "n2", { loss: 1, duplicate: 0, reorder: 0 });
  near.send("lost\n");
  await waitUntil("it is logged", async () => (await relay.messages()).length === 1);
  await relay.packet?.("n1", "n2", { loss: 0, duplicate: 1, reorder: 0 });
  near.send("twice\n");
  await far.waitFor("twice\ntwice\n");
  await relay.packet?.("n1", "n2", { loss: 0, duplicate: 0, reorder: 1 });
  near.send("first\nsecond\n");
  await far.waitFor("twice\ntwice\nsecond\nfirst\n");
  const messages = await relay.messages();
  expect(textsOf(messages)).toEqual(["lost", "twice", "first", "second"]);
  expect(messages.map(({ arrivedMs }) => arrivedMs === null)).toEqual([true, false, false, false]);
});

test("the log keeps the latest messages, and the beginning of long ones", () => {
  const log = new MessageLog({ messagesMax: 100, textBytesMax: 8 });
  const recorder = new MessageRecorder(log, { from: "a", to: "b" }, 0);
  for (let i = 0; i < 250; i++) recorder.recordPassed(Buffer.from(`message ${i}\n`));
  const messages = log.messages();
  expect(messages).toHaveLength(100);
  expect(messages[0]).toMatchObject({ text: "message ", bytes: 11 });
  const { sentMs } = messages[50]!;
  expect(log.messages(sentMs).length).toBeLessThanOrEqual(50);
  recorder.recordPassed(Buffer.from("a".repeat(100_000)));
  recorder.recordPassed(Buffer.from("\n"));
  expect(log.messages().at(-1)).toMatchObject({ text: "aaaaaaaa", bytes: 100_000 });
});

test("messages of several connections are logged in order, up to the limit", async () => {
  const server = await startServer({ echo: true });
  resources.push(server);
  const links = await openLinks({ ...FRAMED, messageLog: { messagesMax: 6 } });
  resources.push(links);
  await links.setUpstream("n2", { host: server.host, port: server.port });
  const near = await dial(links.address("n1", "n2"));
  const far = await dial(links.address("n1", "n2"));
  for (const peer of [near, far]) resources.push({ close: () => void peer.socket.destroy() });
  let echoed = "";
  for (const word of ["a", "b", "c", "d"]) {
    echoed += `${word}\n`;
    for (const peer of [near, far]) {
      peer.send(`${word}\n`);
      await peer.waitFor(echoed);
    }
  }
  const messages = await links.messages();
  expect(textsOf(messages)).toEqual(["c", "c", "d", "d", "d", "d"]);
  expect(messages.map(({ from }) => from)).toEqual(["n1", "n2", "n1", "n2", "n1", "n2"]);
  const [first, , second, , third] = messages.map(({ connection }) => connection);
  expect(third).toBe(first);
  expect(second).not.toBe(first);
});

test("the worker logs messages too, but only with framing and a message log", async () => {
  const server = await startServer({ echo: true });
  resources.push(server);
  for (const { options, kept } of [
    { options: FRAMED, kept: 2 },
    { options: { host: HOST, nodes: FRAMED.nodes, framing: FRAMED.framing }, kept: 0 },
    { options: { host: HOST, nodes: FRAMED.nodes, messageLog: {} }, kept: 0 },
  ]) {
    const links = await openLinks(options);
    resources.push(links);
    await links.setUpstream("n2", { host: server.host, port: server.port });
    const near = await dial(links.address("n1", "n2"));
    resources.push({ close: () => void near.socket.destroy() });
    const before = now();
    near.send("hello\n");
    await near.waitFor("hello\n");
    const messages = await links.messages();
    expect(textsOf(messages)).toEqual(Array.from({ length: kept }, () => "hello"));
    for (const { sentMs } of messages) expect(sentMs).toBeGreaterThanOrEqual(before);
    expect(await links.messages(now())).toEqual([]);
  }
});
