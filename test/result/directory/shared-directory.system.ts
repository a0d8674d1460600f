/**
 * Run directories can be shared: they hold no passwords, and those of strangers disclose no files.
 */

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { readNodeLogs } from "../../../src/result/directory/node-logs.js";
import { freshDir, kvtestHere, program } from "../../cli/kvtest.js";

const TALKATIVE = `export default {
  name: "talkative",
  start: { command: "node", args: ["-e", 'console.log("panic: \\\\x07 \\\\x1b[2Jtitle " + process.env.DB_PASSWORD); require("net").createServer().listen({port})'] },
  smokeTest: false,
  client: () => ({
    read: async () => { throw new Error("cannot log in with " + process.env.DB_PASSWORD); },
    write: async () => { throw new Error("cannot reach db://ann:canary-in-url@host"); },
  }),
};`;

test("passwords in errors and logs are not stored, and control characters do not reach the terminal", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "db.mjs"), TALKATIVE);
  const args = [
    program,
    "run",
    "--db",
    "db.mjs",
    "--nodes",
    "1",
    "--time-limit",
    "1",
    "--recovery-timeout",
    "1s",
  ];
  const { all } = await execa(process.execPath, args, {
    cwd: dir,
    env: { DB_PASSWORD: "canary-in-env" },
    all: true,
    reject: false,
  });
  expect(all).toContain(String.raw`panic: \u0007 title ***`);
  const grep = async (text: string) =>
    (await execa("grep", ["-rlF", text, "runs"], { cwd: dir, reject: false })).stdout;
  expect(await grep("cannot log in with ***")).toContain("history.jsonl");
  expect(await grep("canary-in")).toBe("");
});

test.each([
  ["run --mode raft --workload list-append --nemesis kill", 0],
  ["sweep --mode raft --workload list-append --nemesis none --runs 1", 0],
  ["run --workload unheard-of", 254],
])("variables that hold words of kvtest change no result of kvtest %s", async (command, code) => {
  const cwd = freshDir();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { GITHUB_JOB: "strict-serializable", A: "not-leader", B: "no fault", C: "long-fork" };
  const args = [program, ...`${command} --simulate --seed 1 --time-limit 4`.split(" ")];

  const { all, exitCode } = await execa(process.execPath, args, {
    cwd,
    env,
    all: true,
    reject: false,
  });
  const masked = await execa("grep", ["-rlF", "***", "--include=*.json*"], { cwd, reject: false });
  expect(exitCode, all).toBe(code);
  expect(all).not.toContain("***");
  expect(masked.stdout).toBe("");
});

test("a log that is a link, a named pipe or behind a link is not read", () => {
  const [dir, linked] = [freshDir(), freshDir()];
  mkdirSync(join(dir, "logs"));
  writeFileSync(join(dir, "logs/n1.log"), "panic: own");
  symlinkSync("n1.log", join(dir, "logs/n2.log"));
  execFileSync("mkfifo", [join(dir, "logs/n3.log")]);
  symlinkSync(join(dir, "logs"), join(linked, "logs"));
  const database = {
    name: "x",
    version: null,
    isBuiltIn: false,
    settings: {},
    description: [],
    logs: "end",
  } as const;
  const config = { nodes: ["n1", "n2", "n3"], database };
  expect(readNodeLogs(dir, config)).toEqual([{ node: "n1", text: "panic: own", isComplete: true }]);
  expect(readNodeLogs(linked, config)).toEqual([]);
});

test("a run with a named pipe in place of a file is rejected", async () => {
  const { stdout } = await kvtestHere([
    "run",
    "--simulate",
    "--time-limit",
    "1",
    "--json",
    "--out",
    freshDir(),
  ]);
  const original = (JSON.parse(stdout) as { dir: string }).dir;
  for (const file of ["config.json", "faults.json", "history.jsonl"]) {
    const dir = join(freshDir(), "untrusted");
    cpSync(original, dir, { recursive: true });
    rmSync(join(dir, file));
    execFileSync("mkfifo", [join(dir, file)]);
    const { exitCode, stderr } = await kvtestHere(["report", dir]);
    expect([exitCode, stderr]).toEqual([
      254,
      expect.stringContaining(`${file}: not a regular file`),
    ]);
  }
});
