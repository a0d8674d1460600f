/** Runs a test from a program. */

import { readFileSync } from "node:fs";
import { relative, resolve } from "node:path";
import { packageFile } from "../../nemesis/host/package-file.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { RunFlags } from "../config/flags.js";
import { UsageError } from "../core/usage-error.js";
import type { TestCode } from "../run/database.js";
import { type RunObserver, SILENT_OBSERVER } from "../run/observer.js";
import { run, type RunResult } from "../run/run.js";
import { resolveFaultSchedule, type TestWithFaults } from "./faults.js";
import { hasCustomParts, planTest, readTest, type Test, type TestSource } from "./test.js";

/** How `runTest` runs a test. None of this changes what is tested. */
export interface RunTestOptions {
  /** The directory that gets the run directory. Default: "runs". */
  readonly out?: string;
  /** When aborted, the run reverts its faults and checks what was recorded. It is then never valid. */
  readonly signal?: AbortSignal;
  /** Receives the progress. Default: nothing is printed. */
  readonly observer?: Partial<RunObserver>;
}

/**
 * Starts the database, runs the workload while faults are injected, checks the history, and writes the run directory with its
 * report. Resolves for every verdict; afterwards no process is left.
 *
 * @example
 * const result = await runTest({ database: "reference", nemesis: ["partition"], timeLimit: "5s" });
 * expect(result).toBeValid(); // or result.verdict.status === "valid"
 * @throws UsageError with all problems of the test; an Error if the database does not start
 */
export async function runTest<F extends string = never>(
  test: Test<F>,
  options: RunTestOptions = {},
): Promise<RunResult> {
  const { out = "runs", signal = new AbortController().signal, observer, ...unknown } = options;
  if (Object.keys(unknown).length > 0)
    throw new UsageError("invalid options:", [`${Object.keys(unknown).join(", ")}: expected out, signal or observer`]);
  // The names of the operations matter to the compiler only.
  const source = readTest(test as Test, resolve("."));
  if (!source.ok) throw new UsageError("invalid test:", source.problems);
  const resolved = resolveTest(source.value, {});
  const { database } = source.value;
  const isBuiltIn = database === null || ("isBuiltIn" in database && database.isBuiltIn);
  // Only the user knows which file exports the test.
  const file = isBuiltIn && !hasCustomParts(resolved.test) ? "" : " --db FILE-THAT-EXPORTS-THE-TEST";
  const { version } = JSON.parse(readFileSync(packageFile("package.json"), "utf8")) as { readonly version: string };
  return run({
    ...resolved,
    out,
    version,
    command: (dir) => `npx kvtest run --like ${quoteArgument(relative(".", dir))}${file}`,
    signal,
    observer: { ...SILENT_OBSERVER, ...observer },
  });
}

export interface ResolvedTest extends TestWithFaults {
  readonly code: TestCode;
  readonly allowVacuous: boolean;
}

/** Applies the options of `kvtest run`, and draws or reads the faults. @throws UsageError with all problems */
export function resolveTest(source: TestSource, given: RunFlags): ResolvedTest {
  const planned = planTest(source, given);
  if (!planned.ok) throw new UsageError("invalid options:", planned.problems);
  const { test, code, flags } = planned.value;
  const scheduled = resolveFaultSchedule(test, flags.faults ?? null);
  if (!scheduled.ok) throw new UsageError("invalid faults:", scheduled.problems);
  return { ...scheduled.value, code, allowVacuous: flags.allowVacuous === true };
}
