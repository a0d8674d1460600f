/**
 * Slow disks, kills and damage against a store that acknowledges a write before it writes it, and
 * against its correct twin.
 */

import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { explainNoDiskFaults } from "../../nemesis/host/faulty-disk.js";
import { freshDir, program } from "../cli/kvtest.js";
import { HAS_NAMESPACES } from "../cli/ordinary-user.js";
import { askKvtestAsUser } from "../cli/resident.js";
import { runInProject } from "./broken-stores.js";

const canRun = HAS_NAMESPACES && (explainNoDiskFaults() === null || process.env["CI"] === "true");

function defineStore(order: "early" | "late" | "rewrites" | "syncs"): string {
  const dir = freshDir();
  const start = {
    command: process.execPath,
    args: [join(import.meta.dirname, "early-ack-store.mjs"), "{port}", "{data}", order],
  };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(join(dir, "db.yaml"), JSON.stringify({ name: order, start, http, edgeCases: [] }));
  return dir;
}

const RUN = [
  "run",
  "--db",
  "db.yaml",
  "--workload",
  "unique-register",
  "--nodes",
  "1",
  "--concurrency",
  "1",
  "--rate",
  "50",
  "--seed",
  "1",
  "--verbose",
];
// Each key is written once, so that no write replaces the lost one.
const FAULTS = [
  "--set",
  "workload.ops-per-key=1",
  "--time-limit",
  "7",
  "--timeout",
  "5000",
  "--faults",
  "at 0.5s disk n1 slow=write/1500ms; at 3s after write kill n1",
];

test.runIf(canRun)(
  "a store that acknowledges before it writes loses a write, without root",
  async () => {
    const { exitCode, stdout, stderr } = await askKvtestAsUser(
      [...RUN, ...FAULTS],
      defineStore("early"),
    );
    expect(exitCode, stdout + stderr).toBe(1);
    expect(stdout).toMatch(/returns (\S+ = )?nil\. +<- expected/);
  },
);

test.runIf(canRun)("a store that writes first passes, with evidence of both faults", async () => {
  const { exitCode, stdout, stderr } = await askKvtestAsUser(
    [...RUN, ...FAULTS],
    defineStore("late"),
  );
  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toMatch(/disk ends: n1 had [1-9]\d* disk calls delayed/);
  expect(stderr).toContain("SIGKILL n1; right after an acknowledged write");
});

test.runIf(canRun).each([
  ["rewrites", 1],
  ["syncs", 0],
] as const)(
  "a crash at the first sync of a store that %s its log as it starts gives the exit code %i",
  async (order, code) => {
    // A start may take long on a busy machine, so the faults do not end by the clock.
    // Reverting the crash loop waits for the crash that is under way.
    const who = ["n1"];
    const actions = [
      { kind: "await-writes", count: 50 },
      {
        kind: "inject",
        fault: { f: "disk", who, failure: { kind: "slow", on: "fsync", delayMs: 2000 } },
        id: "disk",
      },
      {
        kind: "inject",
        fault: { f: "crash-loop", who, upMs: 60_000, downMs: 1, atSlowCalls: true },
        id: "crash",
      },
      { kind: "sleep", ms: 50 },
      { kind: "revert", id: "crash" },
    ];
    const dir = defineStore(order);
    writeFileSync(
      join(dir, "faults.json"),
      JSON.stringify({ trials: [{ name: "crash", actions }] }),
    );

    const flags = ["--set", "workload.ops-per-key=1", "--faults", "faults.json"];
    const { exitCode, stdout, stderr } = await askKvtestAsUser([...RUN, ...flags], dir);
    expect(exitCode, stdout + stderr).toBe(code);
    expect(stderr).toMatch(/disk ends: n1 had [1-9]\d* disk calls delayed/);
    expect(stdout).toMatch(code === 0 ? /lost writes +none/ : /lost writes +[1-9]/);
  },
);

test.runIf(canRun)("without strace, a slow disk is refused before anything starts", async () => {
  const dir = defineStore("late");
  symlinkSync("/bin/sh", join(dir, "sh"));
  const args = [program, ...RUN, "--network", "proxies", "--nemesis", "disk", "--quiet"];
  const options = { cwd: dir, env: { PATH: dir }, reject: false };
  const { exitCode, stderr } = await execa(process.execPath, args, options);
  expect(exitCode, stderr).toBe(254);
  expect(stderr.replaceAll(/\s+/g, " ").split(";")[0]).toMatchInlineSnapshot(
    `"kvtest: invalid options: disk: no way to inject disk faults into a node (disk faults require strace, which is not installed)"`,
  );
});

test.runIf(canRun)(
  "data lost by damage counts against a store only if that is expected",
  async () => {
    const dir = defineStore("late");
    const faults = ["--time-limit", "3", "--faults", "at 2.5s damage n1 truncate=1M"];
    const { exitCode, output } = await runInProject(dir, [...RUN, ...faults]);
    expect(exitCode, output).toBe(2);
    expect(output).toContain("(the file has keys of the test)");
    expect(output).toMatch(
      /he (flipped bit|truncated file) at [\d.]+ s changed files, which the database does not promise to survive.*Observed: not linearizable/,
    );
    expect((await runInProject(dir, ["check", "runs/latest"])).exitCode).toBe(2);
    expect(
      (await runInProject(dir, ["check", "runs/latest", "--expect", "linearizable"])).exitCode,
    ).toBe(1);
  },
);
