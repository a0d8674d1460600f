import { spawn } from "node:child_process";
import { pbkdf2 } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import type { NodeExit } from "../../checker/run/run-record.js";
import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import { findFreePorts } from "../../src/cluster/free-ports.js";
import { Guardian } from "../../src/cluster/guardian.js";
import { createNodeRunner } from "../../src/cluster/local-host.js";
import { ClusterNode } from "../../src/cluster/node.js";
import { createPlainHardware } from "../../src/cluster/node-hardware.js";
import type { NodeProgram } from "../../src/cluster/node-program.js";
import { isReady } from "../../src/store/database/definition-program.js";
import { freshDir, listProcesses } from "../cli/kvtest.js";
import { waitUntil } from "../nemesis/network/peers.js";

const HOST = "127.0.0.1";

/** A program that prints its ready line immediately. */
const PROMPT: NodeProgram = {
  launch: () => ({
    command: "sh",
    args: [
      "-c",
      `printf '{"ready":true,"name":"n1","port":1,"httpPort":2,"pid":3}\\n'; exec sleep 60`,
    ],
  }),
  readyBy: "ready line",
  readyTimeoutMs: 60_000,
  isReady: () => Promise.resolve(true),
  ports: () => Promise.resolve([0]),
  framing: null,
  openHardware: () => Promise.resolve(createPlainHardware({})),
  leader: null,
};

function createNode(program: NodeProgram, dir: string, guardian: Guardian, port = 0): ClusterNode {
  return new ClusterNode({
    program,
    describe: () => ({ name: "n1", index: 0, host: HOST, port, dataDir: dir, peers: [] }),
    beforeStart: () => Promise.resolve(),
    clientAddress: { host: HOST, port: 0 },
    placement: {},
    hardware: createPlainHardware({}),
    runner: createNodeRunner("n1", {
      dataDir: dir,
      logFile: join(dir, "n1.log"),
      guardian,
      journal: NO_UNDO_JOURNAL,
    }),
    logFile: join(dir, "n1.log"),
    onReady: () => Promise.resolve(),
    onExit: () => undefined,
  });
}

test("the ready line is not lost when all file-reading threads are busy", async () => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const node = createNode(PROMPT, dir, guardian);
  // Keeps all libuv threads busy for longer than the node needs to start.
  const busy = Array.from({ length: 8 }, () => promisify(pbkdf2)("a", "b", 300_000, 64, "sha512"));
  try {
    expect(await node.start()).toMatchObject({ port: 1, httpPort: 2 });
  } finally {
    await Promise.all(busy);
    await node.kill();
    await guardian.close();
  }
  expect(listProcesses(dir)).toEqual([]);
});

/** Prints its ready line, leaves a daemon in its own session, and exits. */
const DAEMONIZING: NodeProgram = {
  ...PROMPT,
  launch: () => ({
    command: "sh",
    args: [
      "-c",
      `printf '{"ready":true,"name":"n1","port":1,"httpPort":2,"pid":3}\\n'; setsid sleep 60 >&- & sleep 0.1`,
    ],
  }),
};

test("a node whose start command leaves a daemon and exits is running until the daemon is gone", async () => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const node = createNode(DAEMONIZING, dir, guardian);
  try {
    await node.start();
    await waitUntil(
      "only the daemon is left",
      async () => (await node.processes.processes()).length === 1,
    );
    expect([node.pid === null, await node.state()]).toEqual([false, "running"]);
    await node.kill();
    expect([node.pid, await node.state()]).toEqual([null, "gone"]);
  } finally {
    await node.kill();
    await guardian.close();
  }
});

test("when kvtest has ended, its guardian also kills the daemons of the nodes, even stopped ones", async () => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const node = createNode(DAEMONIZING, dir, guardian);
  try {
    await node.start();
    await node.pause();
    // The end of kvtest closes the same pipe.
    guardian.killAll();
    await waitUntil("nothing is left", async () => (await node.state()) === "gone");
  } finally {
    await node.kill();
    await guardian.close();
  }
});

const listen = (host: string, port: number): string[] => [
  "-e",
  `require("net").createServer().listen(${port}, "${host}", () => console.log("listening"))`,
];

/** Runs `args` with Node.js, and is ready when its port accepts connections. */
const polled = (args: readonly string[]): NodeProgram => ({
  ...PROMPT,
  launch: () => ({ command: process.execPath, args }),
  readyBy: "polling",
  isReady: ({ nodeAddress }, timeoutMs) => isReady("tcp", nodeAddress, timeoutMs),
});

test.runIf(process.platform === "linux").each([
  ["at another address is not killed with it", "127.0.0.9"],
  ["at its own address is reported, and not killed", HOST],
])("a stranger on the port of a node %s", async (_, host) => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const [port = 0] = await findFreePorts(1);
  const node = createNode(
    polled(host === HOST ? listen(HOST, 0) : listen(HOST, port)),
    dir,
    guardian,
    port,
  );
  const started = node.start().then(() => "ready", String);
  await waitUntil("the node is older than the stranger", () => node.pid !== null);
  const stranger = spawn(process.execPath, listen(host, port), { detached: true });
  try {
    await once(stranger.stdout, "data");
    expect(await started).toContain(
      host === HOST ? `the program on port ${port} is not among` : "ready",
    );
    await node.kill();
    expect(await isReady("tcp", { host, port }, 60_000)).toBe(true);
  } finally {
    stranger.kill("SIGKILL");
    await node.kill();
    await guardian.close();
  }
});

test.each([
  [{}, false],
  [{ mayExit: { codes: [2], log: "fenced" } }, true],
  [{ mayExit: { codes: [3], log: "fenced" } }, false],
  [{ mayExit: { codes: [2], log: "other" } }, false],
  [{ mayExit: { codes: [3] }, restart: true }, false],
  [{ restart: true }, false],
  [{ mayExit: {}, restart: true }, true],
])(
  "whether the definition %j allows a node to log that it is fenced and exit with code 2: %s",
  async (rule, may) => {
    const dir = freshDir();
    const guardian = new Guardian(dir);
    const launch = () => ({ command: "sh", args: ["-c", "echo fenced >&2; exit 2"] });
    const node = createNode({ ...PROMPT, launch, describeNode: () => rule }, dir, guardian);
    const allowed = new Set<boolean>();
    node.onUnexpectedExit = (exit) => void allowed.add(exit.allowed !== null);
    // An allowance that has ended must not count.
    node.allowExit("its disk failed", 0);
    await node.start().catch(() => null);
    await node.kill();
    await guardian.close();
    expect([...allowed]).toEqual([may]);
  },
);

test.each([
  ["has not answered since a fault may exit, and is started again", false],
  ["has answered for longer than a fault allows may not exit", true],
])("a node that %s", async (_, answers) => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const ready = '{"ready":true,"name":"n1","port":1,"httpPort":2,"pid":3}';
  const launch = () => ({ command: "sh", args: ["-c", `echo '${ready}'; exec sleep 600`] });
  const node = createNode({ ...PROMPT, launch }, dir, guardian);
  const exit = new Promise<NodeExit>((resolve) => (node.onUnexpectedExit = resolve));

  await node.start();
  node.allowExit("its disk failed", 1, { answers: async () => answers });
  await sleep(50);
  process.kill(node.pid!, "SIGKILL");
  const { allowed } = await exit;
  await expect.poll(() => node.isUp).toBe(!answers);
  await node.stop();
  await guardian.close();
  expect(allowed).toBe(answers ? null : "its disk failed");
});

const PANIC = "echo panic: gave up >&2; exit 2";

test.each([
  ["is removed", "exit 1", true],
  ["is removed", PANIC, false],
  ["is removed", "kill -SEGV $$", false],
  ["is harmed", PANIC, true],
  ["is harmed", "kill -SEGV $$", false],
  ["is asked to stop", "exit 1", true],
  ["is asked to stop", "kill -SEGV $$", false],
])("whether a node that %s may end with %j: %s", async (event, end, may) => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const ready = '{"ready":true,"name":"n1","port":1,"httpPort":2,"pid":3}';
  const script = `trap '${end}' TERM; echo '${ready}'; while :; do sleep 0.02; done`;
  const launch = () => ({ command: "sh", args: ["-c", script] });
  const node = createNode({ ...PROMPT, launch }, dir, guardian);
  const exits: NodeExit[] = [];
  node.onUnexpectedExit = (exit) => void exits.push(exit);

  await node.start();
  if (event === "is asked to stop") {
    await node.terminate();
  } else {
    node.allowExit(event, Infinity, { isRemoved: event === "is removed" });
    process.kill(node.pid!, "SIGTERM");
    await expect.poll(() => exits).toHaveLength(1);
  }
  await node.stop();
  await guardian.close();
  expect(exits.every(({ allowed }) => allowed !== null)).toBe(may);
});

test("a failed restart shows only what the healthy start has not logged, each time", async () => {
  const dir = freshDir();
  const guardian = new Guardian(dir);
  const ready = '{"ready":true,"name":"n1","port":1,"httpPort":2,"pid":3}';
  const script = `echo loading >&2
    if [ -e ${dir}/used ]; then echo cannot load the log >&2; echo loaded 0 entries >&2; exit 1; fi
    touch ${dir}/used; echo loaded 7 entries >&2; echo '${ready}'; exec sleep 60`;
  const launch = () => ({ command: "sh", args: ["-c", script] });
  const node = createNode({ ...PROMPT, launch }, dir, guardian);
  const shown: unknown[] = [];
  node.onUnexpectedExit = ({ cause }) => void shown.push(cause?.lines);

  await node.start();
  await node.kill();
  await node.start().catch(() => null);
  await node.start().catch(() => null);
  await guardian.close();
  expect(shown).toEqual([["cannot load the log"], ["cannot load the log"]]);
});
