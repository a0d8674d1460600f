/** Chooses the tests and trials of a suite that are to run, and their seeds. */

import { randomInt } from "node:crypto";
import { createPlan } from "../../config/choose-plan.js";
import { listSubjects, narrowSearch, narrowTest } from "../../config/further-tests.js";
import { loadSuite, type Suite, type SuiteTest } from "../../config/suite.js";
import { UsageError } from "../../core/usage-error.js";
import { duration, integer, parseValue } from "../../option.js";
import { findSeedOfPart, type Part, readWantedPart, WHOLE } from "../../search/part.js";
import { joinShares } from "../../search/subjects.js";
import type { SelectedTest } from "./run-tests.js";
import { findUnfinished } from "./suite-results.js";

/** The options of `kvtest ci` that say what runs. They have not been validated. */
export interface SelectionOptions {
  readonly only?: string;
  readonly runs?: string | number;
  readonly for?: string;
  readonly jobs?: string | number;
  readonly shard?: string;
  readonly seed?: string | number;
  readonly out?: string;
}

/** How long each search draws trials by default. */
export const WALKING_TIME = "1m";

/** What a suite or a campaign runs. */
export interface SelectedSuite {
  readonly suite: Suite;
  readonly seed: number;
  /** The tests that are selected, in all parts together. */
  readonly named: readonly SelectedTest[];
  /** Those of them that this part runs, each as often as it is to run. */
  readonly runs: readonly SelectedTest[];
  /** The tests that this part would run if all were selected. */
  readonly testsOfPart: readonly SelectedTest[];
  /** Whether a test that has failed still gets its further runs. */
  readonly repeatsFailed: boolean;
  readonly jobs: number | null;
  /** How long each search draws trials. */
  readonly forMs: number;
  /** Null if the work is not divided. A part continues its unfinished results. */
  readonly part: Part | null;
  /** The options that all parts must have in common, as words. */
  readonly options: readonly string[];
  /** The command line that repeats a campaign. A suite has one for each test. */
  readonly campaign?: string;
}

/**
 * Loads the suite in a file or a directory, and applies the options. Starts nothing.
 * @throws UsageError with all problems, or if no test is left
 */
export async function selectSuite(
  path: string | undefined,
  flags: SelectionOptions,
): Promise<SelectedSuite> {
  const { repeat, part, jobs, forMs } = parseSelection(flags);
  const unfinished = part && findUnfinished(flags.out ?? "runs", "suite", part);
  const seed = parseSeed(flags.seed ?? unfinished?.header.seed);
  const suite = await loadSuite(path, seed);

  const allTests = suite.tests.map((test, index) => ({
    index,
    test,
    seed: test.resolved.test.seed,
  }));
  const named = withFlags(selectTests(allTests, flags.only), flags);
  if (named.length === 0) {
    const names = suite.tests.flatMap((test) => [test.name, ...listTrials(test)]).join(", ");
    throw new UsageError("no test selected:", [
      `no test contains --only "${flags.only}" (expected part of: ${names})`,
    ]);
  }
  const tests = selectPart(named, part ?? WHOLE);
  if (tests.length === 0) {
    throw new UsageError("no test selected:", [
      `--shard ${flags.shard ?? "from the environment"}: no test is left for this part (use fewer parts)`,
    ]);
  }

  const runs = tests.flatMap((test) =>
    Array.from({ length: repeat * test.test.runs }, (_, repetition) =>
      withSeedOfRepetition(test, repetition),
    ),
  );

  const testsOfPart = selectPart(allTests, part ?? WHOLE);
  const options = ["--for", `${forMs}ms`, "--runs", String(repeat)];
  return {
    suite,
    seed,
    named,
    runs,
    testsOfPart,
    repeatsFailed: repeat > 1,
    jobs,
    forMs,
    part,
    options,
  };
}

/**
 * Selects the tests of this part. Every part runs each search, with a seed of its own. The other tests
 * go to the parts in turn.
 */
function selectPart(tests: readonly SelectedTest[], part: Part): readonly SelectedTest[] {
  return tests.flatMap((selected) => {
    const { index, test, seed } = selected;
    if (!test.resolved.test.nemesis.search) {
      return index % part.count === part.index ? selected : [];
    }
    return { ...selected, seed: findSeedOfPart(seed, part) };
  });
}

/**
 * Selects the tests that --only names. If it matches no test, it stands for `trials`: a mix of a
 * search, or the name of a trial.
 */
function selectTests(tests: readonly SelectedTest[], only?: string): readonly SelectedTest[] {
  const exact = tests.filter(({ test }) => test.name === only);
  const named =
    exact.length > 0
      ? exact
      : tests.filter(({ test }) => only === undefined || test.name.includes(only));
  if (named.length > 0 || only === undefined) return named;

  return tests.flatMap(({ index, test, seed }) => {
    const own = listTrials(test).filter((name) => name.includes(only));
    const resolved = test.resolved.test.nemesis.search
      ? narrowSearch(test.resolved, only, seed)
      : narrowTest(test.resolved, own, seed);
    return resolved === null ? [] : { index, seed, test: { ...test, name: only, resolved } };
  });
}

/** Lists the shares of a search, or the names of the trials that a test selects. */
export function listTrials({ resolved }: SuiteTest): readonly string[] {
  const { search, trials } = resolved.test.nemesis;
  if (search) return joinShares(listSubjects(resolved).subjects).map(({ name }) => name);
  return trials ? [...new Set(createPlan(resolved).known.map(({ name }) => name))].sort() : [];
}

/**
 * If --only selects one test, --seed replaces the seed of that test. With the whole name of the test
 * this is the printed command that repeats a run, so there are no retries with other seeds.
 */
function withFlags(
  tests: readonly SelectedTest[],
  { seed, only }: SelectionOptions,
): readonly SelectedTest[] {
  if (seed === undefined || only === undefined || tests.length !== 1) return tests;

  const { index, test } = tests[0]!;
  const retries = only === test.name ? 0 : test.retries;
  return [{ index, seed: parseSeed(seed), test: { ...test, retries } }];
}

/** Repetitions use other seeds, unless the suite sets the seed. */
const withSeedOfRepetition = (indexed: SelectedTest, repetition: number): SelectedTest => {
  const { test } = indexed;
  if (repetition === 0 || test.isSeeded) return indexed;
  const seed = (indexed.seed + repetition * SEEDS_PER_REPETITION) % 2 ** 32;
  return { ...indexed, seed };
};

/**
 * The distance between the seeds of two repetitions. It exceeds the retries of any test, so that no
 * retry has the seed of the next repetition.
 */
const SEEDS_PER_REPETITION = 101;

function parseSelection(flags: SelectionOptions) {
  const problems: string[] = [];
  const selection = {
    repeat: parseValue("--runs", flags.runs, integer({ min: 1, max: 1000 }), problems) ?? 1,
    part: readWantedPart(flags.shard, problems),
    forMs:
      parseValue(
        "--for",
        flags.for ?? WALKING_TIME,
        duration({ min: 0, max: 86_400 }, "s"),
        problems,
      ) ?? 0,
    jobs: parseValue("--jobs", flags.jobs, integer({ min: 1, max: 64 }), problems) ?? null,
  };
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  return selection;
}

function parseSeed(text: SelectionOptions["seed"]): number {
  const seed = text === undefined ? randomInt(2 ** 32) : Number(text);
  if (Number.isInteger(seed) && seed >= 0 && seed < 2 ** 32 && text !== "") return seed;
  throw new UsageError("cannot run this suite:", [
    `--seed ${text}: expected an integer from 0 to ${2 ** 32 - 1}`,
  ]);
}
