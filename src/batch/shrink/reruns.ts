/**
 * Decides how often the trials of a violation are repeated: to measure how often the violation
 * occurs, or to confirm that it no longer does. This file runs nothing itself.
 *
 * A series is a list of trials. A rerun is one run of a series, and a hit is a rerun that
 * shows the violation.
 */

import type { Validity } from "../../../checker/verdict.js";
import type { Trial } from "../../core/trial.js";
import type { MeasuredRate } from "../../directory/run-directory.js";
import { findShortestSeries, listEpisodes } from "./fewer-trials.js";
import { type Rerun, countResults, type Tally } from "./repeat-test.js";
import { memoize } from "../../../checker/base/memoize.js";
import type { SituationId } from "../../../checker/run/situations.js";

/** The chance that a defect is called fixed although its rate has not changed. */
const RISK = 0.01;
/**
 * The fewest reruns that confirm a fix. Fisher's test would accept four passes after five hits,
 * but a change that only halves the rate often passes four times. Such a change passes ten reruns
 * only once in 1,000 times.
 */
const RERUNS_MIN = 10;
/**
 * The most reruns that confirm a fix. At some seconds for each rerun, this is as long as a user
 * will wait for a confirmation.
 */
export const CONFIRMATIONS_MAX = 100;
/**
 * The hits after which a rate counts as measured. Measuring a rate p until h hits, and confirming
 * the fix, takes about h / p / RISK^(1/h) reruns in all. That is least for this h, which is 5.
 */
const ENOUGH_HITS = Math.ceil(-Math.log(RISK));
/**
 * The most reruns that measure a rate, which is 66. If `ENOUGH_HITS` takes more reruns, the
 * violation is so rare that confirming a fix would take more than `CONFIRMATIONS_MAX`.
 */
const MEASUREMENTS_MAX = Math.floor(CONFIRMATIONS_MAX / (RISK ** (-1 / ENOUGH_HITS) - 1));

export interface RerunsInput {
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
    until: { readonly earlier: readonly Rerun[]; readonly isEnough: (tally: Tally) => boolean },
  ) => Promise<readonly Rerun[]>;
  /** Whether the first violation is enough. */
  readonly failFast: boolean;
  /** The most reruns with one series. Default: as many as it takes to measure its rate. */
  readonly rerunsMax?: number;
}

export interface RerunsResult {
  /** The status is "valid" if the violation is gone, unless the reruns were very unlucky. */
  readonly status: Validity;
  readonly series: readonly Trial[];
  /**
   * The results of the reruns with `series`, or of all reruns if no series showed the
   * violation.
   */
  readonly tally: Tally;
  /** The rate to compare later reruns with. Null if there is no new rate to save. */
  readonly measured: MeasuredRate | null;
}

/**
 * Repeats trials until it is known how often the violation occurs, or that it is gone. Without an
 * earlier measurement, it first looks for the shortest series that shows the violation.
 */
export async function makeReruns(input: RerunsInput): Promise<RerunsResult> {
  const { before, prelude = [], situations = [], failFast, rerunsMax = Infinity } = input;
  // What counts is what the trials went through, and not what they aimed at.
  const trials: readonly Trial[] = input.trials.map((trial) => ({ ...trial, aims: undefined }));
  const rerunsBySeries = new Map<readonly Trial[], readonly Rerun[]>();
  const addPrelude = memoize((series: readonly Trial[]) => [...prelude, ...series]);
  const countAll = (): Tally => countResults([...rerunsBySeries.values()].flat());
  // Reruns end early after a violation with `failFast`, or if far too many of them do not count.
  const mustEnd = (tally: Tally): boolean =>
    (failFast && tally.same + tally.other > 0) ||
    tally.missed + tally.unknown >= tally.counted + RERUNS_MIN;

  let isOver = false;
  const repeat = async (series: readonly Trial[], isKnown: (tally: Tally) => boolean) => {
    const isDone = (tally: Tally): boolean => tally.all >= rerunsMax || isKnown(tally);
    const isEnough = (tally: Tally): boolean => isOver || mustEnd(tally) || isDone(tally);
    rerunsBySeries.set(
      series,
      await input.repeat(series, { earlier: rerunsBySeries.get(series) ?? [], isEnough }),
    );

    const tally = countResults(rerunsBySeries.get(series)!);
    // Reruns that end before they are done were interrupted.
    isOver ||= mustEnd(tally) || !isDone(tally);
    return tally;
  };

  // Each series has about the same budget of episodes, so a long series gets few reruns. The series
  // of all trials gets the larger budget of a measurement, because nothing is left to try after it.
  const reproduces = async (series: readonly Trial[]): Promise<boolean> => {
    const budget = series === trials ? MEASUREMENTS_MAX : RERUNS_MIN;
    const reruns = Math.max(2, budget / listEpisodes(series).length);
    return (
      (await repeat(addPrelude(series), ({ same, counted }) => same > 0 || counted >= reruns))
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
    if (same > 0) return counted >= (same >= ENOUGH_HITS ? RERUNS_MIN : MEASUREMENTS_MAX);

    // No fix can be confirmed any more, but the violation may still show.
    if (other + unknown > 0) return all >= RERUNS_MIN;
    return isFixed(tally) || counted >= (needed === null ? MEASUREMENTS_MAX : CONFIRMATIONS_MAX);
  };
  const tally = await repeat(series, isDecided);

  // An incomplete measurement is saved only if there is no earlier measurement.
  const isSaved = tally.same > 0 && (before === null || isDecided(tally));
  const measured = isSaved ? measureRate(series, rerunsBySeries.get(series)!, situations) : null;
  if (tally.same + tally.other > 0) return { status: "invalid", series, tally, measured };
  return { status: isFixed(tally) ? "valid" : "unknown", series, tally, measured };
}

/**
 * Makes each of the situations an aim of the series, unless some hit has shown that the violation
 * does without it. Reruns that lack an aim do not count, neither now nor after a fix.
 */
function measureRate(
  series: readonly Trial[],
  reruns: readonly Rerun[],
  situations: readonly SituationId[],
): MeasuredRate {
  const hits = reruns.filter(({ result }) => result === "same");
  // A takeover may be too quick for the probes. If both sides wrote where they must not, there was one.
  const isSplit =
    !situations.includes("conflict") && hits.some((hit) => hit.situations?.includes("conflict"));
  const aims = situations.filter(
    (id) => (id === "failover" && isSplit) || hits.every((hit) => hit.situations?.includes(id)),
  );
  const lacking = reruns.filter(
    (one) => one.result === "passed" && !aims.every((id) => one.situations?.includes(id)),
  ).length;

  const { counted, missed } = countResults(reruns);
  const trials = series.with(series.length - 1, { ...series.at(-1)!, aims });
  return { trials, hits: hits.length, reruns: counted - lacking, missed: missed + lacking };
}

/**
 * Whether the reruns that do not count are too few to hide the violation. A change may make the
 * store stop answering exactly where it used to answer wrongly. The reruns that would have shown
 * the violation then have no verdict, or miss their situation, and the others pass as they always
 * did. So every rerun needs a verdict, and more must pass than before.
 */
function hidesNothing({ unknown, missed, all }: Tally, before: MeasuredRate): boolean {
  const earlier = { bad: before.hits + before.missed, all: before.reruns + before.missed };
  // The reruns go on after each miss, which gives luck another chance.
  return unknown === 0 && (missed + 1) * computeLuck(earlier, { bad: missed, all }) <= RISK;
}

/**
 * Counts the reruns without the violation that it takes to confirm a fix. Null if that takes too
 * many.
 */
export function countConfirmations({ hits, reruns }: Pick<MeasuredRate, "hits" | "reruns">) {
  for (let all = RERUNS_MIN; all <= CONFIRMATIONS_MAX; all++) {
    if (computeLuck({ bad: hits, all: reruns }, { bad: 0, all }) <= RISK) return all;
  }
  return null;
}

/**
 * Fisher's exact test. If nothing has changed, the bad results fall on the earlier and the later
 * reruns alike. This is the chance that so few bad results fall on the later reruns.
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
