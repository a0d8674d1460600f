/** Chooses the tests and trials of a suite that are to run, and their seeds. */

import { randomInt } from "node:crypto";
import { kebabCase, pickBy } from "es-toolkit";
import { createPlan } from "../../config/choose-plan.js";
import { listSubjects, narrowSearch, narrowTest } from "../../config/further-tests.js";
import { type KeptWalk, readKeptWalks } from "../../config/kept-walks.js";
import { loadSuite, type Suite, type SuiteTest } from "../../config/suite.js";
import { spell } from "../../core/option.js";
import { quoteArgument } from "../../core/quote-argument.js";
import { UsageError } from "../../core/usage-error.js";
import { readSearchFlags, WALKING_TIME } from "../pool/flags.js";
import { type DrawnTests, joinShares } from "../pool/shares.js";
import { findSeedOfPart, type Part, readWantedPart, WHOLE } from "../record/parts.js";
import { findUnfinished } from "../record/results-file.js";

/** The options of `kvtest ci` that say what runs. They have not been validated. */
export interface SelectionOptions {
  readonly only?: string;
  readonly runs?: string | number;
  readonly for?: string;
  readonly jobs?: string | number;
  readonly shard?: string;
  readonly seed?: string | number;
  readonly out?: string;
  /** As in `kvtest run`. They override those of the suite. */
  readonly hosts?: string;
  readonly via?: string;
  readonly recoveryTimeout?: string;
}

export interface SelectedTest {
  /** The index of the test in the suite. */
  readonly index: number;
  readonly test: SuiteTest;
  /** The seed of the first attempt. */
  readonly seed: number;
  /** In a campaign, the tests that are drawn besides. */
  readonly drawn?: DrawnTests;
  /** In a gate, the walks that have failed before. Default: none. */
  readonly kept?: readonly KeptWalk[];
}

/** What a suite or a campaign runs. */
export interface SelectedSuite {
  readonly suite: Suite;
  readonly seed: number;
  /** The tests that are selected, in all parts together. */
  readonly named: readonly SelectedTest[];
  /** Those of them that this part runs, each as often as it is to run. */
  readonly runs: readonly SelectedTest[];
  /** How many tests this part would run if all were selected. */
  readonly count: number;
  /** Whether a test that has failed still gets its further runs. */
  readonly repeatsFailed: boolean;
  readonly jobs: number | null;
  /** How long each search draws trials. */
  readonly forMs: number;
  /** Whether that time is a limit. Default: what a pass needs goes on after it. */
  readonly isLimited?: boolean;
  /** Null if the work is not divided. A part continues its unfinished results. */
  readonly part: Part | null;
  /** The options that all parts must have in common, as words. */
  readonly options: readonly string[];
  /** The flags that override options of the suite, which a command needs to repeat a test. Default: none. */
  readonly overrides?: readonly string[];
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
  const problems: string[] = [];
  const {
    runs: repeat = 1,
    jobs,
    forMs = 0,
    ...given
  } = readSearchFlags({ ...flags, for: flags.for ?? WALKING_TIME }, problems);
  const part = readWantedPart(flags.shard, problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const unfinished = part && findUnfinished(flags.out ?? "runs", "suite", part);
  const seed = given.seed ?? unfinished?.header.seed ?? randomInt(2 ** 32);
  const { hosts, via, recoveryTimeout } = flags;
  const overrides = pickBy({ hosts, via, recoveryTimeout }, (value) => value !== undefined);
  const suite = await loadSuite(path, seed, overrides);

  const allTests = listTests(suite);
  const named = withFlags(selectTests(allTests, flags.only), given.seed, flags.only);
  if (named.length === 0) {
    const names = suite.tests.flatMap((test) => [test.name, ...listTrials(test)]).join(", ");
    throw new UsageError("no test selected:", [
      `no test contains ${spell("only")} "${flags.only}" (expected part of: ${names})`,
    ]);
  }
  const tests = selectPart(named, part ?? WHOLE);
  if (tests.length === 0) {
    throw new UsageError("no test selected:", [
      `${spell("shard")} ${flags.shard ?? "from the environment"}: no test is left for this part (use fewer parts)`,
    ]);
  }

  const runs = tests.flatMap((selected) =>
    Array.from({ length: repeat * selected.test.runs }, (_, repetition) => {
      // Repetitions use other seeds, unless the suite sets the seed.
      const distance = selected.test.isSeeded ? 0 : repetition * SEEDS_PER_REPETITION;
      return { ...selected, seed: (selected.seed + distance) % 2 ** 32 };
    }),
  );

  return {
    suite,
    seed,
    named,
    runs,
    count: selectPart(allTests, part ?? WHOLE).length,
    repeatsFailed: repeat > 1,
    jobs,
    forMs,
    isLimited: flags.for !== undefined && forMs > 0,
    part,
    options: [`--for ${forMs}ms --runs ${repeat}`],
    overrides: Object.entries(overrides).map(
      ([name, value]) => `--${kebabCase(name)} ${quoteArgument(value)}`,
    ),
  };
}

/** A search runs its kept walks itself. Those of any other test are a further test, which comes first. */
function listTests(suite: Suite): readonly SelectedTest[] {
  const walks = readKeptWalks(suite);
  const all = suite.tests.map((test, index) => ({
    index,
    test,
    seed: test.resolved.test.seed,
    kept: walks.filter(({ owner }) => owner === test),
  }));

  const isSearch = ({ test }: SelectedTest): boolean => test.resolved.test.nemesis.search === true;
  const further = all
    .filter((one) => one.kept.length > 0 && !isSearch(one))
    .map(({ test, seed, kept }, place) => ({
      index: all.length + place,
      test: { ...test, name: `the kept walks of ${test.name}`, runs: 1 },
      seed,
      kept,
    }));
  return [...further, ...all.map((one) => (isSearch(one) ? one : { ...one, kept: [] }))];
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
  seed?: number,
  only?: string,
): readonly SelectedTest[] {
  if (seed === undefined || only === undefined || tests.length !== 1) return tests;

  const { test } = tests[0]!;
  const retries = only === test.name ? 0 : test.retries;
  return [{ ...tests[0]!, seed, test: { ...test, retries } }];
}

/**
 * The distance between the seeds of two repetitions. It exceeds the retries of any test, so that no
 * retry has the seed of the next repetition.
 */
const SEEDS_PER_REPETITION = 101;
