import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtestHere, listProcesses } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

interface FinishedRun {
  readonly exitCode: number | undefined;
  readonly verdict: RunVerdict & { readonly dir: string };
}

async function runOnThreeNodes(flags: readonly string[]): Promise<FinishedRun> {
  const out = freshDir();
  const common = ["run", "--nodes", "3", ...flags, "--out", out, "--json"];
  const run = await repeatIfBusy(async (seed) => askKvtest([...common, "--seed", String(seed)]), 4);
  expect(listProcesses(out)).toEqual([]);
  return { exitCode: run.exitCode, verdict: JSON.parse(run.stdout) as FinishedRun["verdict"] };
}

test("serializable list-append is valid under partition and kill, and kvtest check agrees", async () => {
  const { exitCode, verdict } = await runOnThreeNodes([
    "--workload",
    "list-append",
    "--set",
    "workload.max-writes-per-key=20",
    "--nemesis",
    "partition,kill",
    "--time-limit",
    "5",
  ]);
  expect([exitCode, verdict.status, verdict.because]).toEqual([0, "valid", verdict.because]);
  expect(verdict.expectedChecks).toEqual([
    "isolation",
    "converges",
    "survived",
    "completed",
    "tested",
  ]);
  const events = readFileSync(join(verdict.dir, "history.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map(
      (line) =>
        JSON.parse(line) as {
          index: number;
          type: string;
          f: string;
          value: [string, string, unknown][];
        },
    )
    .filter(({ f }) => f === "txn");
  const keys = new Set(events.flatMap(({ value }) => value.map(([, key]) => key)));
  const tail = events.filter(({ type }) => type === "ok").slice(-Math.ceil(keys.size / 8));
  expect(keys.size).toBeGreaterThan(10);
  expect(new Set(tail.flatMap(({ value }) => value.map(([, key]) => key)))).toEqual(keys);
  const again = await kvtestHere(["check", verdict.dir, "--json"]);
  expect(again.exitCode).toBe(0);
  const stored: unknown = JSON.parse(readFileSync(join(verdict.dir, "verdict.json"), "utf8"));
  const { input: _, ...checked } = JSON.parse(again.stdout) as { readonly input: unknown };
  expect(stored).toMatchObject(checked);
});
