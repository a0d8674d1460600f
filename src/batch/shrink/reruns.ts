/**
 * Decides how often the trials of a violation are repeated: to measure how often the violation
 * occurs, or to confirm that it no longer does. This file runs nothing itself. The next rerun and the
 * result are both functions of the records of the reruns so far.
 *
 * A series is a list of trials. A rerun is one run of a series, and a hit is a rerun that
 * shows the violation.
 */

import { createHash } from "node:crypto";
import { minBy } from "es-toolkit";
import { memoize } from "../../../checker/base/memoize.js";
import type { SituationId } from "../../../checker/run/situations.js";
import { toValidity, type Validity } from "../../../checker/verdict.js";
import type { Trial } from "../../core/trial.js";
import type { MeasuredRate } from "../../directory/run-directory.js";
import type { PlanInput } from "../../plan/cast.js";
import {
  giveEachNodeTurn,
  listEpisodes,
  measureSeries,
  proposeLikely,
  proposeSmaller,
  type Series,
} from "./fewer-trials.js";
import { countResults, findHit, type Rerun, type RerunLoop, type Tally } from "./repeat-test.js";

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

/** A smaller walk is given up after so many reruns. Others that are like it get as many. */
const WALK_TRIES = 2;

export interface RerunsInput {
  readonly resolved: PlanInput;
  /** As in `FoundViolation`. */
  readonly lastFaults?: readonly string[];
  /** The trials of the run, up to the trial in which the violation showed. */
  readonly trials: readonly Trial[];
  /** What an earlier search has shrunk them to. This one goes on from there. */
  readonly shrunk?: Series;
  /** Trials that come before every series, and are never left out. Default: none. */
  readonly prelude?: readonly Trial[];
  /** The situations that the failing trial went through. Default: none. */
  readonly situations?: readonly SituationId[];
  /** The latest measurement of how often the violation occurs, if there is one. */
  readonly before: MeasuredRate | null;
  readonly repeat: RerunLoop;
  /** What an earlier process has recorded of the same reruns. Default: nothing. */
  readonly earlier?: readonly RerunRecord[];
  readonly onRecord?: (record: RerunRecord) => void;
  readonly onProgress?: (progress: RerunProgress) => void;
  /** Whether the first violation is enough. */
  readonly failFast: boolean;
}

export interface RerunProgress {
  readonly phase: "shrinking" | "measuring" | "confirming";
  /** The results of the reruns of this phase. */
  readonly tally: Tally;
  /** The fewest reruns that can measure the rate, or confirm a fix. */
  readonly needed?: number;
  readonly running: number;
}

/** The smallest series that has shown the violation. */
export interface Shortest {
  readonly series: Series;
  /** The reruns of the search are among these only if no later one has shown the violation. */
  readonly tally: Tally;
  /** The first rerun that showed the violation. */
  readonly hit: Rerun;
}

export interface RerunsResult {
  /** Null if the rate had been measured before, or no rerun showed the violation. */
  readonly shortest: Shortest | null;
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

interface RerunJob {
  readonly series: Series;
  /** It looks for a smaller series, or counts for the rate of the smallest or of the whole one. */
  readonly phase: "shrinking" | "smallest" | "whole";
}

/** A rerun as plain data. Its series is named by a digest, so that no file can bring trials. */
export interface RerunRecord extends Rerun, Pick<RerunJob, "phase"> {
  readonly series: string;
}

const digestSeries = (series: Series): string =>
  createHash("sha256").update(JSON.stringify(series)).digest("hex").slice(0, 16);

/** The reruns that have ended, in that order, and those in progress. */
interface RerunState {
  readonly records: readonly (RerunJob & Rerun)[];
  readonly running: readonly RerunJob[];
}

/**
 * Repeats trials until it is known how often the violation occurs, or that it is gone. Without an
 * earlier measurement, it first looks for the shortest series that shows the violation.
 */
export async function makeReruns(input: RerunsInput): Promise<RerunsResult> {
  // Equal series become one object, so that they share their reruns.
  const known = new Map<string, Series>();
  const plan = planReruns(input, (series) => {
    const digest = digestSeries(series);
    return known.get(digest) ?? known.set(digest, series).get(digest)!;
  });
  const records: (RerunJob & Rerun)[] = [];
  const running: RerunJob[] = [];
  const state = { records, running };
  const report = (): void => input.onProgress?.(plan.describe(state));

  for (const record of input.earlier ?? []) {
    // Choosing makes those series known that could come next.
    plan.choose(state);
    const series = known.get(record.series);
    if (series !== undefined) records.push({ ...record, series });
  }

  const isComplete = await input.repeat({
    isObsolete: (series) => plan.isObsolete(series, state),
    take() {
      const job = plan.choose(state);
      if (job !== null) running.push(job);
      report();
      return job?.series;
    },
    finish(series, rerun) {
      const index = running.findIndex((one) => one.series === series);
      const [job] = running.splice(index, 1);
      if (rerun === null) return true;

      records.push({ ...job!, ...rerun });
      input.onRecord?.({ ...job!, ...rerun, series: digestSeries(series) });
      report();
      // Reruns end after a violation with `failFast`, or if far too many of them do not count.
      const { same, other, missed, unknown, counted } = countResults(records);
      return !(input.failFast && same + other > 0) && missed + unknown < counted + RERUNS_MIN;
    },
  });
  return plan.conclude({ records, running: [] }, isComplete);
}

const hasWalks = (series: Series): boolean => series.some(({ lines }) => lines !== undefined);

/** The results of some jobs, if those in progress all pass. */
function expectResults({ records, running }: RerunState, isMeant: (job: RerunJob) => boolean) {
  const passes = running.filter(isMeant).map(() => ({ result: "passed" }) as const);
  return countResults([...records.filter(isMeant), ...passes]);
}

/** Returns the one object that stands for all equal series. */
type Unify = (series: Series) => Series;

function planReruns(input: RerunsInput, unify: Unify) {
  const { before, situations = [], resolved } = input;
  const measuredBefore = before && unify(before.trials);
  // What counts is what the trials went through, and not what they aimed at.
  const trials: Series = input.trials.map((trial) => ({ ...trial, aims: undefined }));
  const shrinking = planShrinking(input.shrunk ?? trials, input, unify);
  const findSmallest = (state: RerunState): Series | null =>
    measuredBefore ?? shrinking.findHit(state)?.series ?? null;
  const isCounting = ({ records, running }: RerunState): boolean =>
    before !== null || [...records, ...running].some(({ phase }) => phase !== "shrinking");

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

  // Among many walks, the one that failed has probably been lucky, so its rate is measured anew. The
  // shortest walk tells the story, but if it is rare, the whole one may show the violation more often.
  const isChosen = (smallest: Series): boolean => before === null && hasWalks(smallest);
  const findWhole = memoize((smallest: Series) =>
    unify(giveEachNodeTurn(trials.slice(-smallest.length), resolved)),
  );
  const isRare = (smallest: Series, { same, counted }: Tally): boolean =>
    isChosen(smallest) && same === 0 && counted >= RERUNS_MIN;

  /** The series whose rate is measured, and which jobs count for that. */
  function findSample(smallest: Series, state: RerunState) {
    const ofSmallest = (job: RerunJob): boolean =>
      job.series === smallest && !(job.phase === "shrinking" && isChosen(smallest));
    const first = state.records.filter(ofSmallest);
    const hasMovedOn = [...state.records, ...state.running].some(({ phase }) => phase === "whole");
    const isGivenUp =
      hasMovedOn || (!state.running.some(ofSmallest) && isRare(smallest, countResults(first)));
    if (!isGivenUp) return { series: smallest, counts: ofSmallest, isGivenUp };

    const counts = (job: RerunJob): boolean => job.phase === "whole";
    return { series: findWhole(smallest), counts, isGivenUp };
  }

  /** Returns null if no rerun is wanted before one that is in progress has ended. */
  function choose(state: RerunState): RerunJob | null {
    if (!isCounting(state)) {
      const proposal = shrinking.choose(state);
      if (proposal !== undefined) return { series: proposal, phase: "shrinking" };
      // The slow reruns may be those with the violation.
      if (state.running.length > 0) return null;
    }

    const smallest = findSmallest(state);
    if (smallest === null) return null;

    const { series, counts, isGivenUp } = findSample(smallest, state);
    const tally = expectResults(state, counts);
    const isEnough = isDecided(tally) || (!isGivenUp && isRare(smallest, tally));
    return isEnough ? null : { series, phase: isGivenUp ? "whole" : "smallest" };
  }

  function describe(state: RerunState): RerunProgress {
    const running = state.running.length;
    if (!isCounting(state)) {
      return { phase: "shrinking", tally: countResults(state.records), running };
    }

    const { counts } = findSample(findSmallest(state)!, state);
    const tally = countResults(state.records.filter(counts));
    if (needed !== null && tally.same === 0) return { phase: "confirming", tally, needed, running };

    const fewest = Math.max(RERUNS_MIN, tally.all + ENOUGH_HITS - tally.same);
    return { phase: "measuring", tally, needed: fewest, running };
  }

  /** `isComplete` is false if the reruns were stopped while more were wanted. */
  function conclude(state: RerunState, isComplete: boolean): RerunsResult {
    const smallest = findSmallest(state);
    if (smallest === null) {
      const tally = countResults(state.records);
      const status = tally.other > 0 ? "invalid" : "unknown";
      return { status, series: trials, tally, measured: null, shortest: null };
    }

    const { series, counts, isGivenUp } = findSample(smallest, state);
    const sample = state.records.filter(counts);
    const tally = countResults(sample);
    const ofSmallest = state.records.filter((one) => one.series === smallest);
    const isMeasured = !isGivenUp && tally.same > 0;
    const shortest = before
      ? null
      : {
          series: smallest,
          tally: isMeasured ? tally : countResults(ofSmallest),
          hit: findHit(ofSmallest)!,
        };
    if (shortest !== null && tally.same === 0) {
      return {
        status: "invalid",
        series: smallest,
        tally: shortest.tally,
        measured: null,
        shortest,
      };
    }

    // A part of a measurement is saved only if there is nothing else to go on from. If reruns were
    // stopped, the quick ones are overrepresented.
    const isWhole = isDecided(tally) && isComplete;
    const isSaved = tally.same > 0 && (isWhole || (before === null && !hasWalks(trials)));
    const measured = isSaved ? measureRate(series, sample, situations) : null;
    const status = toValidity({
      isViolated: tally.same + tally.other > 0,
      isUndecided: !isWhole || !isFixed(tally),
    });
    return { status, series, tally, measured, shortest };
  }

  const isObsolete = (series: Series, state: RerunState): boolean =>
    !isCounting(state) && shrinking.isObsolete(series, state);
  return { choose, describe, conclude, isObsolete };
}

/**
 * Looks for the smallest series that shows the violation. A series fails only in some of its reruns,
 * so all proposals are tried side by side, and the first that fails replaces them by its own.
 */
function planShrinking(trials: Series, input: RerunsInput, unify: Unify) {
  const { resolved, prelude = [] } = input;
  const measure = memoize((series: Series) => measureSeries(series, resolved));
  const isSmaller = (one: Series, other: Series): boolean => {
    const a = measure(one);
    const b = measure(other);
    return (a.steps - b.steps || a.requests - b.requests || a.actions - b.actions) < 0;
  };

  const complete = (proposal: Series): Series =>
    unify([...prelude, ...giveEachNodeTurn(proposal, resolved)]);
  const whole = complete(trials);

  /** The first hit of the smallest series that has one. */
  const findSmallestHit = ({ records }: RerunState) =>
    records
      .filter(({ result, phase }) => phase === "shrinking" && result === "same")
      .reduce<RerunState["records"][number] | null>(
        (best, hit) => (best === null || isSmaller(hit.series, best.series) ? hit : best),
        null,
      );

  // A group of proposals is tried only when those before it are used up.
  const propose = memoize(
    (failed: { series: Series; finding?: { lastFaults?: readonly string[] } }) => {
      const own = failed.series.slice(prelude.length);
      const likely = proposeLikely(own, resolved, failed.finding?.lastFaults);
      return [likely, ...proposeSmaller(own, resolved)].map((group) =>
        group.map(complete).filter((one) => isSmaller(one, failed.series)),
      );
    },
  );
  const original = { series: [...prelude, ...trials], finding: input };

  // A walk may fail rarely. Until it has failed again, all reruns go to its likeliest parts and to
  // itself.
  const listFirstGroups = (): readonly (readonly Series[])[] => {
    const [likely = [], ...others] = propose(original);
    return hasWalks(trials) ? [[...likely, whole]] : [likely, ...others, [whole]];
  };

  // Each series has about the same budget of time, so a long one gets few reruns. That of all
  // trials gets the larger budget of a measurement, because nothing is left to try after it.
  const countTries = (series: Series, hasHit: boolean): number => {
    const own = series.slice(prelude.length);
    if (hasWalks(own) && hasHit) return WALK_TRIES;
    if (hasWalks(own)) return series === whole ? 2 * RERUNS_MIN : RERUNS_MIN;

    const budget = series === whole ? MEASUREMENTS_MAX : RERUNS_MIN;
    return Math.max(2, budget / listEpisodes(own, resolved).length);
  };

  function choose(state: RerunState): Series | undefined {
    const hit = findSmallestHit(state);
    const expect = (series: Series): Tally => expectResults(state, (job) => job.series === series);

    // If there is only another violation, a long search for this one is not worth its time.
    const isMisled = hit === null && !hasWalks(trials) && countResults(state.records).other > 0;
    const isOpen = (series: Series): boolean => {
      const { counted, all, other } = expect(series);
      const tries = countTries(series, hit !== null);
      return counted < tries && all < tries + RERUNS_MIN && (!isMisled || other > 0);
    };
    const countEffort = (series: Series): number =>
      hasWalks(series) ? (expect(series).all + 1) * measure(series).steps : expect(series).all;

    const groups = hit === null ? listFirstGroups() : propose(hit);
    const open = groups.map((group) => group.filter(isOpen)).find(({ length }) => length > 0);
    return open && minBy(open, countEffort);
  }

  /** Other reruns of the smallest series go on, because they count for its rate. */
  function isObsolete(series: Series, state: RerunState): boolean {
    const smallest = findSmallestHit(state)?.series;
    return smallest !== undefined && series !== smallest && !isSmaller(series, smallest);
  }
  return { choose, isObsolete, findHit: findSmallestHit };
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
