/** The library's form of `kvtest ci`. */

import type { Excuse } from "../../checker/run/excuses.js";
import type { Validity } from "../../checker/verdict.js";
import type { Duration } from "../core/option.js";
import { UsageError } from "../core/usage-error.js";
import type { Defect, KnownResult, SuiteViolation } from "../result/diagnosis/defects.js";
import type { EndedSuite, SuiteDisplay } from "../search/gate/run-suite.js";
import type { SelectedSuite } from "../search/gate/select-tests.js";
import { listExcuses, listLogged, type TestResult } from "../search/gate/test-result.js";
import { makeCall } from "./calls.js";
import { type CallOptions, requireKnownOptions, requireUnits } from "./options.js";
import { nameScores, type Scored } from "./scores.js";

/** The options of `kvtest ci`. */
export interface RunSuiteOptions extends CallOptions {
  /** Runs only the test, mix or trial with this name, or all whose names contain this text. */
  readonly only?: string;
  /** The time limit of each search. Default: a minute, and on until every mix has had its turn. */
  readonly for?: Duration;
  /** How often every test runs. Default: 1. */
  readonly runs?: number;
  /** The clusters of a search. Default: as many as the machine has room for. */
  readonly jobs?: number;
  /** Runs one of several parts, such as "1/3". Default: all. */
  readonly shard?: `${number}/${number}`;
  /** The seed for tests without one of their own, from 0 to 2^32 - 1. Default: a random one. */
  readonly seed?: number;
  /** The remote hosts of all tests, such as "db-1,db-2,db-3". Default: as the suite says. */
  readonly hosts?: string;
  /** Opens a connection to the host {}. Default: as the suite says, or "ssh {}". */
  readonly via?: string;
  /** How long the database may take to serve again after a trial. Default: as the suite says. */
  readonly recoveryTimeout?: Duration;
  /** Stops at the first violation, and skips the remaining tests. Default: false. */
  readonly failFast?: boolean;
}

/** One test of a suite. Its scores are the sums of all clusters of its last attempt. */
export interface SuiteTestResult extends Scored {
  /** Its name in the suite. */
  readonly name: string;
  /** Whether its verdict is the one that the suite expects. */
  readonly outcome: "pass" | "fail" | "unknown";
  /** The reason for the outcome, for people. */
  readonly because: string;
  /** Whether it passed after an earlier attempt had not. */
  readonly flaky: boolean;
  /** Its defects, the most harmful first. One that several clusters have found is listed once. */
  readonly defects: readonly Defect[];
  /** The first violation of each of those. */
  readonly violations: readonly SuiteViolation[];
  /** The defects that the suite lists under `known`, with how often each has shown. They are not among `defects`. */
  readonly known: readonly KnownResult[];
  /** The crashes, wrong answers, hangs and answers that did not count in any attempt, by their reasons. */
  readonly excuses: readonly Excuse[];
  /** The stories of its defects, and failures in logs, as lines. */
  readonly details: readonly string[];
  /** Its run directories, for `inspectRun`. The first has the worst verdict. */
  readonly dirs: readonly string[];
  /** The command line that repeats it. */
  readonly command: string;
}

/** The result of `runSuite`. */
export interface SuiteResult {
  /** Valid if every test passed, invalid if one failed, and otherwise unknown. */
  readonly status: Validity;
  /** The tests that have ended, in their order. */
  readonly tests: readonly SuiteTestResult[];
  /** The seed from which those of the tests derive. */
  readonly seed: number;
  /** Whether the signal stopped the suite. */
  readonly interrupted: boolean;
  /** The path of the suite's page, or null if that could not be written. */
  readonly page: string | null;
  /** What went wrong without changing a verdict. */
  readonly warnings: readonly string[];
}

/**
 * Gates a store, as `kvtest ci` does. A suite without `tests` gets a search: many walks, on several
 * clusters at once, for about a minute. Resolves for every verdict.
 *
 * @param file a suite in YAML or TypeScript, or a directory with a `kvtest.config.*`. It must be a
 * file, because the processes of the clusters load it too. Default: the working directory.
 * @example
 * expect(await runSuite("kvtest.config.yaml", { for: "30s" })).toBeValid();
 * @throws UsageError with all problems of the suite, of the options or of this machine
 */
export function runSuite(file?: string, options?: RunSuiteOptions): Promise<SuiteResult>;
/** @internal The command line has selected the tests, and shows more of them than a result has. */
export function runSuite(
  selected: SelectedSuite,
  options: RunSuiteOptions,
  display: SuiteDisplay,
): Promise<SuiteResult & EndedSuite>;
export async function runSuite(
  suite: string | SelectedSuite = ".",
  options: RunSuiteOptions = {},
  display?: SuiteDisplay,
): Promise<SuiteResult> {
  const { out = "runs", failFast = false } = options;
  const caller = display ? "command line" : "program";
  return makeCall(options, caller, async ({ observer, warnings, createSignal }) => {
    const selected = display && typeof suite === "object" ? suite : await readSuite(suite, options);

    // Every file with a definition imports the library, and most need no suites.
    const { runSelectedSuite } = await import("../search/gate/run-suite.js");
    const ended = await runSelectedSuite(selected, {
      ...display,
      out,
      signal: createSignal(),
      failFast,
      observer,
    });
    const { status, results, seed, interrupted, page } = ended;
    return {
      ...(display && ended),
      status,
      tests: results.map(describeTest),
      seed,
      interrupted,
      page,
      warnings: [...warnings],
    };
  });
}

async function readSuite(file: unknown, options: RunSuiteOptions): Promise<SelectedSuite> {
  requireKnownOptions(options, [
    "only",
    "for",
    "runs",
    "jobs",
    "shard",
    "seed",
    "hosts",
    "via",
    "recoveryTimeout",
    "failFast",
  ]);
  requireUnits(options);
  if (typeof file !== "string") {
    throw new UsageError("invalid suite:", [
      `got a value of the type ${typeof file} (expected a path, such as "kvtest.config.yaml")`,
    ]);
  }

  const { selectSuite } = await import("../search/gate/select-tests.js");
  return selectSuite(file, options);
}

function describeTest({ name, outcome, because, flaky, attempts }: TestResult): SuiteTestResult {
  const { defects, violations, details, dir, otherDirs, command, outline } = attempts.at(-1)!;
  const dirs = dir === null ? [] : [dir, ...otherDirs];
  return {
    name,
    outcome,
    because,
    flaky,
    defects,
    violations,
    known: outline?.known ?? [],
    excuses: listExcuses(attempts),
    details: [...details, ...listLogged(attempts)],
    dirs,
    command,
    ...nameScores(outline?.scorecard ?? []),
  };
}
