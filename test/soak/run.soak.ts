import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const jsonOf = (stdout: string) => JSON.parse(stdout) as RunVerdict & { dir: string; seed: number };

test("a leader with majority writes is valid under partition, kill and pause, and its run directory is complete", async () => {
  const out = freshDir();
  const flags = [
    "run",
    "--nemesis",
    "partition,kill,pause",
    "--time-limit",
    "5",
    "--out",
    out,
    "--json",
  ];
  const run = await repeatIfBusy(async (seed) => kvtest([...flags, "--seed", String(seed)]), 3);
  const verdict = jsonOf(run.stdout);
  expect(
    [run.exitCode, verdict.status],
    run.stderr +
      JSON.stringify(
        verdict.verdicts.map(({ checker, status, because }) => [checker, status, because]),
      ),
  ).toEqual([0, "valid"]);
  for (const file of [
    "config.json",
    "faults.json",
    "history.jsonl",
    "verdict.json",
    "report.html",
    "kvtest.log",
    "logs/n1.log",
  ]) {
    expect([file, existsSync(join(verdict.dir, file))]).toEqual([file, true]);
  }
  const kinds = new Set(
    readFileSync(join(verdict.dir, "history.jsonl"), "utf8")
      .split("\n")
      .filter((line) => line.includes('"phase":"begin"'))
      .map((line) => (JSON.parse(line) as { f: string }).f),
  );
  expect(kinds).toEqual(new Set(["partition", "kill", "pause"]));
  expect(listProcesses(out)).toEqual([]);
  const again = await kvtest(["check", join(out, "latest"), "--json"]);
  expect(again.exitCode).toBe(0);
  const stored: unknown = JSON.parse(readFileSync(join(verdict.dir, "verdict.json"), "utf8"));
  const { input, ...judged } = JSON.parse(again.stdout) as { input: { format: string } };
  expect(input.format).toBe("JSON");
  expect(stored).toMatchObject(judged);
});
