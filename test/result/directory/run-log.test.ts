/** The log that kvtest keeps of a run. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { runSystemTool } from "../../../nemesis/host/run-program.js";
import { watchCommands } from "../../../src/cluster/commands.js";
import { describeCommand } from "../../../src/cluster/launch.js";
import { runForeignCode } from "../../../src/core/foreign-code.js";
import { addSecrets } from "../../../src/core/secrets.js";
import { HistoryWriter } from "../../../src/result/directory/history-writer.js";
import { openRunLog, type RunLog } from "../../../src/result/directory/run-log.js";
import { logEvent } from "../../../src/run/log-progress.js";
import { createProgramClient } from "../../../src/store/database/program-client.js";
import { SHELL } from "../../../src/store/database/templates/shell.js";
import { freshDir } from "../../cli/kvtest.js";

const readLines = (dir: string) =>
  readFileSync(join(dir, "kvtest.log"), "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { readonly msg: string });

test("a line is in the file at once, without its secrets", () => {
  const dir = freshDir();
  addSecrets({ TOKEN: "it's-a-secret" });
  const args = ["--join", "it's-a-secret", "--password", "abc"];

  openRunLog(dir).log(
    "cannot reach db://admin:hunter22@n1",
    describeCommand({ command: "store", args, env: { PIN: "1234" } }),
    "warn",
  );

  expect(readLines(dir)).toEqual([
    {
      level: "warn",
      time: expect.any(String),
      msg: "cannot reach db://admin:***@n1",
      command: "store --join '***' --password ***",
      variables: ["PIN"],
    },
  ]);
});

test("a line that cannot be written is dropped, and so is one after the end of the run", () => {
  const dir = freshDir();
  const { log, close } = openRunLog(dir);

  mkdirSync(join(dir, "kvtest.log"));
  log("unwritable");
  rmdirSync(join(dir, "kvtest.log"));
  log("written");
  close();
  log("late");

  expect(readLines(dir).map(({ msg }) => msg)).toEqual(["written"]);
});

test("faults and facts of the history are logged, but no operations", () => {
  const dir = freshDir();
  const { log } = openRunLog(dir);
  const history = new HistoryWriter(null, { listener: (event) => logEvent(event, log) });

  history.fault({ id: "f1", f: "kill", phase: "begin", value: { nodes: ["n1"] } });
  history.invoke({ process: 0, f: "read", key: "k1", value: null, time: 0 }, "n1");
  history.record("read-back", null);
  history.record("leader", "n2");
  history.record("late", { ms: 900 });
  history.fault({ id: "f1", f: "kill", phase: "end", value: { effective: false } });

  expect(readLines(dir)).toMatchObject([
    { value: { nodes: ["n1"] } },
    { value: "n2", level: "info" },
    { level: "warn" },
    { level: "warn" },
  ]);
  expect(readLines(dir).map(({ msg }) => msg)).toMatchInlineSnapshot(`
    [
      "the fault f1 (kill) begins",
      "the known leader changed",
      "a timer of kvtest was late",
      "the fault f1 (kill) ends without an effect",
    ]
  `);
});

async function logCommands(work: (log: RunLog["log"]) => Promise<unknown>) {
  const dir = freshDir();
  const { log, logCommand, close } = openRunLog(dir);
  log("begins");
  // Without the starts, the lines do not depend on the speed of the machine.
  const stop = watchCommands((event) => event.end && logCommand(event));
  await work(log).finally(stop);
  close();
  return readLines(dir).slice(1);
}

test("a tool is logged with its exit and without its secrets", async () => {
  addSecrets({ TOKEN: "it's-a-secret" });
  const script = "exit 3 # db://admin:hunter22@n1 --password abc it's-a-secret";

  const lines = await logCommands(async () => {
    await runSystemTool("sh", ["-c", script]).catch(() => null);
    // Without a path, a folder of PATH that the user cannot enter would give another error.
    await runSystemTool("/no-such-tool", []).catch(() => null);
  });

  const command = expect.stringMatching(
    /sh -c 'exit 3 # db:..admin:\*{3}@n1 --password \*{3} \*{3}'$/,
  );
  expect(lines).toMatchObject([
    { msg: "a command ended", command, status: "exit code 3" },
    { command: "/no-such-tool", status: "spawn /no-such-tool ENOENT" },
  ]);
});

test("a command that repeats is counted, until something else happens", async () => {
  const lines = await logCommands(async (log) => {
    for (let i = 0; i < 3; i++) await runSystemTool("true", []);
    log("a fault");
    await runSystemTool("true", []);
  });

  expect(lines).toMatchObject([
    { msg: "a command ended" },
    { msg: "commands were repeated", commands: [{ status: "exit code 0", times: 2 }] },
    { msg: "a fault" },
    { msg: "a command ended" },
  ]);
});

test("a command that goes on running is logged before it ends, and a quick one is not", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const dir = freshDir();
  const { logCommand } = openRunLog(dir);
  const time = "2026-05-04T09:30:12.204Z";

  logCommand({ time, words: ["ssh", "db-1"], pid: 7 });
  logCommand({ time, words: ["nft"], pid: 8 });
  logCommand({ time, words: ["nft"], pid: 8, end: { code: 0, signal: null, tookMs: 5 } });
  vi.runAllTimers();

  expect(readLines(dir)).toMatchObject([
    { msg: "a command ended", command: "nft", time },
    { msg: "a command is running", command: "ssh db-1", since: time },
  ]);
});

test("a client program is logged, but no command that is an operation", async () => {
  const at = { name: "n1", host: "127.0.0.1", port: 1, connect: () => expect.fail() };
  const request = { method: "", path: "", headers: {}, body: "echo put k1 5" };
  const limits = { signal: new AbortController().signal, bytesMax: 100 };
  const template = { read: { run: "" }, write: { run: "" } };
  const client = createProgramClient({ command: "sh", args: ["-c", "exit 4 # {port}"] }, at);

  const lines = await logCommands(async () => {
    await SHELL.open(at, template, { cwd: "." }).send(request, limits);
    await runForeignCode(
      () => undefined,
      () => once(spawn("echo", ["put", "k1", "6"]), "exit"),
    );
    await expect(
      runForeignCode(
        () => undefined,
        () => client.connect!(),
      ),
    ).rejects.toThrow("code 4");
  });

  expect(lines).toMatchObject([
    { msg: "a command ended", command: "sh -c 'exit 4 # 1'", status: "exit code 4" },
  ]);
});
