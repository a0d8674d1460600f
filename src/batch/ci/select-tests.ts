/** Chooses the tests and trials of a suite that are to run, and their seeds. */

import { randomInt } from "node:crypto";
import { createPlan } from "../../config/choose-plan.js";
import { requireResolved } from "../../config/resolve-test.js";
import { loadSuite, type SuiteTest } from "../../config/suite.js";
import { dropRepeated, type Trial } from "../../core/trial.js";
import { UsageError } from "../../core/usage-error.js";
import { duration, integer, parseValue } from "../../option.js";
import type { Part } from "../campaign/campaign-file.js";
import { readPart } from "../campaign/campaign-part.js";
import { divideScripts } from "./divide-scripts.js";
import { canShareTrials, type SelectedTest } from "./run-tests.js";

/** The options of `kvtest ci` that say what runs. They have not been validated. */
export interface SelectionOptions {
  readonly only?: string;
  readonly runs?: string | number;
  readonly for?: string;
  readonly jobs?: string | number;
  readonly shard?: string;
  readonly seed?: string | number;
}

/** How long each test tries further walks by default. */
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
      `--shard ${flags.shard}: no test or trial is left for this part (use fewer parts)`,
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
  return tests.flatMap(({ index, test, seed }) => {
    const parts = Array.from({ length: part.count }, (_, i) => (index + i) % part.count);
    const arrange = canShareTrials(test.resolved) ? createPlan(test.resolved).arrange : undefined;
    const { partOf, hasWork } = divideScripts(arrange, parts);
    if (!hasWork(part.index)) return [];

    // The seed draws the walks.
    const seedOfPart = (seed + part.index * SEEDS_PER_PART) % 2 ** 32;
    const isWanted = (trial: Trial): boolean => trial.isWalk ?? partOf(trial) === part.index;
    return { index, test, seed: arrange ? seedOfPart : seed, isWanted };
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

  return tests.flatMap(({ index, test, seed }) => {
    // Some trials are planned only after the baseline has found a leader. If no known trial
    // matches, --only may name such a trial, so the trials are planned for an assumed leader.
    const known = listTrials(test);
    const mayNeedLeader = known.length > 0 && !known.some((name) => name.includes(only));
    const names = mayNeedLeader
      ? createPlan(test.resolved).arrange!({ leader: "leader" }).trials.map(({ name }) => name)
      : known;
    const trials = names.includes(only) ? [only] : names.filter((name) => name.includes(only));
    if (trials.length === 0) return [];

    const { loaded } = test.resolved;
    const resolved = requireResolved({ ...loaded, options: { ...loaded.options, trials } }, seed);
    return { index, seed, test: { ...test, name: only, resolved } };
  });
}

/** Lists the names of the trials of a test. A test without `trials` has none to list. */
const listTrials = (
  { resolved }: SuiteTest,
  select = (trials: readonly Trial[]) => trials,
): readonly string[] =>
  resolved.test.nemesis.trials === undefined
    ? []
    : [...new Set(select(createPlan(resolved).known).map(({ name }) => name))].sort();

export const listWantedTrials = ({ test, isWanted }: SelectedTest): readonly string[] =>
  listTrials(test, (trials) => dropRepeated(trials).filter(isWanted));

/**
 * If --only selects one test, --seed replaces the seed of that test. With the whole name of the test
 * this is the printed command that repeats a run, so there are no retries with other seeds.
 */
function withFlags(
  tests: readonly Indexed[],
  { seed, only }: SelectionOptions,
): readonly Indexed[] {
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
