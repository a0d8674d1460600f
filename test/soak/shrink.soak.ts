/** Shrinks a failed run of `kvtest ci` with an external database, and repeats the smallest test. */

import { spawnSync } from "node:child_process";
import { copyFileSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  repeatUntil,
  freshDir,
  isInvalid,
  kvtest,
  listProcesses,
  repoRoot,
} from "../cli/kvtest.js";

const out = freshDir();
afterAll(() => rmSync(out, { recursive: true, force: true }));

interface Summary {
  readonly nodes: number;
  readonly faults: readonly unknown[];
  readonly timeLimitMs: number;
  readonly failures: number;
  readonly dir: string;
}

const hasPython = spawnSync("python3", ["--version"]).status === 0;
if (!hasPython) {
  process.stderr.write("python3 is not installed: skipping the test of an external database\n");
}

test.skipIf(!hasPython)(
  "a run of an external database is shrunk with its suite, and the suite reproduces the smallest test",
  async () => {
    const dir = freshDir();
    copyFileSync(join(repoRoot, "test/batch/ci/fixture/store.py"), join(dir, "store.py"));
    const args = [
      "store.py",
      "--local-reads",
      "--name",
      "{name}",
      "--port",
      "{port}",
      "--data",
      "{data}",
      "--peers",
      "{peers}",
    ];
    const http = { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" }, greet: "/health" };
    const database = {
      name: "notes",
      start: { command: "python3", args },
      ready: { http: "/health" },
      http,
    };
    const run = { nodes: 4, concurrency: 8, rate: 200, timeLimit: "3s", nemesis: "pause" };
    const tests = [{ name: "calm", run: { nemesis: "none" } }, { name: "it's stale" }];
    writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify({ database, run, tests }));
    const ci = ["ci", "--only", "it's", "--quiet"];
    const suite = await repeatUntil(
      isInvalid,
      async (seed) => kvtest([...ci, "--seed", String(seed)], dir),
      4,
    );
    expect(suite.exitCode, suite.stdout + suite.stderr).toBe(1);
    const bad = basename(realpathSync(join(dir, "runs/latest")));

    const ended = await kvtest(
      ["shrink", `runs/${bad}`, "--db", ".", "--json", "--within", "300", "--runs", "2"],
      dir,
    );
    expect(ended.exitCode, ended.stderr).toBe(0);
    const summary = JSON.parse(ended.stdout) as Summary;
    expect(summary).toMatchObject({ reproduced: true, isSimulated: false, tries: 2, runs: 2 });
    expect([
      summary.nodes < 4,
      summary.nodes > 1,
      summary.timeLimitMs < 3000,
      summary.faults.length,
    ]).toEqual([true, true, true, 0]);
    expect(listProcesses(dir)).toEqual([]);
    if (summary.failures === 0) return;
    const { command } = JSON.parse(readFileSync(join(summary.dir, "config.json"), "utf8")) as {
      readonly command: string;
    };
    const like = relative(dir, summary.dir);
    expect(command).toBe(`npx kvtest run --db kvtest.config.yaml --like ${like}`);
    const again = await kvtest(
      ["run", "--db", "kvtest.config.yaml", "--like", like, "--fail-fast", "--json"],
      dir,
    );
    const repeated = JSON.parse(again.stdout || again.stderr) as { dir: string };
    const config = JSON.parse(
      readFileSync(resolve(dir, repeated.dir, "config.json"), "utf8"),
    ) as object;
    const small = JSON.parse(readFileSync(join(summary.dir, "config.json"), "utf8")) as {
      nodes: string[];
      concurrency: number;
    };
    expect(config).toMatchObject({
      nodes: small.nodes,
      concurrency: small.concurrency,
      timeLimitMs: summary.timeLimitMs,
    });

    const unnamed = await kvtest(["shrink", `runs/${bad}`], dir);
    const complete = "--db kvtest.config.yaml";
    expect([unnamed.exitCode, unnamed.stderr]).toEqual([254, expect.stringContaining(complete)]);
  },
);
