/** strace against a running program. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { createFaultyDisk, explainNoDiskFaults } from "../../../nemesis/host/faulty-disk.js";
import { readProcessId } from "../../../nemesis/host/processes.js";
import type { DiskFailure } from "../../../nemesis/system.js";
import { freshDir } from "../../cli/kvtest.js";

const canRun = explainNoDiskFaults() === null || process.env["CI"] === "true";
/** Longer than any test: a call that is delayed does not return. */
const FOREVER = { kind: "slow", on: "write", delayMs: 600_000 } as const;

const cleanUps: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
});

/** A shell in `data/` that runs the commands it is given. Its standard error is `data/stderr`. */
function createNode() {
  const data = join(freshDir(), "data");
  mkdirSync(data);
  writeFileSync(join(data, "wal"), "");
  const start = (): ChildProcess =>
    spawn("sh", { cwd: data, stdio: ["pipe", "pipe", openSync(join(data, "stderr"), "a")] });
  let shell = start();
  const disk = createFaultyDisk(data, async () =>
    [await readProcessId(shell.pid!)].filter((one) => one !== null),
  );
  cleanUps.push(async () => {
    shell.kill("SIGKILL");
    await disk.setDisk(null);
  });
  const node = {
    disk,
    read: (file: string): string => readFileSync(join(data, file), "utf8"),
    send: (command: string): void => void shell.stdin!.write(`${command}\n`),
    run: async (command: string): Promise<unknown> => {
      node.send(`${command}; echo done`);
      return once(shell.stdout!, "data");
    },
    awaitHits: (count: number) => expect.poll(() => disk.diskHits("slow")).toBe(count),
    restart: async (): Promise<void> => {
      shell.kill("SIGKILL");
      await once(shell, "exit");
      shell = start();
    },
  };
  return node;
}

test.runIf(canRun)(
  "only writes to data files are held, and they happen when the fault ends",
  async () => {
    const node = createNode();
    await node.disk.setDisk(FOREVER);
    await node.run("echo a >../elsewhere; echo b >&2; sync wal");
    expect([
      node.read("../elsewhere"),
      node.read("stderr"),
      await node.disk.diskHits("slow"),
    ]).toEqual(["a\n", "b\n", 0]);
    const written = node.run("echo c >>wal");
    await node.awaitHits(1);
    expect(node.read("wal")).toBe("");
    await node.disk.setDisk(null);
    await written;
    await node.run("echo d >>wal");
    expect([node.read("wal"), await node.disk.diskHits("slow")]).toEqual(["c\nd\n", 1]);
  },
);

test.runIf(canRun)("syncs are held apart from writes, also in a child process", async () => {
  const node = createNode();
  await node.disk.setDisk({ ...FOREVER, on: "fsync" });
  await node.run("echo a >>wal");
  node.send("sync wal");
  await node.awaitHits(1);
});

const CALL_NUMBERS =
  process.arch === "x64" ? { msync: 26, io_submit: 209 } : { msync: 227, io_submit: 2 };

test.runIf(canRun).each(Object.entries(CALL_NUMBERS))(
  "%s is held like a sync",
  async (_, number) => {
    const node = createNode();
    await node.disk.setDisk({ ...FOREVER, on: "fsync" });
    node.send(`perl -e 'syscall(${number}, 1, 0, 0)'`);
    await node.awaitHits(1);
  },
);

test.runIf(canRun)("the first sync of a new file is held", async () => {
  const node = createNode();
  await node.disk.setDisk({ ...FOREVER, on: "fsync" });
  node.send("echo a >snapshot; sync snapshot");
  await node.awaitHits(1);
});

test.runIf(canRun)(
  "a new file is found although a write to another one is being held",
  async () => {
    const node = createNode();
    await node.disk.setDisk(FOREVER);
    node.send("echo a >>wal &");
    await node.awaitHits(1);
    node.send("while sleep 0.02; do echo a >>snapshot; done");
    await node.awaitHits(2);
  },
);

test.runIf(canRun)(
  "a kill loses the write that is held, and the next process is slow too",
  async () => {
    const node = createNode();
    await node.disk.setDisk(FOREVER);
    node.send("echo a >>wal");
    await node.awaitHits(1);
    await node.restart();
    expect(node.read("wal")).toBe("");
    node.send("while sleep 0.02; do echo b >>wal; done");
    await node.awaitHits(2);
  },
);

test.runIf(canRun).each([
  ["in a new folder", "mkdir new; while sleep 0.02; do echo a >>new/file; done"],
  [
    "that is renamed at once",
    "while sleep 0.02; do echo a >temporary; mv temporary ../renamed; done",
  ],
])("a later file %s is found", async (_, command) => {
  const node = createNode();
  await node.disk.setDisk(FOREVER);
  node.send(command);
  await expect.poll(() => node.disk.diskHits("slow")).toBeGreaterThan(0);
});

/**
 * Each is a command that makes one kind of call on the file `wal`. It prints "ok", or the name of
 * the error.
 */
const CALLS = ["syswrite($f, 1)", "sysread($f, $_, 1)", "$f->sync"].map(
  (call) =>
    `perl -MIO::Handle -e 'open($f, "+<wal"); print defined(${call}) ? "ok" : grep { $!{$_} } keys %!'`,
);

test.runIf(canRun).each<[DiskFailure, string]>([
  [{ kind: "full" }, "ENOSPC ok ok"],
  [{ kind: "read-only" }, "EROFS ok ok"],
  [{ kind: "errors", on: "write" }, "EIO ok ok"],
  [{ kind: "errors", on: "read" }, "ok EIO ok"],
  [{ kind: "errors", on: "fsync" }, "ok ok EIO"],
])(
  "with %j a write, a read and a sync give %s, and the failed call is counted",
  async (failure, results) => {
    const node = createNode();
    const tryCalls = async (): Promise<string> => {
      await node.run(`echo ${CALLS.map((call) => `$(${call})`).join(" ")} >../results`);
      return node.read("../results").trim();
    };
    await node.disk.setDisk(failure);
    expect(await tryCalls()).toBe(results);
    await node.disk.setDisk(null);
    expect(await tryCalls()).toBe("ok ok ok");
    expect([await node.disk.diskHits(failure.kind), await node.disk.diskHits("slow")]).toEqual([
      1, 0,
    ]);
  },
);

test.runIf(canRun)(
  "with a probability of one third, every third write fails and has no effect",
  async () => {
    const node = createNode();
    await node.disk.setDisk({ kind: "errors", on: "write", probability: 0.33 });
    await node.run(`perl -e 'open($f, ">>wal"); syswrite($f, $_) for 1..9'`);
    await node.disk.setDisk(null);
    expect([node.read("wal"), await node.disk.diskHits("errors")]).toEqual(["124578", 3]);
  },
);
