/**
 * Decides which reruns are made: to shrink the trials of a violation, to measure how often they fail,
 * or to confirm that they no longer do. This file runs nothing itself. The next rerun and the result
 * are both functions of the records of the reruns so far.
 *
 * A series is a list of trials, and a rerun is one run of a series. As in fast-check, a rerun fails
 * with any violation, because one defect has many symptoms.
 */

import { createHash } from "node:crypto";
import { maxBy, minBy, memoize as remember } from "es-toolkit";
import { memoize } from "../../checker/base/memoize.js";
import { nameSituation } from "../../checker/run/situations.js";
import { toValidity } from "../../checker/verdict.js";
import type { Failures } from "../directory/run-directory.js";
import type { PlanInput } from "../plan/cast.js";
import type { RunSummary } from "../search/records.js";
import {
  giveEachNodeTurn,
  measureSeries,
  proposeLikely,
  proposeSmaller,
  type Series,
} from "./shrink.js";

/** The chance that a defect is called fixed although its frequency has not changed. */
const RISK = 0.01;
/**
 * The fewest reruns that confirm a fix. Fisher's test would accept four passes after five failures,
 * but a change that only halves the frequency often passes four times. Such a change passes ten reruns
 * only once in 1,000 times.
 */
const RERUNS_MIN = 10;
/**
 * The most reruns that confirm a fix. At some seconds for each rerun, this is as long as a user
 * will wait for a confirmation.
 */
const CONFIRMATIONS_MAX = 100;
/**
 * The failures after which a frequency counts as measured. Measuring a frequency p until h failures, and
 * confirming the fix, takes about h / p / RISK^(1/h) reruns in all. That is least for this h, which is 5.
 */
const ENOUGH_HITS = Math.ceil(-Math.log(RISK));
/**
 * The most reruns that measure a frequency, which is 66. If `ENOUGH_HITS` takes more reruns, the
 * violation is so rare that confirming a fix would take more than `CONFIRMATIONS_MAX`.
 */
const MEASUREMENTS_MAX = Math.floor(CONFIRMATIONS_MAX / (RISK ** (-1 / ENOUGH_HITS) - 1));

/** Once a series has failed again, a smaller one is given up after so many reruns. */
const TRIES = 2;

export interface Rerun {
  /**
   * How it ended. A rerun is "missed" if it had no violation, but did not go through all that the
   * failed ones went through. Such a rerun does not count, and neither does one without a verdict.
   */
  readonly result: "failed" | "passed" | "missed" | "unknown";
  /** Why it does not count. */
  readonly because?: string;
  /** The situations that it went through or that are ruled out, and the kinds of faults that took effect. */
  readonly seen: readonly string[];
  /** Set if it failed without going through all that. It says nothing about the symptoms from before. */
  readonly isEarly?: boolean;
  /** Whether its cluster had made another rerun before. */
  readonly isReused?: boolean;
  /** As in `proposeLikely`, with the ids that the faults have in its series. */
  readonly lastFaults?: readonly string[];
  /** The run of its cluster, unless it has passed. */
  readonly summary?: RunSummary;
}

/** A rerun as plain data. Its series is named by a digest, so that no file can bring trials. */
export interface RerunRecord extends Rerun {
  readonly series: string;
  /** Set if it looked for a smaller series, and so does not count for the frequency. */
  readonly isShrinking: boolean;
}

/** Says which reruns are made. Several may be in progress. */
export interface RerunQueue {
  /** The series of the next rerun, or null for none at present. A cluster that goes on names its own. */
  readonly take: (own?: Series) => Series | null;
  /** Gets the result, or null if the rerun did not take place. Returns false to stop all reruns. */
  readonly finish: (series: Series, rerun: Rerun | null) => boolean;
  /** Whether the reruns of this series that are in progress can be stopped. */
  readonly isObsolete: (series: Series) => boolean;
}

export interface RerunsInput {
  readonly resolved: PlanInput;
  /** The trials of the run, up to that of the violation, or what they have been shrunk to before. */
  readonly trials: Series;
  /** As in `proposeLikely`. */
  readonly lastFaults?: readonly string[];
  /** Chooses, of what the failed reruns went through, what a rerun needs in order to count. */
  readonly listNeeds: (failed: readonly Rerun[]) => readonly string[];
  /** The latest measurement, if there is one. */
  readonly before: Failures | null;
  /** Makes reruns until the queue has no more. Resolves with false if they were stopped before that. */
  readonly repeat: (queue: RerunQueue) => Promise<boolean>;
  /** What an earlier process has recorded of the same reruns. Default: nothing. */
  readonly earlier?: readonly RerunRecord[];
  readonly onRecord?: (record: RerunRecord) => void;
  readonly onProgress?: (progress: RerunProgress) => void;
  /** Whether the first violation is enough. */
  readonly failFast: boolean;
}

export interface RerunProgress {
  /** The share of the steps that the smallest failed series does without, while it is being shrunk. */
  readonly removed?: number;
  readonly tally: Tally;
  /** The reruns that have begun. Their results are known only when their clusters have ended. */
  readonly begun: number;
  /** The commonest symptom from before, while it has not shown again, and the reruns that confirm its fix. */
  readonly confirming?: { readonly symptom: string; readonly needed: number };
}

function countResults(reruns: readonly Pick<Rerun, "result" | "summary" | "isEarly">[]) {
  const tally = { failed: 0, passed: 0, missed: 0, unknown: 0, early: 0 };
  const symptoms: Failures["symptoms"] = {};
  for (const { result, summary, isEarly } of reruns) {
    tally[result]++;
    if (isEarly) tally.early++;
    for (const name of new Set(summary?.findings.flatMap(({ kinds }) => kinds))) {
      symptoms[name] = (symptoms[name] ?? 0) + 1;
    }
  }
  return { ...tally, symptoms, counted: tally.failed + tally.passed, all: reruns.length };
}

export type Tally = ReturnType<typeof countResults>;

type Job = Pick<RerunRecord, "series" | "isShrinking">;

/**
 * Repeats trials until it is known how often they fail, or that they no longer do. Without an earlier
 * measurement, it first looks for the smallest series that fails.
 *
 * In the result, `series` is what was counted, and `reruns` are its reruns, or all if none has failed
 * again. `measured` is the frequency to compare later reruns with, if there is a new one. `gone` lists
 * the symptoms from before that luck is unlikely to have kept away.
 */
export async function makeReruns(input: RerunsInput) {
  const { resolved, before } = input;
  const records: RerunRecord[] = [];
  const running: Job[] = [];
  let stopped = 0;

  const known = new Map<string, Series>();
  const name = memoize((series: Series): string => {
    const digest = createHash("sha256").update(JSON.stringify(series)).digest("hex").slice(0, 16);
    known.set(digest, series);
    return digest;
  });
  const measure = memoize(measureSeries);
  const compare = (one: string, other: string): number => {
    const a = measure(known.get(one)!);
    const b = measure(known.get(other)!);
    return a.steps - b.steps || a.faults - b.faults || a.requests - b.requests;
  };
  const propose = (group: readonly Series[]): readonly string[] =>
    group.map((series) => name(giveEachNodeTurn(series, resolved)));
  const proposeAfter = memoize((series: Series) => {
    const failed = records.find((one) => one.series === name(series) && one.result === "failed");
    const likely = proposeLikely(series, resolved, failed!.lastFaults);
    return [likely, ...proposeSmaller(series, resolved)].map(propose);
  });

  const whole = before ? name(before.trials) : propose([input.trials])[0]!;
  const first = [...propose(proposeLikely(input.trials, resolved, input.lastFaults)), whole];

  /** The results of a series. With `isExpected`, those in progress are taken to pass. */
  const count = ({ series, isShrinking }: Job, isExpected = false): Tally => {
    const isMeant = (job: Job): boolean => job.series === series && job.isShrinking === isShrinking;
    const passes = running.filter(isMeant).map(() => ({ result: "passed" }) as const);
    return countResults([...records.filter(isMeant), ...(isExpected ? passes : [])]);
  };
  /** The series that have failed while shrinking, the smallest first. */
  const listFailed = (): readonly string[] =>
    records
      .filter(({ result, isShrinking }) => isShrinking && result === "failed")
      .map(({ series }) => series)
      .sort(compare);
  const isCounting = (): boolean =>
    before !== null || (running[0] ?? records.at(-1))?.isShrinking === false;

  /**
   * A series fails only in some of its reruns, so all proposals are tried side by side, and the first
   * that fails replaces them by its own. Until one has, the likeliest get many more reruns.
   */
  function chooseProposal(own?: string): string | undefined {
    const [smallest] = listFailed();
    const groups = smallest ? proposeAfter(known.get(smallest)!) : [first];
    const expect = (series: string): Tally => count({ series, isShrinking: true }, true);
    const isOpen = (series: string): boolean =>
      smallest
        ? compare(series, smallest) < 0 && expect(series).all < TRIES
        : expect(series).all < (series === whole ? 2 : 1) * RERUNS_MIN;

    // A group is tried only when the one before it is used up. A long series gets fewer reruns.
    const open = groups.map((group) => group.filter(isOpen)).find(({ length }) => length > 0) ?? [];
    if (own !== undefined) return open.find((series) => series === own);
    return minBy(open, (series) => (expect(series).all + 1) * measure(known.get(series)!).steps);
  }

  // Among many proposals, the one that failed has probably been lucky, so its frequency is measured anew.
  // If it then fails no more, a larger one takes its place.
  const isRare = ({ failed, counted }: Tally): boolean => failed === 0 && counted >= RERUNS_MIN;
  const findCounted = (): Job => {
    const jobs = [...listFailed(), whole].map((series) => ({ series, isShrinking: false }));
    return jobs.find((job) => !isRare(count(job))) ?? jobs.at(-1)!;
  };

  const countNeeded = remember(
    (hits?: number) => before && countConfirmations({ hits: hits ?? 0, reruns: before.reruns }),
  );
  const isGone = (tally: Tally, hits: number): boolean =>
    tally.counted - tally.early >= (countNeeded(hits) ?? Infinity) &&
    hidesNothing(tally, { ...before!, hits });
  const earlier = Object.entries(before?.symptoms ?? {});

  function findConfirming(tally: Tally): RerunProgress["confirming"] {
    const [symptom, hits] = maxBy(earlier, ([, n]) => n) ?? [];
    const needed = countNeeded(tally.failed === 0 ? before?.hits : hits);
    return symptom && needed && !tally.symptoms[symptom] ? { symptom, needed } : undefined;
  }

  function isDecided(tally: Tally): boolean {
    const { failed, unknown, early, counted, all } = tally;
    if (failed > 0) {
      const wanted = failed >= ENOUGH_HITS ? RERUNS_MIN : MEASUREMENTS_MAX;
      // More reruns are in vain if most fail before they could show the symptom.
      const needed = 2 * early > counted ? 0 : (findConfirming(tally)?.needed ?? 0) + early;
      return counted >= Math.max(wanted, needed);
    }
    // No fix can be confirmed any more, but the violation may still show.
    if (unknown > 0) return all >= RERUNS_MIN;
    if (!countNeeded(before?.hits)) return counted >= MEASUREMENTS_MAX;
    return isGone(tally, before!.hits) || counted >= CONFIRMATIONS_MAX;
  }

  /** Returns null if no rerun is wanted before one that is in progress has ended. */
  function choose(own?: string): Job | null {
    if (!isCounting()) {
      const series = chooseProposal(own);
      if (series !== undefined) return { series, isShrinking: true };
      // The slow reruns may be those with the violation.
      if (running.length > 0 || listFailed().length === 0) return null;
    }

    const job = findCounted();
    const tally = count(job, true);
    const isEnough = isDecided(tally) || (job.series !== whole && isRare(tally));
    return isEnough || (own ?? job.series) !== job.series ? null : job;
  }

  function describeProgress(): RerunProgress {
    const countSteps = (series: string): number => measure(known.get(series)!).steps;
    const removed = 1 - countSteps(listFailed()[0] ?? whole) / countSteps(whole);
    const tally = isCounting() ? count(findCounted()) : countResults(records);
    const stage = isCounting() ? { confirming: findConfirming(tally) } : { removed };
    return { tally, begun: running.length, ...stage };
  }

  for (const record of input.earlier ?? []) {
    // Choosing makes those series known that could come next.
    choose();
    if (known.has(record.series)) records.push(record);
  }

  const isComplete = await input.repeat({
    isObsolete: (series) =>
      !isCounting() && listFailed().some((failed) => compare(name(series), failed) >= 0),
    take(own) {
      const job = choose(own && name(own));
      if (job !== null) running.push(job);
      input.onProgress?.(describeProgress());
      return job && known.get(job.series)!;
    },
    finish(series, rerun) {
      const index = running.findIndex((job) => job.series === name(series));
      const job = running.splice(index, 1)[0]!;
      if (rerun === null && !job.isShrinking) stopped++;
      if (rerun === null) return true;

      records.push({ ...job, ...requireNeeds(rerun, before?.needs ?? []) });
      input.onRecord?.(records.at(-1)!);
      // Reruns end after a violation with `failFast`, or if far too many of them do not count.
      const { failed, missed, unknown, counted } = countResults(records);
      return !(input.failFast && failed > 0) && missed + unknown < counted + RERUNS_MIN;
    },
  });

  const job = findCounted();
  const isMeasured = count(job).failed > 0 || before !== null;
  const series = isMeasured ? job.series : listFailed()[0];
  const sample = records.filter(
    (one) => series === undefined || (one.series === series && !(isMeasured && one.isShrinking)),
  );
  const failed = sample.filter(({ result }) => result === "failed");
  const needs = failed.length > 0 ? input.listNeeds(failed) : [];
  const reruns = sample.map((rerun) => requireNeeds(rerun, needs));
  const tally = countResults(reruns);
  const trials = known.get(series ?? whole)!;

  // A part of a measurement is better than none. Reruns that fail end sooner, so those that were
  // stopped are taken to have passed.
  const isWhole = isComplete && isMeasured && isDecided(count(job));
  const measured: Failures = {
    trials,
    hits: tally.failed,
    reruns: tally.counted + stopped,
    missed: tally.missed,
    symptoms: tally.symptoms,
    needs,
    allowsReuse: failed.some(({ isReused }) => isReused),
  };
  return {
    status: toValidity({
      isViolated: tally.failed > 0,
      isUndecided: !isWhole || !before || !isGone(tally, before.hits),
    }),
    series: trials,
    reruns,
    tally,
    measured: (before ? isWhole : isMeasured) && tally.failed > 0 ? measured : null,
    gone: earlier.flatMap(([symptom, hits]) =>
      isWhole && !tally.symptoms[symptom] && isGone(tally, hits) ? symptom : [],
    ),
  };
}

/** A rerun that has passed without one of these is missed, and one that has failed is early. */
function requireNeeds(rerun: Rerun, needs: readonly string[]): Rerun {
  const lacking = needs.find((need) => !rerun.seen.includes(need));
  if (lacking === undefined) return rerun;
  if (rerun.result !== "passed") return { ...rerun, isEarly: rerun.result === "failed" };

  const what = nameSituation(lacking) ?? `a ${lacking} took effect`;
  return { ...rerun, result: "missed", because: `It did not happen again that ${what}.` };
}

/**
 * Whether the reruns that do not count are too few to hide the violation. A change may make the
 * store stop answering exactly where it used to answer wrongly. The reruns that would have shown
 * the violation then have no verdict, or miss their situation, and the others pass as they always
 * did. So every rerun needs a verdict, and more must count than have passed before.
 */
function hidesNothing({ unknown, early, all, ...tally }: Tally, before: Failures): boolean {
  const missed = tally.missed + early;
  const earlier = { bad: before.hits + before.missed, all: before.reruns + before.missed };
  // The reruns go on after each miss, which gives luck another chance.
  return unknown === 0 && (missed + 1) * computeLuck(earlier, { bad: missed, all }) <= RISK;
}

/**
 * Counts the reruns without the violation that it takes to confirm a fix. Null if that takes too
 * many.
 */
export function countConfirmations({ hits, reruns }: Pick<Failures, "hits" | "reruns">) {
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
  for (let i = 0; i <= later.bad; i++) {
    ways += countWays(later.all, i) * countWays(earlier.all, bad - i);
  }
  return ways / countWays(earlier.all + later.all, bad);
}

/** The binomial coefficient: the number of ways to choose k of n. */
function countWays(n: number, k: number): number {
  let ways = 1;
  for (let i = 0; i < k; i++) ways *= (n - i) / (i + 1);
  return ways;
}
