/**
 * Ends kvtest at random times with SIGKILL and Ctrl-C. No process is left, and the run directory
 * can be checked.
 */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import { type CommandResult, freshDir, kvtest, listProcesses, until } from "../cli/kvtest.js";
import { rounds } from "../support/rounds.js";

const KILLS = rounds(20);
const SEED = Number(process.env["SEED"] ?? Math.floor(Math.random() * 1e6));

async function runAndKill(
  ms: number,
  signal: "SIGKILL" | "SIGINT",
  seed: number,
): Promise<CommandResult & { readonly out: string }> {
  const out = freshDir();
  const child = kvtest([
    "run",
    "--nemesis",
    "partition,kill,pause,delay",
    "--time-limit",
    "6",
    "--seed",
    String(seed),
    "--out",
    out,
  ]);
  await sleep(ms);
  child.kill(signal);
  const ended = await child;
  await until(
    "no process is left",
    () => listProcesses(out),
    (lines) => lines.length === 0,
  );
  return { ...ended, out };
}

test("after SIGKILL the history can be checked", async () => {
  console.log(`SEED=${SEED}`);
  let checked = 0;
  for (let n = 0; n < KILLS; n++) {
    const ms = 100 + draw(SEED, n, "kill") * 9000;
    const { out } = await runAndKill(ms, "SIGKILL", n);
    // If kvtest was killed before the run began, there is nothing to check.
    if (!existsSync(join(out, "latest", "history.jsonl"))) continue;
    const { exitCode, stderr, stdout } = await kvtest(["check", join(out, "latest")]);
    console.log(`after ${ms.toFixed(0)} ms: check says ${exitCode}`);
    expect([0, 2], `${stderr}\n${stdout}`).toContain(exitCode);
    checked++;
  }
  expect(checked).toBeGreaterThan(KILLS / 2);
});

test("after Ctrl-C there is a verdict if the run has begun", async () => {
  console.log(`SEED=${SEED}`);
  let judged = 0;
  for (let n = 0; n < KILLS; n++) {
    const ms = 300 + draw(SEED, n, "interrupt") * 9000;
    const { out, exitCode, stderr, stdout } = await runAndKill(ms, "SIGINT", n);
    const runs = existsSync(out) ? readdirSync(out).filter((name) => /^\d/.test(name)) : [];
    console.log(`after ${ms.toFixed(0)} ms: exit ${exitCode}`);
    if (runs.length === 0) continue;
    // A signal that arrives after the output was printed ends the process without an exit code.
    if (exitCode === undefined) expect(stdout, stderr).toMatch(/^ *report .*report\.html$/m);
    else expect([0, 2], stderr).toContain(exitCode);
    expect(existsSync(join(out, "latest", "verdict.json"))).toBe(true);
    judged++;
  }
  expect(judged).toBeGreaterThan(KILLS / 2);
});
