/** Finds the shortest series of trials of a run that still shows its violation. */

import type { Trial, Action } from "../../core/trial.js";
import { asyncProperty, check, subarray } from "fast-check";
import { findSteps } from "../../plan/walk.js";

export interface SeriesSearch {
  /** The trials of the run, up to the trial in which the violation showed. */
  readonly trials: readonly Trial[];
  /** Whether a run of these trials shows the violation. */
  readonly reproduces: (series: readonly Trial[]) => Promise<boolean>;
  /** Whether to stop trying further series. The first series is always tried. */
  readonly isOver: () => boolean;
}

/** Each series takes several runs, so the search tries at most so many. */
const SERIES_MAX = 12;

/** Actions of a trial that need none of its other actions, such as one step of a walk. */
export interface Episode {
  readonly trial: Trial;
  /** The positions of the actions in the trial. */
  readonly positions: readonly number[];
}

/** Splits walks into steps, and other trials wherever they wait for a recovery from their faults. */
export const listEpisodes = (trials: readonly Trial[]): readonly Episode[] =>
  trials.flatMap((trial) =>
    (trial.isWalk ? findSteps : splitAtRecoveries)(trial.actions).map((positions) => ({
      trial,
      positions,
    })),
  );

function splitAtRecoveries(actions: readonly Action[]): readonly (readonly number[])[] {
  const parts: number[][] = [[]];
  for (const [i, action] of actions.entries()) {
    const isRecovery = "until" in action && action.until === "recovery";
    if (isRecovery && parts.at(-1)!.some((k) => "inject" in actions[k]!)) parts.push([]);
    parts.at(-1)!.push(i);
  }
  return parts;
}

function joinEpisodes(episodes: readonly Episode[]): readonly Trial[] {
  return [...new Set(episodes.map(({ trial }) => trial))].map((trial) => {
    const kept = new Set(episodes.flatMap((one) => (one.trial === trial ? one.positions : [])));
    return { ...trial, actions: trial.actions.filter((_, i) => kept.has(i)) };
  });
}

/**
 * Lets fast-check shrink the list of episodes. It begins with the last one alone. Returns null if
 * none of the series that were tried showed the violation.
 */
export async function findShortestSeries({
  trials,
  reproduces,
  isOver,
}: SeriesSearch): Promise<readonly Trial[] | null> {
  const all = [...listEpisodes(trials)];
  const harmless: (readonly Episode[])[] = [];
  const found: (readonly Trial[])[] = [];

  const passes = async (episodes: readonly Episode[]): Promise<boolean> => {
    // The run has shown that the whole list fails.
    if (episodes.length === all.length) return false;

    const tried = harmless.length + found.length;
    const isKnown =
      episodes.length === 0 || harmless.some((more) => episodes.every((one) => more.includes(one)));
    if (isKnown || tried >= SERIES_MAX || (tried > 0 && isOver())) return true;

    const series = joinEpisodes(episodes);
    const fails = await reproduces(series);
    if (fails) found.push(series);
    else harmless.push(episodes);
    return !fails;
  };
  if (all.length > 1 && (await passes(all.slice(-1)))) {
    await check(asyncProperty(subarray(all), passes), { examples: [[all]], numRuns: 1, seed: 0 });
  }

  if (found.length > 0) return found.at(-1)!;
  return (harmless.length === 0 || !isOver()) && (await reproduces(trials)) ? trials : null;
}
