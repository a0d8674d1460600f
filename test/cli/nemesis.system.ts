import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { Undo } from "../../nemesis/host/undo-journal.js";
import { createJournal, journalFolder, listJournals } from "../../src/run/journals.js";
import { killNemesis, killRun } from "./killed.js";
import { repeatUntil, freshDir, isDecided, kvtest, listProcesses, kvtestHere } from "./kvtest.js";

const children: ChildProcess[] = [];
afterEach(() => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
});

function startSleep(): number {
  const child = spawn("sleep", ["120"], { detached: true, stdio: "ignore" });
  children.push(child);
  return child.pid!;
}

const stateOf = (pid: number): string => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ")[2]!;

test("a process group is paused and throttled, and runs again afterwards", async () => {
  const pid = startSleep();
  const flags = [
    "--pgid",
    String(pid),
    "--nemesis",
    "pause,starve",
    "--for",
    "3s",
    "--nemesis-interval",
    "1s",
    "--schedule",
    "cycle",
  ];
  const states = new Set<string>();
  const timer = setInterval(() => states.add(stateOf(pid)), 5);
  const run = ["nemesis", "run", ...flags];
  const { exitCode, stdout } = await repeatUntil(isDecided, async (n) => kvtest([...run, "--seed", String(n)]), 1);
  clearInterval(timer);
  expect(exitCode, stdout).toBe(0);
  expect(stdout).toMatch(/pause ends: n1 was stopped after \d+ ms, running again/);
  expect(stdout).toMatch(/([2-9]) of \1 faults took effect; all faults are reverted$/);
  expect([...states]).toContain("T");
  expect(stateOf(pid)).toBe("S");
});

test("with --start a group is killed and restarted; --json prints the events as data", async () => {
  const mark = `3170${process.pid}`;
  const pid = startSleep();
  const flags = [
    "--pgid",
    String(pid),
    "--start",
    `exec sleep ${mark}`,
    "--nemesis",
    "kill",
    "--for",
    "1s",
    "--seed",
    "4",
  ];
  const { exitCode, stdout } = await kvtest(["nemesis", "run", ...flags, "--json"]);
  const started = listProcesses(`sleep ${mark}`);
  for (const line of started) process.kill(Number(line.trim().split(/\s+/)[0]), "SIGKILL");
  expect(exitCode, stdout).toBe(0);
  expect(started).toHaveLength(1);
  const lines = stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  expect(lines[0]).toMatchObject({ id: "f1", f: "kill", phase: "begin", value: { nodes: ["n1"] } });
  expect(lines.at(-1)).toMatchObject({ broken: [], errors: [] });
});

test("a fault without effect is reported, and the exit code is 2", async () => {
  const dir = freshDir();
  const file = join(dir, "faults.yaml");
  // The faults are far apart, because a kill takes effect late on a busy machine.
  writeFileSync(file, "- at 0.1s kill n1 for 3s\n- at 1500ms pause n1 for 100ms\n");
  const flags = ["--start", "exec sleep 20", "--faults", file, "--for", "4s"];
  const [{ exitCode, stdout }, lenient] = await Promise.all([
    kvtest(["nemesis", "run", "--pgid", String(startSleep()), ...flags]),
    kvtest(["nemesis", "run", "--pgid", String(startSleep()), ...flags, "--allow-vacuous"]),
  ]);
  expect(exitCode).toBe(2);
  expect(stdout).toContain("f2 pause had no effect: unsupported: n1 is down already");
  expect(lenient.exitCode, lenient.stdout).toBe(0);
  rmSync(dir, { recursive: true });
});

test("all invalid options are reported before any fault is injected", async () => {
  const pid = startSleep();
  const { exitCode, stderr } = await kvtestHere([
    "nemesis",
    "run",
    "--pgid",
    `${pid},x,4194303`,
    "--nemesis",
    "pose",
    "--for",
    "0",
  ]);
  expect(exitCode).toBe(254);
  expect(stderr).toContain('invalid value for --pgid: "x" (expected an integer');
  expect(stderr).toContain("--pgid 4194303: there is no such process group");
  expect(stderr).toContain('invalid value for --nemesis: "pose" (unknown: "pose"');
  expect(stderr).toContain('invalid value for --for: "0" (expected');
  const kill = await kvtestHere(["nemesis", "run", "--pgid", String(pid), "--nemesis", "kill,clock"]);
  expect(kill.exitCode).toBe(254);
  expect(kill.stderr).toContain("kill: no way to start a node (use --start)");
  expect(kill.stderr).toContain("clock: no way to set the clock of a node");
  expect(stateOf(pid)).toBe("S");
  expect((await kvtestHere(["nemesis", "run"])).stderr).toContain("--pgid is missing");
});

/** Writes a journal whose process no longer exists. */
function writeAbandonedJournal(run: string, entries: readonly Undo[]): string {
  mkdirSync(journalFolder(), { recursive: true, mode: 0o700 });
  const file = join(journalFolder(), `${basename(run)}.jsonl`);
  const lines = [
    { journal: 1, owner: { pid: 4194303, startTicks: 1 }, run },
    ...entries.map((begun, i) => ({ n: i + 1, begun })),
  ];
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  return file;
}

test("heal reverts and lists the faults of a run, and has nothing to do the second time", async () => {
  const [pid, run] = [startSleep(), freshDir()];
  const startTicks = Number(readFileSync(`/proc/${pid}/stat`, "utf8").split(" ")[21]);
  const processes = [{ pid, startTicks }];
  writeAbandonedJournal(run, [
    { undo: "continue", processes },
    { undo: "file", path: join(run, "never damaged"), copy: join(run, "no copy") },
  ]);
  process.kill(pid, "SIGSTOP");
  const first = await kvtest(["nemesis", "heal", run]);
  expect(first.exitCode, first.stderr).toBe(0);
  expect(first.stdout).toContain(`continue process ${pid}`);
  expect(first.stdout).toContain("nothing is left to revert");
  expect(stateOf(pid)).toBe("S");
  const { stdout } = await kvtest(["nemesis", "heal", run, "--json"]);
  expect(JSON.parse(stdout)).toEqual({ format: 1, reports: [] });
  rmSync(run, { recursive: true });
});

test("heal lists the faults of a running kvtest, but does not revert them", async () => {
  const run = freshDir();
  const { journal, close } = await createJournal(run);
  const entry = journal.begin({ undo: "file", path: join(run, "data"), copy: join(run, "copy") });
  const { exitCode, stdout } = await kvtest(["nemesis", "heal", run]);
  expect([exitCode, stdout]).toEqual([254, expect.stringContaining(`in effect: restore ${join(run, "data")}`)]);
  expect(stdout).toContain("1 still in effect");
  journal.end(entry);
  close();
  expect(listJournals(run)).toEqual([]);
});

test("heal reports faults that it could not revert", async () => {
  const run = freshDir();
  writeFileSync(join(run, "copy"), "");
  const file = writeAbandonedJournal(run, [{ undo: "file", path: join(run, "gone/data"), copy: join(run, "copy") }]);
  const { exitCode, stdout } = await kvtest(["nemesis", "heal", run]);
  expect([exitCode, stdout]).toEqual([254, expect.stringContaining(`failed: restore ${join(run, "gone/data")}`)]);
  rmSync(file);
  expect((await kvtest(["nemesis", "heal", join(run, "none")])).stderr).toContain("expected a run directory");
});

const seed = Number(process.env["SEED"] ?? Date.now() % 1e6);

test("heal reverts every fault of a nemesis that was killed with SIGKILL", async () => {
  console.log(`SEED=${seed}`);
  const open: string[] = [];
  // Continue until a process was paused at the time of a kill.
  for (let n = 0; n < 4 || (n < 12 && !open.includes("continue")); n++) {
    const killed = await killNemesis(seed, n);
    open.push(...killed.open);
    expect(killed).toMatchObject({ traces: [], again: [] });
  }
  expect(open).toContain("continue");
  expect(readdirSync(journalFolder()).filter((name) => name.endsWith(".part"))).toEqual([]);
});

test("heal reverts every fault of a run that was killed with SIGKILL, with or without its guardian", async () => {
  const open: string[] = [];
  for (let n = 0; n < 2; n++) {
    const killed = await killRun(seed, n);
    open.push(...killed.open);
    expect(killed).toMatchObject({ traces: [], again: [] });
  }
  expect(open).toContain("end");
});
