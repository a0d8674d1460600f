import { existsSync, mkdirSync, readdirSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runTest } from "../../src/library/run.js";
import { freshDir, kvtestHere } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";

test("all invalid flags are reported, with exit code 254 and without a run directory", async () => {
  const out = join(freshDir(), "runs");
  const run = await kvtestHere([
    "run",
    "--mode",
    "quorum",
    "--nodes",
    "3",
    "--write-quorum",
    "4",
    "--concurrency",
    "none",
    "--out",
    out,
  ]);
  expect(run.exitCode).toBe(254);
  expect(run.stderr).toContain('--write-quorum: "4"');
  expect(run.stderr).toContain('--concurrency: "none"');
  expect(run.stderr).not.toContain("    at ");
  expect(existsSync(out)).toBe(false);
  expect((await kvtestHere(["run", "--frobnicate"])).exitCode).toBe(254);
  expect((await kvtestHere(["dance"])).exitCode).toBe(254);
});

test("an invalid history is reported with its lines and exit code 254", async () => {
  const dir = freshDir();
  const lines = {
    truncated: '{"process":0,"type":"invoke","f":"read","key":"a","value":null}\n{"process":0,"ty',
    twice:
      '{"process":0,"type":"invoke","f":"read","key":"a","value":null}\n{"process":0,"type":"invoke","f":"read","key":"a","value":null}\n',
    unknown: '{"process":0,"type":"perhaps","f":"read","key":"a","value":null}\n',
    binary: "\u0000\u0001\u0002",
  };
  for (const [name, text] of Object.entries(lines)) {
    const file = join(dir, `${name}.jsonl`);
    writeFileSync(file, text);
    const checked = await kvtestHere(["check", file]);
    expect([name, checked.exitCode]).toEqual([name, 254]);
    expect(checked.stderr).toMatch(/line \d/);
    expect(checked.stderr).not.toContain("    at ");
  }
  const missing = await kvtestHere(["check", join(dir, "nowhere.jsonl")]);
  expect([missing.exitCode, missing.stderr.includes("no such file")]).toEqual([254, true]);
  mkdirSync(join(dir, "empty"));
  expect((await kvtestHere(["check", join(dir, "empty")])).exitCode).toBe(254);
});

longTest("kvtest report --list lists the newest run first", async () => {
  const out = freshDir();
  expect((await kvtestHere(["report", "--list", out])).stdout).toContain("no runs");
  // Outside of this repository, whose changed files would add lines to the list.
  for (const seed of ["1", "2"]) {
    await kvtestHere(
      ["run", "--simulate", "--time-limit", "1", "--seed", seed, "--out", out, "--quiet"],
      out,
    );
  }
  const listed = (await kvtestHere(["report", "--list", out])).stdout.trim().split("\n");
  expect(listed).toHaveLength(2);
  expect(listed[0]).toContain(readlinkSync(join(out, "latest")));
  expect(readdirSync(out).filter((name) => name.endsWith(".part"))).toEqual([]);
});

test("a valid run whose verdict cannot be written is no pass", async () => {
  const phase = (name: string, dir: string) =>
    void (name === "check" && mkdirSync(join(dir, "verdict.json")));
  const running = runTest(
    { database: "reference", simulate: true, timeLimit: "1s" },
    { out: freshDir(), observer: { phase } },
  );
  await expect(running).rejects.toThrow(/verdict\.json/);
});
