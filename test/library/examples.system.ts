/** The example of the guide, in an empty project that has the packed package. */

import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeAll, expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { createProject, pack } from "../docs/pages.js";

const MAIN = "node_modules/kvtest/dist/src/cli/main.js";

let project: string;

beforeAll(async () => {
  project = await createProject(await pack());
  cpSync(join(project, "node_modules/kvtest/src/docs/examples/lease"), project, {
    recursive: true,
  });
});

const inProject = (args: readonly string[], env = {}) =>
  execa("node", args, { cwd: project, env, reject: false });
const kvtest = (line: string, env = {}) => inProject([MAIN, ...line.split(" ")], env);

test("the correct lease service passes its own fault and kills", async () => {
  const { exitCode, stdout, stderr } = await inProject([
    MAIN,
    "run",
    "--db",
    "lease.ts",
    "--faults",
    "at 1s action compact n1 for 100ms; at 2s kill n1 for 500ms",
  ]);
  expect(exitCode, stdout + stderr).toBe(0);
});

test("a compaction that keeps the wrong entry is found, and its run directory loads no code", async () => {
  const bug = { LEASE_BUG: "keep-first" };
  const { exitCode, stdout, stderr } = await kvtest(
    "run --db lease.ts --seed 1 --out bug --json",
    bug,
  );
  expect(exitCode, stdout + stderr).toBe(1);
  expect((JSON.parse(stdout) as RunVerdict).because).toMatch(/owner-\d/);
  expect(readFileSync(join(project, "bug/latest/report.html"), "utf8")).toContain("lease service");
  expect(await kvtest("run --like bug/latest", bug)).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("--db"),
  });
  expect((await kvtest("check bug/latest")).exitCode).not.toBe(0);
  expect((await kvtest("run --like bug/latest --db lease.ts --fail-fast", bug)).exitCode).toBe(1);
});

test("a test in a file is also a suite", async () => {
  expect((await kvtest("ci lease.ts")).exitCode).toBe(0);
  expect((await kvtest("ci lease.ts", { LEASE_BUG: "keep-first" })).exitCode).toBe(1);
});

test("a program runs a test with runTest", async () => {
  const code = `import { runTest } from "kvtest";
    const { verdict } = await runTest({ database: "reference", simulate: true, nemesis: ["partition"], timeLimit: "5s", seed: 1 });
    console.log(verdict.status);`;
  expect(await inProject(["--input-type=module", "-e", code])).toMatchObject({
    exitCode: 0,
    stdout: "valid",
  });
});
