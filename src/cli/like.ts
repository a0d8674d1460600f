/** Reads the argument of `--like`, and the test that it names. */

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { loadRecordedTest, readRecordedTest } from "../config/recorded.js";
import { compareCommits } from "../core/commit.js";
import type { GivenOptions } from "../core/option.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { SIGNATURE_FORM } from "../result/diagnosis/signature.js";
import { readCommit } from "../result/directory/checkout.js";
import { RUN_FILES } from "../result/directory/files.js";
import { readConfig } from "../result/directory/run-directory.js";
import { UsageError, warn } from "./exit.js";

/** `--like RUN/NAME` means the defect with this name in that run. Its folder may not exist yet. */
export function splitLike(path: string): { readonly dir: string; readonly signature?: string } {
  const isRun = (dir: string): boolean => existsSync(join(dir, RUN_FILES.config));
  const isDefect = !isRun(path) && isRun(dirname(path)) && SIGNATURE_FORM.test(basename(path));
  return isDefect ? { dir: dirname(path), signature: basename(path) } : { dir: path };
}

/** Resolves the test that is recorded in the run directory `dir`, for --like. */
export async function planRepetition(
  dir: string,
  db: string | undefined,
  options: GivenOptions,
): Promise<ResolvedTest> {
  const refuse = (problems: readonly string[]) =>
    new UsageError("cannot repeat this run:", problems);
  const recorded = readRecordedTest(dir);
  if (!recorded.ok) throw refuse(recorded.problems);

  const onHosts = recorded.value.test.network === "hosts";
  const unused = onHosts ? [] : ["hosts", "via"].filter((name) => name in options);
  if (unused.length > 0) {
    throw refuse(unused.map((name) => `--${name} has no effect on the test in ${dir}`));
  }

  const resolved = await loadRecordedTest(recorded.value, db, options);
  if (!resolved.ok) throw refuse(resolved.problems);

  const config = readConfig(dir);
  const difference = config.ok ? compareCommits(config.value.commit, readCommit()) : null;
  if (difference !== null) warn(`${dir} ${difference}`);
  return resolved.value;
}
