import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { Undo } from "../../nemesis/host/undo-journal.js";
import { createJournal, journalFolder, listJournals } from "../../src/run/journals.js";
import { lastLine } from "../support/wording.js";
import { killRun } from "./killed.js";
import { freshDir, kvtest } from "./kvtest.js";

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
  const first = await kvtest(["heal", run]);
  expect(first.exitCode, first.stderr).toBe(0);
  expect(first.stdout).toContain(`continue process ${pid}`);
  expect(lastLine(first.stdout)).toMatchInlineSnapshot(`"nothing is left to revert"`);
  // A process that was continued is runnable ("R") until it has had its turn on a processor.
  await expect.poll(() => stateOf(pid)).toBe("S");
  const { stdout } = await kvtest(["heal", run, "--json"]);
  expect(JSON.parse(stdout)).toEqual({ format: 1, reports: [] });
  rmSync(run, { recursive: true });
});

test("heal lists the faults of a running kvtest, but does not revert them", async () => {
  const run = freshDir();
  const { journal, close } = await createJournal(run);
  const entry = journal.begin({ undo: "file", path: join(run, "data"), copy: join(run, "copy") });
  const { exitCode, stdout } = await kvtest(["heal", run]);
  expect([exitCode, stdout]).toEqual([
    254,
    expect.stringContaining(`in effect: restore ${join(run, "data")}`),
  ]);
  expect(stdout).toContain("1 still in effect");
  journal.end(entry);
  close();
  expect(listJournals(run)).toEqual([]);
});

test("heal reports faults that it could not revert", async () => {
  const run = freshDir();
  writeFileSync(join(run, "copy"), "");
  const file = writeAbandonedJournal(run, [
    { undo: "file", path: join(run, "gone/data"), copy: join(run, "copy") },
  ]);
  const { exitCode, stdout } = await kvtest(["heal", run]);
  expect([exitCode, stdout]).toEqual([
    254,
    expect.stringContaining(`failed: restore ${join(run, "gone/data")}`),
  ]);
  rmSync(file);
  expect((await kvtest(["heal", join(run, "none")])).stderr).toContain("expected a run directory");
});

const seed = Number(process.env["SEED"] ?? Date.now() % 1e6);

test("heal reverts every fault of a run that was killed with SIGKILL, with or without its guardian", async () => {
  console.log(`SEED=${seed}`);
  const open: string[] = [];
  for (let n = 0; n < 2; n++) {
    const killed = await killRun(seed, n);
    open.push(...killed.open);
    expect(killed).toMatchObject({ traces: [], again: [] });
  }
  expect(open).toContain("end");
  expect(readdirSync(journalFolder()).filter((name) => name.endsWith(".part"))).toEqual([]);
});
