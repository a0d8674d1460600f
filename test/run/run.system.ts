import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, kvtestHere, listProcesses, program, until } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const jsonOf = (stdout: string) => JSON.parse(stdout) as RunVerdict & { dir: string; seed: number };
const verdictOf = (verdict: RunVerdict, checker: string) =>
  verdict.verdicts.find((one) => one.checker === checker);

test("stale reads from followers are detected, explained and quantified", async () => {
  const out = freshDir();
  const late = ["--read-from", "any", "--write-quorum", "0", "--replication-delay", "300..600"];
  const flags = ["run", ...late, "--nodes", "3", "--operations", "200"];
  const run = await repeatIfBusy(
    async (seed) => askKvtest([...flags, "--seed", String(seed), "--out", out, "--json"]),
    5,
  );
  const verdict = jsonOf(run.stdout);
  expect([run.exitCode, verdict.status], run.stderr).toEqual([1, "invalid"]);
  const linearizable = verdictOf(verdict, "linearizable");
  expect(linearizable?.status).toBe("invalid");
  expect(linearizable?.witness.length).toBeGreaterThan(1);
  expect(verdictOf(verdict, "fresh")).toMatchObject({ status: "invalid" });
  expect(listProcesses(out)).toEqual([]);
  const checked = await kvtestHere(["check", verdict.dir]);
  expect(checked.exitCode).toBe(1);
  expect(checked.stdout).toContain("INVALID");
});

test("after Ctrl-C the run reverts its faults, stops, and checks the recorded history", async () => {
  const out = freshDir();
  const child = kvtest([
    "run",
    "--nemesis",
    "pause,partition",
    "--nodes",
    "3",
    "--time-limit",
    "60",
    "--rate",
    "100",
    "--out",
    out,
  ]);
  await until(
    "a history",
    () => historyLength(out),
    (length) => length > 20_000,
  );
  child.kill("SIGINT");
  const ended = await child;
  expect([0, 2], ended.stderr).toContain(ended.exitCode);
  expect(ended.stdout).toContain("interrupted");
  expect(existsSync(join(out, "latest", "verdict.json"))).toBe(true);
  expect(listProcesses(out)).toEqual([]);
});

test("a killed kvtest leaves no node, not even a stopped one, and a valid history file", async () => {
  const out = freshDir();
  const flags = ["--nodes", "3", "--nemesis", "pause", "--time-limit", "60", "--rate", "100"];
  const child = kvtest(["run", ...flags, "--seed", "9", "--out", out]);
  await until(
    "a paused node",
    () => listProcesses(out),
    (lines) => lines.some((line) => /^\s*\d+\s+T/.test(line)),
  );
  child.kill("SIGKILL");
  await child;
  await until(
    "no process is left",
    () => listProcesses(out),
    (lines) => lines.length === 0,
  );
  expect(existsSync(join(out, "latest", "verdict.json"))).toBe(false);
  const checked = await kvtestHere(["check", join(out, "latest"), "--json"]);
  expect([0, 2], checked.stderr).toContain(checked.exitCode);
  expect(verdictOf(JSON.parse(checked.stdout) as RunVerdict, "linearizable")?.status).toBe("valid");
});

test("the cluster of kvtest shell serves HTTP requests until Ctrl-C", async () => {
  const out = freshDir();
  // The shell opens before the leader has reached its followers, so the write may have to wait.
  const cluster = ["--nodes", "3", "--set", "quorum-timeout=1m"];
  const words = [program, "shell", ...cluster, "--out", out];
  const child = execa(process.execPath, words, { reject: false });
  child.stdin.write("nodes\n");
  await once(child.stdout, "data");
  const [http] = /http:\S+/.exec(readFileSync(join(out, "addresses.txt"), "utf8"))!;
  const written = await fetch(`${http}/write`, { method: "POST", body: '{"key":"a","value":1}' });
  expect(written.status).toBe(200);
  const read = await fetch(`${http}/read?key=a`);
  expect(await read.json()).toMatchObject({ value: 1 });
  child.kill("SIGINT");
  expect((await child).exitCode).toBe(0);
  expect(listProcesses(out)).toEqual([]);
});

function historyLength(out: string): number {
  const file = join(out, "latest", "history.jsonl");
  return existsSync(file) ? readFileSync(file).length : 0;
}
