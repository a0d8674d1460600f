import { once } from "node:events";
import { text } from "node:stream/consumers";
import { afterEach, expect, test } from "vitest";
import { createProcessTarget } from "../../../nemesis/host/process-group.js";
import { isAlive } from "../../../nemesis/host/processes.js";
import { type StartedProgram, startProgram } from "../../../nemesis/host/sandbox.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";

const started: StartedProgram[] = [];
afterEach(() => {
  for (const program of started.splice(0)) program.release();
});

function start(words: readonly string[], env = {}): StartedProgram {
  const program = startProgram({
    words,
    env,
    stdout: "pipe",
    stderr: "pipe",
    sandbox: { hostName: "n7" },
  });
  started.push(program);
  return program;
}

test.runIf(HAS_NAMESPACES).each([
  ["exit 3", { code: 3, signal: null }],
  ["exit 137", { code: 137, signal: null }],
  ["kill -KILL $$", { code: null, signal: "SIGKILL" }],
  ["kill -TERM $$", { code: null, signal: "SIGTERM" }],
])("the status of a program is visible through its sandbox: %s", async (script, status) => {
  expect(await start(["sh", "-c", script]).exited).toEqual(status);
});

test.runIf(HAS_NAMESPACES)(
  "a program has its host name, its variables and the number that kvtest knows",
  async () => {
    const script =
      'console.log(require("os").hostname(), process.env["cluster.name"], process.env.PATH, process.pid)';
    const { child } = start([process.execPath, "-e", script], {
      "cluster.name": "a b",
      PATH: "/nowhere",
    });
    expect(await text(child.stdout!)).toBe(`n7 a b /nowhere ${child.pid}\n`);
  },
);

test.runIf(HAS_NAMESPACES)(
  "a daemon without parent, group and environment is paused, and ends with its sandbox",
  async () => {
    const program = start(["sh", "-c", "env -i setsid sleep 60 & echo started"]);
    const other = start(["sleep", "60"]);
    const [members] = await Promise.all([
      program.members,
      other.members,
      once(program.child.stdout!, "data"),
      program.exited,
    ]);
    await expect
      .poll(async () => (await members!.list()).map(({ name }) => name))
      .toEqual(["sleep"]);
    const [daemon] = await members!.list();
    const target = createProcessTarget("n7", () => members!.list());
    await target.pause();
    await expect.poll(target.state).toBe("stopped");
    program.release();
    await expect.poll(() => isAlive(daemon!)).toBe(false);
    expect((await (await other.members)!.list()).map(({ state }) => state)).not.toContain("T");
  },
);
