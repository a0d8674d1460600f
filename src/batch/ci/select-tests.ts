/** Chooses the tests and trials of a suite that are to run, and their seeds. */

import { randomInt } from "node:crypto";
import { createPlan } from "../../config/choose-plan.js";
import { listSubjects } from "../../config/further-tests.js";
import { withOptions } from "../../config/options.js";
import { resolveTest } from "../../config/resolve-test.js";
import { loadSuite, type SuiteTest } from "../../config/suite.js";
import { UsageError } from "../../core/usage-error.js";
import { duration, integer, parseValue } from "../../option.js";
import { joinShares } from "../../search/subjects.js";
import type { Part } from "../campaign/campaign-file.js";
import { readPart } from "../campaign/campaign-part.js";
import type { SelectedTest } from "./run-tests.js";

/** The options of `kvtest ci` that say what runs. They have not been validated. */
export interface SelectionOptions {
  readonly only?: string;
  readonly runs?: string | number;
  readonly for?: string;
  readonly jobs?: string | number;
  readonly shard?: string;
  readonly seed?: string | number;
}

/** How long each search draws trials by default. */
export const WALKING_TIME = "1m";

export type SelectedSuite = Awaited<ReturnType<typeof selectSuite>>;

/**
 * Loads the suite in a file or a directory, and applies the options. Starts nothing.
 * @throws UsageError with all problems, or if no test is left
 */
export async function selectSuite(path: string | undefined, flags: SelectionOptions) {
  const seed = parseSeed(flags.seed);
  const suite = await loadSuite(path, seed);
  const { repeat, part, jobs, forMs } = parseSelection(flags);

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
  const tests = selectPart(named, part);
  if (tests.length === 0) {
    throw new UsageError("no test selected:", [
      `--shard ${flags.shard}: no test is left for this part (use fewer parts)`,
    ]);
  }

  const runs = tests.flatMap((test) =>
    Array.from({ length: repeat * test.test.runs }, (_, repetition) =>
      withSeedOfRepetition(test, repetition),
    ),
  );

  const testsOfPart = selectPart(allTests, part);
  return { suite, seed, tests, runs, testsOfPart, repeat, jobs, forMs };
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
    return { ...selected, seed: (seed + part.index * SEEDS_PER_PART) % 2 ** 32 };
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
    const { search, trials } = test.resolved.test.nemesis;
    if (trials === undefined) return [];

    const own = search ? [only] : listTrials(test).filter((name) => name.includes(only));
    const narrowed = resolveTest(withOptions(test.resolved.loaded, { trials: own }), seed);
    if (own.length === 0 || !narrowed.ok) return [];
    return { index, seed, test: { ...test, name: only, resolved: narrowed.value } };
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
/** Likewise, this exceeds the seeds of all repetitions. */
const SEEDS_PER_PART = 1_000_003;

function parseSelection(flags: SelectionOptions) {
  const problems: string[] = [];
  const selection = {
    repeat: parseValue("--runs", flags.runs, integer({ min: 1, max: 1000 }), problems) ?? 1,
    // The part is not read from the environment, because a CI server that numbers its jobs may use
    // them for other things than this suite.
    part: readPart(flags.shard, {}, problems),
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
