/**
 * Runs kvtest once for each of its file system calls, and lets that call fail. The idea is that of
 * curl's torture tests.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect } from "vitest";
import { describeUndo } from "../../nemesis/heal.js";
import { readUndoJournal } from "../../nemesis/host/undo-journal.js";
import { listJournals } from "../../src/run/journals.js";
import { freshDir, listProcesses, program, repoRoot } from "../cli/kvtest.js";

const preload = join(repoRoot, "test/torture/fail-call.cjs");
const PARALLEL = 2;

interface FailedRun {
  readonly out: string;
  readonly exitCode: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
  /** Number of file system calls. */
  readonly calls: number;
}

async function runWithFailure(args: readonly string[], call: number): Promise<FailedRun> {
  const out = join(freshDir(), "runs");
  const command = ["--require", preload, program, ...args, "--out", out];
  const env = { KVTEST_FAIL_CALL: String(call) };
  const { exitCode, stdout, stderr } = await execa(process.execPath, command, {
    reject: false,
    env,
  });
  return {
    out,
    exitCode,
    stdout,
    stderr,
    calls: Number(/file system calls: (\d+)/.exec(stderr)?.[1] ?? 0),
  };
}

/**
 * Expects that every run with a failing call has the exit code of the run without failures, or 254,
 * and that no file is incomplete and no process is left. Returns the number of runs with and
 * without a verdict.
 */
export async function torture(
  args: readonly string[],
  exitCode: number,
): Promise<{ readonly withVerdict: number; readonly withoutVerdict: number }> {
  const undisturbed = await runWithFailure(args, 0);
  expect(undisturbed.exitCode, undisturbed.stderr).toBe(exitCode);
  const count = { withVerdict: 0, withoutVerdict: 0 };
  // On a busy machine, a real run may have too little time for a verdict.
  const allowed = [exitCode, 254, ...(args.includes("--simulate") ? [] : [2])];
  let next = 1;
  const worker = async (): Promise<void> => {
    for (let call = next++; call <= undisturbed.calls; call = next++) {
      const run = await runWithFailure(args, call);
      expect(allowed, run.stderr).toContain(run.exitCode);
      if (run.exitCode === exitCode) expect(run.stdout, run.stderr).toMatch(/^(IN)?VALID  /m);
      count[run.exitCode === exitCode ? "withVerdict" : "withoutVerdict"]++;
      expect(findDamage(run.out), run.stderr).toEqual([]);
      // The guardian of the nodes exits a moment after kvtest.
      await expect
        .poll(() => listProcesses(run.out), { timeout: 10_000, message: run.stderr })
        .toEqual([]);
    }
  };
  await Promise.all(Array.from({ length: PARALLEL }, worker));
  return count;
}

/** Files that are incomplete, and faults that were not reverted. */
function findDamage(out: string): readonly string[] {
  const runs = existsSync(out) ? readdirSync(out).filter((name) => /^\d/.test(name)) : [];
  return runs.flatMap((name) => {
    const dir = join(out, name);
    const files = readdirSync(dir);
    const damaged = files.filter((file) => file.endsWith(".part") || !isComplete(join(dir, file)));
    const missing = ["config.json", "faults.json"].filter((file) => !files.includes(file));
    return [...damaged, ...missing.map((file) => `no ${file}`), ...listOpenFaults(dir)];
  });
}

const listOpenFaults = (dir: string): readonly string[] =>
  listJournals(dir).flatMap((file) =>
    readUndoJournal(file).open.map(({ undo }) => describeUndo(undo)),
  );

function isComplete(file: string): boolean {
  if (!/\.jsonl?$/.test(file)) return true;
  const text = readFileSync(file, "utf8");
  const values = file.endsWith(".json") ? [text] : text.split("\n").slice(0, -1);
  try {
    for (const value of values) JSON.parse(value);
    return text === "" || text.endsWith("\n");
  } catch {
    return false;
  }
}
