/** Clock and disk faults of external programs: libfaketime, libfiu, small tmpfs. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { createFakeClock, findFaketime, removeFaketimeFiles } from "../../nemesis/host/faketime.js";
import { createFailingCalls } from "../../nemesis/host/failing-calls.js";
import { openSmallDisk } from "../../nemesis/host/small-disk.js";
import type { DiskFailure } from "../../nemesis/faults/disk.js";
import type { Fault } from "../../nemesis/fault.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import { heal } from "../../nemesis/heal.js";
import type { InjectionResult, Target } from "../../nemesis/system.js";
import { openUndoJournal, readUndoJournal } from "../../nemesis/host/undo-journal.js";
import { readProcessId } from "../../nemesis/host/processes.js";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { waitUntil } from "./network/peers.js";

/** Whether to skip tests that need a missing program or permission. CI has everything installed and skips nothing. */
function mustSkip(what: string, isMissing: boolean): boolean {
  if (!isMissing) return false;
  console.log(`skipped: ${what} is missing`);
  return process.env["CI"] !== "true";
}
const noClock = mustSkip("libfaketime", findFaketime() === null);
const noCalls = mustSkip("libfiu or python3", findExecutable("fiu-run") === null || findExecutable("python3") === null);
const noMount = mustSkip("the permission to mount", process.getuid?.() !== 0);

const folder = mkdtempSync(join(tmpdir(), "kvtest-foreign-"));
const programs: Program[] = [];
afterEach(async () => {
  for (const { child } of programs.splice(0)) {
    const exited = child.exitCode === null && child.signalCode === null ? once(child, "exit") : null;
    child.kill("SIGKILL");
    await exited;
    removeFaketimeFiles(child.pid!);
  }
});
afterAll(() => rmSync(folder, { recursive: true }));

interface Program {
  readonly child: ChildProcess;
  ask(line: string): Promise<string>;
}

function program(command: readonly string[], env: { readonly [name: string]: string } = {}): Program {
  const [first = "", ...rest] = command;
  const child = spawn(first, rest, { stdio: ["pipe", "pipe", "inherit"], env: { ...process.env, ...env } });
  const answers: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => answers.push(line));
  const started = {
    child,
    async ask(line: string) {
      child.stdin.write(`${line}\n`);
      await waitUntil(`an answer to ${line}`, () => answers.length > 0);
      return answers.shift()!;
    },
  };
  programs.push(started);
  return started;
}

/** Prints the time, ms. */
const CLOCK = [process.execPath, "-e", 'process.stdin.on("data", () => console.log(Date.now()))'];
/**
 * Writes, reads or syncs a file on request and reports the result. Uses recv and send, which libfiu's disk faults do
 * not affect.
 */
const FILES = `
import os, sys, errno, socket
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
line = socket.socket(socket.AF_UNIX)
line.connect(sys.argv[2])
while True:
    what = line.recv(100).decode()
    if what == "": break
    try:
        if what == "write": os.pwrite(fd, b"x" * 4096, 0)
        elif what == "append": os.lseek(fd, 0, 2); os.write(fd, b"x" * 4096)
        elif what == "read": os.pread(fd, 1, 0)
        else: os.fsync(fd)
        result = "ok"
    except OSError as error:
        result = errno.errorcode[error.errno]
    line.sendall(result.encode())
`;

/** Starts FILES and connects to it, by a path, because clients of other tests may still look for their node at a port. */
async function fileProgram(wrap: readonly string[], path: string): Promise<Program> {
  const server = createServer();
  const address = `${path}.socket`;
  await new Promise<void>((resolve) => server.listen(address, resolve));
  const connected = once(server, "connection") as Promise<[Socket]>;
  const { child } = program([...wrap, "python3", "-c", FILES, path, address]);
  const [socket] = await connected;
  server.close();
  return {
    child,
    async ask(line) {
      socket.write(line);
      const [reply] = (await once(socket, "data")) as [Buffer];
      return reply.toString();
    },
  };
}

type Done = Extract<InjectionResult, { kind: "done" }>;
async function inject(target: Target, fault: Fault): Promise<Done> {
  const done = await createInjector({ targets: [target] }).inject(fault);
  if (done.kind !== "done") throw new Error(`${done.kind}: ${done.why}`);
  return done;
}

test.skipIf(noClock)("an external program reads the requested clock skew, and the true time afterwards", async () => {
  let node: Program | null = null;
  const clock = createFakeClock(join(folder, "clock"), () => node?.child.pid ?? null);
  node = program(CLOCK, clock.env);
  const running = node;
  const readClock = async (): Promise<number> => Number(await running.ask("time"));
  /** Bounds of the clock offset, in whole ms: the clock was read between the request and the reply. */
  const offset = async (): Promise<{ readonly least: number; readonly most: number }> => {
    const askedMs = Date.now();
    const clockMs = await readClock();
    return { least: clockMs - Date.now() - 1, most: clockMs - askedMs + 1 };
  };
  const expectOffset = async (wantedMs: number): Promise<void> => {
    const { least, most } = await offset();
    expect(least).toBeLessThan(wantedMs + 50);
    expect(most).toBeGreaterThan(wantedMs - 50);
  };
  const target: Target = { name: "n1", setClock: clock.setClock, readClock };
  await expectOffset(0);
  for (const offsetMs of [3_600_000, -86_400_000]) {
    const done = await inject(target, { f: "clock", who: ["n1"], skew: { kind: "bump", offsetMs } });
    await expectOffset(offsetMs);
    await done.undo();
    expect(await done.evidence()).toMatchObject({ effective: true });
    await expectOffset(0);
  }
  const strobe = { kind: "strobe", offsetMs: 60_000, periodMs: 100 } as const;
  const jumps = await inject(target, { f: "clock", who: ["n1"], skew: strobe });
  const offsets = new Set<string>();
  await waitUntil(
    "the clock jumps",
    async () => offsets.add((await offset()).most > 30_000 ? "ahead" : "right").size === 2,
  );
  await jumps.undo();
  const fast = await inject(target, { f: "clock", who: ["n1"], skew: { kind: "rate", rate: 3 } });
  const readTimes = async (): Promise<readonly [sentMs: number, clockMs: number, receivedMs: number]> => {
    const sentMs = performance.now();
    return [sentMs, await readClock(), performance.now()];
  };
  const first = await readTimes();
  await new Promise((resolve) => setTimeout(resolve, 1_200));
  const second = await readTimes();
  const gained = second[1] - first[1];
  await fast.undo();
  const { effective, evidence } = await fast.evidence();
  expect(effective, evidence).toBe(true);
  await expectOffset(0);
  // The shortest and the longest time that can have passed between the two readings.
  expect(gained / (second[0] - first[2])).toBeGreaterThan(2.4);
  expect(gained / (second[2] - first[0])).toBeLessThan(3.6);
});

test.skipIf(noClock)("a clock fault is not effective if the program does not use the fake clock", async () => {
  const clock = createFakeClock(join(folder, "idle"), () => null);
  const node = program(CLOCK);
  const target: Target = {
    name: "n1",
    setClock: clock.setClock,
    readClock: async () => Number(await node.ask("time")),
  };
  const done = await inject(target, { f: "clock", who: ["n1"], skew: { kind: "bump", offsetMs: 5_000 } });
  await done.undo();
  expect(await done.evidence()).toMatchObject({ effective: false });
});

test.skipIf(noClock)("heal removes the shared memory that the fake clock of a killed program leaves", async () => {
  const clock = createFakeClock(join(folder, "killed"), () => null);
  const node = program(CLOCK, clock.env);
  await node.ask("time");
  const { child } = node;
  const left = (): readonly string[] => readdirSync("/dev/shm").filter((name) => name.endsWith(`_${child.pid}`));
  const file = join(folder, "killed.jsonl");
  const journal = await openUndoJournal(file);
  const self = await readProcessId(child.pid!);
  journal.begin({ undo: "end", processes: [self!] });
  journal.close();
  // Newer versions of libfaketime leave nothing.
  console.log(`in shared memory: ${left().join(", ") || "nothing"}`);
  expect((await heal(file))?.broken).toEqual([]);
  expect(left()).toEqual([]);
});

test.skipIf(noCalls)(
  "system calls of a running external program fail with the requested error, and work again afterwards",
  async () => {
    let node: Program | null = null;
    const file = join(folder, "journal.jsonl");
    const journal = await openUndoJournal(file);
    const disk = await createFailingCalls(join(folder, "fiu"), () => node?.child.pid ?? null, journal);
    node = await fileProgram(disk.wrap, join(folder, "data"));
    const running = node;
    const call = (what: string): Promise<string> => running.ask(what);
    const all = async (): Promise<readonly string[]> => [await call("write"), await call("read"), await call("fsync")];
    expect(await all()).toEqual(["ok", "ok", "ok"]);
    const failures: readonly (readonly [DiskFailure, readonly string[]])[] = [
      [{ kind: "errors", on: "fsync" }, ["ok", "ok", "EIO"]],
      [{ kind: "errors", on: "read" }, ["ok", "EIO", "ok"]],
      [{ kind: "errors", on: "write" }, ["EIO", "ok", "ok"]],
      [{ kind: "full" }, ["ENOSPC", "ok", "ok"]],
      [{ kind: "read-only" }, ["EROFS", "ok", "ok"]],
    ];
    for (const [failure, answers] of failures) {
      await disk.setDisk(failure);
      expect(await all()).toEqual(answers);
      expect(readUndoJournal(file).open).toHaveLength(1);
      await disk.setDisk(null);
      expect(await all()).toEqual(["ok", "ok", "ok"]);
    }
    await disk.setDisk({ kind: "errors", on: "fsync", probability: 0.5 });
    const some: string[] = [];
    for (let i = 0; i < 60; i++) some.push(await call("fsync"));
    const failed = some.filter((result) => result === "EIO").length;
    expect(failed).toBeGreaterThan(10);
    expect(failed).toBeLessThan(50);
    await expect(disk.setDisk({ kind: "slow", on: "fsync", delayMs: 1 })).rejects.toThrow("cannot make calls slow");
    // As if kvtest were killed now: the fault stays active.
    await disk.setDisk({ kind: "errors", on: "fsync" });
    journal.close();
    expect((await heal(file))?.broken).toEqual([]);
    expect(await call("fsync")).toBe("ok");
  },
);

test.skipIf(noMount)(
  "a full small disk rejects writes of an external program, and has room again afterwards",
  async () => {
    const [path, file] = [join(folder, "small"), join(folder, "mounts.jsonl")];
    const journal = await openUndoJournal(file);
    const disk = await openSmallDisk(path, 1_000_000, journal);
    const node = await fileProgram([], join(path, "data"));
    expect(await node.ask("append")).toBe("ok");
    const target: Target = { name: "n1", ...disk };
    const done = await inject(target, { f: "disk", who: ["n1"], failure: { kind: "full" } });
    expect(await node.ask("append")).toBe("ENOSPC");
    await done.undo();
    expect(await done.evidence()).toMatchObject({ effective: true });
    expect(await node.ask("append")).toBe("ok");
    node.child.kill("SIGKILL");
    journal.close();
    expect(readFileSync("/proc/self/mounts", "utf8")).toContain(path);
    expect((await heal(file))?.broken).toEqual([]);
    expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(path);
  },
);
