import { expect, onTestFinished, test } from "vitest";
import { REAL_TIME } from "../../../nemesis/time.js";
import { createProgramClient } from "../../../src/store/database/program-client.js";
import { ProgramPools } from "../../../src/store/database/program-pool.js";
import { until } from "../../cli/kvtest.js";

/** Answers a read with facts about itself. The keys "slow", "lost", "noise" and "exit" make trouble. */
const SCRIPT = `
  let connects = 0;
  process.on("SIGUSR2", () => console.log('{"type":"ok","value":"late"}'));
  require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
    const { f, key } = JSON.parse(line);
    if (f === "connect") connects++;
    if (key === "exit") process.exit(3);
    if (key === "noise") console.log("debugging");
    const result = { type: key === "lost" ? "info" : "ok", value: { pid: process.pid, connects } };
    if (key !== "slow") console.log(JSON.stringify(result));
  });`;

const options = { signal: new AbortController().signal };

function createPool(size: number, onCrash?: (why: string) => void) {
  const clock = { ms: 0 };
  const pools = new ProgramPools({ size, onCrash, time: { ...REAL_TIME, nowMs: () => clock.ms } });
  onTestFinished(() => pools.close());

  async function open(hasSession = false) {
    const program = { command: process.execPath, args: ["-e", SCRIPT] };
    const client = createProgramClient(program, { host: "n1", port: 7 }, { pools, hasSession });
    await client.connect!();
    return client;
  }
  async function read(key = "k") {
    const client = await open();
    const facts = await client.read!(key, options).finally(() => client.close!());
    return facts as { pid: number; connects: number };
  }
  async function abandonRead() {
    const client = await open();
    client.read!("slow", options).catch(() => undefined);
    client.close!();
  }
  return { pools, clock, open, read, abandonRead };
}

test("two hundred clients at once share a few programs, which end with their cluster", async () => {
  const { read, pools } = createPool(2);
  const answers = await Promise.all(Array.from({ length: 200 }, () => read()));
  expect(new Set(answers.map(({ pid }) => pid)).size).toBeLessThanOrEqual(2);

  pools.close();
  await expect(read()).rejects.toThrowErrorMatchingInlineSnapshot(
    `[Error: the cluster has stopped]`,
  );
  const isAlive = () => process.kill(answers[0]!.pid, 0);
  await expect(until("its end", isAlive, () => false)).rejects.toThrow("ESRCH");
});

test("a slow program is used again, and nobody gets its late answer", async () => {
  const { read, abandonRead } = createPool(1);
  const first = await read();
  await abandonRead();
  await expect(read()).rejects.toThrowErrorMatchingInlineSnapshot(
    `[Error: all client programs of this node still wait for an earlier reply]`,
  );

  process.kill(first.pid, "SIGUSR2");
  expect(await until("an answer", () => read().catch(() => null), Boolean)).toEqual(first);
});

test("after an unknown outcome, the same program connects again", async () => {
  const { read } = createPool(1);
  const { pid } = await read();
  await expect(read("lost")).rejects.toBeInstanceOf(Error);
  expect(await read()).toEqual({ pid, connects: 2 });
});

test.each(["slow", "lost"])("a program that stays %s for ten seconds is replaced", async (key) => {
  const { read, abandonRead, clock } = createPool(1);
  const { pid } = await read();
  await (key === "slow" ? abandonRead() : read(key).catch(() => null));
  clock.ms += 10_000;
  if (key === "lost") await read(key).catch(() => null);
  expect((await read()).pid).not.toBe(pid);
});

test("a long outage replaces one program, and the new one is tried first", async () => {
  const { open, read, clock } = createPool(3);
  const openAll = () => Promise.all([open(), open(), open()]);
  const readAll = async (key: string) => {
    const clients = await openAll();
    const answers = await Promise.all(
      clients.map((client) => client.read!(key, options).catch(() => null)),
    );
    for (const client of clients) client.close!();
    return answers.map((facts) => (facts as { pid: number } | null)?.pid);
  };

  const before = await readAll("k");
  await readAll("lost");
  clock.ms += 10_000;
  await readAll("lost");

  const { pid } = await read();
  expect((await readAll("k")).filter((one) => !before.includes(one))).toEqual([pid]);
});

test("a program that has printed something else than a result is not used again", async () => {
  const { read } = createPool(1);
  const { pid } = await read();
  await expect(read("noise")).rejects.toThrow("invalid result");
  expect((await read()).pid).not.toBe(pid);
});

test("a client with a session keeps its program, and holds up no other client", async () => {
  const { open, read } = createPool(1);
  const session = await open(true);
  const own = await session.read!("k", options);
  expect(await read()).not.toEqual(own);
  expect(await session.read!("k", options)).toEqual(own);
});

test("the first crash of a program is reported, and a program that kvtest ends is not", async () => {
  const crashes: string[] = [];
  const { read } = createPool(1, (why) => crashes.push(why));
  for (const key of ["noise", "exit", "exit"]) {
    await expect(read(key)).rejects.toThrow("client program");
  }

  expect(crashes).toMatchInlineSnapshot(`
    [
      "the client program ended (exit code 3)",
    ]
  `);
});
