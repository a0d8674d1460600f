/**
 * Kills kvtest with SIGKILL during a random schedule, and lists what is left after `kvtest heal`.
 */

import { spawn } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { draw } from "../../checker/base/random.js";
import { journalFolder } from "../../src/run/journals.js";
import { freshDir, kvtest, listProcesses, program, until } from "./kvtest.js";

/** Generous: starting takes long on a busy machine. */
const FIRST_FAULT_MS = 120_000;

export interface KilledResult {
  /** Kinds of the undo entries that were open in the journal when kvtest was killed. */
  readonly open: readonly string[];
  /** Processes, mounts and other resources left after `kvtest heal`. */
  readonly traces: readonly string[];
  /** Entries that a second heal still reverted or could not revert. */
  readonly again: readonly string[];
}

/** Mounts, network namespaces and interfaces that the kvtest process with this id left. */
function findResources(pid: number): readonly string[] {
  const mounts = readFileSync("/proc/self/mounts", "utf8").split("\n");
  const namespaces = existsSync("/run/netns") ? readdirSync("/run/netns") : [];
  const interfaces = readFileSync("/proc/net/dev", "utf8").split("\n");
  return [...mounts, ...namespaces, ...interfaces].filter((line) =>
    new RegExp(`kvt(est)?-?${pid}\\b`).test(line),
  );
}

/**
 * Kills `kvtest run`. In half of the rounds, its guardian, which would kill the nodes, is killed
 * first.
 */
export async function killRun(seed: number, n: number): Promise<KilledResult> {
  const pick = (label: string): number => draw(seed, n, label);
  const out = freshDir();
  const kinds = [
    "pause",
    "starve",
    "kill",
    "partition",
    "clock",
    "disk",
    "crash-loop",
    "damage",
  ].filter((kind) => kind === "pause" || pick(kind) < 0.5);
  const flags = [
    "run",
    "--verbose",
    "--nodes",
    "3",
    "--nemesis",
    kinds.join(","),
    "--time-limit",
    "12",
  ];
  const harness = spawn(process.execPath, [program, ...flags, "--seed", String(n), "--out", out], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  let output = "";
  harness.stderr.on("data", (bytes: Buffer) => {
    output += bytes.toString();
  });
  try {
    await until(
      "a fault begins",
      () => output,
      (text) => / begins: /.test(text),
      FIRST_FAULT_MS,
    );
    await sleep(pick("kill after") * 3000);
    if (pick("guardian") < 0.5) {
      for (const line of listProcesses(out).filter((one) => one.includes("kvtest-guardian"))) {
        tryKill(Number(line.trim().split(/\s+/)[0]));
      }
    }
    const nodes = listProcesses(out).filter((line) => line.includes("reference/server/main.js"));
    harness.kill("SIGKILL");
    const run = join(out, readdirSync(out).find((name) => /^\d/.test(name)) ?? "");
    const open = openEntries(harness.pid ?? 0);
    await kvtest(["heal", run]);
    const { stdout } = await kvtest(["heal", run, "--json"]);
    await until(
      "no process is left",
      () => listProcesses(out),
      (lines) => lines.length === 0,
      60_000,
    ).catch(() => undefined);
    const traces = [...listProcesses(out), ...findResources(harness.pid ?? 0)];
    if (nodes.length === 0) throw new Error("no node was running when kvtest was killed");
    return { open, traces, again: healedEntries(stdout, "") };
  } finally {
    harness.kill("SIGKILL");
    for (const line of listProcesses(out)) tryKill(Number(line.trim().split(/\s+/)[0]));
    rmSync(out, { recursive: true, force: true });
  }
}

/** Kinds of the undo entries that are open in the journals of a process. */
function openEntries(pid: number): readonly string[] {
  const folder = journalFolder();
  const files = readdirSync(folder).filter((name) => name.startsWith(`${pid}-`));
  const open = new Map<string, string>();
  for (const file of files) {
    for (const line of readFileSync(join(folder, file), "utf8").split("\n").filter(Boolean)) {
      const { n, begun, ended } = JSON.parse(line) as {
        n?: number;
        begun?: { undo: string };
        ended?: boolean;
      };
      if (begun !== undefined) open.set(`${file}/${n}`, begun.undo);
      if (ended === true) open.delete(`${file}/${n}`);
    }
  }
  return [...open.values()];
}

function healedEntries(json: string, mark: string): readonly string[] {
  const { reports } = JSON.parse(json) as {
    reports: { journal: string; done: string[]; left: string[] }[];
  };
  return reports
    .filter(({ journal }) => journal.includes(mark))
    .flatMap(({ done, left }) => [...done, ...left]);
}

function tryKill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}
