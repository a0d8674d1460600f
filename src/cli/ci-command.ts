/**
 * `kvtest ci` runs a suite of tests in CI.
 *
 * A test may consist of trials, each of which is one situation, such as "all nodes killed". The
 * baseline is the trial without faults. With `--shard k/n`, n machines divide the tests and their
 * trials among themselves.
 */

import { appendFileSync, mkdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { Command } from "commander";
import { SUITE_FILES } from "../config/read-file.js";
import { createPlan } from "../config/choose-plan.js";
import { requirePlan } from "../config/resolve-test.js";
import { requireResourcesOfAll } from "../harness/requirements.js";
import { loadSuite, formatSuiteCommand, type SuiteTest, type Suite } from "../config/suite.js";
import { type Trial, dropRepeated } from "../core/trial.js";
import { duration, integer, parseValue } from "../option.js";
import { createDirectory, formatRunId, writeOutput } from "../directory/create-run.js";
import { CLUSTERS_DIR } from "../directory/files.js";
import type { Part } from "../batch/campaign/campaign-file.js";
import { readPart } from "../batch/campaign/campaign-part.js";
import { divideScripts } from "../batch/ci/divide-scripts.js";
import { judgeSuite } from "../batch/ci/policy.js";
import { formatAnnotations, formatSummary } from "../batch/ci/github.js";
import { formatJunit } from "../batch/ci/junit.js";
import {
  canShareTrials,
  describeFailure,
  runSuite,
  type SelectedTest,
  type TestResult,
} from "../batch/ci/run-suite.js";
import { writeSuitePage } from "../batch/ci/suite-page.js";
import { formatShrunk, formatSuiteNotes, formatTestResult } from "./ci-text.js";
import { EXIT, exitCodeOf, UsageError, warn } from "./exit.js";
import { allowOnly } from "./given-options.js";
import { ProgressLine } from "./progress-line.js";
import { describeReruns, describeTrials } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { findSuiteFile } from "../config/read-file.js";
import { recordInput, requireNoInput } from "../core/inputs.js";
import { readTerminalStyle } from "./verdict-text.js";
import { describeRunError } from "../harness/worker.js";

interface Flags {
  readonly out: string;
  readonly only?: string;
  readonly runs: string;
  readonly for: string;
  readonly jobs?: string;
  readonly shard?: string;
  readonly failFast?: boolean;
  readonly list?: boolean;
  readonly junit?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly verbose?: boolean;
  readonly seed?: string;
}

export function ciCommand(): Command {
  return new Command()
    .argument(
      "[suite]",
      `suite file, or a directory with ${SUITE_FILES[0]} or ${SUITE_FILES[4]} (default: .)`,
    )
    .option(
      "--only <text>",
      "run only the test or trial with this name, or all whose names contain this text",
    )
    .option("--for <time>", "how long each test tries further walks", "1m")
    .option("--runs <n>", "run every test n times", "1")
    .option(
      "--jobs <n>",
      "clusters that share the trials of a test (default: as many as the machine has room for)",
    )
    .option(
      "--shard <k/n>",
      "run part k of n, such as 1/3, to spread the tests and trials over machines",
    )
    .option("--fail-fast", "stop at the first violation, and skip the remaining tests")
    .option("--list", "list the tests and their trials, and run nothing")
    .option("--seed <n>", "seed for tests without one of their own, or of the only selected test")
    .option("--junit <file>", "write the results as JUnit XML")
    .option("--verbose", "print every phase and fault, and the details of tests that pass")
    .option("--json", "print the results as JSON")
    .option("--quiet", "print no progress")
    .option("--out <dir>", "directory for the results", "runs")
    .addHelpText(
      "after",
      `
Examples:
  kvtest ci
  kvtest ci kvtest.config.yaml --junit kvtest.xml
  kvtest ci --only "all nodes killed" --json
  kvtest ci --shard 1/3 --fail-fast

In GitHub Actions, failures become annotations and the results a job summary.
Exit codes: 0 all tests passed, 1 a test failed, 2 a verdict is unknown`,
    )
    .action(async (file: string | undefined, flags: Flags, command: Command) => {
      allowOnly(command, "list", ["only", "shard"]);
      // A mistake in the options is written to the JUnit file before the suite has been read.
      // Recording the suite as an input now keeps --junit from overwriting it.
      recordInput(findSuiteFile(file ?? ".") ?? "");
      const results: TestResult[] = [];
      try {
        process.exitCode = await runCi(file, flags, results);
      } catch (error) {
        if (flags.list !== true) {
          writeFiles([...results, describeFailure(describeRunError(error))], file ?? ".", flags);
        }
        throw error;
      }
    });
}

const INTERRUPTED = "kvtest was interrupted before this test ended";

/**
 * Runs the suite and returns the exit code. Each result is appended to `ended` at once, so that the
 * caller has the results so far even if this function throws.
 */
async function runCi(path: string | undefined, flags: Flags, ended: TestResult[]): Promise<number> {
  const startedAt = new Date();
  const seed = parseSeed(flags.seed);
  const suite = await loadSuite(path, seed);
  requireNoInput(flags.junit);
  const { file } = suite;
  const { repeat, part, jobs, forMs } = parseSelection(flags);

  const allTests = suite.tests.map((test, index) => ({ index, test }));
  const named = withFlags(selectTests(allTests, flags.only), flags);
  if (named.length === 0) {
    const names = suite.tests.flatMap((test) => [test.name, ...listTrials(test)]).join(", ");
    throw new UsageError("no test selected:", [
      `no test contains --only "${flags.only}" (expected part of: ${names})`,
    ]);
  }
  const tests = selectPart(named, part);
  if (tests.length === 0) {
    throw new UsageError("no test selected:", [
      `--shard ${flags.shard}: no test or trial is left for this part (use fewer parts)`,
    ]);
  }

  if (flags.list === true) {
    for (const selected of tests) {
      const trials = listWantedTrials(selected).map((name) => `  ${name}`);
      process.stdout.write(`${[selected.test.name, ...trials].join("\n")}\n`);
    }
    return EXIT.valid;
  }

  const quiet = flags.quiet === true || flags.json === true;
  const shutdown = handleShutdown((name) => {
    if (!quiet) {
      process.stderr.write(
        `\n${name}: stopping the runs in progress (repeat to exit immediately)\n`,
      );
    }
  });
  const style = readTerminalStyle();
  const progressLine = new ProgressLine(quiet, flags.verbose);
  const command = (test: SuiteTest, testSeed = test.planned.test.seed): string =>
    `${formatSuiteCommand({ file, test: test.name })} --seed ${testSeed}`;

  const runs = tests.flatMap((test) =>
    Array.from({ length: repeat * test.test.runs }, (_, repetition) =>
      withSeedOfRepetition(test, repetition),
    ),
  );

  // The runs end in their order, so those after the last result are unfinished.
  const listUnfinished = (): readonly SuiteTest[] =>
    runs.slice(ended.length).map(({ test }) => test);
  // The trials that have not ended, by the place of their test in `runs`.
  const remaining = runs.map(listWantedTrials);
  const listRemainingTrials = (): readonly string[] =>
    runs.flatMap(({ test }, i) => remaining[i]!.map((trial) => `${test.name}: ${trial}`));
  const listAsInterrupted = (): readonly TestResult[] => [
    ...ended,
    ...listUnfinished().map((test) => describeFailure(INTERRUPTED, test.name, command(test))),
  ];
  // A test asks for several runs so that its defect shows once. More would only repeat its story.
  const dropFurtherRuns = ({ index }: TestResult): void => {
    const count = runs.slice(ended.length).filter((run) => run.index === index).length;
    runs.splice(ended.length, count);
    remaining.splice(ended.length, count);
  };
  // If kvtest is killed, the JUnit file must not still show an earlier pass.
  const writeUnfinishedJunit = (): void =>
    writeJunit(listAsInterrupted(), file, flags, listRemainingTrials());

  try {
    await requireResourcesOfAll(
      tests.map(({ test }) => test.planned),
      (text) => progressLine.note(text),
    );
    const dir = join(flags.out, createDirectory(flags.out, formatRunId(startedAt, ["suite"])));
    const results = await runSuite({
      tests: runs,
      failFast: flags.failFast === true,
      file,
      out: flags.out,
      signal: shutdown.signal,
      jobs,
      forMs,
      clustersDir: join(dir, CLUSTERS_DIR),
      onProgress: (progress) => {
        progressLine.summarize(describeTrials(progress));
        // A trial that was cut short has ended too, but has not tested what it should.
        if (shutdown.signal.aborted) return;
        remaining[ended.length] = progress.remaining;
        writeUnfinishedJunit();
      },
      runObserver: progressLine.observe(shutdown),
      observer: {
        begin: (test, index, attempt) => {
          writeUnfinishedJunit();
          progressLine.summarize(null);
          if (!quiet) {
            const retry = attempt > 1 ? `, attempt ${attempt}` : "";
            process.stderr.write(
              `\n${test.name} (test ${index + 1} of ${suite.tests.length}${retry})\n`,
            );
          }
        },
        shrinking: (progress) => progressLine.summarize(describeReruns(progress)),
        shrunk: (shrunk) => {
          if (flags.json !== true) process.stdout.write(`${formatShrunk(shrunk)}\n`);
        },
        end: (result) => {
          if (!shutdown.signal.aborted) remaining[ended.length] = [];
          ended.push(result);
          if (result.outcome === "fail" && repeat === 1) dropFurtherRuns(result);
          writeUnfinishedJunit();
          if (flags.json !== true) {
            process.stdout.write(`${formatTestResult(result, style, flags.verbose)}\n`);
          }
        },
      },
      command,
    });

    const skippedCount = selectPart(allTests, part).filter(
      ({ index }) => !results.some((result) => result.index === index),
    ).length;
    const interrupted = shutdown.signal.aborted;
    const unfinished = listUnfinished().map(({ name }) => name);
    // A CI server shows skipped tests as green, which is right only if another test has failed.
    if (interrupted) writeFiles(listAsInterrupted(), file, flags, listRemainingTrials());
    else writeFiles(results, file, flags, unfinished);

    const page = writeSuitePage(
      dir,
      { file, startedAt, seed, tests, results, interrupted },
      { warning: warn },
    );
    report(results, { flags, suite, interrupted, seed, skipped: skippedCount, page });
    return exitCodeOf(judgeSuite(results, interrupted));
  } finally {
    shutdown.release();
  }
}

/** A test with its position in the suite. */
type Indexed = Omit<SelectedTest, "isWanted">;

/**
 * Selects the tests and trials of this part. Every part has walks of its own, and scripts of about
 * the same length. Tests that cannot be divided go to the parts in turn.
 *
 * Scripts are divided by family, such as all trials that kill one node. Their names would not do: a
 * trial is named after a node or after a role, depending on whether the cluster turns out to have a
 * leader.
 */
function selectPart(tests: readonly Indexed[], part: Part): readonly SelectedTest[] {
  return tests.flatMap(({ index, test }) => {
    const parts = Array.from({ length: part.count }, (_, i) => (index + i) % part.count);
    const arrange = canShareTrials(test.planned) ? createPlan(test.planned).arrange : undefined;
    const { partOf, hasWork } = divideScripts(arrange, parts);
    if (!hasWork(part.index)) return [];

    // The seed draws the walks.
    const seed = (test.planned.test.seed + part.index * SEEDS_PER_PART) % 2 ** 32;
    const isWanted = (trial: Trial): boolean => trial.isWalk ?? partOf(trial) === part.index;
    return { index, test: arrange ? withSeed(test, seed) : test, isWanted };
  });
}

/** Selects the tests that --only names. If --only matches no test, selects the matching trials. */
function selectTests(tests: readonly Indexed[], only: string | undefined): readonly Indexed[] {
  const exact = tests.filter(({ test }) => test.name === only);
  const named =
    exact.length > 0
      ? exact
      : tests.filter(({ test }) => only === undefined || test.name.includes(only));
  if (named.length > 0 || only === undefined) return named;

  return tests.flatMap(({ index, test }) => {
    // Some trials are planned only after the baseline has found a leader. If no known trial
    // matches, --only may name such a trial, so the trials are planned for an assumed leader.
    const known = listTrials(test);
    const mayNeedLeader = known.length > 0 && !known.some((name) => name.includes(only));
    const names = mayNeedLeader
      ? createPlan(test.planned).arrange!({ leader: "leader" }).trials.map(({ name }) => name)
      : known;
    const trials = names.includes(only) ? [only] : names.filter((name) => name.includes(only));
    if (trials.length === 0) return [];

    const { loaded, test: spec } = test.planned;
    const planned = requirePlan({ ...loaded, options: { ...loaded.options, trials } }, spec.seed);
    return { index, test: { ...test, name: only, planned } };
  });
}

/** Lists the names of the trials of a test. A test without `trials` has none to list. */
const listTrials = (
  { planned }: SuiteTest,
  select = (trials: readonly Trial[]) => trials,
): readonly string[] =>
  planned.test.nemesis.trials === undefined
    ? []
    : [...new Set(select(createPlan(planned).known).map(({ name }) => name))].sort();

const listWantedTrials = ({ test, isWanted }: SelectedTest): readonly string[] =>
  listTrials(test, (trials) => dropRepeated(trials).filter(isWanted));

/**
 * If --only selects one test, --seed replaces the seed of that test. With the whole name of the test
 * this is the printed command that repeats a run, so there are no retries with other seeds.
 */
function withFlags(tests: readonly Indexed[], { seed, only }: Flags): readonly Indexed[] {
  if (seed === undefined || only === undefined || tests.length !== 1) return tests;

  const { index, test } = tests[0]!;
  const retries = only === test.name ? 0 : test.retries;
  return [{ index, test: { ...withSeed(test, parseSeed(seed)), retries } }];
}

/** Repetitions use other seeds, unless the suite sets the seed. */
const withSeedOfRepetition = (indexed: SelectedTest, repetition: number): SelectedTest => {
  const { test } = indexed;
  if (repetition === 0 || test.isSeeded) return indexed;
  const seed = (test.planned.test.seed + repetition * SEEDS_PER_REPETITION) % 2 ** 32;
  return { ...indexed, test: withSeed(test, seed) };
};

/** Replaces only the seed. The faults are drawn again when the test runs. */
const withSeed = (test: SuiteTest, seed: number): SuiteTest => ({
  ...test,
  planned: { ...test.planned, test: { ...test.planned.test, seed } },
});

/**
 * The distance between the seeds of two repetitions. It exceeds the retries of any test, so that no
 * retry has the seed of the next repetition.
 */
const SEEDS_PER_REPETITION = 101;
/** Likewise, this exceeds the seeds of all repetitions. */
const SEEDS_PER_PART = 1_000_003;

function parseSelection(flags: Flags) {
  const problems: string[] = [];
  const selection = {
    repeat: parseValue("--runs", flags.runs, integer({ min: 1, max: 1000 }), problems) ?? 1,
    // The part is not read from the environment, because a CI server that numbers its jobs may use
    // them for other things than this suite.
    part: readPart(flags.shard, {}, problems),
    forMs: parseValue("--for", flags.for, duration({ min: 0, max: 86_400 }, "s"), problems) ?? 0,
    jobs: parseValue("--jobs", flags.jobs, integer({ min: 1, max: 64 }), problems) ?? null,
  };
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  return selection;
}

function parseSeed(text: string | undefined): number {
  const seed = text === undefined ? Math.floor(Math.random() * 2 ** 32) : Number(text);
  if (Number.isInteger(seed) && seed >= 0 && seed < 2 ** 32 && text !== "") return seed;
  throw new UsageError("cannot run this suite:", [
    `--seed ${text}: expected an integer from 0 to ${2 ** 32 - 1}`,
  ]);
}

interface Reporting {
  readonly flags: Flags;
  readonly suite: Suite;
  readonly interrupted: boolean;
  readonly seed: number;
  readonly skipped: number;
  /** The path of the page, or null if it could not be written. */
  readonly page: string | null;
}

function writeJunit(
  results: readonly TestResult[],
  file: string,
  { junit }: Flags,
  skipped?: readonly string[],
): void {
  if (junit === undefined) return;
  mkdirSync(dirname(resolve(junit)), { recursive: true });
  writeOutput(junit, formatJunit(basename(file), results, skipped));
}

/** Writes the JUnit file, and the job summary of GitHub Actions, if they are asked for. */
function writeFiles(
  results: readonly TestResult[],
  file: string,
  flags: Flags,
  skipped?: readonly string[],
): void {
  writeJunit(results, file, flags, skipped);
  const summaryFile = process.env["GITHUB_STEP_SUMMARY"];
  if (summaryFile !== undefined && summaryFile !== "") {
    appendFileSync(summaryFile, formatSummary(basename(file), results));
  }
}

/** Prints the totals of the suite, and in GitHub Actions the annotations. */
function report(
  results: readonly TestResult[],
  { flags, suite, interrupted, seed, skipped, page }: Reporting,
): void {
  const countOutcome = (outcome: TestResult["outcome"]): number =>
    results.filter((result) => result.outcome === outcome).length;
  const flaky = results.filter(({ flaky }) => flaky).length;

  if (flags.json === true) {
    const json = {
      format: 1,
      suite: suite.file,
      page,
      seed,
      interrupted,
      passed: countOutcome("pass"),
      failed: countOutcome("fail"),
      unknown: countOutcome("unknown"),
      skipped,
      flaky,
      results,
    };
    process.stdout.write(`${JSON.stringify(json)}\n`);
  } else {
    const parts = [`${countOutcome("pass")} passed${flaky > 0 ? ` (${flaky} flaky)` : ""}`];
    if (countOutcome("fail") > 0) parts.push(`${countOutcome("fail")} failed`);
    if (countOutcome("unknown") > 0) parts.push(`${countOutcome("unknown")} unknown`);
    if (skipped > 0) parts.push(`${skipped} ${interrupted ? "not finished" : "skipped"}`);
    const total = `${interrupted ? "interrupted: " : ""}${parts.join(", ")} (seed ${seed})`;
    process.stdout.write(
      ["", ...formatSuiteNotes(results, page, readTerminalStyle(), flags.verbose), total, ""].join(
        "\n",
      ),
    );
  }

  if (process.env["GITHUB_ACTIONS"] !== "true") return;
  // With --json, annotations go to stderr. GitHub's runner reads both streams.
  const stream = flags.json === true ? process.stderr : process.stdout;
  for (const line of formatAnnotations(results, suite)) stream.write(`${line}\n`);
}
