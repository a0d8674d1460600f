import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import { isDeepStrictEqual } from "node:util";
import { afterEach, expect, test } from "vitest";
import { NODE_MARKER, NodeProcesses } from "../../../nemesis/host/node-processes.js";
import { createProcessTarget } from "../../../nemesis/host/process-group.js";
import {
  isAlive,
  isStopped,
  readProcesses,
  readProcessId,
} from "../../../nemesis/host/processes.js";
import { killProcesses } from "../../../nemesis/host/signal.js";
import { waitUntil } from "../network/peers.js";

const nodes: NodeProcesses[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0)) await killProcesses(() => node.list());
});

/** Starts a shell script as a node. It must print one line when it is ready. */
async function startNode(
  script: string,
): Promise<{ readonly node: NodeProcesses; readonly line: string }> {
  const marker = `test-${process.pid}-${nodes.length}-${Date.now()}`;
  const child = spawn("sh", ["-c", script], {
    detached: true,
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, [NODE_MARKER]: marker },
  });
  const first = await readProcessId(child.pid!);
  const node = new NodeProcesses({ first: first!, marker, known: [] });
  nodes.push(node);
  const [line] = (await once(createInterface({ input: child.stdout }), "line")) as [string];
  return { node, line };
}

test.runIf(existsSync("/proc"))(
  "a daemon in its own session is paused and killed with its node",
  async () => {
    const { node } = await startNode("setsid sh -c 'sleep 60 & echo ready; wait' & wait");
    await waitUntil("sleep has been started", async () =>
      isDeepStrictEqual((await node.list()).map(({ name }) => name).sort(), ["sh", "sh", "sleep"]),
    );
    const target = createProcessTarget("n1", () => node.list());
    await target.pause();
    await waitUntil("all are stopped", async () => (await target.state()) === "stopped");
    await target.resume();
    await waitUntil("they run", async () => (await target.state()) === "running");
    await target.kill();
    await waitUntil("all are gone", async () => (await target.state()) === "gone");
  },
);

test.runIf(existsSync("/proc"))(
  "a daemon whose parent has ended is recognised by its marker",
  async () => {
    const { node } = await startNode("setsid sleep 60 >&- & echo started");
    await waitUntil("only the daemon is left", async () => {
      const names = (await node.list()).map(({ name }) => name);
      return names.length === 1 && names[0] === "sleep";
    });
  },
);

test.runIf(existsSync("/proc"))(
  "a daemon is recognised although its environment was empty at first, as it is during an exec",
  async () => {
    const daemon = `echo $$; kill -STOP $$; exec env ${NODE_MARKER}=$0 sleep 60`;
    const { node, line } = await startNode(`setsid env -i sh -c '${daemon}' $${NODE_MARKER} &`);
    const pid = Number(line);
    await waitUntil("its parent has ended", async () => !(await isAlive(node.identity.first)));
    await waitUntil("it is stopped", async () => (await readProcesses([pid])).some(isStopped));

    const before = await node.list();
    process.kill(pid, "SIGCONT");
    expect(before).toEqual([]);
    await expect.poll(async () => (await node.list()).map(({ name }) => name)).toEqual(["sleep"]);
  },
);

test.runIf(existsSync("/proc"))(
  "a member that has lost its parent and its marker stays a member",
  async () => {
    const { node } = await startNode("env -i setsid sleep 60 & echo ready; wait");
    const listNames = async () => (await node.list()).map(({ name }) => name).sort();
    await expect.poll(listNames).toEqual(["sh", "sleep"]);
    process.kill(node.identity.first.pid, "SIGKILL");
    await expect.poll(listNames).toEqual(["sleep"]);
  },
);

test("the processes of a node that was started later are no members", async () => {
  const { node } = await startNode("echo ready; exec sleep 60");
  await startNode("echo ready; exec sleep 60");
  expect((await node.list()).map(({ pid }) => pid)).toEqual([node.identity.first.pid]);
});
