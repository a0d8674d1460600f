/** Runs the tests of a suite one after another and decides their outcomes. */

import { mkdirSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { formatCount } from "../../../checker/base/text.js";
import { findDetails } from "../../../checker/checks.js";
import { ifKnown, readRunRecord } from "../../../checker/run/run-record.js";
import { describeMissed, listMissed } from "../../../checker/run/situations.js";
import { judgeWithoutLimits } from "../../check/limits.js";
import { createPlan, listFaultNames } from "../../config/choose-plan.js";
import { readRecordedTest } from "../../config/recorded.js";
import { withSeed } from "../../config/resolve-test.js";
import type { SuiteTest } from "../../config/suite.js";
import { completeObserver, type RunObserver } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInCommand } from "../../core/secrets.js";
import { chooseCommand } from "../../core/test-spec.js";
import { requireValue, UsageError } from "../../core/usage-error.js";
import { formatFindings, formatTrialTable } from "../../diagnosis/diagnosis-text.js";
import {
  describeLoad,
  describeLogged,
  findReached,
  outlineVerdict,
} from "../../diagnosis/outline.js";
import { joinScorecards, scoreVerdict } from "../../diagnosis/scorecard.js";
import { joinTables, type TrialTable } from "../../diagnosis/trial-table.js";
import type { IllustratedViolation } from "../../diagnosis/violations.js";
import { updateLatestLink } from "../../directory/create-run.js";
import type { RunControls } from "../../harness/run-controls.js";
import { describeRunError } from "../../harness/worker.js";
import type { FinishedRun } from "../../run/result.js";
import { readRun } from "../evaluations.js";
import { limitJobs, type Runner, withRunner } from "../runner.js";
import { repeatViolation } from "../shrink/repeat-violation.js";
import type { RerunProgress } from "../shrink/reruns.js";
import { planMeasurement, stretchWalks } from "../shrink/stretch-walks.js";
import {
  type Attempt,
  countsIfInterrupted,
  decideOutcome,
  selectDeciding,
  shouldRetry,
  type TestOutcome,
} from "./policy.js";
import { type Sharing, shareTrials } from "./share-trials.js";

export interface TestResult {
  readonly name: string;
  readonly index: number;
  readonly expected: "valid" | "invalid";
  readonly expect: readonly string[];
  /** The outcome of the last attempt. */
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
  /** These two follow `end` if a walk of that test has failed and there is time to shrink it. */
  shrinking?(progress: RerunProgress): void;
  shrunk?(shrunk: NonNullable<Attempt["shrunk"]>): void;
}

export interface SelectedTest extends Pick<Sharing, "isWanted"> {
  /** The index of the test in the suite. */
  readonly index: number;
  readonly test: SuiteTest;
  /** The seed of the first attempt. */
  readonly seed: number;
}

export interface RunTestsOptions extends Pick<Sharing, "jobs" | "forMs" | "onProgress"> {
  /** Tests that have not begun may be taken out of this list meanwhile. */
  readonly tests: readonly SelectedTest[];
  /** The suite file as the user named it. */
  readonly file: string;
  /** Whether a run ends at its first violation, and the suite at its first failed test. */
  readonly failFast: boolean;
  readonly out: string;
  /** The folder in `out` for the clusters that share the trials of a test. */
  readonly clustersDir: string;
  readonly signal: AbortSignal;
  readonly observer: SuiteObserver;
  readonly runObserver: Partial<RunObserver>;
  /** The command line that repeats the test. */
  readonly command: (test: SuiteTest, seed: number) => string;
}

/**
 * Creates a result for a test that could not run to its end, or for a whole suite that could not
 * start, so that a CI server shows the failure.
 */
export function describeFailure(
  because: string,
  name = "kvtest ci",
  command = "npx kvtest ci",
): TestResult {
  const failure = { outcome: "unknown", because } as const;
  const attempt = {
    ...failure,
    dir: null,
    otherDirs: [],
    seed: 0,
    command: hideInCommand(command),
    verdict: "unknown",
    details: [],
    logged: [],
    tookMs: 0,
  } as const;
  return {
    ...failure,
    name,
    index: 0,
    expected: "valid",
    expect: [],
    flaky: false,
    attempts: [attempt],
  };
}

/** Returns the completed results when the signal is aborted, or after a failure with `failFast`. */
export const runTests = (options: RunTestsOptions): Promise<readonly TestResult[]> =>
  withRunner(
    { label: resolve(options.file), signal: options.signal, output: "inherit" },
    (runner) => runInTurn(runner, options),
  );

async function runInTurn(runner: Runner, options: RunTestsOptions): Promise<readonly TestResult[]> {
  const results: TestResult[] = [];
  const failoversMs = new Map<number, number>();
  for (const { index, test, seed, isWanted } of options.tests) {
    const attempts: Attempt[] = [];
    let leftMs = 0;
    const mayShrink =
      test.expected === "valid" && !options.failFast && !test.resolved.test.database.isAttached;
    const onFailedWalk = mayShrink ? (ms: number) => (leftMs = ms) : undefined;
    while (!options.signal.aborted) {
      options.observer.begin(test, index, attempts.length + 1);
      const attempt = await runAttempt(
        {
          runner,
          index,
          test,
          seed,
          isWanted,
          onFailedWalk,
          failoversMs,
          earlier: attempts.length,
        },
        options,
      );
      attempts.push(attempt);
      if (!shouldRetry(test, attempts)) break;
    }

    const last = attempts.at(-1);
    if (last === undefined || (options.signal.aborted && !countsIfInterrupted(last))) break;

    const { outcome, because } = last;
    const flaky = outcome === "pass" && attempts.length > 1;
    const { name, expected, expect } = test;
    const result: TestResult = { name, index, expected, expect, outcome, because, flaky, attempts };
    results.push(result);
    options.observer.end(result);
    if (options.failFast && outcome === "fail") break;

    const canShrink = leftMs > 0 && last.hasStory === true && !options.signal.aborted;
    const shrunk = canShrink ? await shrinkWalk(test, { ...last, leftMs }, options) : null;
    if (shrunk !== null) {
      attempts.splice(-1, 1, { ...last, shrunk });
      options.observer.shrunk?.(shrunk);
    }
  }
  return results;
}

/** Returns null if no walk has failed again in time. Whatever happens here, the test stays failed. */
async function shrinkWalk(
  { resolved }: SuiteTest,
  { dir, command, leftMs }: Attempt & { readonly leftMs: number },
  options: RunTestsOptions,
): Promise<NonNullable<Attempt["shrunk"]> | null> {
  const { warning, note } = completeObserver(options.runObserver);
  const overdue = new AbortController();
  const timer = setTimeout(() => overdue.abort(), leftMs);
  try {
    const { written, test } = requireValue(readRecordedTest(dir!), "cannot read the run:");
    const { story, shortest } = await repeatViolation({
      dir: dir!,
      resolved: { ...resolved, test: { ...resolved.test, seed: test.seed }, written },
      out: join(dirname(options.clustersDir), "reruns"),
      command,
      failFast: false,
      jobs: options.jobs,
      signal: AbortSignal.any([options.signal, overdue.signal]),
      onProgress: (progress) => options.observer.shrinking?.(progress),
      observer: { warning },
    });
    if (story.length > 0) return { story, dir: shortest!.hit.dir };

    note(
      "No shorter walk failed in the time that was left. The line to reproduce it tries for longer.",
    );
    return null;
  } catch (error) {
    warning(`the walk was not shrunk: ${describeRunError(error)}`);
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/** The width of the counterexamples in the details of an attempt. */
const DETAIL_COLUMNS = 90;

interface AttemptInput extends SelectedTest, Pick<Sharing, "onFailedWalk"> {
  readonly runner: Runner;
  /** The number of previous attempts. */
  readonly earlier: number;
  /** The failovers that tests with a written walk have measured, by the index of the test. */
  readonly failoversMs: Map<number, number>;
}

async function runAttempt(input: AttemptInput, options: RunTestsOptions): Promise<Attempt> {
  const { runner, test, isWanted, earlier, onFailedWalk } = input;
  const began = performance.now();
  // A retry uses another seed unless the suite sets one, since the same operations would likely be
  // inconclusive again.
  const seed = (input.seed + (test.isSeeded ? 0 : earlier)) % 2 ** 32;
  const took = (): number => Math.round(performance.now() - began);
  const command = hideInCommand(options.command(test, seed));

  try {
    const resolved = withSeed(test.resolved, seed);
    const {
      file,
      out,
      signal,
      failFast,
      runObserver: observer,
      jobs,
      forMs,
      clustersDir,
    } = options;
    let unfinished: readonly string[] = [];
    const onProgress: Sharing["onProgress"] = (progress) => {
      const { done, all } = progress;
      unfinished =
        done < all ? [`The test ended after ${done} of ${formatCount(all, "trial")}.`] : [];
      options.onProgress(progress);
    };

    const common = { out, command, suite: { file, test: test.name }, signal, failFast, observer };
    // What the nodes have logged counts even if the trials of their cluster are repeated later.
    const logged = new Set<string>();
    const run = async (variant: ResolvedTest, own?: RunControls): Promise<FinishedRun> => {
      const result = await runner.run(variant, { ...common, ...own });
      const sentence = describeLogged(result.verdict);
      if (sentence) logged.add(sentence);
      return result;
    };
    if (canShareTrials(resolved)) mkdirSync(clustersDir, { recursive: true });
    const runs = canShareTrials(resolved)
      ? await shareTrials((own) => run(resolved, { ...own, out: clustersDir }), {
          ...common,
          arrange: createPlan(resolved).arrange!,
          forMs,
          jobs: await limitJobs(resolved, jobs),
          canRestart: resolved.test.database.isAttached !== true,
          isWanted,
          onProgress,
          onFailedWalk,
        })
      : await runUndivided(resolved, run, input);

    const joined = joinRuns(input, runs);
    updateLatestLink(out, relative(out, joined.dir));
    return {
      ...joined,
      details: [...joined.details, ...unfinished],
      logged: [...logged],
      seed,
      tookMs: took(),
    };
  } catch (error) {
    // A mistake of the user, such as a definition that does not fit its store, ends the suite.
    if (error instanceof UsageError) throw error;

    // Another error, such as a database that did not start, refutes no expectation, but no policy
    // accepts it either. The remaining tests still run.
    const because = `the run failed: ${describeRunError(error)}`;
    return { ...describeFailure(because).attempts[0]!, seed, command, tookMs: took() };
  }
}

/**
 * Runs a test on one cluster. A written walk passes only with steps that outlast the failover, which
 * is measured once for all runs of the test.
 *
 * @throws Error if such a walk passes, and no failover can be measured
 */
async function runUndivided(
  resolved: ResolvedTest,
  run: (variant: ResolvedTest) => Promise<FinishedRun>,
  { index, failoversMs }: AttemptInput,
): Promise<readonly FinishedRun[]> {
  const trials = resolved.written ?? [];
  const measurement = planMeasurement(trials, resolved);
  if (measurement === null) return [await run(resolved)];

  const stretch = () => stretchWalks(trials, resolved, failoversMs.get(index) ?? 0);
  const walked = await run({ ...resolved, written: stretch() });
  if (walked.verdict.status !== "valid" || failoversMs.has(index)) return [walked];

  const measured = await run(measurement);
  if (measured.verdict.status !== "valid") return [walked, measured];

  const failoverMs =
    ifKnown(readRunRecord((await readRun(measured.dir)).history)?.failover)?.ms ?? null;
  if (failoverMs === null) {
    throw new Error("no failover could be measured, so the steps of the walk may be too short");
  }
  failoversMs.set(index, failoverMs);
  const written = stretch();
  return [written === trials ? walked : await run({ ...resolved, written }), measured];
}

/** The worst verdict decides. A defect that several clusters have found is described once. */
function joinRuns({ test, isWanted }: SelectedTest, runs: readonly FinishedRun[]) {
  // A violation in a walk comes first, because it has a story and can be shrunk.
  const hasStory = ({ violations }: FinishedRun): boolean => violations[0]?.story !== undefined;
  const worst = selectDeciding(runs).toSorted((a, b) => Number(hasStory(b)) - Number(hasStory(a)));
  const { dir, config, verdict } = worst[0]!;
  const because = [...new Set(worst.map((run) => run.verdict.because))].join(" ");
  const nameDefect = ({ symptom, violation }: IllustratedViolation): string =>
    symptom ?? violation.pattern;
  const violations = worst
    .flatMap((run) => run.violations)
    .filter((one, i, all) => all.findIndex((other) => nameDefect(other) === nameDefect(one)) === i);
  const table = joinTables(runs.map((run) => run.table));
  const outlines = worst.map((run) => outlineVerdict({ ...run, violations }));

  // If a planned situation was never reached, a pass would claim more than was tested.
  const reached = findReached(runs.map((run) => run.verdict));
  const { resolved } = test;
  const needsEffects =
    canShareTrials(resolved) &&
    verdict.expectedChecks.includes("tested") &&
    !resolved.database.writeSchedule;
  const unreached = describeMissed(listMissed(reached));
  const idle = needsEffects ? describeIdleKinds(runs, { test, isWanted }) : "";
  const missed =
    verdict.status === "valid" ? unreached || idle || describeUntestedPromises(resolved) : "";
  const status = missed === "" ? verdict.status : "unknown";

  return {
    dir,
    command: chooseCommand(config, judgeWithoutLimits(verdict)),
    hasStory: hasStory(worst[0]!),
    otherDirs: runs.map((run) => run.dir).filter((other) => other !== dir),
    verdict: missed === "" ? judgeWithoutLimits(verdict) : status,
    ...decideOutcome(test, { status, because: missed || because }),
    details: [
      ...formatFindings(violations, DETAIL_COLUMNS, true),
      ...formatTrialTable(status === "invalid" ? keepFailedTrials(table) : table),
    ],
    outline: {
      ...outlines[0]!,
      ...(missed !== "" && {
        title: "neither passed nor failed",
        reason: missed,
        nextStep: unreached
          ? ("a-situation-was-not-reached" as const)
          : ("a-fault-had-no-effect" as const),
      }),
      reached,
      scorecard: joinScorecards(runs.map((run) => scoreVerdict(run.verdict))),
      untested: outlines.flatMap(({ untested }) => untested),
      outcomes: describeLoad(runs.map((run) => run.verdict)),
    },
  };
}

/** Of clusters that share a plan, one must show an effect of each kind of fault that needs one. */
function describeIdleKinds(
  runs: readonly FinishedRun[],
  { test: { resolved }, isWanted }: Pick<SelectedTest, "test" | "isWanted">,
): string {
  // In walks an action may always meet an outage. It must succeed in the part that has its script.
  const { actions = [] } = resolved.database.support.faults;
  const scripts = createPlan(resolved).known.filter((trial) => !trial.isWalk && isWanted(trial));
  const optional = actions.filter((name) => !listFaultNames(scripts).includes(name));
  const faults = runs.flatMap(
    ({ verdict }) => findDetails(verdict.verdicts, "tested")?.faults ?? [],
  );
  const idle = faults.find(
    ({ f }) =>
      !optional.includes(f ?? "") && faults.every((one) => one.f !== f || one.effective === false),
  );
  return idle === undefined ? "" : `No ${idle.f} had an effect (${idle.evidence}).`;
}

/** A test of all trials must have each fault that the user's definition says the database survives. */
function describeUntestedPromises({ test, database }: ResolvedTest): string {
  const { omitted = [], trials = [] } = test.nemesis;
  const untested = omitted.find(({ what }) =>
    database.tolerance.survives?.some((one) => one === what),
  );
  if (untested === undefined || test.database.isBuiltIn || !trials.includes("all")) return "";
  return `The definition lists ${untested.what} under \`survives\`, but that was not tested: ${untested.why}.`;
}

/** Returns null if no trial is to blame, as when a limit of the whole run was missed. */
function keepFailedTrials(table: TrialTable | null): TrialTable | null {
  if (table === null) return null;

  const rows = table.rows.filter(({ cells }) =>
    cells.some(({ status }, i) => status === "invalid" && table.columns[i]!.isRequired),
  );
  return rows.length === 0 ? null : { ...table, rows };
}

/**
 * Whether several clusters may divide the trials of a test. A simulation must repeat itself exactly
 * and is quick anyway, and a limit is a statement about the whole run.
 */
export const canShareTrials = ({ test }: ResolvedTest): boolean =>
  test.nemesis.trials !== undefined && test.simulated !== true && test.limits === undefined;
