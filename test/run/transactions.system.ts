import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { IsolationDetails } from "../../checker/isolation/details.js";
import type { RunVerdict } from "../../checker/judge.js";
import {
  type CommandResult,
  freshDir,
  isDecided,
  isInvalid,
  kvtestHere,
  listProcesses,
  repeatUntil,
} from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";

interface FinishedRun {
  readonly exitCode: number | undefined;
  readonly verdict: RunVerdict & { readonly dir: string };
}

/** Repeats the run with other seeds until it has the wanted result. */
async function runUntil(
  wanted: (ended: CommandResult) => boolean,
  flags: readonly string[],
): Promise<FinishedRun> {
  const out = freshDir();
  const common = ["run", "--nodes", "3", ...flags, "--out", out, "--json"];
  const run = await repeatUntil(
    wanted,
    async (seed) => askKvtest([...common, "--seed", String(seed)]),
    4,
  );
  expect(listProcesses(out)).toEqual([]);
  return { exitCode: run.exitCode, verdict: JSON.parse(run.stdout) as FinishedRun["verdict"] };
}

const detailsOf = ({ verdicts }: RunVerdict) =>
  verdicts.find(({ checker }) => checker === "isolation")?.details as IsolationDetails;

test("serializable list-append is valid under partition and kill, and kvtest check agrees", async () => {
  const { exitCode, verdict } = await runUntil(isDecided, [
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

test("snapshot isolation allows write skew, which violates only serializability", async () => {
  const flags = [
    "--workload",
    "list-append",
    "--set",
    "isolation=snapshot-isolation",
    "--time-limit",
    "3",
  ];
  const { exitCode, verdict } = await runUntil(isInvalid, [
    ...flags,
    "--expect",
    "strict-serializable",
  ]);
  expect([exitCode, verdict.status]).toEqual([1, "invalid"]);
  // The cycle of a write skew sometimes includes a real-time dependency.
  const skews = detailsOf(verdict).anomalyTypes;
  expect([skews.length > 0, skews.filter((type) => !type.startsWith("G2-item"))]).toEqual([
    true,
    [],
  ]);
  const { verdict: expected } = await runUntil(isDecided, flags);
  expect([expected.status, expected.because]).toEqual(["valid", expected.because]);
});

test("the bank total changes under read committed, but not under serializable", async () => {
  const bank = ["--workload", "bank", "--time-limit", "2"];
  expect(
    await runUntil(isInvalid, [...bank, "--set", "isolation=read-committed", "--expect", "bank"]),
  ).toMatchObject({
    exitCode: 1,
    verdict: { because: expect.stringContaining("Money appeared or vanished") },
  });
  expect(await runUntil(isDecided, bank)).toMatchObject({ exitCode: 0 });
});
