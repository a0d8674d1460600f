/** Network namespaces with external programs, as root or in a user namespace. */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Fault } from "../../../nemesis/fault.js";
import { describeSupport, explainUnsupported } from "../../../nemesis/inject/capabilities.js";
import { createInjector } from "../../../nemesis/inject/injector.js";
import {
  explainNoNamespaces,
  type Namespaces,
  openNamespaces,
} from "../../../nemesis/network/namespaces.js";
import { CLIENTS, type InjectionResult, type LinkCounters } from "../../../nemesis/system.js";
import { waitUntil } from "./peers.js";

const unavailable = await explainNoNamespaces();
if (unavailable !== null) console.log(`skipped: real network namespaces: ${unavailable}`);
// CI has everything installed, so nothing is skipped there.
const can = unavailable === null || process.env["CI"] === "true";

const PORT = 7000;
const nodes = ["n1", "n2", "n3"];
/**
 * An echo server. Pings every address read from standard input and prints the round trip time, ms.
 */
const PROGRAM = `
  const net = require("node:net");
  const [host] = process.argv.slice(1);
  net.createServer((s) => s.on("error", () => {}).pipe(s)).listen(${PORT}, host, () => console.log("up"));
  const sockets = {};
  process.stdin.on("end", () => process.exit()).on("data", (bytes) => {
    for (const to of bytes.toString().trim().split("\\n")) {
      const socket = (sockets[to] ??= net.connect(${PORT}, to).on("error", (e) => console.log(to, e.code)));
      const start = performance.now();
      socket.once("data", () => console.log(to, performance.now() - start));
      socket.write("x");
    }
  });
`;

let network: Namespaces;
const children = new Map<string, ReturnType<typeof start>>();

function start(node: string) {
  const [command = "", ...words] = network.commandPrefix(node);
  return spawn(command, [...words, process.execPath, "-e", PROGRAM, network.hostOf(node)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
}

/** Round trip time between two nodes, ms. */
async function ping(from: string, to: string): Promise<number> {
  const child = children.get(from)!;
  let output = "";
  const collect = (bytes: Buffer): void => {
    output += bytes.toString();
  };
  child.stdout.on("data", collect);
  child.stdin.write(`${network.hostOf(to)}\n`);
  await waitUntil(
    `${to} replies to ${from}`,
    () => output.includes(`${network.hostOf(to)} `) && output.endsWith("\n"),
  );
  child.stdout.off("data", collect);
  const line = output.split("\n").find((one) => one.startsWith(`${network.hostOf(to)} `))!;
  return Number(line.split(" ")[1]);
}

async function dial(node: string): Promise<Socket> {
  const socket = connect({ host: network.hostOf(node), port: PORT }).on("error", () => undefined);
  await once(socket, "connect");
  return socket;
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const countersOf = async (from: string, to: string): Promise<LinkCounters> =>
  (await network.faults.counters()).find((link) => link.from === from && link.to === to)!;

beforeAll(async () => {
  if (!can) return;
  network = await openNamespaces({ nodes });
  for (const node of nodes) {
    const child = start(node);
    await once(child.stdout, "data");
    children.set(node, child);
  }
});
afterAll(async () => {
  for (const child of children.values()) child.kill("SIGKILL");
  if (can) await network.close();
});

const left = (pid = process.pid): readonly string[] =>
  Object.keys(networkInterfaces()).filter((name) => new RegExp(`^kvt${pid}\\D`).test(name));

async function inject(fault: Fault): Promise<Extract<InjectionResult, { kind: "done" }>> {
  const injector = createInjector({
    targets: nodes.map((name) => ({ name })),
    network: network.faults,
  });
  const done = await injector.inject(fault);
  if (done.kind !== "done") throw new Error(`${done.kind}: ${done.why}`);
  return done;
}

async function undoAndExpectEffective(
  done: Extract<InjectionResult, { kind: "done" }>,
): Promise<string> {
  await done.undo();
  const { effective, evidence } = await done.evidence();
  expect(effective, evidence).toBe(true);
  return evidence;
}

test.runIf(can)("nodes and clients reach each other, each node under one address", async () => {
  for (const from of nodes) {
    for (const to of nodes) if (from !== to) expect(await ping(from, to)).toBeLessThan(5_000);
  }
  for (const node of nodes) (await dial(node)).destroy();
  expect((await countersOf("n1", "n2")).passedBytes).toBeGreaterThan(100);
  expect((await countersOf(CLIENTS, "n3")).passedBytes).toBeGreaterThan(100);
});

test.runIf(can)("a one-way cut drops packets in one direction only, and heals", async () => {
  await ping("n1", "n2");
  const done = await inject({ f: "partition", pattern: "one-way", grudge: { n2: ["n1"] } });
  const before = { there: await countersOf("n1", "n2"), back: await countersOf("n2", "n1") };
  let answered = false;
  const late = ping("n1", "n2").then((ms) => {
    answered = true;
    return ms;
  });
  await sleep(600);
  expect(answered).toBe(false);
  const [there, back] = [await countersOf("n1", "n2"), await countersOf("n2", "n1")];
  expect(there.heldBytes).toBeGreaterThan(before.there.heldBytes);
  expect(there.passedBytes).toBe(before.there.passedBytes);
  expect(back.heldBytes).toBe(0);
  expect(await ping("n3", "n2")).toBeLessThan(5_000);
  expect(await undoAndExpectEffective(done)).toMatch(
    /^[1-9]\d* bytes, \d+ connections held on 1 of 1 links \(n1 > n2\)/,
  );
  expect(await late).toBeGreaterThan(550);
});

test.runIf(can)("a cut by reset closes open connections", async () => {
  const socket = await dial("n1");
  const reset = await inject({
    f: "partition",
    pattern: "clients",
    grudge: { n1: [CLIENTS] },
    mode: "reset",
  });
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.write("x");
  await closed;
  expect(await undoAndExpectEffective(reset)).toMatch(/[1-9]\d* connections reset/);
  (await dial("n1")).destroy();
});

test.runIf(can)("a bandwidth limit is within 20 % of the requested rate", async () => {
  const socket = await dial("n2");
  let receivedBytes = 0;
  socket.on("data", (bytes) => {
    receivedBytes += bytes.length;
  });
  const done = await inject({
    f: "bandwidth",
    links: [{ from: CLIENTS, to: "n2" }],
    bytesPerSecond: 40_000,
  });
  const startMs = performance.now();
  socket.write(Buffer.alloc(80_000));
  await waitUntil("all bytes are echoed", () => receivedBytes === 80_000);
  const perSecond = 80_000 / ((performance.now() - startMs) / 1000);
  socket.destroy();
  expect(await undoAndExpectEffective(done)).toMatch(/[1-9]\d* bytes throttled/);
  expect(perSecond).toBeGreaterThan(0.8 * 40_000);
  expect(perSecond).toBeLessThan(1.2 * 40_000);
});

test.runIf(can)("loss drops about as many packets as requested, and counts them", async () => {
  const socket = await dial("n3");
  const done = await inject({
    f: "packet",
    links: [{ from: "n3", to: CLIENTS }],
    effects: { loss: 0.3 },
  });
  const before = await countersOf("n3", CLIENTS);
  socket.on("data", () => undefined);
  const countLost = async (): Promise<number> =>
    ((await countersOf("n3", CLIENTS)).lostMessages ?? 0) - (before.lostMessages ?? 0);
  // After each loss TCP waits longer, and joins the writes meanwhile. So no fixed time gives a
  // certain number of packets.
  while ((await countLost()) <= 3) {
    socket.write("x");
    await sleep(25);
  }
  socket.destroy();
  expect(await undoAndExpectEffective(done)).toMatch(/^[1-9]\d* messages lost/);
});

test.runIf(can)(
  "a delay is correct at p50 if the kernel has netem, and reported as unsupported otherwise",
  async () => {
    const fault: Fault = {
      f: "delay",
      links: [{ from: "n1", to: "n2" }],
      latencyMs: 100,
      jitterMs: 0,
    };
    const system = { targets: nodes.map((name) => ({ name })), network: network.faults };
    if (network.faults.delay === undefined) {
      console.log("skipped: this kernel has no netem");
      expect(explainUnsupported(describeSupport(system), { fault })).toMatchInlineSnapshot(
        `"the network does not support this fault"`,
      );
      return;
    }
    await ping("n1", "n2");
    // Both at once, because one is below the other.
    const limit = await inject({ f: "bandwidth", links: fault.links, bytesPerSecond: 1e6 });
    const done = await inject(fault);
    const tookMs: number[] = [];
    for (let i = 0; i < 7; i++) tookMs.push(await ping("n1", "n2"));
    await undoAndExpectEffective(done);
    await limit.undo();
    const p50 = tookMs.toSorted((a, b) => a - b)[3]!;
    expect(p50).toBeGreaterThan(80);
    expect(p50).toBeLessThan(120);
  },
);

test.runIf(can)("what TCP repairs is unsupported: duplicated and reordered packets", () => {
  const system = { targets: [], network: network.faults };
  const packet: Fault = { f: "packet", links: [], effects: { loss: 0.1, reorder: 0.1 } };
  expect(explainUnsupported(describeSupport(system), { fault: packet })).toBe(
    "unsupported packet effect: reorder (supported: loss)",
  );
});

test.runIf(can)("a fault on links without traffic is not effective", async () => {
  const done = await inject({
    f: "bandwidth",
    links: [{ from: "n1", to: "n3" }],
    bytesPerSecond: 1e9,
  });
  await done.undo();
  expect(await done.evidence()).toMatchObject({ effective: false });
});

test.runIf(can)("after SIGKILL, the namespaces end with their devices", async () => {
  const entryPoint = new URL("../../../dist/nemesis/index.js", import.meta.url).href;
  const code = `await (await import("${entryPoint}")).openNamespaces({ nodes: ["a", "b"] }); console.log("open");`;
  const owner = spawn(process.execPath, ["--input-type=module", "-e", code]);
  await once(owner.stdout, "data");
  expect(left(owner.pid)).toHaveLength(2);
  owner.kill("SIGKILL");
  await waitUntil("the devices are gone", () => left(owner.pid).length === 0);
});

test.runIf(can && process.getuid?.() === 0)(
  "another user of this machine cannot connect to a node",
  () => {
    const code = `require("node:net").connect(${PORT}, "${network.hostOf("n1")}", () => process.exit(0))`;
    const tryAs = (uid: number) =>
      spawnSync(process.execPath, ["-e", code], { uid, cwd: "/", encoding: "utf8" });
    expect(tryAs(0).status).toBe(0);
    expect(tryAs(65_534).stderr).toContain("ECONNREFUSED");
  },
);

test.runIf(can)("closing leaves no namespaces or links", async () => {
  const some = await openNamespaces({ nodes: ["x", "y"] });
  const during = left();
  await some.close();
  await some.close();
  await waitUntil("nothing is left", () => left().length === during.length - 2);
});

test.runIf(can)("namespaces work without root in a user namespace, if permitted", () => {
  const entryPoint = new URL("../../../dist/nemesis/index.js", import.meta.url).href;
  const code = `const { explainNoNamespaces } = await import(${JSON.stringify(entryPoint)}); console.log(await explainNoNamespaces());`;
  const inside = `exec "$0" --input-type=module -e '${code}'`;
  const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
  const args = [
    "--user",
    "--map-root-user",
    "--net",
    "--mount",
    "sh",
    "-c",
    inside,
    process.execPath,
  ];
  const { status, stdout, stderr } = spawnSync("unshare", args, { encoding: "utf8", ...nobody });
  // A kernel or container may forbid it; then root is required.
  if (
    status !== 0 &&
    /unshare failed|Operation not permitted|EACCES|Permission denied/.test(stderr)
  ) {
    console.log(`skipped: no user namespaces: ${stderr.trim().split("\n")[0]}`);
    return;
  }
  expect(stdout, stderr).toBe("null\n");
});

/** Connects to the address for each line of its input, and prints what has become of that. */
const DIALLER = `
  process.stdin.on("end", () => process.exit()).on("data", () => {
    const socket = require("node:net").connect({ port: ${PORT}, host: process.argv[1], timeout: 500 });
    const end = (outcome) => (console.log(outcome), socket.destroy());
    socket.on("connect", () => end("connected")).on("timeout", () => end("timed out"));
    socket.on("error", (error) => end(error.code));
  });
`;

test.runIf(can)(
  "with a relay, a dial times out if packets are dropped, and is refused if its node is down",
  async () => {
    const relayed = await openNamespaces({ nodes: ["a", "b"], isRelayed: true });
    const run = (node: string, program: string) => {
      const [command = "", ...words] = relayed.commandPrefix(node);
      return spawn(command, [...words, process.execPath, "-e", program, relayed.hostOf("b")]);
    };
    const server = run("b", PROGRAM);
    const dialler = run("a", DIALLER);
    const tryDial = async (): Promise<string> => {
      dialler.stdin.write("\n");
      return String(await once(dialler.stdout, "data")).trim();
    };
    const cutBoth = (mode: "hold" | "drop") =>
      Promise.all([relayed.faults.cut("a", "b", mode), relayed.faults.cut("b", "a", mode)]);
    // A busy machine can delay any answer, but it cannot make up one.
    const awaitOutcome = (outcome: string) =>
      waitUntil(outcome, async () => (await tryDial()) === outcome);

    try {
      await once(server.stdout, "data");
      await cutBoth("hold");
      await awaitOutcome("connected");
      await cutBoth("drop");
      expect(await tryDial()).toBe("timed out");
      await Promise.all([relayed.faults.heal("a", "b"), relayed.faults.heal("b", "a")]);

      await relayed.links!.setUpstream("b", null);
      await awaitOutcome("ECONNREFUSED");
      await relayed.links!.setUpstream("b", { host: relayed.hostOf("b"), port: PORT });
      await awaitOutcome("connected");
    } finally {
      server.kill("SIGKILL");
      dialler.kill("SIGKILL");
      await relayed.close();
    }
  },
);

/** Prints how many of its connections are open, for each line that it gets on one. */
const COUNTER = `
  const server = require("node:net").createServer((socket) => {
    socket.on("error", () => {}).on("data", () => server.getConnections((_, n) => socket.write(n + "\\n")));
  }).listen(${PORT}, process.argv[1], () => console.log("up"));
`;
/** More than the acknowledgements of TCP, and less than a packet. */
const QUESTION_BYTES = 1000;
/** Opens two connections. "reset" aborts the first one, and any other line asks on the second. */
const ABORTER = `
  const [first, second] = [1, 2].map(() => require("node:net").connect(${PORT}, process.argv[1]));
  second.pipe(process.stdout);
  process.stdin.on("end", () => process.exit()).on("data", (line) => {
    if (String(line).trim() !== "reset") return second.write("?".repeat(${QUESTION_BYTES}));
    first.resetAndDestroy().on("close", () => console.log("closed"));
  });
`;

test.runIf(can).each([
  ["hold", "1"],
  ["drop", "2"],
] as const)(
  "with a relay, after a close behind a cut of the mode %s, the other side has %s connections",
  async (mode, open) => {
    const relayed = await openNamespaces({ nodes: ["a", "b"], isRelayed: true });
    const programs: ReturnType<typeof start>[] = [];
    const run = (node: string, program: string) => {
      const [command = "", ...words] = relayed.commandPrefix(node);
      const args = [...words, process.execPath, "-e", program, relayed.hostOf("b")];
      programs.push(spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] }));
      return programs.at(-1)!;
    };

    try {
      await once(run("b", COUNTER).stdout, "data");
      const { stdin, stdout } = run("a", ABORTER);
      const ask = async (line: string): Promise<string> => {
        stdin.write(`${line}\n`);
        return String(await once(stdout, "data")).trim();
      };
      await waitUntil("both are open", async () => (await ask("count")) === "2");

      await Promise.all([relayed.faults.cut("a", "b", mode), relayed.faults.cut("b", "a", mode)]);
      await ask("reset");
      // The relay must pass the reset on while the cut lasts. It has, if a later question got that far.
      const answer = ask("count");
      await waitUntil("the cut has stopped the question", async () =>
        (await relayed.faults.counters()).some(({ heldBytes }) => heldBytes >= QUESTION_BYTES),
      );
      await Promise.all([relayed.faults.heal("a", "b"), relayed.faults.heal("b", "a")]);

      // A close that was only held is delivered with the healing, and so before a second round trip.
      await answer;
      await waitUntil(`${open} are open`, async () => (await ask("count")) === open);
    } finally {
      for (const child of programs) child.kill("SIGKILL");
      await relayed.close();
    }
  },
);
