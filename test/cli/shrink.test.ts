/** `kvtest shrink`. */

import { readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { afterAll, expect, test } from "vitest";
import { kvtest, repoRoot, kvtestHere } from "./kvtest.js";
import { out, type Summary } from "./shrink-runs.js";
afterAll(() => rmSync(out, { recursive: true, force: true }));

const run = async (...flags: readonly string[]): Promise<string> => {
  const ended = await kvtestHere(["run", "--out", out, "--json", ...flags]);
  return (JSON.parse(ended.stdout) as { readonly dir: string }).dir;
};

const BAD_QUORUM = [
  "--mode",
  "quorum",
  "--read-quorum",
  "1",
  "--write-quorum",
  "1",
  "--set",
  "read-repair=off",
];
const LATE = [
  ...BAD_QUORUM,
  "--nemesis",
  "partition,pause",
  "--nemesis-interval",
  "1",
  "--seed",
  "2",
];

test("a run with weak quorums is shrunk in simulation, and the printed command reproduces the violation", async () => {
  const dir = await run(...LATE, "--time-limit", "2", "--simulate");
  const ended = await kvtest(["shrink", dir, "--json", "--within", "120"]);
  const summary = JSON.parse(ended.stdout) as Summary;
  expect(ended.exitCode).toBe(0);
  expect(summary).toMatchObject({ reproduced: true, isSimulated: true });
  expect(summary.faults.length).toBeLessThanOrEqual(1);
  expect(summary.timeLimitMs).toBeLessThanOrEqual(1000);
  expect(summary.concurrency).toBeLessThan(10);
  expect([summary.nodes < 5, summary.nodes > 1, summary.rate < 500]).toEqual([true, true, true]);
  expect(summary.failures).toBeGreaterThanOrEqual(1);
  const { command } = JSON.parse(readFileSync(join(summary.dir, "config.json"), "utf8")) as {
    readonly command: string;
  };
  // The path in the command is relative to where kvtest was started.
  expect(command).toBe(`npx kvtest run --like ${relative(repoRoot, summary.dir)}`);
  const again = await kvtestHere(["run", "--like", summary.dir, "--out", out, "--json"]);
  expect(JSON.parse(again.stdout)).toMatchObject({ status: "invalid" });
});

test("valid runs, missing directories and invalid options are reported", async () => {
  const dir = await run("--simulate", "--time-limit", "1", "--seed", "1");
  const valid = await kvtestHere(["shrink", dir]);
  expect([valid.exitCode, valid.stderr]).toEqual([
    254,
    expect.stringContaining("no claim was violated (the verdict is valid)"),
  ]);
  const nowhere = await kvtestHere(["shrink", join(out, "nothing")]);
  expect([nowhere.exitCode, nowhere.stderr]).toEqual([
    254,
    expect.stringContaining("no such directory"),
  ]);
  const flags = await kvtestHere(["shrink", dir, "--runs", "0", "--within", "soon"]);
  expect(flags.exitCode).toBe(254);
  expect(flags.stderr).toContain('invalid value for --runs: "0"');
  expect(flags.stderr).toContain('invalid value for --within: "soon"');
});

test("a violation in churn names the outage around it, and shrinks to that outage", async () => {
  const store = "--simulate --mode raft --nodes 3 --bug raft-no-read-index --rate 60 --seed 1";
  const churn = "--nemesis partition --trials churn --fail-fast";
  const { stdout } = await kvtestHere(["run", "--out", out, ...`${store} ${churn}`.split(" ")]);
  expect(stdout.replaceAll(/\s+/g, " ")).toMatch(/during the partition at [\d.]+ s, which/);

  const shrunk = await kvtest(["shrink", join(out, "latest"), "--runs", "2"]);
  expect(shrunk.stdout, shrunk.stderr).toMatch(/^smallest +3 nodes, 1 fault,/m);
});
