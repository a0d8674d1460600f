/**
 * Decides how often the trials of a violation are repeated: to measure how often the violation
 * occurs, or to confirm that it no longer does. This file runs nothing itself.
 *
 * A series is a list of trials. An attempt is one run of a series, and a hit is an attempt that
 * shows the violation.
 */

import type { Validity } from "../../../checker/verdict.js";
import type { Trial } from "../../core/trial.js";
import type { MeasuredRate } from "../../directory/run-directory.js";
import { findShortestSeries, listEpisodes } from "./fewer-trials.js";
import { type Attempt, countResults, type Tally } from "./repeat-test.js";
import { memoize } from "../../../checker/base/memoize.js";
import type { SituationId } from "../../../checker/run/situations.js";

/** The chance that a defect is called fixed although its rate has not changed. */
const RISK = 0.01;
/**
 * The fewest attempts that confirm a fix. Fisher's test would accept four passes after five hits,
 * but a change that only halves the rate often passes four times. Such a change passes ten attempts
 * only once in 1,000 times.
 */
const ATTEMPTS_MIN = 10;
/**
 * The most attempts that confirm a fix. At some seconds for each attempt, this is as long as a user
 * will wait for a confirmation.
 */
export const CONFIRMATIONS_MAX = 100;
/**
 * The hits after which a rate counts as measured. Measuring a rate p until h hits, and confirming
 * the fix, takes about h / p / RISK^(1/h) attempts in all. That is least for this h, which is 5.
 */
const ENOUGH_HITS = Math.ceil(-Math.log(RISK));
/**
 * The most attempts that measure a rate, which is 66. If `ENOUGH_HITS` takes more attempts, the
 * violation is so rare that confirming a fix would take more than `CONFIRMATIONS_MAX`.
 */
const MEASUREMENTS_MAX = Math.floor(CONFIRMATIONS_MAX / (RISK ** (-1 / ENOUGH_HITS) - 1));

export interface AttemptsInput {
  /** The trials of the run, up to the trial in which the violation showed. */
  readonly trials: readonly Trial[];
  /** Trials that come before every series, and are never left out. Default: none. */
  readonly prelude?: readonly Trial[];
  /** The situations that the failing trial went through. Default: none. */
  readonly situations?: readonly SituationId[];
  /** The latest measurement of how often the violation occurs, if there is one. */
  readonly before: MeasuredRate | null;
  /** Does what `repeatTest` does, for a series of trials. */
  readonly repeat: (
    series: readonly Trial[],
    until: { readonly earlier: readonly Attempt[]; readonly isEnough: (tally: Tally) => boolean },
  ) => Promise<readonly Attempt[]>;
  /** Whether the first violation is enough. */
  readonly failFast: boolean;
  /** The most attempts with one series. Default: as many as it takes to measure its rate. */
  readonly attemptsMax?: number;
}

export interface AttemptsResult {
  /** The status is "valid" if the violation is gone, unless the attempts were very unlucky. */
  readonly status: Validity;
  readonly series: readonly Trial[];
  /**
   * The results of the attempts with `series`, or of all attempts if no series showed the
   * violation.
   */
  readonly tally: Tally;
  /** The rate to compare later attempts with. Null if there is no new rate to save. */
  readonly measured: MeasuredRate | null;
}

/**
 * Repeats trials until it is known how often the violation occurs, or that it is gone. Without an
 * earlier measurement, it first looks for the shortest series that shows the violation.
 */
export async function makeAttempts(input: AttemptsInput): Promise<AttemptsResult> {
  const { before, prelude = [], situations = [], failFast, attemptsMax = Infinity } = input;
  // What counts is what the trials went through, and not what they aimed at.
  const trials: readonly Trial[] = input.trials.map((trial) => ({ ...trial, aims: undefined }));
  const attemptsBySeries = new Map<readonly Trial[], readonly Attempt[]>();
  const addPrelude = memoize((series: readonly Trial[]) => [...prelude, ...series]);
  const countAll = (): Tally => countResults([...attemptsBySeries.values()].flat());
  // Attempts end early after a violation with `failFast`, or if far too many of them do not count.
  const mustEnd = (tally: Tally): boolean =>
    (failFast && tally.same + tally.other > 0) ||
    tally.missed + tally.unknown >= tally.counted + ATTEMPTS_MIN;

  let isOver = false;
  const repeat = async (series: readonly Trial[], isKnown: (tally: Tally) => boolean) => {
    const isDone = (tally: Tally): boolean => tally.all >= attemptsMax || isKnown(tally);
    const isEnough = (tally: Tally): boolean => isOver || mustEnd(tally) || isDone(tally);
    attemptsBySeries.set(
      series,
      await input.repeat(series, { earlier: attemptsBySeries.get(series) ?? [], isEnough }),
    );

    const tally = countResults(attemptsBySeries.get(series)!);
    // Attempts that end before they are done were interrupted.
    isOver ||= mustEnd(tally) || !isDone(tally);
    return tally;
  };

  // Each series has about the same budget of episodes, so a long series gets few attempts. The series
  // of all trials gets the larger budget of a measurement, because nothing is left to try after it.
  const reproduces = async (series: readonly Trial[]): Promise<boolean> => {
    const budget = series === trials ? MEASUREMENTS_MAX : ATTEMPTS_MIN;
    const attempts = Math.max(2, budget / listEpisodes(series).length);
    return (
      (await repeat(addPrelude(series), ({ same, counted }) => same > 0 || counted >= attempts))
        .same > 0
    );
  };
  const isSearchOver = (): boolean => isOver || (countAll().same === 0 && countAll().other > 0);
  const shortest = before
    ? null
    : await findShortestSeries({ trials, reproduces, isOver: isSearchOver });
  const series = before?.trials ?? (shortest && addPrelude(shortest));
  if (series === null) {
    const tally = countAll();
    const status = tally.other > 0 ? "invalid" : "unknown";
    return { status, series: trials, tally, measured: null };
  }

  const needed = before && countConfirmations(before);
  const isFixed = (tally: Tally): boolean =>
    needed !== null && tally.passed >= needed && hidesNothing(tally, before!);
  const isDecided = (tally: Tally): boolean => {
    const { same, other, unknown, counted, all } = tally;
    if (same > 0) return counted >= (same >= ENOUGH_HITS ? ATTEMPTS_MIN : MEASUREMENTS_MAX);

    // No fix can be confirmed any more, but the violation may still show.
    if (other + unknown > 0) return all >= ATTEMPTS_MIN;
    return isFixed(tally) || counted >= (needed === null ? MEASUREMENTS_MAX : CONFIRMATIONS_MAX);
  };
  const tally = await repeat(series, isDecided);

  // An incomplete measurement is saved only if there is no earlier measurement.
  const isSaved = tally.same > 0 && (before === null || isDecided(tally));
  const measured = isSaved ? measureRate(series, attemptsBySeries.get(series)!, situations) : null;
  if (tally.same + tally.other > 0) return { status: "invalid", series, tally, measured };
  return { status: isFixed(tally) ? "valid" : "unknown", series, tally, measured };
}

/**
 * Makes each of the situations an aim of the series, unless some hit has shown that the violation
 * does without it. Attempts that lack an aim do not count, neither now nor after a fix.
 */
function measureRate(
  series: readonly Trial[],
  attempts: readonly Attempt[],
  situations: readonly SituationId[],
): MeasuredRate {
  const hits = attempts.filter(({ result }) => result === "same");
  // A takeover may be too quick for the probes. If both sides wrote where they must not, there was one.
  const isSplit =
    !situations.includes("conflict") && hits.some((hit) => hit.situations?.includes("conflict"));
  const aims = situations.filter(
    (id) => (id === "failover" && isSplit) || hits.every((hit) => hit.situations?.includes(id)),
  );
  const lacking = attempts.filter(
    (one) => one.result === "passed" && !aims.every((id) => one.situations?.includes(id)),
  ).length;

  const { counted, missed } = countResults(attempts);
  const trials = series.with(series.length - 1, { ...series.at(-1)!, aims });
  return { trials, hits: hits.length, attempts: counted - lacking, missed: missed + lacking };
}

/**
 * Whether the attempts that do not count are too few to hide the violation. A change may make the
 * store stop answering exactly where it used to answer wrongly. The attempts that would have shown
 * the violation then have no verdict, or miss their situation, and the others pass as they always
 * did. So every attempt needs a verdict, and more must pass than before.
 */
function hidesNothing({ unknown, missed, all }: Tally, before: MeasuredRate): boolean {
  const earlier = { bad: before.hits + before.missed, all: before.attempts + before.missed };
  // The attempts go on after each miss, which gives luck another chance.
  return unknown === 0 && (missed + 1) * computeLuck(earlier, { bad: missed, all }) <= RISK;
}

/**
 * Counts the attempts without the violation that it takes to confirm a fix. Null if that takes too
 * many.
 */
export function countConfirmations({ hits, attempts }: Pick<MeasuredRate, "hits" | "attempts">) {
  for (let all = ATTEMPTS_MIN; all <= CONFIRMATIONS_MAX; all++) {
    if (computeLuck({ bad: hits, all: attempts }, { bad: 0, all }) <= RISK) return all;
  }
  return null;
}

/**
 * Fisher's exact test. If nothing has changed, the bad results fall on the earlier and the later
 * attempts alike. This is the chance that so few bad results fall on the later attempts.
 */
function computeLuck(earlier: Record<"bad" | "all", number>, later: typeof earlier): number {
  const bad = earlier.bad + later.bad;
  let ways = 0;
  for (let i = 0; i <= later.bad; i++) ways += choose(later.all, i) * choose(earlier.all, bad - i);
  return ways / choose(earlier.all + later.all, bad);
}

/** The binomial coefficient: the number of ways to choose k of n. */
function choose(n: number, k: number): number {
  let ways = 1;
  for (let i = 0; i < k; i++) ways *= (n - i) / (i + 1);
  return ways;
}
