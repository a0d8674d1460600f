/** The library's forms of `kvtest run` and `kvtest report`. */

import { dirname, join } from "node:path";
import { type NamedResults, nameResults } from "../../checker/checks.js";
import type { History } from "../../checker/history/operation.js";
import type { RunVerdict } from "../../checker/judge.js";
import type { Validity } from "../../checker/verdict.js";
import { loadTest, reportUnusedFields } from "../config/load.js";
import type { DatabaseName } from "../config/names.js";
import { withOptions } from "../config/options.js";
import { resolveTest } from "../config/resolve-test.js";
import type { Test } from "../config/test.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { RunConfig } from "../core/test-spec.js";
import { requireValue } from "../core/usage-error.js";
import { type Defect, listDefects } from "../result/diagnosis/defects.js";
import { addFindings } from "../result/diagnosis/diagnosis-text.js";
import { scoreVerdict } from "../result/diagnosis/scorecard.js";
import { type Diagnosis, diagnose } from "../result/diagnosis/violations.js";
import { RUN_FILES } from "../result/directory/files.js";
import { readConfig, readMessages } from "../result/directory/run-directory.js";
import type { RunControls } from "../run/placement/run-controls.js";
import { runResolvedTest, SEED_VARIABLE } from "../run/placement/run-test.js";
import type { FinishedRun } from "../run/result.js";
import { makeCall } from "./calls.js";
import { type CallOptions, requireKnownOptions, requireObject, requireUnits } from "./options.js";
import { nameScores, type Scored } from "./scores.js";

/** What is known about a run that has been checked. */
interface CheckedRun extends NamedResults, Scored, Diagnosis {
  /** Valid is a pass, invalid has a proof against the database, and unknown lacks evidence. */
  readonly status: Validity;
  /** The reason for the status, for people. */
  readonly because: string;
  /** Its violations, grouped by their signatures, the most harmful first. */
  readonly defects: readonly Defect[];
  /** The results of all checkers, as in `verdict.json`. */
  readonly verdict: RunVerdict;
  /** The test with its seed and every default, as in `config.json`. */
  readonly config: RunConfig;
  /** The run directory. */
  readonly dir: string;
  /** The path of `report.html`. */
  readonly page: string;
}

/** The result of `runTest`. */
export interface RunResult
  extends CheckedRun,
    Pick<FinishedRun, "interrupted" | "warnings" | "rerun"> {}

/** How `runTest` runs a test. */
export interface RunTestOptions extends CallOptions {
  /** Ends the trials at the first violation. Default: false. */
  readonly failFast?: boolean;
  /** Which messages between the nodes are kept: those around a violation (default), all, or none. */
  readonly messages?: "around" | "all" | "none";
}

/**
 * Runs one test, as `kvtest run` does: starts the database, runs the workload while faults are
 * injected, checks the history, and writes the run directory. Resolves for every verdict, and leaves
 * no process behind.
 *
 * The nodes of a definition get private networks, without root. For that the test runs in a child
 * process, which cannot receive functions: export such a test from a file, and pass
 * `{ database: "./file.ts" }`. Otherwise `warnings` says what was lost.
 *
 * @param test the database, the workload, the faults, and the options of `kvtest run` in camel case
 * @param options where the run directory goes, and how the run is followed or stopped
 * @example
 * const result = await runTest({ database: "etcd", nemesis: ["partition"], timeLimit: "5s" });
 * expect([result.status, result.scores.fresh?.count]).toEqual(["valid", 0]);
 * @throws UsageError with all problems of the test or of this machine; an Error if the database does not start
 */
export function runTest<
  F extends string = never,
  Name extends string = DatabaseName,
  Faults extends string = string,
>(test: Test<F, Name, Faults>, options?: RunTestOptions): Promise<RunResult>;
/** @internal The command line has resolved its flags, or the test of `--like`. */
export function runTest(test: ResolvedTest, options: RunControls): Promise<RunResult & FinishedRun>;
export async function runTest(
  test: Test<string, string> | ResolvedTest,
  options: RunTestOptions = {},
): Promise<RunResult> {
  requireObject(test);
  const caller = "loaded" in test ? "command line" : "program";
  return makeCall(options, caller, async ({ observer, warnings, createSignal }) => {
    const resolved = "loaded" in test ? test : await readTest(test, options, observer.warning);
    const run = await runResolvedTest(resolved, { ...options, observer, signal: createSignal() });
    // Every file with a definition imports the library, and most run no test.
    const { updateIndex } = await import("../result/directory/update-index.js");
    updateIndex(dirname(run.dir), observer);
    return { ...run, ...describeVerdict(run), warnings: [...warnings] };
  });
}

/** @throws UsageError with all problems of the test */
async function readTest(
  test: Test<string, string>,
  options: RunTestOptions,
  warn: (text: string) => void,
): Promise<ResolvedTest> {
  requireKnownOptions(options, ["failFast", "messages"]);
  requireUnits(test);
  const loaded = requireValue(await loadTest(test, "."), "invalid test:");
  reportUnusedFields(loaded, warn);

  const seed = process.env[SEED_VARIABLE];
  return requireValue(resolveTest(withOptions(loaded, { seed })), "invalid test:");
}

/** The result of `inspectRun`. */
export interface InspectedRun extends CheckedRun {
  /** All operations and faults. Their times are in ns since the start of the run. */
  readonly history: History;
  /** What is odd about the directory, such as a history that has changed since the run. */
  readonly warnings: readonly string[];
}

/**
 * Reads a run directory and checks its history again, as `kvtest report` does. It executes no
 * code, so checkers of your own are unknown.
 *
 * @param dir the directory of one run, such as `dir` of a `RunResult`. Default: "runs/latest".
 * @param options `page` is a file that gets a new report. By default nothing is written.
 * @example
 * const { violations } = await inspectRun("runs/latest");
 * @throws UsageError if that is no run directory, or its files are invalid
 */
export async function inspectRun(
  dir: string = join("runs", "latest"),
  options: { readonly page?: string } = {},
): Promise<InspectedRun> {
  const warnings: string[] = [];
  // Every file with a definition imports the library, and most read no runs.
  const { checkPath } = await import("../result/check/check-path.js");
  const checked = await checkPath(dir, { verbose: true }, (text) => warnings.push(text));
  const config =
    checked.config ?? requireValue(readConfig(dir), `${dir} is not the directory of a run:`);

  const diagnosis = diagnose({ ...checked, messages: readMessages(dir) });
  const { violations, table } = diagnosis;
  const verdict = addFindings(checked.verdict, violations);
  const run = { dir, config, verdict, violations, table, history: checked.history, warnings };
  const { page } = options;
  if (page === undefined) return { ...run, ...describeVerdict(run) };

  const { writeReport } = await import("./write-report.js");
  await writeReport(page, dir, { ...checked, diagnosis });
  return { ...run, ...describeVerdict(run), page };
}

const describeVerdict = ({
  dir,
  verdict,
  ...run
}: Pick<CheckedRun, "dir" | "verdict" | "config" | "violations" | "table">) => ({
  defects: listDefects({ ...run, dir }),
  status: verdict.status,
  because: verdict.because,
  page: join(dir, RUN_FILES.report),
  ...nameResults(verdict.verdicts),
  ...nameScores(scoreVerdict(verdict)),
});
