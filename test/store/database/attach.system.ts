/** `--endpoints`: a cluster that is already running. */

import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { RunVerdict } from "../../../checker/judge.js";
import { readGroupState } from "../../../nemesis/host/process-group.js";
import { findFreePorts } from "../../../src/cluster/free-ports.js";
import { findProgram } from "../../../src/cluster/installed-program.js";
import { AttachedCluster } from "../../../src/store/database/attached-cluster.js";
import {
  type CommandResult,
  dropProgress,
  freshDir,
  kvtest,
  repoRoot,
  until,
} from "../../cli/kvtest.js";
import { repeatIfBusy } from "../../support/repeat-if-busy.js";
import { missingFor } from "./installed.js";

const dir = freshDir();
let server: ChildProcess;
let endpoint = "";
beforeAll(async () => {
  cpSync(join(repoRoot, "test/store/database/fixture"), dir, { recursive: true });
  const [port = 0] = await findFreePorts(1);
  endpoint = `127.0.0.1:${port}`;
  server = spawn(process.execPath, ["ledger.mjs", "127.0.0.1", String(port)], {
    cwd: dir,
    stdio: "ignore",
    detached: true,
  });
  await until(
    "the server answers",
    () => fetch(`http://${endpoint}/health`).then(({ ok }) => ok, String),
    (seen) => seen === true,
  );
});
afterAll(() => server.kill("SIGKILL"));

const run = (...args: readonly string[]) =>
  kvtest(
    ["run", "--db", "ledger.ts", "--endpoints", endpoint, "--workload", "list-append", ...args],
    dir,
  );
const commands = () =>
  Object.entries({ pause: "STOP", resume: "CONT" }).flatMap(([action, signal]) => [
    "--node-command",
    `${action}=kill -${signal} ${server.pid}`,
  ]);
const state = () => readGroupState(server.pid ?? 0);

test("consecutive runs do not see each other's data, and --node-command injects faults", async () => {
  const limits = ["--time-limit", "2", "--rate", "200", "--concurrency", "4", "--json"];
  for (const faults of [[], [...commands(), "--nemesis", "pause"]]) {
    const attempt = async (seed: number) => run(...faults, ...limits, "--seed", String(seed));
    const { stdout, stderr } = await repeatIfBusy<CommandResult>(attempt);
    const { status, because } = JSON.parse(stdout || stderr) as RunVerdict;
    expect(status, because).toBe("valid");
  }
  expect(await state()).toBe("running");

  // Any word of these commands may be a password.
  const log = readFileSync(join(dir, "runs/latest/kvtest.log"), "utf8");
  expect(log).toContain('"command":"the command to pause n1","status":"exit code 0"');
  expect(log).not.toMatch(/-STOP|-CONT/);
});

test("a fault is reverted when kvtest is killed", async () => {
  writeFileSync(join(dir, "pause.yaml"), "- at 0s pause n1 for 60s\n");
  const running = run(...commands(), "--faults", "pause.yaml");
  await until("the server is paused", state, (seen) => seen === "stopped");
  running.kill("SIGKILL");
  await until("the server runs again", state, (seen) => seen === "running");
});

test("a fault that was reverted is not reverted again when the run ends", async () => {
  const log = join(dir, "actions");
  const note = (action: string) => `echo ${action} >> ${log}`;
  const attach = {
    endpoints: [endpoint],
    commands: {
      kill: note("kill"),
      start: note("start"),
      pause: note("pause"),
      resume: note("resume"),
    },
  };
  const cluster = await AttachedCluster.open(["n1"], { name: "ledger", attach });
  const [node] = cluster.system.targets;
  await node?.pause?.();
  await node?.kill?.();
  await node?.start?.();
  await node?.pause?.();
  await cluster.stop();
  const isRunning = async () => (await execa("ps", ["-eo", "args"])).stdout.includes(log);
  await until("the commands have ended", isRunning, (seen) => !seen);
  expect(readFileSync(log, "utf8").trim().split("\n")).toEqual([
    "pause",
    "kill",
    "start",
    "pause",
    "resume",
  ]);
});

test("faults without a command, and nodes that do not answer, are reported", async () => {
  const killed = await run("--nemesis", "kill");
  expect(killed.exitCode, killed.stderr).toBe(254);
  expect(dropProgress(killed.stderr)).toMatchInlineSnapshot(`
  "kvtest: invalid options:
    kill: no way to kill a node; a running cluster supports kill and pause, with --node-command kill=... and start=..., or pause=... and resume=...; this cluster supports no faults"
`);
  const gone = await kvtest(
    ["run", "--db", "ledger.ts", "--endpoints", "127.0.0.1:1", "--workload", "list-append"],
    dir,
  );
  expect([gone.exitCode, gone.stderr]).toEqual([254, expect.stringContaining("127.0.0.1:1: ")]);
});

test.skipIf(missingFor("redis"))(
  "a running Redis keeps its data to itself, and is left as it was",
  async () => {
    const [port = 0] = await findFreePorts(1);
    const redis = spawn(findProgram("redis-server")!, [
      "--port",
      String(port),
      "--bind",
      "127.0.0.1",
      "--save",
      "",
    ]);
    const send = async (...words: readonly string[]) =>
      (await execa(findProgram("redis-cli")!, ["-p", String(port), ...words], { reject: false }))
        .stdout;
    try {
      await expect.poll(() => send("set", "api-token", "foreign-value")).toBe("OK");
      const out = freshDir();
      const flags = [
        "--set",
        "failover=none",
        "--endpoints",
        `127.0.0.1:${port}`,
        "--time-limit",
        "1",
        "--out",
        out,
      ];
      const { exitCode, stdout, stderr } = await kvtest(["run", "--db", "redis", ...flags]);
      expect(exitCode, stdout + stderr).toBe(0);
      expect(await send("info", "commandstats")).not.toContain("cmdstat_keys");
      expect([await send("keys", "*"), await send("get", "api-token")]).toEqual([
        "api-token",
        "foreign-value",
      ]);
      expect(
        (await execa("grep", ["-rlE", "foreign-v|api-token", out], { reject: false })).stdout,
      ).toBe("");
    } finally {
      redis.kill("SIGKILL");
    }
  },
);

test("the actions of a definition reach the nodes of a running cluster", async () => {
  const actions = {
    ping: { method: "GET", path: "/health", to: "any" },
    fail: "echo {name}; false",
  };
  const cluster = await AttachedCluster.open(["n1"], {
    name: "ledger",
    attach: { endpoints: [endpoint] },
    actions,
  });
  const { ping, fail } = cluster.addActions(dir).system.actions!;
  expect(await ping!.run("n1")).not.toBeNull();
  await expect(fail!.run("n1")).rejects.toThrow("n1");
  await cluster.stop();
});

test("a running node has the time of readyWithin for its first answer", async () => {
  const open = (readyWithin?: "100ms") =>
    AttachedCluster.open(["n1"], {
      name: "slow",
      attach: { endpoints: [endpoint] },
      ready: () => sleep(4000, true),
      ...(readyWithin !== undefined && { readyWithin }),
    });

  await expect(open("100ms")).rejects.toThrow(`${endpoint}: no answer`);
  expect((await open()).nodes).toHaveLength(1);
});
