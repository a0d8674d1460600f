/**
 * `kvtest campaign --bisect GOOD..BAD`: finds the commit that introduced a known failure, for databases that a suite starts
 * from their working tree. Each commit is checked out into a separate folder, so the working tree does not change.
 */

import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { promisify } from "node:util";
import { execa } from "execa";
import { errorMessage } from "../../checker/base/text.js";
import type { KnownFailure } from "./campaign-file.js";
import { withRunner } from "./runner.js";
import { UsageError } from "../core/usage-error.js";

export interface BisectOptions {
  /** "GOOD..BAD", as for git. */
  readonly range: string;
  /** Shell command that builds the database in a fresh checkout; null: none is needed. */
  readonly build: string | null;
  readonly suite: string;
  /** Failures of the same test and checker. */
  readonly failures: readonly [KnownFailure, ...KnownFailure[]];
  /** Runs without the failure after which a commit counts as good. */
  readonly runs: number;
  readonly signal: AbortSignal;
  readonly log: (text: string) => void;
}

/** Returns the first bad commit with its subject; null: interrupted. */
export async function bisect(options: BisectOptions): Promise<string | null> {
  const { range, log, signal } = options;
  const [good, bad, ...more] = range.split("..");
  if (!good || !bad || more.length > 0)
    throw new UsageError("invalid options:", [`invalid value for --bisect: "${range}" (expected GOOD..BAD)`]);
  const commits = (await git("rev-list", "--reverse", "--first-parent", `${good}..${bad}`)).split("\n").filter(Boolean);
  if (commits.length === 0) throw new UsageError("invalid options:", [`--bisect ${range}: no commits in this range`]);
  const check = async (commit: string): Promise<boolean | null> => {
    const isBad = await showsFailure(commit, options);
    if (isBad !== null) log(`  ${await describe(commit)}: ${isBad ? "fails" : "good"}`);
    return isBad;
  };
  // Otherwise the search would name some commit although the failure is older, or too rare for so few runs.
  const ends = [await check(good), signal.aborted ? null : await check(bad)];
  if (ends.includes(null)) return null;
  if (ends[0] === true) throw new UsageError("cannot bisect:", [`${good} has the failure too`]);
  if (ends[1] === false)
    throw new UsageError("cannot bisect:", [`${bad} did not fail in ${options.runs} runs: raise --runs`]);
  // Everything before `low` is good, and `high` is bad.
  let [low, high] = [0, commits.length - 1];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const isBad = await check(commits[middle] ?? bad);
    if (isBad === null) return null;
    if (isBad) high = middle;
    else low = middle + 1;
  }
  return describe(commits[low] ?? bad);
}

async function git(...args: readonly string[]): Promise<string> {
  try {
    return (await promisify(execFile)("git", args)).stdout.trim();
  } catch (error) {
    throw new UsageError("cannot bisect:", [errorMessage(error).trim()]);
  }
}

const describe = (commit: string): Promise<string> => git("log", "-1", "--format=%h %s", commit);

/** Whether a run of this commit shows the failure; null: interrupted. */
async function showsFailure(commit: string, options: BisectOptions): Promise<boolean | null> {
  const { build, suite, failures, runs, signal } = options;
  const out = mkdtempSync(join(tmpdir(), "kvtest-bisect-"));
  const tree = join(out, "tree");
  try {
    await git("worktree", "add", "--detach", tree, commit);
    if (build !== null) {
      const built = await execa({ shell: true, cwd: tree, reject: false, all: true, cancelSignal: signal })`${build}`;
      if (built.failed && !signal.aborted)
        throw new UsageError("cannot bisect:", [
          `${build} failed for ${commit}: ${built.all.trim().split("\n").at(-1)}`,
        ]);
    }
    const root = await git("rev-parse", "--show-toplevel");
    const file = join(tree, relative(realpathSync(root), realpathSync(resolve(suite))));
    if (!existsSync(file)) throw new UsageError("cannot bisect:", [`${commit} has no ${suite}`]);
    let isConfirmed = false;
    for (let run = 0; run < runs; run++) {
      if (signal.aborted) return null;
      const { test, checker, seed } = failures[run % failures.length] ?? failures[0];
      const args = [
        "ci",
        file,
        "--only",
        test,
        "--retries",
        "0",
        "--seed",
        String(seed + Math.floor(run / failures.length)),
      ];
      const ended = await withRunner({ label: out, jobs: 1, signal }, (start) =>
        start({ args: [...args, "--out", join(out, "runs")] }, "outcome"),
      );
      if (ended === null) return null;
      if (ended.result === null) throw new UsageError("cannot bisect:", [`${commit}: ${ended.error}`]);
      if (ended.result.violations.some((found) => found.checker === checker)) return true;
      if (ended.result.status === "valid") isConfirmed = true;
    }
    if (isConfirmed) return false;
    throw new UsageError("cannot bisect:", [`${commit}: no run was valid, and none showed the failure`]);
  } finally {
    if (existsSync(tree)) await git("worktree", "remove", "--force", tree);
    rmSync(out, { recursive: true, force: true });
  }
}
