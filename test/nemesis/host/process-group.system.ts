import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { createProcessGroupTarget, readGroupState } from "../../../nemesis/host/process-group.js";
import {
  listGroupProcesses,
  parsePsTable,
  readProcessorTimes,
} from "../../../nemesis/host/processes.js";
import { killProcesses } from "../../../nemesis/host/signal.js";
import { openUndoJournal, readUndoJournal } from "../../../nemesis/host/undo-journal.js";
import { freshDir } from "../../cli/kvtest.js";
import { waitUntil } from "../network/peers.js";

const children: ChildProcess[] = [];
afterEach(() => {
  for (const child of children.splice(0)) {
    try {
      process.kill(-child.pid!, "SIGKILL");
    } catch {
      // It has already exited.
    }
  }
});

function spawnGroup(command = "sleep", args = ["60"]): ChildProcess & { readonly pid: number } {
  const child = spawn(command, args, { detached: true, stdio: "ignore" });
  children.push(child);
  return child as ChildProcess & { readonly pid: number };
}

const readState = (pid: number): string => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ")[2]!;

test("a paused process is in state T, runs after resume, and is gone after kill", async () => {
  const child = spawnGroup();
  const target = createProcessGroupTarget("n1", child.pid);
  expect(await target.state()).toBe("running");
  await target.pause();
  await waitUntil("it is stopped", async () => (await target.state()) === "stopped");
  if (existsSync("/proc")) expect(readState(child.pid)).toBe("T");
  await target.resume();
  await waitUntil("it runs", async () => (await target.state()) === "running");
  await target.pause();
  await target.kill();
  await waitUntil("it is gone", async () => (await target.state()) === "gone");
  await waitUntil("its exit is reported", () => child.signalCode !== null);
  expect(child.signalCode).toBe("SIGKILL");
});

test("a kill records the processes that it stops first, so that a crash in between can be healed", async () => {
  const child = spawnGroup();
  const file = join(freshDir(), "journal.jsonl");
  const journal = await openUndoJournal(file);
  await createProcessGroupTarget("n1", child.pid, { journal }).kill();
  journal.close();
  expect(readFileSync(file, "utf8")).toContain(
    `{"undo":"continue","processes":[{"pid":${child.pid},`,
  );
  expect(readUndoJournal(file).open).toEqual([]);
});

test("a kill does not depend on the journal", async () => {
  const journal = await openUndoJournal(join(freshDir(), "journal.jsonl"));
  journal.close();
  const target = createProcessGroupTarget("n1", spawnGroup().pid, { journal });
  await target.kill();
  await waitUntil("it is gone", async () => (await target.state()) === "gone");
});

test("signals reach every process of the group, and the group is gone only after its last process", async () => {
  const child = spawnGroup("sh", ["-c", "sleep 60 & sleep 60 & wait"]);
  const target = createProcessGroupTarget("n1", child.pid);
  await waitUntil("its children are running", () => childrenOf(child.pid).length === 2);
  const [first] = childrenOf(child.pid);
  await target.pause();
  await waitUntil("all are stopped", async () => (await target.state()) === "stopped");
  expect(childrenOf(child.pid).map(readState)).toEqual(["T", "T"]);
  process.kill(first!, "SIGCONT");
  await waitUntil("the group counts as running", async () => (await target.state()) === "running");
  await target.resume();
  process.kill(child.pid, "SIGKILL");
  await once(child, "exit");
  expect(await target.state()).toBe("running");
  await target.kill();
  await waitUntil("all are gone", async () => (await target.state()) === "gone");
});

test("children that left the group, such as PostgreSQL's backends, are paused and killed with it", async () => {
  const child = spawnGroup("sh", ["-c", "setsid sleep 60 & wait"]);
  const target = createProcessGroupTarget("n1", child.pid);
  await waitUntil("its child has left the group", () => {
    const [pid] = childrenOf(child.pid);
    return (
      pid !== undefined && readFileSync(`/proc/${pid}/stat`, "utf8").split(" ")[4] === String(pid)
    );
  });
  const [daemon] = childrenOf(child.pid);
  await target.pause();
  await waitUntil("it is stopped", async () => (await target.state()) === "stopped");
  expect(readState(daemon!)).toBe("T");
  await target.kill();
  await waitUntil("it is gone", () => !existsSync(`/proc/${daemon}`) || readState(daemon!) === "Z");
});

const childrenOf = (pid: number): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);

test("a zombie counts as gone", async () => {
  const parent = spawn("sh", ["-c", "setsid sleep 60 & echo $!; exec sleep 60"], {
    detached: true,
    stdio: ["ignore", "pipe", "ignore"],
  });
  children.push(parent);
  const [line] = (await once(parent.stdout, "data")) as [Buffer];
  const pid = Number(line.toString());
  // The shell would reap its child. Once it has become sleep, the child stays a zombie.
  await waitUntil("both have become sleep", () =>
    [parent.pid, pid].every((one) => readFileSync(`/proc/${one}/comm`, "utf8") === "sleep\n"),
  );
  process.kill(pid, "SIGKILL");
  await waitUntil("it is a zombie", () => readState(pid) === "Z");
  expect(process.kill(pid, 0), "the zombie still has its pid").toBe(true);
  expect(await readGroupState(pid)).toBe("gone");
});

test("killing or resuming a group that is gone succeeds, pausing it fails", async () => {
  const child = spawnGroup("true", []);
  await once(child, "exit");
  const target = createProcessGroupTarget("n1", child.pid);
  await target.kill();
  await target.resume();
  await expect(target.pause()).rejects.toThrowErrorMatchingInlineSnapshot(
    `[Error: n1 can't be paused: none of its processes is left]`,
  );
  expect(await createProcessGroupTarget("n2", () => null).state()).toBe("gone");
});

test("process group ids that would affect other groups or kvtest itself are rejected", async () => {
  for (const pgid of [0, 1, -1, 1.5, Number.NaN]) {
    await expect(createProcessGroupTarget("n1", pgid).kill()).rejects.toThrow(
      "invalid process group",
    );
  }
  const ours = Number(readFileSync("/proc/self/stat", "utf8").split(" ")[4]);
  await expect(createProcessGroupTarget("n1", ours).pause()).rejects.toThrow("is kvtest's own");
});

test("the output of ps is parsed for systems without /proc", () => {
  const table =
    "    1     0     1     1 Ss   Sat Nov 21 11:57:23 2026 init\n" +
    "  77     1    70    70 T+   Sun Nov 22 01:02:03 2026 my db\n\n";
  expect(parsePsTable(table)).toEqual([
    {
      pid: 1,
      ppid: 0,
      pgid: 1,
      sid: 1,
      state: "S",
      startTicks: new Date(2026, 10, 21, 11, 57, 23).getTime(),
      name: "init",
      cpuMs: 0,
    },
    {
      pid: 77,
      ppid: 1,
      pgid: 70,
      sid: 70,
      state: "T",
      startTicks: new Date(2026, 10, 22, 1, 2, 3).getTime(),
      name: "my db",
      cpuMs: 0,
    },
  ]);
});

test("a stopped process is killed even if /proc cannot be read again", async () => {
  const child = spawnGroup();
  let reads = 0;
  await killProcesses(async () => (reads++ === 0 ? listGroupProcesses(child.pid) : []));
  await waitUntil("it has ended", async () => (await readGroupState(child.pid)) === "gone");
});

test("a process that ignores SIGTERM is killed, so that its node can start again", async () => {
  const child = spawnGroup("sh", ["-c", "trap '' TERM; sleep 600 & wait"]);
  const target = createProcessGroupTarget("n1", child.pid);
  await waitUntil("the signal is ignored", () => childrenOf(child.pid).length === 1);
  await target.terminate();
  await waitUntil("its exit is reported", () => child.signalCode !== null);
  expect(child.signalCode).toBe("SIGKILL");
  await waitUntil("its child is gone too", async () => (await target.state()) === "gone");
}, 60_000);

test("processes that share one core wait for it, and one that sleeps does not", async () => {
  const core = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))![1]!;
  const spin = () => spawnGroup("taskset", ["-c", core, "sh", "-c", "while :; do :; done"]);
  const [busy, , sleeping] = [spin(), spin(), spawnGroup()];
  const waitMs = ({ pid }: { readonly pid: number }) =>
    readProcessorTimes(pid).get(`${pid}`)!.waitMs;

  await expect.poll(() => waitMs(busy) - waitMs(sleeping)).toBeGreaterThan(200);
  expect(readProcessorTimes(2 ** 30).size).toBe(0);
});
