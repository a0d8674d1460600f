/** Runs the tests of a suite one after another and decides their outcomes. */

import type { RunVerdict } from "../../checker/judge.js";
import { type Validity, worstValidity } from "../../checker/verdict.js";
import { DefinitionError } from "../adapter/preflight.js";
import type { FaultSchedule } from "../config/config.js";
import type { SuiteTest } from "./definition.js";
import { run, type RunOptions } from "../run/run.js";
import type { ParseResult } from "../config/flags.js";
import { resolveFaultSchedule, type TestWithFaults } from "../spec/faults.js";
import { errorMessage } from "../../checker/base/text.js";

/** unknown: inconclusive, and the suite does not accept that as passed. */
export type TestOutcome = "pass" | "fail" | "unknown";

export interface Attempt {
  /** The run directory; null when the run failed. */
  readonly dir: string | null;
  readonly seed: number;
  /** Repeats this attempt. */
  readonly command: string;
  /** The verdict without the limits. */
  readonly verdict: Validity;
  readonly outcome: TestOutcome;
  readonly because: string;
  readonly tookMs: number;
}

export interface TestResult {
  readonly name: string;
  readonly index: number;
  readonly expected: "valid" | "invalid";
  readonly expect: readonly string[];
  /** Outcome of the last attempt. */
  readonly outcome: TestOutcome;
  readonly because: string;
  /** Whether it passed after an earlier attempt had not. */
  readonly flaky: boolean;
  /** All attempts, at least one. Only the last one can be conclusive. */
  readonly attempts: readonly Attempt[];
}

interface SuiteObserver {
  begin(test: SuiteTest, index: number, attempt: number): void;
  end(result: TestResult): void;
}

export interface RunSuiteOptions {
  /** `schedule`: that of an earlier run. Default: as the test and the seed of each attempt decide. */
  readonly tests: readonly { readonly index: number; readonly test: SuiteTest; readonly schedule?: FaultSchedule }[];
  /** The suite file as the user named it. */
  readonly file: string;
  /** The directory that files with faults are named from. */
  readonly cwd: string;
  /** Number of failed tests after which the remaining ones are skipped; null: all tests run. */
  readonly bail: number | null;
  readonly out: string;
  readonly version: string;
  readonly signal: AbortSignal;
  readonly observer: SuiteObserver;
  readonly onCluster: RunOptions["onCluster"];
  readonly runObserver: RunOptions["observer"];
  /** The command line that repeats the test. */
  readonly command: (test: SuiteTest, seed: number) => string;
}

/** Returns the completed results when the signal is aborted, or after `bail` failures. */
export async function runSuite(options: RunSuiteOptions): Promise<readonly TestResult[]> {
  const results: TestResult[] = [];
  for (const { index, test, schedule } of options.tests) {
    const attempts: Attempt[] = [];
    while (!options.signal.aborted) {
      options.observer.begin(test, index, attempts.length + 1);
      const attempt = await runAttempt({ test, schedule, earlier: attempts.length }, options);
      attempts.push(attempt);
      if (!shouldRetry(test, attempts)) break;
    }
    const last = attempts.at(-1);
    // Of an interrupted test, only a proven violation counts.
    if (last === undefined || (options.signal.aborted && (last.verdict !== "invalid" || last.outcome !== "fail")))
      break;
    const { outcome, because } = last;
    const flaky = outcome === "pass" && attempts.length > 1;
    const { name, expected } = test;
    const result: TestResult = {
      name,
      index,
      expected,
      expect: test.expect.map(({ text }) => text),
      outcome,
      because,
      flaky,
      attempts,
    };
    results.push(result);
    options.observer.end(result);
    if (options.bail !== null && results.filter((one) => one.outcome === "fail").length >= options.bail) break;
  }
  return results;
}

interface AttemptInput {
  readonly test: SuiteTest;
  readonly schedule: FaultSchedule | undefined;
  /** The number of previous attempts. */
  readonly earlier: number;
}

async function runAttempt({ test, schedule, earlier }: AttemptInput, options: RunSuiteOptions): Promise<Attempt> {
  const began = performance.now();
  // A retry uses another seed unless the suite sets one, since the same operations would likely be inconclusive again.
  const seed = test.isSeeded ? test.test.seed : (test.test.seed + earlier) % 2 ** 32;
  const took = (): number => Math.round(performance.now() - began);
  const command = options.command(test, seed);
  try {
    const seeded = { ...test.test, seed };
    const planned: ParseResult<TestWithFaults> =
      schedule === undefined
        ? resolveFaultSchedule(seeded, test.faults, options.cwd)
        : { ok: true, value: { test: seeded, schedule } };
    if (!planned.ok) throw new Error(planned.problems.join("; "));
    const { dir, verdict } = await run({
      ...planned.value,
      code: test.code,
      out: options.out,
      version: options.version,
      command,
      suite: { file: options.file, test: test.name },
      signal: options.signal,
      observer: options.runObserver,
      allowVacuous: test.allowVacuous,
      onCluster: options.onCluster,
    });
    const judged = decideOutcome(test, verdict);
    return { dir, seed, command, verdict: withoutLimits(verdict, test.test.limits), ...judged, tookMs: took() };
  } catch (error) {
    if (error instanceof DefinitionError) throw error;
    // For example, the database did not start. That refutes no claim, and no policy accepts it. The remaining tests still run.
    const because = `the run failed: ${errorMessage(error)}`;
    return { dir: null, seed, command, verdict: "unknown", outcome: "unknown", because, tookMs: took() };
  }
}

const withoutLimits = ({ verdicts, claims }: RunVerdict, limits: readonly string[] = []): Validity =>
  worstValidity(verdicts.filter(({ checker }) => claims.includes(checker) && !limits.includes(checker)));

/** Compares the verdict with the expected one. */
export function decideOutcome(
  test: Pick<SuiteTest, "expected" | "unknown">,
  { status, because }: Pick<RunVerdict, "status" | "because">,
): { readonly outcome: TestOutcome; readonly because: string } {
  if (status === "unknown") return { outcome: test.unknown === "pass" ? "pass" : "unknown", because };
  if (test.expected === "valid") return { outcome: status === "valid" ? "pass" : "fail", because };
  return status === "invalid"
    ? { outcome: "pass", because: `invalid, as expected: ${because}` }
    : { outcome: "fail", because: `expected invalid, and nothing was refuted: ${because}` };
}

/**
 * Whether to repeat the test. A proven violation is final. An unknown verdict may be decided by another run, and a limit may
 * have been missed because the machine was busy.
 */
export function shouldRetry(
  test: Pick<SuiteTest, "retries" | "unknown" | "expected">,
  attempts: readonly Attempt[],
): boolean {
  const last = attempts.at(-1);
  if (last === undefined || last.outcome === "pass" || attempts.length > test.retries) return false;
  if (last.outcome === "unknown") return test.unknown === "retry";
  return test.expected === "valid" && last.dir !== null && last.verdict !== "invalid";
}
